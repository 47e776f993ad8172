package fix

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// rolloutFollowUp is the extra steps that roll a changed template out to a pod. It has none if the controller does that by itself.
type rolloutFollowUp struct {
	steps change.Steps
	// explanation explains the steps. manualText replaces the steps in a fix without commands.
	explanation, manualText string
	cautions                report.Cautions
	// manualCautions replace cautions when manualText is used, if those refer to a command.
	manualCautions report.Cautions
	// heldBy names what holds the rollout, if the steps release it. It is worded as the subject of a sentence.
	heldBy string
	// deletion is the last of the steps, if it deletes pods or a Job, and deleted are those pods.
	deletion    change.Steps
	deletedPods []*corev1.Pod
	// deletionReason is, with beforeDeletion and afterDeletion, manualText split into parts, for a fix that shows the deletion command.
	deletionReason, beforeDeletion, afterDeletion string
}

// followUpOf returns the extra steps that bring a template change to the pod, such as resuming a Deployment or deleting pods. There are
// none if the controller does that by itself.
func followUpOf(pod *facts.Pod, w *facts.Workload) rolloutFollowUp {
	switch {
	case w.Kind == "CronJob":
		return cronJobFollowUp(pod, w)
	case w.Deployment != nil && w.Deployment.Spec.Paused:
		return rolloutFollowUp{steps: change.Resume(w.Object), explanation: "The Deployment is paused, so its rollout must be resumed.", manualText: "Then resume the paused Deployment.",
			cautions: report.Warn(report.CautionSideEffect, "Resuming also rolls out every other change made while it was paused."),
			heldBy:   "The pause of " + w.Title()}
	case w.Kind == "StatefulSet":
		return statefulSetFollowUp(pod, w)
	case pod.Ended():
		return rolloutFollowUp{}
	case manualRolloutCause(w) != "":
		return deleteFailingPodsFollowUp(pod, w)
	}
	return rolloutFollowUp{}
}

// manualRolloutCause returns why a workload updates its pods only when they are deleted: it uses OnDelete, or is a ReplicaSet.
// The result is worded as the subject of a sentence. It is "" for other workloads.
func manualRolloutCause(owner *facts.Workload) string {
	switch {
	case owner.DaemonSet != nil && owner.DaemonSet.Spec.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType,
		owner.StatefulSet != nil && owner.StatefulSet.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType:
		return "The updateStrategy OnDelete of " + owner.Title()
	case owner.OnlyReplicates():
		return owner.Title() + ", which replaces no running pod,"
	}
	return ""
}

const leaveToOperator = "Let the operator replace the pods, in its own order. If it does not, use its way to restart them."

// IsLeftToOperator reports whether only an operator may delete a pod. It may be restarting another replica, or have to hand over a role first.
func IsLeftToOperator(pod *facts.Pod) bool {
	return facts.PodReady(pod.Object) && (pod.Manager().IsOperator() || facts.CustomResourceOwner(&pod.Object.ObjectMeta) != nil)
}

// deleteFailingPodsFollowUp returns the steps that delete the failing pods of a workload that does not replace pods by itself. Other Ready
// replicas, except a DaemonSet's, are left to the user, because they must not all be deleted at once.
func deleteFailingPodsFollowUp(pod *facts.Pod, w *facts.Workload) rolloutFollowUp {
	why := "With updateStrategy OnDelete only a deleted pod is replaced."
	pods := []*corev1.Pod{pod.Object}
	if w.OnlyReplicates() {
		why = "A " + w.Kind + " does not replace its running pods."
	} else if w.StatefulSet != nil {
		pods = podsBlockingRollout(pod, w, 0, true)
	}
	var readyPods []string
	for _, p := range replicasWithSameFailure(pod) {
		switch {
		case slices.Contains(pods, p):
			continue
		case w.DaemonSet != nil || !facts.PodReady(p):
			pods = append(pods, p)
		default:
			readyPods = append(readyPods, p.Name)
		}
	}
	if pod.Manager().IsOperator() {
		pods = slices.DeleteFunc(pods, facts.PodReady)
		readyPods = nil
	}
	if len(pods) == 0 {
		return rolloutFollowUp{explanation: leaveToOperator, manualText: leaveToOperator}
	}
	slices.SortFunc(pods, func(left, right *corev1.Pod) int { return strings.Compare(left.Name, right.Name) })
	f := deletePodsFollowUp(why, pods...)
	f.heldBy = manualRolloutCause(w)
	if len(readyPods) > 0 {
		readyPodsAdvice := fmt.Sprintf("When all pods are Ready again, delete %s too, one at a time.", check.Join(readyPods))
		f.explanation = check.Sentences(f.explanation, readyPodsAdvice)
		f.manualText = check.Sentences(f.manualText, readyPodsAdvice)
		f.afterDeletion = readyPodsAdvice
	}
	return f
}

// replicasWithSameFailure returns this pod, unless it has terminated, and the replicas of the same revision in which a container last
// failed with the same reason and exit code.
var replicasWithSameFailure = facts.MemoizePerPod(func(pod *facts.Pod) []*corev1.Pod {
	failures := lastFailures(pod.Object)
	return slices.DeleteFunc(slices.Clone(facts.ReplicasOf(pod)), func(p *corev1.Pod) bool {
		sameFailure := slices.ContainsFunc(lastFailures(p), func(f containerFailure) bool { return slices.Contains(failures, f) })
		return p != pod.Object && (!sameFailure || p.DeletionTimestamp != nil || facts.RevisionHash(p) != facts.RevisionHash(pod.Object))
	})
})

type containerFailure struct {
	container, reason string
	exitCode          int32
}

// lastFailures returns the last termination of each container, if its exit code was not 0.
func lastFailures(pod *corev1.Pod) (failures []containerFailure) {
	for _, container := range facts.ContainersOf(pod) {
		if end := container.End(); end != nil && end.ExitCode != 0 {
			failures = append(failures, containerFailure{container.Name, end.Reason, end.ExitCode})
		}
	}
	return failures
}

// cronJobFollowUp returns the explanation that a CronJob's next Job gets a template change. It adds a step that deletes the current Job
// if that Job keeps failing and, with concurrencyPolicy Forbid, blocks the next one.
func cronJobFollowUp(pod *facts.Pod, w *facts.Workload) rolloutFollowUp {
	const minFailures = 2
	f := rolloutFollowUp{explanation: "The next Job of " + w.Title() + " gets the change."}
	if w.Meta == nil {
		return f
	}
	cron := facts.FindNamed(pod.Snap.CronJobs, w.Namespace, w.Name)
	job := facts.FindNamed(pod.Snap.Jobs, w.Namespace, metav1.GetControllerOfNoCopy(pod.Object).Name)
	if cron == nil || cron.Spec.ConcurrencyPolicy != batchv1.ForbidConcurrent || job == nil || jobIsOver(job) {
		return f
	}
	failures := job.Status.Failed
	for _, s := range slices.Concat(pod.Object.Status.InitContainerStatuses, pod.Object.Status.ContainerStatuses) {
		failures += s.RestartCount
	}
	forbidText := fmt.Sprintf("With concurrencyPolicy Forbid, it starts only after Job %s", job.Name)
	if failures < minFailures || job.Status.Succeeded > 0 { // The Job may still succeed.
		f.explanation = check.Sentences(f.explanation, forbidText+" has ended.")
		return f
	}
	f.steps = change.Delete(change.Object{APIVersion: "batch/v1", Kind: "Job", Namespace: job.Namespace, Name: job.Name})
	f.explanation = check.Sentences(f.explanation, forbidText+", which keeps failing, is deleted.")
	f.deletion = f.steps
	f.deletionReason = "After the sync, delete the Job that keeps failing and blocks the next one:"
	f.manualText = "Delete Job " + job.Name + " afterwards, which keeps failing and blocks the next one."
	f.cautions = report.Warn(report.CautionDataLoss, "Deleting Job "+job.Name+" ends its run, and deletes its pods with their logs.")
	return f
}

// jobIsOver reports whether a Job has completed or failed, or is about to: it has a true condition other than Suspended.
func jobIsOver(job *batchv1.Job) bool {
	return slices.ContainsFunc(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Status == corev1.ConditionTrue && c.Type != batchv1.JobSuspended
	})
}

// deletePodsFollowUp returns one command that deletes the pods, with its explanation and cautions. pods must not be empty.
func deletePodsFollowUp(why string, pods ...*corev1.Pod) rolloutFollowUp {
	f := rolloutFollowUp{explanation: fmt.Sprintf("%s, so delete the %s.", strings.TrimSuffix(why, "."), check.Noun(len(pods), "pod"))}
	var names []string
	var edits []change.Edit
	for _, p := range pods {
		edits = append(edits, change.Delete(change.Pod(p.Namespace, p.Name)).Edits()...)
		names = append(names, p.Name)
	}
	// Use a single command. Between two commands, the controller could recreate a pod that the second one then deletes.
	f.steps = change.Delete(edits[0].Object).Flags(names[1:]...).Making(change.Deletes, edits...)
	f.deletion = f.steps
	f.deletedPods = pods
	f.deletionReason = check.Sentences(why, "Delete after the sync:")
	listed := check.Noun(len(pods), "pod") + " " + check.Join(names)
	f.manualText = fmt.Sprintf("%s Delete %s afterwards.", why, listed)
	f.cautions = deletionCaution("This deletes "+listed, pods[0])
	f.manualCautions = deletionCaution("The last step deletes "+listed, pods[0])
	return f
}

// statefulSetFollowUp returns the steps that bring a template change to a StatefulSet's failing pods: lowering its partition, and deleting
// the pods that it would not replace.
func statefulSetFollowUp(pod *facts.Pod, w *facts.Workload) rolloutFollowUp {
	set := w.StatefulSet
	if set == nil {
		set = &appsv1.StatefulSet{}
	}
	strategy := set.Spec.UpdateStrategy
	if strategy.Type == appsv1.OnDeleteStatefulSetStrategyType {
		return deleteFailingPodsFollowUp(pod, w)
	}
	if strategy.Type == appsv1.RecreateStatefulSetStrategyType { // it deletes all pods, whether they are ready or not
		return rolloutFollowUp{}
	}
	index := lowestFailingPodIndex(pod, set)
	partition := int32(0)
	if strategy.RollingUpdate != nil {
		partition = ptr.Deref(strategy.RollingUpdate.Partition, 0)
	}
	var partitionChange rolloutFollowUp
	if index >= 0 && index < partition {
		partitionChange = lowerPartitionFollowUp(w, set, partition, index)
		partition = index
	}
	unready := podsBlockingRollout(pod, w, partition, false)
	if len(unready) == 0 {
		return partitionChange
	}
	if strategy.Type == appsv1.RollingUpdateStatefulSetStrategyType && strategy.RollingUpdate == nil && ptr.Deref(set.Spec.Replicas, 1) > 1 {
		// Without this field the controller recreates a deleted pod from the old revision (newVersionedStatefulSetPod).
		partitionChange.steps = setPartitionSteps(w, 0)
		partitionChange.manualText = "Also set its updateStrategy.rollingUpdate.partition to 0, or a deleted pod comes back unchanged."
	}
	deletion := deletePodsFollowUp("A StatefulSet does not replace a pod that is not ready.", unready...)
	// The status also counts unready pods that were not read, and that the command therefore cannot name.
	unseen := int(set.Status.Replicas-set.Status.ReadyReplicas) - len(unready)
	if unseen > 0 && len(facts.ReplicasOf(pod)) < int(set.Status.Replicas) && partition == 0 {
		deletion.explanation += fmt.Sprintf(" Delete its %s too.", check.Plural(unseen, "other unready pod"))
	}
	return deletion.withPartitionChange(partitionChange)
}

// lowestFailingPodIndex returns the lowest StatefulSet index among the pod and the replicas that fail in the same way.
// The result is negative if the pod itself has no index.
func lowestFailingPodIndex(pod *facts.Pod, set *appsv1.StatefulSet) int32 {
	index := statefulSetPodIndex(set, pod.Object)
	for _, p := range replicasWithSameFailure(pod) {
		if other := statefulSetPodIndex(set, p); other >= 0 && index >= 0 {
			index = min(index, other)
		}
	}
	return index
}

// lowerPartitionFollowUp returns the step that lowers a StatefulSet's partition to index, so that the pod at that index is updated.
func lowerPartitionFollowUp(w *facts.Workload, set *appsv1.StatefulSet, partition, index int32) rolloutFollowUp {
	podName := statefulSetPodName(set, index)
	return rolloutFollowUp{
		steps:       setPartitionSteps(w, index),
		explanation: fmt.Sprintf("Its partition of %d keeps pod %s on the old revision.", partition, podName),
		heldBy:      fmt.Sprintf("The partition of %d in %s", partition, w.Title()),
		manualText:  fmt.Sprintf("Also lower its partition from %d to %d.", partition, index),
		cautions:    report.Warn(report.CautionRestart, fmt.Sprintf("Lowering the partition to %d updates pod %s and all above it.", index, podName)),
	}
}

func setPartitionSteps(w *facts.Workload, partition int32) change.Steps {
	return change.MergePatch(w.Object, change.Field(partition, "spec", "updateStrategy", "rollingUpdate", "partition"))
}

// withPartitionChange returns the deletion f, preceded by the steps that change the StatefulSet's partition.
func (f rolloutFollowUp) withPartitionChange(partition rolloutFollowUp) rolloutFollowUp {
	f.steps = partition.steps.Then(f.steps)
	f.explanation = check.Sentences(partition.explanation, f.explanation)
	f.manualText = check.Sentences(partition.manualText, f.manualText)
	f.beforeDeletion = partition.manualText
	f.cautions = f.cautions.And(partition.cautions)
	f.manualCautions = f.manualCautions.And(partition.cautions)
	f.heldBy = partition.heldBy
	return f
}

// podsBlockingRollout returns a StatefulSet's unready pods with an index of at least minIndex. Each blocks the rollout, and with
// OrderedReady also the creation of later pods. If includeSelf is set, pod is included even if it is ready.
func podsBlockingRollout(pod *facts.Pod, w *facts.Workload, minIndex int32, includeSelf bool) []*corev1.Pod {
	var out []*corev1.Pod
	for _, p := range facts.ReplicasOf(pod) {
		inRollout := minIndex == 0 || statefulSetPodIndex(w.StatefulSet, p) >= minIndex
		blocks := !facts.PodReady(p) && inRollout && p.DeletionTimestamp == nil
		if p == pod.Object {
			blocks = includeSelf || !facts.PodReady(p)
		}
		if blocks {
			out = append(out, p)
		}
	}
	if includeSelf && len(out) == 0 { // The pod is not among the replicas.
		out = append(out, pod.Object)
	}
	slices.SortFunc(out, func(left, right *corev1.Pod) int { return strings.Compare(left.Name, right.Name) })
	return out
}

// statefulSetPodIndex returns a pod's ordinal relative to its StatefulSet's start ordinal, or -1 if its name has no ordinal.
// A partition refers to this index.
func statefulSetPodIndex(set *appsv1.StatefulSet, pod *corev1.Pod) int32 {
	ordinal, err := strconv.ParseInt(pod.Name[strings.LastIndexByte(pod.Name, '-')+1:], 10, 32)
	if err != nil {
		return -1
	}
	if set.Spec.Ordinals != nil {
		return int32(ordinal) - set.Spec.Ordinals.Start
	}
	return int32(ordinal)
}

// statefulSetPodName returns the name of the pod at an index that is counted from the StatefulSet's first ordinal.
func statefulSetPodName(set *appsv1.StatefulSet, index int32) string {
	if set.Spec.Ordinals != nil {
		index += set.Spec.Ordinals.Start
	}
	return fmt.Sprintf("%s-%d", set.Name, index)
}

// planStalledRollout returns a plan that explains why an automatic rollout has not replaced the pod, with a command to investigate it.
func planStalledRollout(pod *facts.Pod, w *facts.Workload) plan {
	if w.Deployment != nil {
		for _, cond := range w.Deployment.Status.Conditions {
			if cond.Type == appsv1.DeploymentReplicaFailure && cond.Status == corev1.ConditionTrue {
				return plan{summary: fmt.Sprintf("Its new pods are rejected: %s.", strings.TrimSuffix(check.Truncate(cond.Message, 200), ".")),
					short: "unblock the rollout", steps: change.Describe(w.Object)}
			}
		}
	}
	if newest := pod.NewestReplica(); newest != pod.Object && !facts.PodReady(newest) && pod.RevisionOf(newest, w) != pod.Revision(w) {
		return plan{summary: fmt.Sprintf("This old pod stays until new pod %s is ready.", newest.Name), short: "check the new pod",
			steps: change.ExplainPod(newest.Namespace, newest.Name)}
	}
	if manualRolloutCause(w) != "" && IsLeftToOperator(pod) {
		return plan{summary: leaveToOperator, short: "wait for the operator", action: report.ActionWait}
	}
	return plan{summary: "Its rollout has not replaced this pod yet.", short: "wait for the rollout", steps: change.Rollout("status", w.Object).Flags("--watch=false")}
}

// planRestart plans to recreate the pod with an unchanged spec, by a rollout restart, a deletion or a copy.
func (in intent) planRestart() plan {
	pod := in.pod
	owner := facts.WorkloadOf(pod)
	restartable := owner != nil && slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet"}, owner.Kind)
	switch {
	case facts.IsStatic(pod.Object):
		return plan{summary: check.Sentences(in.summary, StaticPodAdvice(pod.Object))}
	case facts.IsBare(pod.Object):
		return in.planRecreateBarePod("")
	case restartable && in.allReplicas && manualRolloutCause(owner) == "" && len(followUpOf(pod, owner).steps) == 0:
		return plan{summary: in.summary, steps: change.Rollout("restart", owner.Object), delivery: deliverByRollout}
	case IsLeftToOperator(pod):
		return plan{summary: in.summary, steps: change.ByHand("Restart pod " + pod.Object.Name + " through its operator."), delivery: deliverFromPodSpec}
	}
	deletion := deletePodsFollowUp("", pod.Object)
	return plan{summary: in.summary, cautions: deletion.cautions, steps: deletion.steps, delivery: deliverFromPodSpec}
}
