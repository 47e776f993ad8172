package exits

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ProbeKill is the stop of a container's last run for a failed liveness or startup probe.
type ProbeKill struct {
	ProbeFailure
	// Confidence is Proven only if a Killing event is dated within the run.
	Confidence report.Confidence
	// Because has the events, or else the probe's settings.
	Because []report.Evidence
}

// HasEvents reports whether any event records a failure of the probe. Otherwise the kill is inferred from the exit alone.
func (k ProbeKill) HasEvents() bool { return k.KillingEvent != nil || k.UnhealthyEvent != nil }

// Headline says which probe failed, and how certain it is that this stopped the container.
func (k ProbeKill) Headline() string {
	headline := "the " + k.Name() + " failed"
	switch {
	case k.InRun:
		return headline
	case k.Confidence == report.Possible:
		return "possibly " + headline
	}
	return "most likely " + headline
}

// FindProbeKill decides whether a probe stopped a container's last run, whatever the exit code: a program may answer SIGTERM with any, or
// ignore it. Events expire and repeated ones are dropped, so without one from that run, the exit code and the run's length decide. The caller
// must prefer direct evidence of another cause, such as an OOM kill, to a result that is not InRun.
func FindProbeKill(pod *facts.Pod, container facts.Container) (ProbeKill, bool) {
	end := container.End()
	if end == nil || facts.HasPlaceholderExitCode(end) || StartFailed(pod, container) {
		return ProbeKill{}, false
	}
	failure, recorded := FindProbeFailure(pod, container, end)
	kill := ProbeKill{ProbeFailure: failure, Confidence: report.Likely, Because: failure.Evidence()}
	podStopped := pod.Ended() || pod.Object.DeletionTimestamp != nil
	switch {
	case recorded && failure.InRun:
		if DuringRun(end, facts.LastSeen(*failure.KillingEvent)) {
			kill.Confidence = report.Proven
		}
		return kill, true
	case recorded && end.ExitCode == SIGKILL:
		return kill, true
	case podStopped, facts.TerminatedByNodeRestart(end), end.Reason == facts.ReasonOOMKilled:
		return ProbeKill{}, false
	case recorded:
		return kill, end.ExitCode == SIGTERM || failure.stopsEveryRun(pod, container)
	case kill.HasEvents() && end.ExitCode != SIGTERM: // the probe's events are kept, and none is from that run
		return ProbeKill{}, false
	}
	return inferProbeKill(pod, container)
}

// FindProbeKillInEvents returns the probe for which the kubelet restarted a container whose status has no last run. That is so once the
// kubelet has removed the old container.
func FindProbeKillInEvents(pod *facts.Pod, container facts.Container) (ProbeFailure, bool) {
	if container.Status == nil || container.Status.RestartCount == 0 || container.End() != nil {
		return ProbeFailure{}, false
	}
	failure, recorded := FindProbeFailure(pod, container, runUntilNow(pod, container))
	return failure, recorded && failure.KillingEvent != nil
}

// stopsEveryRun reports whether a probe has failed often enough for two restarts, and the last run fits another.
func (p ProbeFailure) stopsEveryRun(pod *facts.Pod, container facts.Container) bool {
	if p.UnhealthyEvent == nil || p.Probe == nil || container.Status.RestartCount < 2 {
		return false
	}
	end := container.End()
	cleanExitInLoop := end.ExitCode == 0 && !container.Running() && runSeconds(end) >= minSecondsToStop(p.Probe)
	return p.UnhealthyEvent.Count/2 >= facts.ProbeFailureThreshold(p.Probe) && (cleanExitInLoop || lastedUntilStop(pod, p.Probe, end))
}

// inferProbeKill decides without events. The kubelet sends SIGTERM to a single container for little else than a probe. With any other exit
// code, the run must have been as long as a probe that never passes allows.
func inferProbeKill(pod *facts.Pod, container facts.Container) (ProbeKill, bool) {
	end := container.End()
	kill := ProbeKill{Reason: LivenessProbeFailed, Probe: container.LivenessProbe, Pod: pod.Object, Confidence: report.Likely}
	startup := container.StartupProbe
	withinStartup := startup != nil && (end.StartedAt.Unix() <= 0 || runSeconds(end) <= maxSecondsToStop(startup)+graceSeconds(pod, startup))
	if withinStartup && (kill.Probe == nil || lastedUntilStop(pod, startup, end)) {
		kill.Reason = StartupProbeFailed
		kill.Probe = startup
	}
	if kill.Probe == nil {
		return ProbeKill{}, false
	}
	if end.ExitCode != SIGTERM && (!lastedUntilStop(pod, kill.Probe, end) || EventsWouldShowStop(pod, container)) {
		return ProbeKill{}, false
	}
	if !slices.Contains([]int32{0, SIGKILL, SIGTERM}, end.ExitCode) {
		kill.Confidence = report.Possible // the program's own timeout may be as long
	}
	kill.Because = []report.Evidence{pod.PodField(fmt.Sprintf("%s.%sProbe.failureThreshold", container.Field("spec"), ProbeKind(kill.Reason)),
		fmt.Sprint(facts.ProbeFailureThreshold(kill.Probe)), fmt.Sprintf("the kubelet can stop the container from %.0f s after its start", minSecondsToStop(kill.Probe)))}
	return kill, true
}

// EventsWouldShowStop reports whether the container's events reach back to its last exit, so that a failed probe would be among them.
func EventsWouldShowStop(pod *facts.Pod, container facts.Container) bool {
	const eventTTL = time.Hour
	recent := pod.At.Sub(container.End().FinishedAt.Time) < eventTTL
	return recent && len(ContainerEvents(pod, container, "Started")) > 0
}

// lastedUntilStop reports whether a run ended when a probe that fails from the start would have ended it.
func lastedUntilStop(pod *facts.Pod, probe *corev1.Probe, end *corev1.ContainerStateTerminated) bool {
	untilSIGTERM := runSeconds(end)
	if end.ExitCode == SIGKILL {
		untilSIGTERM -= graceSeconds(pod, probe)
	}
	return untilSIGTERM > 0 && untilSIGTERM >= minSecondsToStop(probe) && untilSIGTERM <= maxSecondsToStop(probe)
}

// maxSecondsToStop returns how long a container that obeys SIGTERM runs at most if the probe never passes.
func maxSecondsToStop(probe *corev1.Probe) float64 {
	const shutdownSeconds = 5
	period := float64(max(facts.ProbePeriodSeconds(probe), probe.TimeoutSeconds))
	return float64(probe.InitialDelaySeconds) + float64(facts.ProbeFailureThreshold(probe))*period + float64(probe.TimeoutSeconds) + shutdownSeconds
}

// minSecondsToStop returns how long a container runs at least before the probe can stop it.
func minSecondsToStop(probe *corev1.Probe) float64 {
	return float64(probe.InitialDelaySeconds) + float64(facts.ProbeFailureThreshold(probe)-1)*float64(facts.ProbePeriodSeconds(probe))
}

// graceSeconds returns the time between SIGTERM and SIGKILL after a probe has failed.
func graceSeconds(pod *facts.Pod, probe *corev1.Probe) float64 {
	return float64(*cmp.Or(probe.TerminationGracePeriodSeconds, pod.Object.Spec.TerminationGracePeriodSeconds, new(int64(corev1.DefaultTerminationGracePeriodSeconds))))
}

func runSeconds(end *corev1.ContainerStateTerminated) float64 {
	return end.FinishedAt.Sub(end.StartedAt.Time).Seconds()
}
