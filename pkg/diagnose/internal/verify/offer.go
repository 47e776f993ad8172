package verify

import (
	"cmp"
	"regexp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// minSuggestedWatch is the shortest --for of a printed command. Every source of usage shows a trend in that time.
const minSuggestedWatch = 3 * time.Minute

// Command returns the verify command that watches ref for at least d. Batch work gets the longest default, because its watch ends on
// completion.
func Command(ref workload.Ref, d time.Duration) change.Steps {
	if ref.Kind.Group == workload.Job.Group {
		d = max(d, LongestWatchTime)
	}
	return change.Plugin("verify", ref.Argument(), "-n", ref.Namespace).Flags("--for", check.FormatDuration(roundUp(max(d, minSuggestedWatch))))
}

// verifyCommand returns the command that repeats this watch for at least d, and at least as long as a verdict needs.
func (v *Verdict) verifyCommand(d time.Duration) change.Steps {
	if v.log.hasOldValue {
		return v.log.OldValue.addTo(v.watchCommand(d))
	}
	return v.watchCommand(d)
}

func (v *Verdict) watchCommand(d time.Duration) change.Steps {
	if v.log.onlyTarget() {
		return v.log.Target.command(v.log.Ref, 0)
	}
	if v.log.Rollout.Batch {
		d = max(d, LongestWatchTime)
	}
	return v.log.Target.command(v.log.Ref, max(d, v.Needed))
}

// roundUp rounds d up to whole minutes, or to whole hours if it is longer than two hours.
func roundUp(d time.Duration) time.Duration {
	unit := time.Minute
	if d > 2*time.Hour {
		unit = time.Hour
	}
	return (d + unit - 1).Truncate(unit)
}

// AddVerifyCommands adds a verify command to each fix of a pod's CPU and memory findings. The command includes a duration based on the time
// to failure, because the pods that show it are gone after the rollout. h may be nil.
func AddVerifyCommands(pod *facts.Pod, findings []check.Finding, h *prometheus.History) {
	addVerifyCommands(pod, findings, func(container string) time.Duration { return timeToFailure(pod, container, h) })
}

// AddVerifyCommands is like the function [AddVerifyCommands], but also uses the failures of deleted pods that the watch knows.
func (v *Verdict) AddVerifyCommands(pod *facts.Pod, findings []check.Finding) {
	addVerifyCommands(pod, findings, func(container string) time.Duration {
		return max(timeToFailure(pod, container, nil), v.before.timeToFailure())
	})
}

// Command repeats the verification.
func (v *Verdict) Command() change.Steps { return v.verifyCommand(0) }

// CommandAfter returns the command that repeats the verification after a further fix, such as an undo. pod may be nil.
func (v *Verdict) CommandAfter(pod *facts.Pod, r check.Remedy) string {
	return withOldValue(v.watchCommand(0), pod, r).String()
}

// CommandAfterRollback returns the command that verifies the return of a pod's workload to an earlier revision.
func CommandAfterRollback(pod *facts.Pod, container string, r check.Remedy) string {
	owner := facts.RevisedWorkloadOf(pod)
	kind, _ := workload.Selectable(owner.Kind)
	if owner.IsArgoRollout() {
		kind = workload.Custom("rollout")
	}
	watched := min(requiredWatchTime(timeToFailure(pod, container, nil)), LongestWatchTime) // that revision is known to work
	return withOldValue(Command(workload.Ref{Kind: kind, Namespace: owner.Namespace, Name: owner.Name}, watched), pod, r).String()
}

// addVerifyCommands adds a verify command to the fixes of CPU and memory findings, and of the watch's own finding. failsAfter returns a
// container's time to failure.
func addVerifyCommands(pod *facts.Pod, findings []check.Finding, failsAfter func(container string) time.Duration) {
	for i, f := range findings {
		if group := f.Code.Group(); group != report.GroupCPU && group != report.GroupMemory && !IsVerdictFinding(f) {
			continue
		}
		if f.OfWorkload { // a short watch cannot show that removals have stopped
			continue
		}
		if f.Code.Has(report.Unpinned) { // AddTargets has given its fixes a target
			continue
		}
		for j, r := range f.Remedies {
			ref, ok := objectToVerify(pod, r)
			if !ok {
				continue
			}
			d := requiredWatchTime(failsAfter(f.Subject.Container))
			if ref.IsPod() && facts.RolloutOfPod(pod.Object).Batch {
				d = max(d, LongestWatchTime)
			}
			findings[i].Remedies[j].Verify = withOldValue(Command(ref, d), pod, r).String()
			findings[i].Remedies[j].VerifyWhen = whenToVerify(ref, pod, d)
		}
	}
}

// whenToVerify returns advice to run the verify command some time after the rollout. That avoids a long watch, because the time since the
// rollout counts as watched. It returns "" for a short watch, batch work or a single pod.
func whenToVerify(ref workload.Ref, pod *facts.Pod, needed time.Duration) string {
	endsByItself := ref.Kind.Group == workload.Job.Group || facts.RolloutOfPod(pod.Object).Batch
	if needed <= LongestWatchTime || endsByItself || ref.IsPod() {
		return ""
	}
	return "Run this " + check.Duration(roundUp(needed)) + " after the rollout. It then takes a few minutes:"
}

// timeToFailure returns the longest time that a container ran before it failed, in this pod, its replicas or their history. An empty
// container name matches all containers.
func timeToFailure(podFacts *facts.Pod, container string, h *prometheus.History) time.Duration {
	const maxReplicas = 50
	pods := []*corev1.Pod{podFacts.Object}
	if metav1.GetControllerOfNoCopy(podFacts.Object) != nil && podFacts.Snap != nil {
		replicas := podFacts.Snap.Replicas(workload.SubjectOf(&podFacts.Object.ObjectMeta))
		pods = append(pods, replicas[:min(len(replicas), maxReplicas)]...)
	}
	longest := longestMeanRun(podFacts, container)
	for _, pod := range pods {
		if evicted, ok := storageEviction(pod, podFacts.At); ok {
			longest = max(longest, evicted.RunTime())
		}
		for _, containerFacts := range facts.ContainersOf(pod) {
			if end := containerFacts.End(); end != nil && cmp.Or(container, containerFacts.Name) == containerFacts.Name && isFailure(pod, containerFacts, end) {
				longest = max(longest, Failure{Started: end.StartedAt.Time, At: end.FinishedAt.Time}.RunTime())
			}
		}
	}
	if h == nil {
		return longest
	}
	return max(longest, longestRunBeforeOOMKill(h, podFacts.Object, container))
}

// longestRunBeforeOOMKill returns the longest time that a container ran before an OOM kill in the history of the pod or its replicas.
func longestRunBeforeOOMKill(h *prometheus.History, pod *corev1.Pod, container string) (longest time.Duration) {
	peers, err := regexp.Compile("^(?:" + workload.PeerNames(&pod.ObjectMeta) + ")$")
	for _, other := range h.Pods() {
		replica := other.Name == pod.Name || (err == nil && peers.MatchString(other.Name))
		if other.Namespace == pod.Namespace && replica {
			for _, kill := range oomKillsInHistory(h, other, container, h.Until) {
				longest = max(longest, kill.RunTime())
			}
		}
	}
	return longest
}

// PodRef names a pod as the subject of a watch.
func PodRef(pod *facts.Pod) workload.Ref {
	return workload.Ref{Kind: workload.Pod, Namespace: pod.Object.Namespace, Name: pod.Object.Name}
}

// objectToVerify returns the pod or workload to watch after fix r is applied. It returns false if the fix does not change the pod, or if
// the new pod's name is unknown.
func objectToVerify(pod *facts.Pod, r check.Remedy) (workload.Ref, bool) {
	ref := PodRef(pod)
	owner := pod.Workload()
	refOf := func(o change.Object) workload.Ref {
		kind, isWorkload := workload.Selectable(o.Kind)
		if !isWorkload {
			kind = workload.Pod
		}
		return workload.Ref{Kind: kind, Namespace: o.Namespace, Name: o.Name}
	}
	// If the fix copies an object or resizes a pod in place, watch the object that it creates or edits.
	edits := r.Steps.Edits()
	if i := slices.IndexFunc(edits, func(e change.Edit) bool { return e.CopyOf != "" || e.Subresource == "resize" }); i >= 0 {
		return refOf(edits[i].Object), true
	}
	if name := facts.ArgoRolloutOf(&pod.Object.ObjectMeta); name != "" {
		return workload.Ref{Kind: workload.Custom("rollout"), Namespace: pod.Object.Namespace, Name: name}, len(edits) > 0
	}
	if owner == nil { // only a pod without a controller keeps its name
		editsPod := slices.ContainsFunc(edits, func(e change.Edit) bool { return e.Kind == "Pod" && e.Type == change.TypeStrategic })
		return ref, (editsPod || len(r.Settings) > 0) && metav1.GetControllerOfNoCopy(pod.Object) == nil
	}
	sizesPods := func(e change.Edit) bool { return e.Object == owner.Object || e.Kind == "VerticalPodAutoscaler" }
	setsBounds := func(step change.Step) bool {
		return step.Sets != nil && sizesPods(change.Edit{Object: step.Sets.Object})
	}
	changes := len(r.Settings) > 0 || r.Values != nil || slices.ContainsFunc(edits, sizesPods) || slices.ContainsFunc(r.Steps, setsBounds)
	return refOf(owner.Object), changes && owner.Kind != workload.Job.Kind
}
