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
	s := v.symptom()
	if s.oldPodsFailAlike() {
		return
	}
	for _, d := range v.changes {
		// A request and its limit are restored together, so that the pod stays valid and keeps its QoS class.
		sameResource := func(difference facts.Difference) bool {
			return d.Kind == facts.OfResources && difference.Container == d.Container && difference.Resource == d.Resource
		}
		if slices.ContainsFunc(v.changes, func(difference facts.Difference) bool {
			return (difference == d || sameResource(difference)) && s.canCause(difference)
		}) {
			v.State = report.StateWorse
			v.suspects = append(v.suspects, d)
		}
	}
	// If a changed limit explains the failure, an image or setting that changed with it is not a suspect.
	if len(v.suspects) > 0 && v.suspects[0].Kind == facts.OfResources && !s.failsProbe() && !v.log.denial.Lasting {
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

// symptom is how the latest revision fails, with what is known of the revision before. It decides which changed fields can be the cause.
type symptom struct {
	reason report.Reason
	// These three are nil where they do not apply to the failure.
	pod       *Pod
	container *Container
	end       *End
	// lacksMemory and lacksCPU are what the rules found to be the cause.
	lacksMemory, lacksCPU bool
	// memoryRaised is set if the change raised the container's memory limit, and resourcesChanged if it changed any resources.
	memoryRaised, resized bool

	before baseline
	log    *Log
}

func (v *Verdict) symptom() symptom {
	s := symptom{reason: v.Reason, pod: v.Pod, container: v.Container, end: v.end, lacksMemory: v.lacksMemory, lacksCPU: v.lacksCPU, before: v.before, log: v.log}
	s.resized = slices.ContainsFunc(v.changes, func(d facts.Difference) bool { return d.Kind == facts.OfResources })
	if v.Container != nil {
		memory, _ := v.limitsOf(v.Container)
		s.memoryRaised = memory.raised()
	}
	return s
}

// oldPodsFailAlike reports whether the same failure also occurs without the change. An earlier OOM kill that took much longer is another one.
func (s symptom) oldPodsFailAlike() bool {
	if s.end == nil {
		return false
	}
	// Events have no exit code, so a deleted pod's failure is compared only by its run time.
	if gone := s.log.uncuredFailure(); gone != nil && gone.Container == s.end.Container && !s.muchSoonerThan(gone.Lasted()) {
		return true
	}
	alike := func(e End) bool {
		if e.Container != s.end.Container || e.OOM() != s.end.OOM() {
			return false
		}
		if !e.OOM() {
			return e.ExitCode == s.end.ExitCode
		}
		return !e.At.Before(s.log.Started) || !s.muchSoonerThan(e.Lasted())
	}
	return slices.ContainsFunc(s.before.old, func(p *Pod) bool { return slices.ContainsFunc(p.Ends, alike) })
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

func (s symptom) muchSoonerThan(lasted time.Duration) bool { return lasted > 2*s.end.Lasted()+startup }

// canCause reports whether a changed field can cause the failure.
func (s symptom) canCause(d facts.Difference) bool {
	switch {
	case s.reason == RolloutStuck && (s.pod == nil || !s.pod.Scheduled):
		return s.keepsPodsOut(d)
	case s.pod == nil:
		return false
	case slices.Contains(pullErrors, s.pod.Waiting):
		return d.Kind == facts.OfImage
	case s.container != nil && d.Container != "" && d.Container != s.container.Name:
		return false
	case d.Kind == facts.OfResources:
		return s.limitIsTooLow(d)
	}
	return d.Kind != facts.OfPlacement && s.failsFromTheStart()
}

// keepsPodsOut reports whether a field can be why new pods are rejected or cannot be scheduled.
func (s symptom) keepsPodsOut(d facts.Difference) bool {
	before, now := d.Amounts()
	raised := d.Kind == facts.OfResources && now > before
	if s.pod == nil && s.log.denial.Lasting {
		return s.deniedFor(d)
	}
	if s.pod == nil {
		return raised && facts.ParseDenial(s.log.Rollout.Refused).ConcernsResources()
	}
	return d.Kind == facts.OfPlacement || (raised && s.log.setsRequest(d))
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
func (s symptom) limitIsTooLow(d facts.Difference) bool {
	if before, now := d.Amounts(); !d.Limit || !isLower(whole(1000*now), whole(1000*before)) {
		return false
	}
	switch d.Resource {
	case corev1.ResourceMemory:
		return s.lacksMemory || slices.Contains([]report.Reason{OOMKilled, ProcessOOMKilled, Thrashing, OutOfMemoryLogged}, s.reason)
	case corev1.ResourceCPU:
		slowerThanOldPods := s.failsProbe() && s.before.stillHealthy()
		return s.lacksCPU || s.reason == Throttled || slowerThanOldPods
	}
	return false
}

// failsProbe reports whether a container runs without becoming Ready, or was stopped by a signal as after a failed probe.
func (s symptom) failsProbe() bool {
	const exitSIGTERM = 143
	if s.end == nil {
		return s.reason == RolloutStuck && s.pod != nil && s.pod.Ran
	}
	return !s.end.OOM() && (s.end.ExitCode == exits.SIGKILL || s.end.ExitCode == exitSIGTERM)
}

// failsFromTheStart reports whether the new pods cannot start where the old ones could. A later failure may have any cause.
func (s symptom) failsFromTheStart() bool {
	if s.reason == RolloutStuck {
		return s.before.healthy()
	}
	if s.end == nil || s.container == nil {
		return false
	}
	if s.end.OOM() && s.memoryRaised {
		return false
	}
	atStart := s.end.Lasted() < startup
	if s.before.healthy() {
		return !s.pod.WasReady || (atStart && s.before.stillHealthy())
	}
	return atStart && !s.pod.WasReady && s.oldPodsRanLonger()
}

func (s symptom) oldPodsRanLonger() bool {
	return s.before.replaced && s.muchSoonerThan(s.before.lasted())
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
