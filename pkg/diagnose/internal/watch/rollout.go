package watch

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// defaultProgressDeadline is that of a Deployment. It also applies to the kinds whose controller has none.
	defaultProgressDeadline = 10 * time.Minute
	// grace is how long a controller has to act: to report its own deadline, or to continue a rollout that was on hold.
	grace = time.Minute
)

// Budget is how long the watch goes on after the rollout, at most.
func (l *Log) Budget() time.Duration { return cmp.Or(l.For, Longest) }

// RolloutBudget is how long the watch waits for a rollout, at most.
func (l *Log) RolloutBudget() time.Duration { return max(l.RolloutTimeout, l.RolloutLimit) }

// Bound is the time after which every watch ends, whatever the cluster does.
func (l *Log) Bound() time.Duration { return l.SyncTimeout + l.RolloutBudget() + l.Budget() }

// Elapsed is the time since the first reading.
func (l *Log) Elapsed() time.Duration { return l.Now.Sub(l.Started) }

// timeIsUp measures wall-clock time, which also passes while no pod runs.
func (l *Log) timeIsUp() bool {
	return l.Elapsed() >= l.Bound() || (!l.RolledOut.IsZero() && l.Now.Sub(l.RolledOut) >= l.Budget())
}

// beginRollout restarts the wait for a rollout.
func (l *Log) beginRollout() {
	l.RolloutStarted = l.Now
	l.Progressed = l.Now
	l.Progress = l.progress()
}

// progress grows as the Deployment controller counts it: when a new pod is created or becomes Ready, or an old one is removed.
func (l *Log) progress() int {
	n := int(l.Rollout.Updated)
	for _, p := range l.Pods {
		switch latest := p.Revision == l.Rollout.Revision; {
		case !p.Live:
			continue
		case !latest:
			n--
		case p.Ready:
			n++
		}
	}
	return n
}

// observeProgress records when the rollout last advanced. At the first reading, the timestamps of the new pods show that.
func (l *Log) observeProgress(pods []corev1.Pod) {
	if n := l.progress(); !l.RolloutStarted.IsZero() {
		if n > l.Progress {
			l.Progressed = l.Now
			l.Progress = n
		}
		return
	}
	l.beginRollout()
	l.RolloutStarted = l.Started
	var last time.Time
	for i := range pods {
		if p := l.pod(&pods[i]); p != nil && p.Live && p.Revision == l.Rollout.Revision {
			last = later(last, p.lastTransition(&pods[i], l.Started))
		}
	}
	if !last.IsZero() && last.Before(l.Now) {
		l.Progressed = last
	}
}

// lastTransition is when a pod was created or its readiness changed. A resize has no timestamp, and counts as made when the watch began.
func (p *Pod) lastTransition(pod *corev1.Pod, watchBegan time.Time) time.Time {
	if p.Resized {
		return watchBegan
	}
	last := p.Created
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			last = later(last, c.LastTransitionTime.UTC())
		}
	}
	return last
}

func later(left, right time.Time) time.Time {
	if right.After(left) {
		return right
	}
	return left
}

// rollout judges one that is not complete. It is stuck when its controller says so, or has made no progress for as long as a controller
// allows. A timeout alone makes it stuck only if no new pod is Ready and Kubernetes reports an error.
func (v *Verdict) rollout() {
	l := v.log
	r := v.log.Rollout
	waited := l.Now.Sub(l.RolloutStarted)
	stalled := l.Now.Sub(l.Progressed)
	deadline := max(defaultProgressDeadline, l.RolloutTimeout)
	if r.ProgressDeadline > 0 {
		deadline = r.ProgressDeadline + grace
	}
	timedOut := waited >= l.RolloutBudget()
	blocker := l.blockingPod()
	onHold := r.Held && blocker == nil && waited >= min(grace, l.RolloutTimeout)
	v.Reason = RolloutIncomplete
	v.Remaining = v.Needed
	v.Final = timedOut || onHold || min(waited, stalled) >= deadline

	hasError := r.Refused != "" || (blocker != nil && blocker.Waiting != "")
	noneReady := !slices.ContainsFunc(l.pods(true), (*Pod).served)
	neverStarted := timedOut && noneReady && stalled >= l.RolloutTimeout/2
	switch {
	case r.Failed != "", hasError && (neverStarted || stalled >= deadline):
		v.fail(RolloutStuck, blocker, nil)
	case blocker != nil && !blocker.Initializing && stalled >= deadline:
		v.fail(RolloutStuck, blocker, nil)
	}
}

// blockingPod is a new pod that is not Ready, preferably one with an error. For a single pod that is the pod itself, whose resize may be pending.
func (l *Log) blockingPod() *Pod {
	var first *Pod
	for _, p := range l.pods(true) {
		switch {
		case !p.Live, p.Ready && !l.Ref.IsPod():
			continue
		case p.Waiting != "":
			return p
		default:
			first = cmp.Or(first, p)
		}
	}
	return first
}
