package karpenter

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(pdbBlocks, report.PDBBlocks) }

// pdbBlocks reports each PodDisruptionBudget that allows no eviction now, and so blocks the node of every pod that it selects (Karpenter
// 1.14, pkg/utils/pdb/pdb.go).
func pdbBlocks(n *nodeCase) []check.Finding {
	pods := map[types.NamespacedName][]string{}
	forgiven := false // whether terminationGracePeriod lets drift ignore one of the blockers
	for _, b := range n.blockersOf(disruption.CheckPDB) {
		pods[b.PDBs[0]] = append(pods[b.PDBs[0]], b.Pod.String())
		forgiven = forgiven || b.Forgiven
	}
	var out []check.Finding
	for _, key := range n.blockingPDBs() {
		pdb := n.pdbNamed(key.Namespace, key.Name)
		f := n.PDBFinding(pdb, pods[key], n.driftsAnyway())
		f.Because = append(f.Because, n.blockedEvent("["+pdb.Namespace+"/"+pdb.Name+"]")...)
		if forgiven {
			f.Because = append(f.Because, n.claimField("spec.terminationGracePeriod", check.FormatDuration(n.State.NodeClaim.Spec.TerminationGracePeriod.Duration), "lets drift proceed despite the blocker; consolidation is still blocked"))
		}
		out = append(out, f)
	}
	return out
}

// blockingPDBs returns the PodDisruptionBudgets that block the eviction of a pod on the node, each once and in the order of the cluster's
// list.
func (n *nodeCase) blockingPDBs() (keys []types.NamespacedName) {
	for _, b := range n.blockersOf(disruption.CheckPDB) {
		keys = append(keys, b.PDBs[0])
	}
	slices.SortFunc(keys, func(left, right types.NamespacedName) int { return cmp.Compare(n.pdbsOf[left], n.pdbsOf[right]) })
	return slices.Compact(keys)
}
