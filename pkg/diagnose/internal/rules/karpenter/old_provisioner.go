package karpenter

import (
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	nodeRule(provisionerNodeFindings, report.NotManaged, report.ConsolidationNever, report.PolicyWhenEmpty, report.PodDoNotDisrupt)
}

// provisioner has the fields of a Provisioner that control node removal (karpenter-core 0.31, pkg/apis/v1alpha5/provisioner.go).
type provisioner struct {
	Metadata struct{ Name string }
	Spec     struct {
		TTLSecondsAfterEmpty *int64
		Consolidation        *struct{ Enabled *bool }
	}
}

func provisionerObject(name string) change.Object {
	return change.Object{APIVersion: "karpenter.sh/v1alpha5", Kind: "Provisioner", Name: name}
}

func (c *Cluster) provisionerNamed(name string) *provisioner {
	data, err := c.Snap.CustomList("provisioners.karpenter.sh")
	if err != nil {
		return nil
	}
	var list struct{ Items []provisioner }
	if json.Unmarshal(data, &list) != nil {
		return nil
	}
	for i := range list.Items {
		if list.Items[i].Metadata.Name == name {
			return &list.Items[i]
		}
	}
	return nil
}

// provisionerPolicyFinding reports a Provisioner that removes no node, or only empty ones.
func provisionerPolicyFinding(node *scaledown.Node, p *provisioner) (check.Finding, bool) {
	consolidates := p.Spec.Consolidation != nil && p.Spec.Consolidation.Enabled != nil && *p.Spec.Consolidation.Enabled
	movablePods := 0
	for _, pod := range node.State.Pods {
		if disruption.IsReschedulable(pod) {
			movablePods++
		}
	}
	name := check.Truncate(p.Metadata.Name, 60)
	source := "api:provisioners.karpenter.sh/" + name
	patch := change.Field(map[string]any{"ttlSecondsAfterEmpty": nil, "consolidation": change.Field(true, "enabled")}, "spec")
	enableConsolidation := check.Remedy{Summary: "Enable consolidation so that Karpenter removes empty and underutilized nodes.",
		Steps: change.MergePatch(provisionerObject(p.Metadata.Name), patch), Cautions: report.Warn(report.CautionRestart, "Consolidation then evicts running pods on every node of the Provisioner.")}
	switch {
	case consolidates:
		return check.Finding{}, false
	case p.Spec.TTLSecondsAfterEmpty == nil:
		f := check.NewFinding(report.ConsolidationNever, report.Proven, report.Subject{Kind: "Provisioner", Name: p.Metadata.Name},
			fmt.Sprintf("%s is not removed: Provisioner %s sets neither ttlSecondsAfterEmpty nor consolidation, so Karpenter keeps even empty nodes.", node.Title(), name),
			report.Evidence{Source: source, Field: "spec.consolidation.enabled", Value: "(absent)", Means: "nodes are not consolidated"},
			report.Evidence{Source: source, Field: "spec.ttlSecondsAfterEmpty", Value: "(absent)", Means: "empty nodes are not removed"})
		f.Headline = "neither consolidation nor ttlSecondsAfterEmpty is set, so no node is removed"
		f.Remedies = []check.Remedy{enableConsolidation}
		return f, true
	case movablePods > 0 && node.OwnPodsErr() == nil:
		f := check.NewFinding(report.PolicyWhenEmpty, report.Proven, node.Subject(),
			fmt.Sprintf("%s is not removed: Provisioner %s removes only empty nodes, and %s on it.", node.Title(), name, check.Verb(movablePods, "a pod is", fmt.Sprintf("%d pods are", movablePods))),
			report.Evidence{Source: source, Field: "spec.ttlSecondsAfterEmpty", Value: fmt.Sprint(*p.Spec.TTLSecondsAfterEmpty), Means: "pods of DaemonSets do not count"})
		f.Headline = fmt.Sprintf("Provisioner %s removes only empty nodes, and %s on this one", name, check.Verb(movablePods, "a pod is", fmt.Sprintf("%d pods are", movablePods)))
		f.Remedies = []check.Remedy{enableConsolidation}
		return f, true
	}
	return check.Finding{}, false
}

// doNotEvictFinding reports pods whose do-not-evict annotation blocks the node's removal.
func (n *nodeCase) doNotEvictFinding() (check.Finding, bool) {
	marked := n.doNotEvictPods()
	var names []string
	for _, p := range marked {
		names = append(names, p.Namespace+"/"+p.Name)
	}
	if len(marked) == 0 {
		return check.Finding{}, false
	}
	f := check.NewFinding(report.PodDoNotDisrupt, report.Proven, n.Subject(), fmt.Sprintf("%s is blocked by pods annotated %s: %s.", n.Title(), scaledown.DoNotEvictAnnotation, check.JoinFirstFew(names)))
	for i, p := range marked {
		if i < scaledown.MaxQuotedPods {
			f.Because = append(f.Because, scaledown.PodFieldEvidence(p, "metadata.annotations["+scaledown.DoNotEvictAnnotation+"]", "true", "Karpenter removes no node with such a pod"))
		}
	}
	f.Headline = scaledown.PodsClause(names, "is annotated karpenter.sh/do-not-evict", "are annotated karpenter.sh/do-not-evict")
	f.Reason = "DoNotEvict"
	f.Key = scaledown.WorkloadKey(marked[0])
	f.Remedies = []check.Remedy{n.AnnotatePods(scaledown.Annotations(marked, scaledown.DoNotEvictAnnotation, ""), check.Remedy{Summary: "Once the pod is safe to move, remove the annotation from the pod and its template."})}
	return f, true
}

func (n *nodeCase) doNotEvictPods() (marked []*corev1.Pod) {
	for _, p := range n.State.Pods {
		if p.Annotations[scaledown.DoNotEvictAnnotation] == "true" && facts.IsActivePod(p) {
			marked = append(marked, p)
		}
	}
	return marked
}

// provisionerNodeFindings explains a node of a Karpenter before 0.32 from its pods, its Provisioner and Karpenter's events.
func provisionerNodeFindings(n *nodeCase) []check.Finding {
	if !n.Unmanaged() {
		return nil
	}
	name := n.State.Node.Labels[scaledown.ProvisionerLabel]
	if name == "" {
		return nil
	}
	if n.State.Node.DeletionTimestamp != nil {
		return nil
	}
	if f, ok := n.doNotEvictFinding(); ok {
		return []check.Finding{f}
	}
	if n.PDBsErr == nil && len(n.Plan().Held) > 0 {
		return nil // a PodDisruptionBudget blocks it, which has its own finding
	}
	labelEvidence := report.Evidence{Source: "api:nodes/" + n.State.Name(), Field: "metadata.labels[" + scaledown.ProvisionerLabel + "]", Value: check.Truncate(name, 100), Means: "launched by a Karpenter version that predates NodePools"}
	if p := n.provisionerNamed(name); p != nil {
		if f, ok := provisionerPolicyFinding(n.Node, p); ok {
			f.Because = append(f.Because, labelEvidence)
			return []check.Finding{f}
		}
	}
	if f, ok := n.blockerFromEvents(); ok {
		f.Because = append(f.Because, labelEvidence)
		return []check.Finding{f}
	}
	f := check.NewFinding(report.NotManaged, report.Possible, n.Subject(),
		fmt.Sprintf("%s is managed by a Karpenter version before 0.32; Provisioner %s controls its removal.", n.Title(), name), labelEvidence)
	f.Headline = fmt.Sprintf("Provisioner %s (Karpenter before 0.32) controls the node's removal", name)
	f.Remedies = []check.Remedy{{Summary: "Check that the Provisioner sets consolidation.enabled or ttlSecondsAfterEmpty. Otherwise Karpenter keeps even empty nodes.", Steps: change.Get(provisionerObject(name))}}
	return []check.Finding{f}
}
