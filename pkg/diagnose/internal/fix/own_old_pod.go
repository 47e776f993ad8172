package fix

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
	"github.com/noderes/kubectl-noderes/pkg/report"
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
	i := slices.IndexFunc(rest.Old, func(old *corev1.Pod) bool {
		return old.Spec.NodeName == pod.Node.Name && !rollout.AwaitsAdmission(old)
	})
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
		return revisionHash(replica) == revisionHash(pod.Object) && !rollout.AwaitsAdmission(replica)
	})
	return rollout.Rollout{
		Cluster: facts.TrialCluster(pod), Old: old, New: &corev1.Pod{ObjectMeta: pod.Object.ObjectMeta, Spec: pod.Object.Spec},
		Pinned: podfit.IsDaemon(pod.Object) || pod.NamedNode() != "", Growth: rollout.GrowthFor(pod),
	}
}

// checkWithoutOldPods returns how far it is known that the rollout then finishes, or nil if nothing suggests it.
func checkWithoutOldPods(pod *facts.Pod, holder *corev1.Pod, rest rollout.Rollout) *report.Check {
	kubelets := rollout.KubeletsAround(pod.Node)
	admission := rest.AskKubelets(kubelets)
	rest.Old = slices.DeleteFunc(slices.Clone(rest.Old), rollout.AwaitsAdmission)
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
