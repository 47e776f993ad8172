package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/runs"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file decides, for explain --wait, which pods to record and when a run is complete.

const (
	// maxRecordedPods limits the number of pods that a wait records, because each needs a debug pod and one run is enough.
	maxRecordedPods = 3
	// maxMissedRuns is how many runs may end unsampled before a wait gives up. The first may have begun before the debug pod.
	maxMissedRuns = 2
	// maxReadingsAfterEnd is how many readings to wait for the peak of a run that has ended.
	maxReadingsAfterEnd = 2
)

// Wait follows a pod or a workload until a run of one of its containers has been recorded.
type Wait struct {
	// Runs takes the samples.
	Runs *runs.Recorder

	subject, owner workload.Ref
	container      string
	// failingContainers are the containers whose last run had failed at the first reading. If there are any, only their runs count.
	failingContainers []string
	// initialPods are the pods of the first reading, and nil before it. endedRuns has the container IDs of the runs that have ended.
	initialPods map[types.UID]bool
	endedRuns   map[string]bool
	missedRuns  int
	// readingsAfterEnd counts the readings since a recorded run has ended.
	readingsAfterEnd int
	followedPods     []types.UID
}

// NewWait returns a Wait for the next run of a container in a pod or workload. container is "" for any.
func NewWait(subject workload.Ref, container string) *Wait {
	return &Wait{Runs: &runs.Recorder{}, subject: subject, container: container, endedRuns: map[string]bool{}}
}

// Subject returns the pod or workload to collect for the next [Wait.Observe]. It changes from a pod to its workload when the pod ends.
func (w *Wait) Subject() workload.Ref { return w.subject }

// FollowOwner switches the wait from a pod that has ended to the pod's workload. It returns false if the subject is not a pod or has no
// owner.
func (w *Wait) FollowOwner() bool {
	if !w.subject.IsPod() || w.owner.Name == "" {
		return false
	}
	w.subject = w.owner
	return true
}

// WaitProgress is how far a wait is.
type WaitProgress struct {
	// Stop is "" while the wait goes on. Pod is where the run was recorded, if it has ended.
	Stop runs.Stop
	Pod  string
	// Record are the pods to record, and Running the names of those with a running container.
	Record  []corev1.Pod
	Running []string
	// Hurried is true if a new pod may start at any moment, so the next reading should follow soon.
	Hurried bool
	// Text is the progress line. Phase changes when Text changes in more than its times.
	Text, Phase string
	// Late is the time until the next start, if that is known and later than the wait.
	Late time.Duration
	// RunNow starts the Job that the wait for a CronJob needs.
	RunNow change.Steps
}

// Observe updates the wait from a new snapshot of its subject. It returns which pods to record next, and whether the wait is over. timeLeft
// is the time until the wait times out.
func (w *Wait) Observe(s *snapshot.Snapshot, timeLeft time.Duration) (WaitProgress, error) {
	object, pods, err := findWorkloadAndPods(s, &w.subject)
	if err != nil {
		return WaitProgress{}, err
	}
	n := facts.NewNode(s, "", time.Time{})
	w.Runs.Observe(pods, n.At)
	recorded := w.Runs.Runs()
	w.observeTerminations(n, pods, recorded)
	live := w.selectPodsToRecord(pods)
	untilStart, startKnown := w.timeToNextStart(n, object, live)

	p := WaitProgress{Record: live, Hurried: len(live) == 0}
	if object != nil && object.Rollout(s).Batch { // for a Job or CronJob, also record the pod that ended last
		if last, ok := verify.LastEnded(pods); ok {
			p.Record = append(slices.Clip(live), last)
		}
		p.Hurried = true
	}
	noNextRun := len(live) == 0 && !mayStartPod(s, w.subject, object, pods)
	if noNextRun && w.FollowOwner() {
		noNextRun = false // the pod has ended, but its workload may start another
	}
	peakKnown := false
	for i := range recorded {
		r := &recorded[i]
		// A run that was not recorded from its start ends the wait only if a debug pod cannot record a whole run in the time left.
		canRecordAnotherRun := !noNextRun && timeLeft > r.Lasted()+max(untilStart, 0) && r.Source == runs.FromNode
		if w.isAwaitedRun(pods, r) && (r.FromStart() || !canRecordAnotherRun) {
			p.Pod = r.Pod
			peakKnown = r.Exact || r.Source != runs.FromNode // only a debug pod can still deliver the kernel's peak
		}
	}
	switch {
	case p.Pod != "":
		// The sample that follows the end, with the kernel's peak, may still be on its way.
		w.readingsAfterEnd++
		if peakKnown || w.readingsAfterEnd > maxReadingsAfterEnd || timeLeft <= 0 {
			p.Stop = runs.RunEnded
		}
	case noNextRun:
		p.Stop = runs.NoNextRun
	case w.missedRuns >= maxMissedRuns:
		p.Stop = runs.RunsMissed
	}
	if startKnown && untilStart > timeLeft {
		p.Late = untilStart
	}
	w.describeProgress(&p, n, live, recorded, untilStart, startKnown)
	return p, nil
}

// waitsForContainer reports whether the wait covers a container: the one that the user named, or else those that were failing at the start,
// or else any.
func (w *Wait) waitsForContainer(container string) bool {
	if w.container != "" {
		return container == w.container
	}
	return len(w.failingContainers) == 0 || slices.Contains(w.failingContainers, container)
}

// exitEndsWait reports whether this container's exit ends the wait. An exit caused by the pod's deletion does not, nor does the success of
// an init container that was neither named nor failing.
func (w *Wait) exitEndsWait(pod *corev1.Pod, container facts.Container, failed bool) bool {
	namedOrFailing := w.container != "" || len(w.failingContainers) > 0
	// A sidecar is stopped when its pod ends.
	stoppedFromOutside := pod.DeletionTimestamp != nil || (container.Sidecar && !facts.IsActivePod(pod))
	return w.waitsForContainer(container.Name) && !stoppedFromOutside && (failed || namedOrFailing || !container.Init)
}

// isAwaitedRun reports whether a recorded run has ended, and is of a container whose exit ends the wait.
func (w *Wait) isAwaitedRun(pods []corev1.Pod, r *runs.Run) bool {
	i := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return pod.UID == r.PodUID })
	if i < 0 || r.End == nil {
		return false
	}
	return slices.ContainsFunc(facts.ContainersOf(&pods[i]), func(container facts.Container) bool {
		return container.Name == r.Container && w.exitEndsWait(&pods[i], container, r.End.Failed())
	})
}

// lastRunFailed reports whether a container's latest termination was an OOM kill or had a non-zero exit code.
func lastRunFailed(container facts.Container) bool {
	end := container.End()
	return end != nil && (end.ExitCode != 0 || end.Reason == facts.ReasonOOMKilled)
}

// observeTerminations records, on its first call, which pods exist and which containers last failed. On later calls it counts the runs
// that ended without a sample. If the subject is a pod, it also remembers the pod's workload, which the wait follows after the pod ends.
func (w *Wait) observeTerminations(n *facts.Node, pods []corev1.Pod, recorded []runs.Run) {
	first := w.initialPods == nil
	if first {
		w.initialPods = map[types.UID]bool{}
	}
	for i := range pods {
		pod := &pods[i]
		if first {
			w.initialPods[pod.UID] = true
		}
		if owner := facts.NewPodWithoutCgroups(n, pod).Workload(); owner != nil && w.subject.IsPod() {
			kind, _ := workload.Selectable(owner.Kind)
			w.owner = workload.Ref{Kind: kind, Namespace: owner.Namespace, Name: owner.Name}
		}
		for _, container := range facts.ContainersOf(pod) {
			end := container.End()
			if end == nil {
				continue
			}
			id := cgroup.ContainerID(cmp.Or(end.ContainerID, container.Status.ContainerID))
			sampled := slices.ContainsFunc(recorded, func(r runs.Run) bool { return r.ContainerID == id })
			endedUnsampled := !first && !w.endedRuns[id] && !sampled
			switch {
			case first && lastRunFailed(container):
				w.failingContainers = append(w.failingContainers, container.Name)
			case endedUnsampled && w.wasFollowed(pod) && w.exitEndsWait(pod, container, lastRunFailed(container)):
				w.missedRuns++
			}
			w.endedRuns[id] = true
		}
	}
}

// wasFollowed reports whether a pod was selected for recording, or was created during the wait and has already terminated.
func (w *Wait) wasFollowed(pod *corev1.Pod) bool {
	return slices.Contains(w.followedPods, pod.UID) || (!w.initialPods[pod.UID] && !facts.IsActivePod(pod))
}

// selectPodsToRecord picks up to maxRecordedPods active pods to record, and remembers them. It prefers failing or new pods to healthy
// replicas, and among those the pods that it picked before.
func (w *Wait) selectPodsToRecord(pods []corev1.Pod) []corev1.Pod {
	live := slices.DeleteFunc(slices.Clone(pods), func(pod corev1.Pod) bool { return !facts.IsActivePod(&pod) || pod.DeletionTimestamp != nil })
	isNewOrFailing := func(pod corev1.Pod) bool {
		return !w.initialPods[pod.UID] || slices.ContainsFunc(facts.ContainersOf(&pod), func(container facts.Container) bool {
			return w.waitsForContainer(container.Name) && lastRunFailed(container)
		})
	}
	if slices.ContainsFunc(live, isNewOrFailing) {
		live = slices.DeleteFunc(live, func(pod corev1.Pod) bool { return !isNewOrFailing(pod) })
	}
	// The pods that were picked before come first, and unscheduled pods come last.
	rank := func(pod corev1.Pod) int {
		switch {
		case pod.Spec.NodeName == "":
			return 2
		case slices.Contains(w.followedPods, pod.UID):
			return 0
		}
		return 1
	}
	slices.SortStableFunc(live, func(left, right corev1.Pod) int { return rank(left) - rank(right) })
	live = live[:min(len(live), maxRecordedPods)]
	w.followedPods = nil
	for i := range live {
		w.followedPods = append(w.followedPods, live[i].UID)
	}
	return live
}

// mayStartPod reports whether a pod or workload that has no active pod may still run one. object is nil for a pod or a custom kind.
func mayStartPod(s *snapshot.Snapshot, subject workload.Ref, object *facts.Workload, pods []corev1.Pod) bool {
	switch {
	case subject.IsPod():
		return len(pods) > 0 && facts.IsActivePod(&pods[0]) && pods[0].DeletionTimestamp == nil
	case object == nil, subject.Kind.Kind == workload.CronJob.Kind:
		return true
	}
	r := object.Rollout(s)
	jobIsOver := r.Batch && (r.Complete || r.Failed != "")
	return r.Wanted > 0 && !jobIsOver
}

// timeToNextStart returns the time until the next container restart in the live pods or, if there are none, until a CronJob's next Job.
func (w *Wait) timeToNextStart(n *facts.Node, object *facts.Workload, live []corev1.Pod) (due time.Duration, known bool) {
	if len(live) == 0 && object != nil {
		next, ok := object.NextSchedule(n.Snap, n.At)
		return next.Sub(n.At), ok
	}
	for i := range live {
		for _, container := range facts.ContainersOf(&live[i]) {
			if at, ok := termination.NextStart(container); ok && w.waitsForContainer(container.Name) && (!known || at.Sub(n.At) < due) {
				due = at.Sub(n.At)
				known = true
			}
		}
	}
	return due, known
}

// describeProgress fills in the progress text and phase, the running pods, and for an idle CronJob the command that starts a Job.
func (w *Wait) describeProgress(p *WaitProgress, n *facts.Node, live []corev1.Pod, recorded []runs.Run, untilStart time.Duration, startKnown bool) {
	for i := range live {
		for _, container := range facts.ContainersOf(&live[i]) {
			if !container.Running() || !w.waitsForContainer(container.Name) {
				continue
			}
			p.Running = append(p.Running, live[i].Name)
			id := cgroup.ContainerID(container.Status.ContainerID)
			p.Phase = fmt.Sprintf("recording container %s of pod %s", container.Name, live[i].Name)
			p.Text = fmt.Sprintf("recording container %s: running for %s", container.Name, check.FormatDuration(max(n.At.Sub(container.Status.State.Running.StartedAt.Time), 0)))
			if runIndex := slices.IndexFunc(recorded, func(r runs.Run) bool { return r.ContainerID == id }); runIndex >= 0 {
				p.Text += ", " + memsize.FormatSize(recorded[runIndex].Last().Held)
			}
		}
	}
	p.Running = slices.Compact(p.Running)
	if len(p.Running) == 0 {
		w.describeIdleWait(p, n, len(live) > 0, untilStart, startKnown)
	}
}

// describeIdleWait fills in the progress text and phase while no awaited container runs. For a CronJob without active pods, it adds the
// command that starts a Job.
func (w *Wait) describeIdleWait(p *WaitProgress, n *facts.Node, hasActivePods bool, untilStart time.Duration, startKnown bool) {
	p.Phase = "waiting for the next start"
	if !hasActivePods && w.subject.Kind.Kind == workload.CronJob.Kind {
		p.Phase = "waiting for the next Job"
		p.RunNow = verify.StartJob(w.subject, n.At)
	}
	p.Text = p.Phase
	switch {
	case startKnown && untilStart > 0:
		p.Text += ", due in " + check.FormatDuration(untilStart)
	case startKnown:
		p.Text += ", due now"
	}
}

// Sample records the CPU and memory usage of the followed pods from a snapshot. Use it for running pods that no debug pod records.
func (w *Wait) Sample(s *snapshot.Snapshot) {
	pods, _ := s.Pods()
	pods = slices.DeleteFunc(slices.Clone(pods), func(pod corev1.Pod) bool { return !slices.Contains(w.followedPods, pod.UID) })
	for _, r := range verify.Readings(s, pods) {
		w.Runs.AddReading(r)
	}
	w.Runs.Observe(pods, s.Manifest().CapturedAt)
}

// AddTo returns the snapshot with the recorded runs added, so that [Pod] can report them. stop says why the wait ended.
func (w *Wait) AddTo(s *snapshot.Snapshot, stop runs.Stop, waited time.Duration) (*snapshot.Snapshot, error) {
	return s.WithFile(runs.File, runs.Record{Stop: stop, Waited: waited.Round(time.Second), Runs: w.Runs.Runs()}.JSON())
}
