package drain

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(evictionRejected, report.PDBBlocks, report.SeveralPDBs) }

// BlockedByPDBs reports the pods whose eviction the API server rejects because of their PodDisruptionBudgets.
func (n *Node) BlockedByPDBs() []check.Finding {
	var out []check.Finding
	podsByPDB := map[*policyv1.PodDisruptionBudget][]string{}
	for _, h := range n.withoutLifted(n.Budgeted()) {
		name := h.Pod.Namespace + "/" + h.Pod.Name
		if !h.Several() {
			podsByPDB[h.PDBs[0]] = append(podsByPDB[h.PDBs[0]], name)
			continue
		}
		f := severalPDBsFinding(n, h.Pod, h.PDBs)
		reported := slices.ContainsFunc(out, func(other check.Finding) bool { return other.Subject == f.Subject && other.Key == f.Key })
		if !reported && len(out) < scaledown.MaxQuotedPods {
			out = append(out, f)
		}
	}
	for i := 0; i < len(n.PDBs) && len(podsByPDB) > 0; i++ {
		if held := podsByPDB[&n.PDBs[i]]; len(held) > 0 {
			out = append(out, n.PDBFinding(&n.PDBs[i], held, n.unhealthyPolicyIgnoredText(&n.PDBs[i])))
		}
	}
	return out
}

// withoutLifted drops the pods that their operator lets go in a drain. Cluster Autoscaler begins none, so its blockers stay. So do
// those on a node whose cordon the operator should have answered by now.
func (n *Node) withoutLifted(held []drain.Held) []drain.Held {
	isOperators := func(one drain.Held) bool { return len(one.PDBs) == 1 && operators.Of(one.PDBs[0]) != nil }
	hasHadTime := n.State.Node.Spec.Unschedulable && !passing.Within(passing.Drain, drains.CordonedAt(n.State.Node), n.At)
	if !slices.ContainsFunc(held, isOperators) || n.Considered() != nil || hasHadTime {
		return held
	}
	simulated := drains.Of(n.Snap).Simulate(drains.Request{Nodes: []string{n.State.Name()}, At: n.At})
	return slices.DeleteFunc(slices.Clone(held), func(one drain.Held) bool {
		return slices.ContainsFunc(simulated.Pods, func(pod drains.Pod) bool {
			return pod.Pod == one.Pod && pod.Lift.Happens == facts.Yes && pod.Outcome != report.DrainBlocked
		})
	})
}

// severalPDBsFinding reports a pod that cannot be evicted because more than one PodDisruptionBudget selects it.
func severalPDBsFinding(n *Node, pod *corev1.Pod, pdbs []*policyv1.PodDisruptionBudget) check.Finding {
	name := pod.Namespace + "/" + pod.Name
	var names []string
	var because []report.Evidence
	for i, pdb := range pdbs {
		names = append(names, pdb.Namespace+"/"+pdb.Name)
		if i < scaledown.MaxNamed {
			because = append(because, scaledown.PDBEvidence(pdb)...)
		}
	}
	f := check.NewFinding(report.SeveralPDBs, report.Proven, report.Subject{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name},
		fmt.Sprintf("%s cannot be drained of pod %s: %d PodDisruptionBudgets select it, %s, and the eviction API always rejects such a pod.", n.Title(), name, len(pdbs), check.JoinFirstFew(names)), because...)
	f.Headline = fmt.Sprintf("%d PodDisruptionBudgets select the pod, so it cannot be evicted", len(pdbs))
	f.Key = strings.Join(names, ",")
	f.Remedies = []check.Remedy{narrowSelectors(pod, pdbs), check.Instead("If they are duplicates, delete all but one.")}
	if n.Considered() != nil { // under Cluster Autoscaler this blocks the node's scale-down, so the fix is simulated
		f.Subject = n.Subject()
		f.Headline = check.Headline(fmt.Sprintf("%d PodDisruptionBudgets select pod %s, so it cannot be evicted", len(pdbs), name))
		f.Remedies = append(scaledown.Remedies(scaledown.BaseOverlay(n.Cluster).DropDuplicates(pdbs)...), f.Remedies...)
	}
	return f
}

func narrowSelectors(pod *corev1.Pod, pdbs []*policyv1.PodDisruptionBudget) check.Remedy {
	return check.Remedy{
		Action: report.ActionFix, Summary: "Make only one PodDisruptionBudget select the pod: narrow the selectors of " + check.JoinFirstFew(pdbNames(pdbs)) + ".",
		Steps: change.Inspect(pod.Namespace, "get", "poddisruptionbudgets"), Effect: "the remaining PodDisruptionBudget then decides",
	}
}

// unhealthyPolicyIgnoredText returns a clause that says that Cluster Autoscaler ignores unhealthyPodEvictionPolicy, if it manages the node
// and the PodDisruptionBudget sets AlwaysAllow. Otherwise it returns "".
func (n *Node) unhealthyPolicyIgnoredText(pdb *policyv1.PodDisruptionBudget) string {
	if n.Considered() == nil || !scaledown.AlwaysAllowsUnhealthyEviction(pdb) {
		return ""
	}
	return "; Cluster Autoscaler ignores unhealthyPodEvictionPolicy"
}

// evictionRejected reports pods whose PodDisruptionBudgets block their eviction by Cluster Autoscaler or a person, on a node that is not
// Karpenter's. For a cordoned node, it does not matter who manages it.
func evictionRejected(n *Node) []check.Finding {
	cordoned := n.NotKarpenters() && n.State.Node.Spec.Unschedulable
	if n.PDBsErr != nil {
		return nil
	}
	if n.Autoscaled() == nil && !n.Unmanaged() && !cordoned {
		return nil
	}
	return n.BlockedByPDBs()
}
