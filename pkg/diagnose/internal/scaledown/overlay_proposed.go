package scaledown

import (
	"math"
	"slices"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// GrowingOverlay returns the overlay of c for a forecast that also adds nodes to Cluster Autoscaler's groups, and that schedules pods
// in a cluster without any autoscaler.
func GrowingOverlay(c *Cluster) Overlay {
	overlay := OverlayOf(c)
	overlay.scalesUp = true
	inputs := GroupsOf(c).SimulatorInputs()
	overlay.Known.NodeClaimsUnknown = inputs.NodeClaimsUnknown
	overlay.Known.PoolsUnknown = inputs.PoolsUnknown
	return overlay
}

// withRoomToGrow returns a copy of the cluster's simulated node groups, each with the number of nodes that it can add.
func withRoomToGrow(c *Cluster, groups []placement.NodeGroup) []placement.NodeGroup {
	groups = slices.Clone(groups)
	for i, status := range c.Autoscaler().Status.Groups {
		if i < len(groups) {
			groups[i].Addable = int(min(max(status.Max-status.Size(), 0), math.MaxInt32))
		}
	}
	return groups
}

// GroupsWithoutSample returns the names of the node groups that can grow but have no known node to use as a template. A forecast adds no
// nodes to them.
func GroupsWithoutSample(c *Cluster) (names []string) {
	simulated := GroupsOf(c)
	status := c.Autoscaler().Status.Groups
	for i, group := range status {
		identified := simulated.Of(&status[i]) != nil && len(simulated.Of(&status[i]).Nodes) > 0
		if group.Max > group.Size() && !identified {
			names = append(names, group.Name)
		}
	}
	return names
}

// podCount is how many pods a PodDisruptionBudget selects.
type podCount struct {
	expected, healthy int32
	// unscalable is set if one of them has no controller with a replica count.
	unscalable bool
}

// countPDBPods counts the pods of every PodDisruptionBudget in one pass.
func countPDBPods(overlay *Overlay) map[types.NamespacedName]podCount {
	counts := map[types.NamespacedName]podCount{}
	for pod := range overlay.Pods {
		for _, pdb := range overlay.Cluster.PDBs.Matching(pod) {
			count := counts[pdbName(pdb)]
			count.expected++
			count.unscalable = count.unscalable || !facts.HasScalableController(pod)
			if overlay.isHealthy(pod) {
				count.healthy++
			}
			counts[pdbName(pdb)] = count
		}
	}
	return counts
}

func pdbName(pdb *policyv1.PodDisruptionBudget) types.NamespacedName {
	return types.NamespacedName{Namespace: pdb.Namespace, Name: pdb.Name}
}

// ReplacePDBs sets pdbs as the PodDisruptionBudgets of after, whose pods must be final. Each status is the one in before, adjusted by the
// change in selected pods, so that a budget that the edits do not affect keeps its real status.
func ReplacePDBs(before, after *Overlay, pdbs []policyv1.PodDisruptionBudget) (err error) {
	after.PDBs = pdbs
	after.Cluster.PDBs, err = disruption.NewPDBs(pdbs)
	if err != nil {
		return err
	}
	stored := map[types.NamespacedName]*policyv1.PodDisruptionBudget{}
	for i := range before.PDBs {
		stored[pdbName(&before.PDBs[i])] = &before.PDBs[i]
	}
	oldCounts := countPDBPods(before)
	newCounts := countPDBPods(after)
	for i := range pdbs {
		pdb := &pdbs[i]
		old := stored[pdbName(pdb)]
		oldCount := oldCounts[pdbName(pdb)]
		count := newCounts[pdbName(pdb)]
		if old != nil && count == oldCount && equality.Semantic.DeepEqual(old.Spec, pdb.Spec) {
			pdb.Status = old.Status
			continue
		}
		if old != nil && old.Status.ExpectedPods > 0 && count.expected > 0 {
			// Carry over the difference between the real status and the pods that were counted before the edits.
			count.expected += old.Status.ExpectedPods - oldCount.expected
			count.healthy += old.Status.CurrentHealthy - oldCount.healthy
		}
		pdb.Status = facts.PDBStatus(pdb, count.expected, count.healthy, !count.unscalable)
	}
	return nil
}
