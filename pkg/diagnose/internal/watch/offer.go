package watch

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

// minPrinted is the shortest --for of a printed command. Every source of usage shows a trend in that time.
const minPrinted = 3 * time.Minute

// Command verifies a subject for at least that long. Batch work ends the watch when it completes, so it gets the longest default.
func Command(ref workload.Ref, d time.Duration) change.Steps {
	if ref.Kind.Group == workload.Job.Group {
		d = max(d, Longest)
	}
	return change.Plugin("verify", ref.Argument(), "-n", ref.Namespace).Flags("--for", Duration(roundUp(max(d, minPrinted))))
}

// command repeats this watch, for at least as long as it needs.
func (v *Verdict) command(d time.Duration) change.Steps {
	if v.log.Rollout.Batch {
		d = max(d, Longest)
	}
	return Command(v.log.Ref, max(d, v.Needed))
}

func roundUp(d time.Duration) time.Duration {
	unit := time.Minute
	if d > 2*time.Hour {
		unit = time.Hour
	}
	return (d + unit - 1).Truncate(unit)
}

// Offer gives the fixes of a pod's CPU and memory problems the command that verifies them. The command carries the time that the
// failure took, because the pods that show it are gone after the rollout. h may be nil.
func Offer(pod *facts.Pod, findings []check.Finding, h *prometheus.History) {
	offer(pod, findings, func(container string) time.Duration { return timeToFailure(pod, container, h) })
}

// Offer is [Offer] for the fixes in the report of a watch, which also knows the failures of pods that are gone.
func (v *Verdict) Offer(pod *facts.Pod, findings []check.Finding) {
	offer(pod, findings, func(container string) time.Duration {
		return max(timeToFailure(pod, container, nil), v.before.lasted())
	})
}

// Command repeats the verification.
func (v *Verdict) Command() change.Steps { return v.command(0) }

// Again is the command that verifies the undo.
func (v *Verdict) Again() string { return v.command(0).String() }

func offer(pod *facts.Pod, findings []check.Finding, lasted func(container string) time.Duration) {
	for i, f := range findings {
		if group := f.Code.Group(); group != report.GroupCPU && group != report.GroupMemory && !Owns(f) {
			continue
		}
		if f.OfWorkload { // a short watch cannot show that removals have stopped
			continue
		}
		for j, r := range f.Remedies {
			ref, ok := verified(pod, r)
			if !ok {
				continue
			}
			d := neededAfter(lasted(f.Subject.Container))
			if ref.IsPod() && facts.RolloutOfPod(pod.Object).Batch {
				d = max(d, Longest)
			}
			findings[i].Remedies[j].Verify = Command(ref, d).String()
			findings[i].Remedies[j].VerifyWhen = whenToVerify(ref, pod, d)
		}
	}
}

// whenToVerify spares the user a long watch of a workload that keeps running: the time since its rollout counts. It is "" otherwise.
func whenToVerify(ref workload.Ref, pod *facts.Pod, needed time.Duration) string {
	endsByItself := ref.Kind.Group == workload.Job.Group || facts.RolloutOfPod(pod.Object).Batch
	if needed <= Longest || endsByItself || ref.IsPod() {
		return ""
	}
	return "Run this " + check.Duration(roundUp(needed)) + " after the rollout. It then takes a few minutes:"
}

// timeToFailure is the longest that a container ran until it failed, in this pod, its replicas or their history. "" is any container.
func timeToFailure(podFacts *facts.Pod, container string, h *prometheus.History) time.Duration {
	const maxReplicas = 50
	pods := []*corev1.Pod{podFacts.Object}
	if metav1.GetControllerOfNoCopy(podFacts.Object) != nil && podFacts.Snap != nil {
		replicas := podFacts.Snap.Replicas(workload.SubjectOf(&podFacts.Object.ObjectMeta))
		pods = append(pods, replicas[:min(len(replicas), maxReplicas)]...)
	}
	longest := longestMeanRun(podFacts, container)
	for _, pod := range pods {
		for _, containerFacts := range facts.ContainersOf(pod) {
			if end := containerFacts.End(); end != nil && cmp.Or(container, containerFacts.Name) == containerFacts.Name && failed(pod, containerFacts, end) {
				longest = max(longest, End{Started: end.StartedAt.Time, At: end.FinishedAt.Time}.Lasted())
			}
		}
	}
	if h == nil {
		return longest
	}
	peers, err := regexp.Compile("^(?:" + workload.PeerNames(&podFacts.Object.ObjectMeta) + ")$")
	for _, pod := range h.Pods() {
		replica := pod.Name == podFacts.Object.Name || (err == nil && peers.MatchString(pod.Name))
		if pod.Namespace == podFacts.Object.Namespace && replica {
			for _, kill := range storedKills(h, pod, container, h.Until) {
				longest = max(longest, kill.Lasted())
			}
		}
	}
	return longest
}

// PodRef names a pod as the subject of a watch.
func PodRef(pod *facts.Pod) workload.Ref {
	return workload.Ref{Kind: workload.Pod, Namespace: pod.Object.Namespace, Name: pod.Object.Name}
}

// verified is what has a fix once it is applied. It is false if the fix does not change the pod, or gives it an unknown name.
func verified(pod *facts.Pod, r check.Remedy) (workload.Ref, bool) {
	ref := PodRef(pod)
	owner := pod.Workload()
	refOf := func(o change.Object) workload.Ref {
		kind, isWorkload := workload.Selectable(o.Kind)
		if !isWorkload {
			kind = workload.Pod
		}
		return workload.Ref{Kind: kind, Namespace: o.Namespace, Name: o.Name}
	}
	edits := r.Steps.Edits()
	if i := slices.IndexFunc(edits, func(e change.Edit) bool { return e.CopyOf != "" || e.Subresource == "resize" }); i >= 0 {
		return refOf(edits[i].Object), true
	}
	if owner == nil {
		return ref, len(r.Settings) > 0 && metav1.GetControllerOfNoCopy(pod.Object) == nil
	}
	sizesPods := func(e change.Edit) bool { return e.Object == owner.Object || e.Kind == "VerticalPodAutoscaler" }
	changes := len(r.Settings) > 0 || r.Values != nil || slices.ContainsFunc(edits, sizesPods)
	return refOf(owner.Object), changes && owner.Kind != workload.Job.Kind
}
