package fix

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// MakeWayFor returns the fix for a rejected pod that only the old pods of its own rollout keep out. The strategy is then the whole fix, and
// so it has an edit.
func MakeWayFor(pod *facts.Pod) (check.Remedy, bool) {
	owner := facts.WorkloadOf(pod)
	if owner == nil || !pod.Replaced() || pod.Revision(owner) == facts.OutdatedRevision {
		return check.Remedy{}, false
	}
	isPaused := owner.Deployment != nil && owner.Deployment.Spec.Paused
	if !owner.ReplacesAllPods() && !isPaused {
		return check.Remedy{}, false
	}
	rest := restOfRollout(pod)
	i := slices.IndexFunc(rest.Old, func(old *corev1.Pod) bool { return old.Spec.NodeName == pod.Node.Name })
	if i < 0 {
		return check.Remedy{}, false
	}
	holder := rest.Old[i]
	outcome := checkWithoutOldPods(pod, holder, rest)
	switch {
	case outcome == nil:
		return check.Remedy{}, false
	case holder.DeletionTimestamp != nil:
		return check.Wait(fmt.Sprintf("The rejections end when the old pod %s has terminated.", holder.Name)), true
	case !rollout.StrategyOf(owner).Surges || rollout.FailingTemplate(pod) != nil:
		return check.Remedy{}, false
	}
	r := check.Remedy{
		Summary: fmt.Sprintf("The old pod %s holds what the new one needs. Change the strategy, so that it goes first.", holder.Name),
		Short:   "set maxSurge to 0", Steps: DeleteOldPodsFirst(owner.Object), Check: outcome, RolloutChecked: true,
	}
	if isPaused {
		r.Steps = r.Steps.Then(change.ByHand("Resume the paused rollout, which also releases any other change of the template."))
	}
	r.Warn(report.CautionAvailability, check.Sentences(downtimeText(owner), rejectedMeanwhile))
	return RedirectToManager(pod.Manager(), owner.Object, r), true
}

// restOfRollout describes what remains of the rollout that created a pod, if old pods go first.
func restOfRollout(pod *facts.Pod) rollout.Rollout {
	old := slices.DeleteFunc(slices.Clone(facts.ReplicasOf(pod)), func(replica *corev1.Pod) bool {
		return facts.RevisionHash(replica) == facts.RevisionHash(pod.Object)
	})
	return rollout.Rollout{
		Cluster: facts.TrialCluster(pod), Old: old, New: &corev1.Pod{ObjectMeta: pod.Object.ObjectMeta, Spec: pod.Object.Spec},
		Pinned: podfit.IsDaemon(pod.Object) || pod.NamedNode() != "", Growth: supply.GrowthFor(pod),
	}
}

// checkWithoutOldPods returns how far it is known that the rollout then finishes, or nil if nothing suggests it.
func checkWithoutOldPods(pod *facts.Pod, holder *corev1.Pod, rest rollout.Rollout) *report.Check {
	kubelets := rollout.KubeletsAround(pod.Node)
	admission := rest.AskKubelets(kubelets)
	beside := rest
	beside.KeepsOld = true
	if admission.Obstacle != nil || slices.Contains(beside.AskKubelets(kubelets).Admitting, pod.Node.Name) {
		return nil
	}
	if slices.Contains(admission.Admitting, pod.Node.Name) {
		passed := []report.CheckName{report.CheckKubeletManagers}
		return &report.Check{Outcome: report.Clears, Passed: passed, Detail: report.PassedText(passed), OtherNodesUnread: len(admission.Unread) > 0}
	}
	sameSize := !facts.RequestsMore(holder, pod.Object) && !facts.RequestsMore(pod.Object, holder)
	if sameSize && pod.Object.Status.Reason == "TopologyAffinityError" && slices.Contains(admission.Unread, pod.Node.Name) {
		return notChecked(KubeletStateUnreadable, "The old pod has the same requests, but the kubelet of %s was not replayed.", pod.Node.Name)
	}
	return nil
}

// MakeRoomFor returns the fix for a Deployment's unscheduled pod that fits only in the place of an old one, or nil. With a surge, that
// place never becomes free.
var MakeRoomFor = facts.MemoizePerPod(func(pod *facts.Pod) *check.Remedy {
	owner := facts.WorkloadOf(pod)
	if !isRolledOutBy(pod, owner) || pod.Object.Spec.NodeName != "" || !rollout.StrategyOf(owner).Surges {
		return nil
	}
	rest := unfinishedReplicas(pod)
	i := slices.IndexFunc(rest.Old, rollout.IsAdmitted)
	isLeaving := func(old *corev1.Pod) bool { return old.DeletionTimestamp != nil }
	if i < 0 || slices.ContainsFunc(rest.Old, isLeaving) || rest.Cluster.FilterFor(rest.New).Best().Fits() || rest.Check() != (rollout.Outcome{}) {
		return nil
	}
	passed := []report.CheckName{report.CheckScheduler}
	r := check.Remedy{
		Summary: fmt.Sprintf("The pod fits in the place of the old pod %s. Change the strategy, so that old pods go first.", rest.Old[i].Name),
		Short:   "set maxSurge to 0", Steps: DeleteOldPodsFirst(owner.Object), RolloutChecked: true,
		Check: &report.Check{Outcome: report.Clears, Passed: passed, Detail: report.PassedText(passed)},
	}
	r.Warn(report.CautionAvailability, downtimeText(owner))
	return new(RedirectToManager(pod.Manager(), owner.Object, r))
})

// StopOldLoop returns the fix with which a Deployment scales down the replicas of an old ReplicaSet whose pods are rejected. pod is of the
// present template. The strategy allows as many pods to be down as are down already.
func StopOldLoop(pod *facts.Pod) (check.Remedy, bool) {
	owner := facts.WorkloadOf(pod)
	if !isRolledOutBy(pod, owner) {
		return check.Remedy{}, false
	}
	strategy := rollout.StrategyOf(owner)
	ready, _ := owner.ReadyPods()
	down := max(strategy.Desired-int(ready), 1)
	if strategy.GoesOnWithout(down - 1) {
		return check.Remedy{}, false
	}
	r := check.Remedy{
		Summary: "Stop the old ReplicaSet. With this strategy, the Deployment scales down its replicas that are not Ready.",
		Short:   "stop the old ReplicaSet", Steps: rollingUpdatePatch(owner.Object, intstr.FromInt32(0), intstr.FromInt32(int32(down))), RolloutChecked: true,
		Check: notChecked(report.NotSimulated, "The kubelets were not asked about the pods of the present template."),
	}
	rest := unfinishedReplicas(pod)
	if outcome := rest.Check(); outcome.Room != nil && rest.Strategy.Desired > 0 {
		r.Summary += fmt.Sprintf(" A further replica will still be Unschedulable without another node or a lower request: %s.", outcome.Room)
		r.Check = notChecked(NeedsAnotherNode, "Not all replicas fit on the nodes that were read.")
		r.Check.NeedsAllNodes = outcome.NeedsAllNodes
	}
	r.Warn(report.CautionAvailability, fmt.Sprintf("Restore the strategy afterwards, or later rollouts take %s down at a time.", check.Plural(down, "pod")))
	return RedirectToManager(pod.Manager(), owner.Object, r), true
}

// isRolledOutBy reports whether a pod is of the template that a Deployment is rolling out, and no failure of it forbids deleting old pods.
func isRolledOutBy(pod *facts.Pod, owner *facts.Workload) bool {
	isRolling := owner != nil && owner.Deployment != nil && owner.ReplacesAllPods()
	return isRolling && pod.Revision(owner) == facts.CurrentRevision && rollout.FailingTemplate(pod) == nil
}

// unfinishedReplicas describes the replicas that have no scheduled pod like this one yet, if old pods go first.
func unfinishedReplicas(pod *facts.Pod) rollout.Rollout {
	strategy := rollout.StrategyFor(pod)
	rest := rollout.Rollout{
		Cluster: facts.TrialCluster(pod), New: &corev1.Pod{ObjectMeta: pod.Object.ObjectMeta, Spec: pod.Object.Spec}, Growth: supply.GrowthFor(pod),
		Strategy: rollout.Strategy{Desired: strategy.Desired, Absent: strategy.Absent},
	}
	for _, replica := range facts.ReplicasOf(pod) {
		if facts.RevisionHash(replica) == facts.RevisionHash(pod.Object) && replica.Spec.NodeName != "" {
			rest.Strategy.Desired--
		} else {
			rest.Old = append(rest.Old, replica)
		}
	}
	return rest
}
