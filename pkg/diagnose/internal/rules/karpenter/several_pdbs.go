package karpenter

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(severalPDBs, report.SeveralPDBs) }

// severalPDBs reports pods that more than one PodDisruptionBudget selects. The eviction API rejects them whatever the budgets allow, so
// Karpenter treats them as blockers (Karpenter 1.14, pkg/utils/pdb/pdb.go; 1.6 and earlier have no such check).
func severalPDBs(n *nodeCase) []check.Finding {
	blockers := n.blockersOf(disruption.CheckSeveralPDBs)
	if len(blockers) == 0 {
		return nil
	}
	var texts, podNames []string
	var because []report.Evidence
	var remedies []check.Remedy
	quoted := map[string]bool{}
	var pods []*corev1.Pod
	for _, b := range blockers {
		if pod := n.PodNamed(b.Pod.Namespace, b.Pod.Name); pod != nil {
			pods = append(pods, pod)
		}
		var names []string
		for _, key := range b.PDBs {
			names = append(names, key.String())
			pdb := n.pdbNamed(key.Namespace, key.Name)
			if quoted[key.String()] || pdb == nil || len(quoted) >= scaledown.MaxQuotedPods {
				continue
			}
			quoted[key.String()] = true
			because = append(because, scaledown.PDBEvidence(pdb)...)
		}
		podNames = append(podNames, b.Pod.String())
		texts = append(texts, fmt.Sprintf("pod %s by %s", b.Pod, check.JoinFirstFew(names)))
		if len(remedies) < scaledown.MaxNamed {
			remedies = append(remedies, check.Remedy{
				Action: report.ActionFix, Summary: fmt.Sprintf("Make only one PodDisruptionBudget select pod %s: narrow the selectors of %s. If they are duplicates, keep only one.", b.Pod, check.JoinFirstFew(names)),
				Steps:  change.Inspect(b.Pod.Namespace, "get", "poddisruptionbudgets"),
				Effect: "the remaining PodDisruptionBudget then decides",
			})
		}
	}
	f := check.NewFinding(report.SeveralPDBs, report.Proven, n.Subject(),
		fmt.Sprintf("%s is blocked by pods that more than one PodDisruptionBudget selects; the eviction API always rejects such pods: %s.", n.Title(), check.JoinFirstFew(texts)), because...)
	f.Because = append(f.Because, n.blockedEvent("multiple PDBs")...)
	f.Remedies = append(fixesFor(n, disruption.CheckSeveralPDBs, pods...), remedies...)
	f.Key = overlappingPDBs(blockers)
	f.Headline = scaledown.PodsClause(podNames, "has", "have") + " multiple PodDisruptionBudgets and cannot be evicted"
	return []check.Finding{f}
}

// overlappingPDBs returns the sorted, comma-separated names of the first few PodDisruptionBudgets in the blockers, for use as a finding's
// key.
func overlappingPDBs(blockers []disruption.Blocker) string {
	var names []string
	for _, b := range blockers {
		for _, key := range b.PDBs {
			names = append(names, key.String())
		}
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	return strings.Join(names[:min(len(names), scaledown.MaxQuotedPods)], ",")
}

func (c *Cluster) pdbNamed(namespace, name string) *policyv1.PodDisruptionBudget {
	if i, ok := c.pdbsOf[types.NamespacedName{Namespace: namespace, Name: name}]; ok {
		return &c.PDBs[i]
	}
	return nil
}
