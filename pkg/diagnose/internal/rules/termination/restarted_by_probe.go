package termination

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(restartedByProbe, report.RestartedByProbe) }

// restartedByProbe reports a container that exited on SIGTERM, often with code 0 or 143, after its liveness or startup probe failed. A
// container that needed SIGKILL is reported as Exit137NotOOM instead.
func restartedByProbe(pod *facts.Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.Containers() {
		end := container.End()
		if end == nil || wasKilled(end) || exits.StartFailed(pod, container) {
			continue
		}
		if _, failed := exits.FindHookFailure(pod, container); failed {
			continue // reported as CrashLoopBackOff
		}
		p, ok := exits.FindProbeFailure(pod, container, end)
		inLastRun := ok && p.InRun
		inEarlierRun := ok && !p.InRun
		if !inLastRun && end.ExitCode == exitSIGTERM && !endedOrDeleted(pod) {
			out = append(out, sigtermFinding(pod, container, end))
		}
		if inEarlierRun && probeFailsEveryRun(pod, container, p) && exitMatchesProbeStop(end, p.Probe) {
			out = append(out, repeatedProbeFinding(pod, container, p))
		}
		if inLastRun && !isCrashSignal(end) {
			out = append(out, stoppedByProbeFinding(pod, container, end, p))
		}
	}
	return out
}

// stoppedByProbeFinding builds the finding for a container whose last run the kubelet stopped because of the probe failure p.
func stoppedByProbeFinding(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated, p exits.ProbeFailure) check.Finding {
	code := fmt.Sprintf("exit code %d", end.ExitCode)
	if signal, ok := facts.SignalOf(end.ExitCode); ok {
		code += ", " + signal.Name
	}
	f := check.NewFinding(report.RestartedByProbe, report.Proven, pod.Subject(container.Name), fmt.Sprintf(
		"The kubelet stopped container %s because its %s failed. It exited at %s (%s).", container.Name, p.Name(), check.UTC(end.FinishedAt.Time), code))
	if !exits.DuringRun(end, facts.LastSeen(*p.KillingEvent)) {
		f.Cap(report.Likely) // repeated events are not all recorded
	}
	f.Reason = p.Reason
	f.Headline = "the " + p.Name() + " failed"
	if pod.Ended() && end.ExitCode == 0 && pod.Object.Spec.RestartPolicy == corev1.RestartPolicyOnFailure {
		f.Headline += "; OnFailure does not restart after exit code 0"
		f.Summary += " restartPolicy OnFailure treats exit code 0 as success, so the container was not restarted."
	}
	f.Figures = append(exits.TerminationFigures(pod, container, "stopped", ""), p.Figures()...)
	f.Remedies = []check.Remedy{fix.ShowLastLog(pod, container.Name, p.Fix())}
	f.Because = append(p.Evidence(), pod.EndEvidence(container, "the resulting exit"))
	return f
}

// probeFailsEveryRun reports whether a probe probably causes each restart of a crash-looping container: it failed often enough for two
// restarts, and the last run was long enough for another. This must be inferred, because the kubelet drops repeated events.
func probeFailsEveryRun(pod *facts.Pod, container facts.Container, p exits.ProbeFailure) bool {
	if p.UnhealthyEvent == nil || p.Probe == nil {
		return false
	}
	crashLooping := container.Status.RestartCount >= 2 && !container.Running()
	if !crashLooping || endedOrDeleted(pod) {
		return false
	}
	end := container.End()
	threshold := facts.ProbeFailureThreshold(p.Probe)
	minRunTime := time.Duration(p.Probe.InitialDelaySeconds+(threshold-1)*facts.ProbePeriodSeconds(p.Probe)) * time.Second
	return p.UnhealthyEvent.Count >= 2*threshold && end.FinishedAt.Sub(end.StartedAt.Time) >= minRunTime
}

// exitMatchesProbeStop reports whether an exit looks like the response to a SIGTERM after a failed probe.
func exitMatchesProbeStop(end *corev1.ContainerStateTerminated, probe *corev1.Probe) bool {
	return end.ExitCode == 0 || ranUntilProbeKill(end, probe)
}

// ranUntilProbeKill reports whether an unexplained error exit came no later than a failing probe would have stopped the container. Some
// programs exit with an error code on SIGTERM.
func ranUntilProbeKill(end *corev1.ContainerStateTerminated, probe *corev1.Probe) bool {
	const shutdown = 5 * time.Second
	if _, _, exhausted := exhaustedInMessage(end); exhausted || !exitedByItself(end) {
		return false
	}
	if _, known := programErrors.Match(end.Message); known {
		return false
	}
	period := int64(max(facts.ProbePeriodSeconds(probe), probe.TimeoutSeconds))
	seconds := int64(probe.InitialDelaySeconds) + int64(facts.ProbeFailureThreshold(probe))*period
	return (end.FinishedAt.Sub(end.StartedAt.Time) - shutdown).Seconds() <= float64(seconds)
}

// repeatedProbeFinding builds the finding that a probe that failed in earlier runs probably stopped the last run too.
func repeatedProbeFinding(pod *facts.Pod, container facts.Container, p exits.ProbeFailure) check.Finding {
	f := check.NewFinding(report.RestartedByProbe, report.Likely, pod.Subject(container.Name),
		fmt.Sprintf("The %s of container %s failed in earlier runs and most likely stopped the last run too. Not every repeated event is recorded.", p.Name(), container.Name),
		append(p.Evidence(), pod.EndEvidence(container, "consistent with an exit on SIGTERM"))...)
	f.Reason = p.Reason
	f.Explains = []report.Code{report.CrashLoopBackOff}
	f.Headline = "most likely the " + p.Name() + " failed"
	f.Figures = append(exits.TerminationFigures(pod, container, "stopped", ""), p.Figures()...)
	f.Remedies = []check.Remedy{fix.ShowLastLog(pod, container.Name, p.Fix())}
	return f
}

// exitSIGTERM is 128 + 15.
const exitSIGTERM = 143

// sigtermFinding reports a container that exited on SIGTERM while its pod kept running, without a probe event. The kubelet stops a single
// container for a failed probe, or to restart it with another image or other resources.
func sigtermFinding(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated) check.Finding {
	f := check.NewFinding(report.RestartedByProbe, report.Likely, pod.Subject(container.Name), fmt.Sprintf(
		"Container %s exited on SIGTERM at %s (exit code 143) while the pod kept running. The event with the reason has expired. This was not an OOM kill.", container.Name, check.UTC(end.FinishedAt.Time)),
		pod.EndEvidence(container, "143 = 128 + 15 is SIGTERM"))
	f.Figures = exits.TerminationFigures(pod, container, "stopped", "")
	if s, ok := exits.FindKubeletRestart(pod, container, end); ok {
		f.Summary = fmt.Sprintf("Container %s exited on SIGTERM at %s (exit code 143): %s.", container.Name, check.UTC(end.FinishedAt.Time), s.Headline)
		f.Reason = s.Reason
		f.ShortFix = s.ShortFix
		f.Headline = s.Headline
		f.Because = append(f.Because, s.Event)
		f.Remedies = []check.Remedy{check.NoChange(s.Fix)}
		return f
	}
	f.Headline = "SIGTERM (exit code 143) from an unknown sender"
	f.Remedies = []check.Remedy{fix.ShowLastLog(pod, container.Name, "Check the log for what sent SIGTERM, such as another process in the container. It has no liveness or startup probe that could stop it.")}
	for _, p := range []struct {
		reason report.Reason
		probe  *corev1.Probe
	}{{exits.LivenessProbeFailed, container.LivenessProbe}, {exits.StartupProbeFailed, container.StartupProbe}} {
		if p.probe == nil {
			continue
		}
		f.Reason = p.reason
		name := exits.ProbeKind(p.reason)
		f.Headline = fmt.Sprintf("most likely the %s probe failed and the kubelet sent SIGTERM", name)
		f.Because = append(f.Because, pod.PodField(fmt.Sprintf("%s.%sProbe.timeoutSeconds", container.Field("spec"), name), fmt.Sprint(max(p.probe.TimeoutSeconds, 1)), "the kubelet stops a single container when its probe fails"))
		f.Remedies = []check.Remedy{fix.ShowLastLog(pod, container.Name, "Check the log for slowness before the stop. After the next restart, the Unhealthy event shows the probe's result for an hour.")}
		return f
	}
	f.Reason = "UnknownSender"
	f.ShortFix = "check the log"
	f.Cap(report.Possible)
	return f
}
