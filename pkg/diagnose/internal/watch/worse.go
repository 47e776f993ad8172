package watch

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// startup is the time in which a failure counts as one of a container's start.
const startup = 30 * time.Second

var pullErrors = []string{"ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull"}

// blame makes a failure worse if it began with the latest change, and a changed field can cause its kind. A failure alone is no reason to
// undo a fix that may have been too small.
func (v *Verdict) blame() {
	v.State = report.StateFailing
	v.suspects = nil
	ofOldPod := v.Pod != nil && v.Pod.Revision != v.log.Rollout.Revision
	if ofOldPod || !v.log.changedRecently() {
		return
	}
	if v.lostCap != nil {
		v.State = report.StateWorse
		return
	}
	if v.oldPodsFailAlike() {
		return
	}
	for _, d := range v.changes {
		// A request and its limit are restored together, so that the pod stays valid and keeps its QoS class.
		sameResource := func(difference facts.Difference) bool {
			return d.Kind == facts.OfResources && difference.Container == d.Container && difference.Resource == d.Resource
		}
		if slices.ContainsFunc(v.changes, func(difference facts.Difference) bool {
			return (difference == d || sameResource(difference)) && v.canCause(difference)
		}) {
			v.State = report.StateWorse
			v.suspects = append(v.suspects, d)
		}
	}
	// A limit that explains the failure clears an image or a setting that changed with it.
	if len(v.suspects) > 0 && v.suspects[0].Kind == facts.OfResources && !v.failsProbe() && !v.log.denial.Lasting {
		v.suspects = slices.DeleteFunc(v.suspects, func(d facts.Difference) bool { return d.Kind == facts.OfImage || d.Kind == facts.OfProgram })
	}
}

// changedRecently reports whether the watch saw the old pods, or the template is less than a day old. For a CronJob it means that no Job
// has completed with the template.
func (l *Log) changedRecently() bool {
	if l.isCronJob() {
		return !slices.ContainsFunc(l.Jobs, func(job Job) bool { return job.Revision == l.Rollout.Revision && job.Complete })
	}
	return l.Now.Sub(l.changed) < day || slices.ContainsFunc(l.pods(false), func(p *Pod) bool { return p.WasLive })
}

// oldPodsFailAlike reports whether the same failure also occurs without the change. An earlier OOM kill that took much longer is another one.
func (v *Verdict) oldPodsFailAlike() bool {
	if v.end == nil {
		return false
	}
	// Events have no exit code, so a restart of a pod that is gone counts by its time alone.
	if gone := v.log.uncuredFailure(); gone != nil && gone.Container == v.end.Container && !v.muchSoonerThan(gone.Lasted()) {
		return true
	}
	alike := func(e End) bool {
		if e.Container != v.end.Container || e.OOM() != v.end.OOM() {
			return false
		}
		if !e.OOM() {
			return e.ExitCode == v.end.ExitCode
		}
		return !e.At.Before(v.log.Started) || !v.muchSoonerThan(e.Lasted())
	}
	return slices.ContainsFunc(v.before.old, func(p *Pod) bool { return slices.ContainsFunc(p.Ends, alike) })
}

// uncuredFailure is the failure of gone pods, unless the previous revision came after it and then lasted longer without one.
func (l *Log) uncuredFailure() *End {
	if l.StoredFailure == nil || l.Previous == nil {
		return l.StoredFailure
	}
	if outlasted := l.changed.Sub(l.Previous.Created) > l.StoredFailure.Lasted(); l.FailedBeforePrevious && outlasted {
		return nil
	}
	return l.StoredFailure
}

func (v *Verdict) muchSoonerThan(lasted time.Duration) bool { return lasted > 2*v.end.Lasted()+startup }

// canCause reports whether a changed field can cause the failure.
func (v *Verdict) canCause(d facts.Difference) bool {
	switch {
	case v.Reason == RolloutStuck && (v.Pod == nil || !v.Pod.Scheduled):
		return v.keepsPodsOut(d)
	case v.Pod == nil:
		return false
	case slices.Contains(pullErrors, v.Pod.Waiting):
		return d.Kind == facts.OfImage
	case v.Container != nil && d.Container != "" && d.Container != v.Container.Name:
		return false
	case d.Kind == facts.OfResources:
		return v.limitIsTooLow(d)
	}
	return d.Kind != facts.OfPlacement && v.failsFromTheStart()
}

// keepsPodsOut reports whether a field can be why new pods are rejected or cannot be scheduled.
func (v *Verdict) keepsPodsOut(d facts.Difference) bool {
	before, now := d.Amounts()
	raised := d.Kind == facts.OfResources && now > before
	if v.Pod == nil && v.log.denial.Lasting {
		return v.deniedFor(d)
	}
	if v.Pod == nil {
		return raised && facts.ParseDenial(v.log.Rollout.Refused).ConcernsResources()
	}
	return d.Kind == facts.OfPlacement || (raised && v.log.setsRequest(d))
}

// setsRequest reports whether a field is a request, or a limit to which a missing request defaults.
func (l *Log) setsRequest(d facts.Difference) bool {
	if !d.Limit || l.Workload == nil {
		return !d.Limit
	}
	container := facts.ContainerIn(&l.Workload.Template.Spec, d.Container)
	if container == nil {
		return false
	}
	_, hasRequest := container.Resources.Requests[d.Resource]
	return !hasRequest
}

// limitIsTooLow reports whether a limit was lowered, and the container fails for lack of that resource.
func (v *Verdict) limitIsTooLow(d facts.Difference) bool {
	if before, now := d.Amounts(); !d.Limit || !isLower(whole(1000*now), whole(1000*before)) {
		return false
	}
	switch d.Resource {
	case corev1.ResourceMemory:
		return v.lacksMemory || slices.Contains([]report.Reason{OOMKilled, ProcessOOMKilled, Thrashing, OutOfMemoryLogged}, v.Reason)
	case corev1.ResourceCPU:
		slowerThanOldPods := v.failsProbe() && v.before.stillHealthy()
		return v.lacksCPU || v.Reason == Throttled || slowerThanOldPods
	}
	return false
}

// failsProbe reports whether a container runs without becoming Ready, or was stopped by a signal as after a failed probe.
func (v *Verdict) failsProbe() bool {
	const exitSIGTERM = 143
	if v.end == nil {
		return v.Reason == RolloutStuck && v.Pod != nil && v.Pod.Ran
	}
	return !v.end.OOM() && (v.end.ExitCode == exits.SIGKILL || v.end.ExitCode == exitSIGTERM)
}

// failsFromTheStart reports whether the new pods cannot start where the old ones could. A later failure may have any cause.
func (v *Verdict) failsFromTheStart() bool {
	if v.Reason == RolloutStuck {
		return v.before.healthy()
	}
	if v.end == nil || v.Container == nil {
		return false
	}
	if memory, _ := v.limitsOf(v.Container); v.end.OOM() && memory.raised() {
		return false
	}
	atStart := v.end.Lasted() < startup
	if v.before.healthy() {
		return !v.Pod.WasReady || (atStart && v.before.stillHealthy())
	}
	return atStart && !v.Pod.WasReady && v.oldPodsRanLonger()
}

func (v *Verdict) oldPodsRanLonger() bool {
	return v.before.replaced && v.muchSoonerThan(v.before.lasted())
}

// Undo is the fix for the state worse. c is the pod that decides, or nil.
func (v *Verdict) Undo(s *snapshot.Snapshot, pod *facts.Pod) check.Remedy {
	l := v.log
	if l.Workload == nil {
		return check.Remedy{Summary: "No undo is known: a pod keeps no earlier revision. Restore the old values from its manifest."}
	}
	if lost := v.lostCap; lost != nil {
		return memsize.RestoreHeap(profile.ForContainerName(pod, v.Container.Name), lost.heap, lost.before, !v.before.healthy())
	}
	regression := fix.Regression{Workload: l.Workload, Fields: v.suspects, Others: len(v.changes) > len(v.suspects), Older: l.older}
	if l.Previous != nil {
		regression.Revision = l.Previous.Number
	}
	return fix.Rollback(s, regression, pod)
}
