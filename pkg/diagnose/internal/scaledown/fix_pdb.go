package scaledown

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// PDBFixes returns the fixes for a PodDisruptionBudget that blocks the eviction of blockedPods. honorsUnhealthyPolicy is true if the
// component that evicts them follows the budget's unhealthyPodEvictionPolicy.
func (o *Overlay) PDBFixes(pdb *policyv1.PodDisruptionBudget, blockedPods []*corev1.Pod, honorsUnhealthyPolicy bool) (fixes []FixOption) {
	status := pdb.Status
	blocksOnlyWhileUnhealthy := status.CurrentHealthy < status.ExpectedPods && status.DesiredHealthy < status.ExpectedPods
	if blocksOnlyWhileUnhealthy {
		if unready := o.origin.unreadyPodOf(pdb); unready != nil {
			fixes = append(fixes, FixOption{Summary: fmt.Sprintf("Fix unready pod %s. The PodDisruptionBudget then allows an eviction.", PodName(unready)),
				Steps: change.ExplainPod(unready.Namespace, unready.Name)})
			fixes = append(fixes, o.origin.recreateUnready(unready)...)
		}
	}
	if operator := operators.Of(pdb); operator != nil {
		return append(o.operatorFixes(operator, pdb, blockedPods), fixes...)
	}
	selected := o.Selected(pdb)
	// A plan does not change a budget with unhealthy pods, because that budget is working as intended.
	routine := status.CurrentHealthy >= status.ExpectedPods && status.DesiredHealthy >= status.ExpectedPods && o.isPDBEditable(pdb, selected)
	scaleUp := o.addReplica(pdb, blockedPods, selected)
	relaxBudget := o.allowOneUnavailable(pdb, blockedPods)
	changes := slices.Concat(scaleUp, relaxBudget)
	if riskyScaleUp := len(scaleUp) > 0 && len(scaleUp[0].Steps.Edits()) > 0 && !scaleUp[0].Planned; riskyScaleUp {
		changes = slices.Concat(relaxBudget, scaleUp) // adding a replica is risky, as for a database, so offer it second
	}
	for _, fix := range changes {
		fix.Planned = fix.Planned && routine
		fixes = append(fixes, fix)
	}
	if honorsUnhealthyPolicy {
		return append(fixes, o.allowUnreadyEviction(pdb, blockedPods)...)
	}
	return append(fixes, o.markUnreadySafeToEvict(pdb, blockedPods)...)
}

// relaxPDB returns the fixes for the block's PodDisruptionBudget. Unlike a drain, Cluster Autoscaler reads only disruptionsAllowed, even
// for a pod that is not ready.
func (f *Fixer) relaxPDB(b Block) []FixOption {
	if len(b.PDBs) == 0 {
		return nil
	}
	honorsUnhealthyPolicy := b.Group == nil || b.Node.Node.Spec.Unschedulable // Karpenter, or the drain of a cordoned node
	fixes := f.PDBFixes(b.PDBs[0], b.Pods, honorsUnhealthyPolicy)
	for i := range fixes {
		if slices.ContainsFunc(fixes[i].Steps.Edits(), SetsReplicas) { // a step of a plan has to say why more pods save a node
			fixes[i].Action += " for PDB " + b.PDBs[0].Name
		}
	}
	return fixes
}

// dropDuplicatePDBs returns the fix that leaves each blocking pod with only its strictest PodDisruptionBudget.
func (f *Fixer) dropDuplicatePDBs(b Block) []FixOption {
	var pdbsPerPod [][]*policyv1.PodDisruptionBudget
	for _, pod := range b.Pods {
		pdbsPerPod = append(pdbsPerPod, f.Cluster.PDBs.Matching(pod))
	}
	if len(pdbsPerPod) == 0 {
		return nil
	}
	return f.DropDuplicates(pdbsPerPod...)
}

// isPDBEditable reports whether changing a PodDisruptionBudget is a routine fix: the budget has no owner, and the pods that it selects
// are replaceable replicas of scalable controllers.
func (o *Overlay) isPDBEditable(pdb *policyv1.PodDisruptionBudget, selected []*corev1.Pod) bool {
	if len(pdb.OwnerReferences) > 0 || len(selected) == 0 {
		return false
	}
	return o.allReplaceable(selected) && !slices.ContainsFunc(selected, func(pod *corev1.Pod) bool { return !facts.HasScalableController(pod) })
}

// addReplica returns the fix that scales a PodDisruptionBudget's only workload to one more than its integer minAvailable, or nil if that
// does not apply.
func (o *Overlay) addReplica(pdb *policyv1.PodDisruptionBudget, blockedPods, selected []*corev1.Pod) []FixOption {
	s := pdb.Status
	fixedMinimum := pdb.Spec.MinAvailable != nil && pdb.Spec.MinAvailable.String() == fmt.Sprint(s.DesiredHealthy)
	if len(blockedPods) == 0 || !fixedMinimum || s.DesiredHealthy < max(s.ExpectedPods, 1) {
		return nil
	}
	pod := blockedPods[0]
	replicas := int64(s.DesiredHealthy) + 1
	if !areReplicasOfOneWorkload(pod, selected) {
		return nil
	}
	option := FixOption{Target: WorkloadName(pod), Action: fmt.Sprintf("scale from %d to %d", s.ExpectedPods, replicas),
		Summary: fmt.Sprintf("Scale the workload to %d replicas, one more than minAvailable: %d.", replicas, s.DesiredHealthy),
		Effect:  "with all replicas healthy, the PodDisruptionBudget allows 1 eviction"}
	w, _ := o.origin.workloadOf(pod)
	if owner := facts.CustomResourceOwner(w.Meta); owner != nil {
		option.Summary = fmt.Sprintf("Configure %s %s for %d replicas, one more than minAvailable: %d. Its operator would revert a direct scale.", owner.Kind, check.Truncate(owner.Name, 80), replicas, s.DesiredHealthy)
		option.Steps = change.OpenEditor(change.Object{APIVersion: owner.APIVersion, Kind: owner.Kind, Namespace: pdb.Namespace, Name: owner.Name})
		return []FixOption{option}
	}
	if !supportsRollout(w) {
		return []FixOption{option}
	}
	option.Steps = change.Scale(w.Object, replicas)
	option.Risk = report.PodsMove
	option.Planned = true
	// Only the plan command reads StatefulSets, so the undo takes the current replicas from the PodDisruptionBudget.
	if w.Kind == workload.StatefulSet.Kind && len(selected) == int(s.ExpectedPods) {
		option.Steps = option.Steps.UndoneBy(change.Scale(w.Object, int64(s.ExpectedPods)))
	}
	if precondition := preconditionForExtraReplica(w, pod, s.ExpectedPods); precondition != "" {
		option.Planned = false
		option.Warn(report.CautionPrecondition, precondition)
	}
	option.Remedy = fix.CheckReplicas(o.origin.Snap, option.Remedy)
	option.Planned = option.Planned && !check.Failed(option.Remedy)
	return []FixOption{option}
}

// areReplicasOfOneWorkload reports whether pod has a controller of replicas, and all selected pods belong to the same workload. Pods
// that another custom resource controls may not be interchangeable replicas.
func areReplicasOfOneWorkload(pod *corev1.Pod, selected []*corev1.Pod) bool {
	if !slices.Contains([]string{"ReplicaSet", "StatefulSet", "ReplicationController", "Rollout"}, ControllerOf(pod).Kind) {
		return false
	}
	return !slices.ContainsFunc(selected, func(other *corev1.Pod) bool {
		return ControllerOf(other) != ControllerOf(pod) && WorkloadName(other) != WorkloadName(pod)
	})
}

// preconditionForExtraReplica returns what the user must check before adding a replica to the workload of pod, or "" if that is safe.
func preconditionForExtraReplica(w *facts.Workload, pod *corev1.Pod, replicas int32) string {
	if w.Kind == workload.StatefulSet.Kind {
		return "Do this only if the application replicates its data: the new pod starts without any."
	}
	isClaim := func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil }
	if replicas <= 1 && (w.HasRecreateStrategy() || slices.ContainsFunc(pod.Spec.Volumes, isClaim)) {
		return "Do this only if two replicas of the application can run at once, and share its volumes."
	}
	return ""
}

// allowOneUnavailable returns the fix that makes a PodDisruptionBudget allow one unavailable pod. Pods without a scale subresource need an
// integer minAvailable, because maxUnavailable and percentages depend on the expected number of replicas (Kubernetes 1.37,
// pkg/controller/disruption: getExpectedPodCount).
func (o *Overlay) allowOneUnavailable(pdb *policyv1.PodDisruptionBudget, blockedPods []*corev1.Pod) []FixOption {
	s := pdb.Status
	scalable := len(blockedPods) == 0 || slices.ContainsFunc(blockedPods, facts.HasScalableController)
	if facts.SyncFailedCondition(pdb) != nil { // its status has no numbers
		s.ExpectedPods, s.CurrentHealthy, _ = o.countSelected(pdb)
		scalable = false
	}
	if scalable && pdb.Spec.MaxUnavailable != nil && !disruption.FullyBlocks(pdb) {
		return nil // maxUnavailable already allows at least one pod
	}
	fix := FixOption{Target: "PDB " + pdb.Namespace + "/" + pdb.Name, Action: "maxUnavailable 1", Planned: scalable,
		Summary: "If the workload's owner agrees, allow one unavailable pod.", Risk: report.WeakerPDB}
	spec := map[string]any{"maxUnavailable": 1, "minAvailable": nil}
	if s.ExpectedPods <= 1 {
		fix.Risk = report.Downtime
		fix.Cautions = report.Warn(report.CautionAvailability, fix.Target+" protects a single replica, which is down while it moves.")
	}
	unhealthy := max(0, int64(s.ExpectedPods)-int64(s.CurrentHealthy))
	allowedEvictions := max(0, 1-unhealthy) // an unhealthy pod uses up maxUnavailable: 1
	if !scalable {
		minAvailable := max(0, int64(s.CurrentHealthy)-1)
		spec = map[string]any{"maxUnavailable": nil, "minAvailable": minAvailable}
		fix.Action = fmt.Sprint("minAvailable ", minAvailable)
		fix.Cautions = report.Warn(report.CautionDataLoss, "A pod without a controller is not recreated.").
			Warn(report.CautionNote, "The selected pods have no scalable controller, so only an integer minAvailable works.")
		allowedEvictions = max(0, int64(s.CurrentHealthy)-minAvailable)
	}
	if s.ExpectedPods > 0 {
		if allowedEvictions <= 0 {
			return nil // the changed budget would still block
		}
		fix.Effect = fmt.Sprintf("evaluated with %d of %d healthy: %s allowed", s.CurrentHealthy, s.ExpectedPods, check.Plural(int(allowedEvictions), "eviction"))
	}
	fix.Steps = change.MergePatch(PDBObject(pdb), change.Field(spec, "spec"))
	return []FixOption{fix}
}

// allowUnreadyEviction returns the fix that sets unhealthyPodEvictionPolicy: AlwaysAllow if some of blockedPods are not ready. Before
// Kubernetes 1.27, the fix deletes those pods instead.
func (o *Overlay) allowUnreadyEviction(pdb *policyv1.PodDisruptionBudget, blockedPods []*corev1.Pod) []FixOption {
	var names []string
	var deletions change.Steps
	for _, pod := range blockedPods {
		if HasReadyStatus(pod, corev1.ConditionFalse) {
			names = append(names, PodName(pod))
			deletions = deletions.Then(change.Delete(change.Pod(pod.Namespace, pod.Name)))
		}
	}
	const minorWithPolicy = 27 // the first minor version that has unhealthyPodEvictionPolicy without a gate
	switch minor := ServerMinor(o.origin); {
	case len(names) == 0 || AlwaysAllowsUnhealthyEviction(pdb):
		return nil
	case minor > 0 && minor < minorWithPolicy:
		return []FixOption{{Summary: fmt.Sprintf("Delete %s (not ready). A PodDisruptionBudget blocks eviction, not deletion.", check.JoinFirstFew(names)),
			Steps: deletions, Risk: report.WeakerPDB, Cautions: report.Warn(report.CautionDataLoss, "A pod without a controller is not recreated.")}}
	}
	return []FixOption{{Target: "PDB " + pdb.Namespace + "/" + pdb.Name, Action: "evict unready pods", Summary: "Set unhealthyPodEvictionPolicy: AlwaysAllow to allow eviction of unready pods: " + check.JoinFirstFew(names) + ".",
		Steps: change.MergePatch(PDBObject(pdb), change.Field(policyv1.AlwaysAllow, "spec", "unhealthyPodEvictionPolicy")),
		Risk:  report.WeakerPDB, Effect: "these pods no longer block the node"}}
}

// DropDuplicates returns the fix that deletes all but the strictest of each pod's PodDisruptionBudgets, because the Eviction API
// rejects a pod that has several. It returns nil if their selectors differ, or an operator would recreate a deleted budget.
func (o *Overlay) DropDuplicates(pdbsPerPod ...[]*policyv1.PodDisruptionBudget) []FixOption {
	fix := FixOption{Action: "delete the duplicate", Planned: true, Risk: report.WeakerPDB}
	var dropped, kept []string
	for _, pdbs := range pdbsPerPod {
		for _, pdb := range pdbs {
			if pdb == nil || len(pdb.OwnerReferences) > 0 || !equality.Semantic.DeepEqual(pdb.Spec.Selector, pdbs[0].Spec.Selector) {
				return nil
			}
		}
		// Sort the strictest budget first: it requires the most healthy pods.
		pdbs = slices.Clone(pdbs)
		slices.SortStableFunc(pdbs, func(left, right *policyv1.PodDisruptionBudget) int {
			return cmp.Compare(right.Status.DesiredHealthy, left.Status.DesiredHealthy)
		})
		if strictest := pdbs[0].Namespace + "/" + pdbs[0].Name; !slices.Contains(kept, strictest) { // pods can share their budgets
			kept = append(kept, strictest)
			fix.Planned = fix.Planned && o.isPDBEditable(pdbs[0], o.Selected(pdbs[0]))
			for _, pdb := range pdbs[1:] {
				fix.Steps = fix.Steps.Then(change.Delete(PDBObject(pdb)))
				dropped = append(dropped, pdb.Namespace+"/"+pdb.Name)
			}
		}
	}
	fix.Target = "PDB " + strings.Join(dropped, ",")
	fix.Summary = fmt.Sprintf("Delete the duplicate %s %s.", check.Noun(len(dropped), "PodDisruptionBudget"), check.JoinFirstFew(dropped))
	fix.Warn(report.CautionSideEffect, fmt.Sprintf("Only %s then protects the pods, with the same selector and at least as strictly.", check.JoinFirstFew(kept)))
	return []FixOption{fix}
}
