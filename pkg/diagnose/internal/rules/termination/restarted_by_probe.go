package termination

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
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
		if failure, found := exits.FindProbeKillInEvents(pod, container); found {
			out = append(out, restartedInEventsFinding(pod, container, failure))
		}
		end := container.End()
		if end == nil || wasKilled(end) || exits.StartFailed(pod, container) {
			continue
		}
		if _, failed := exits.FindHookFailure(pod, container); failed {
			continue // reported as CrashLoopBackOff
		}
		if kill, found := probeKillOf(pod, container); found {
			out = append(out, stoppedByProbeFinding(pod, container, end, kill))
		} else if end.ExitCode == exits.SIGTERM && !endedOrDeleted(pod) {
			out = append(out, sigtermFinding(pod, container, end))
		}
	}
	return out
}

// probeKillOf returns the probe that stopped a container's last run, unless that is only inferred and the exit has a better explanation.
func probeKillOf(pod *facts.Pod, container facts.Container) (exits.ProbeKill, bool) {
	kill, found := exits.FindProbeKill(pod, container)
	end := container.End()
	if !found || isCrashSignal(end) {
		return kill, false
	}
	if kill.InRun {
		return kill, true
	}
	if _, restarted := exits.FindKubeletRestart(pod, container, end); restarted || end.ExitCode == exits.SIGTERM {
		return kill, !restarted
	}
	_, exhausted := exitResourceError(pod, container)
	_, knownError := programErrors.Match(end.Message)
	_, shellError := shellExitCodes[end.ExitCode]
	explained := exhausted || knownError || shellError || countsOOMKills(pod)
	// One exit of the right length may be chance.
	repeats := container.Status.RestartCount >= 2 && (!container.Running() || exitsRepeatedly(pod, container))
	return kill, repeats && !explained && (end.ExitCode == 0 || exitedByItself(end))
}

// countsOOMKills reports whether the pod's cgroup counts an OOM kill. A program may exit with any code after it loses a child.
func countsOOMKills(pod *facts.Pod) bool {
	if pod.GroupsErr != nil {
		return false
	}
	events, _ := pod.Groups.Pod.MemoryEvents()
	kills, _ := events.Get("oom_kill")
	return kills > 0
}

// stoppedByProbeFinding builds the finding for a container whose last run the kubelet stopped because of a probe.
func stoppedByProbeFinding(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated, p exits.ProbeKill) check.Finding {
	code := fmt.Sprintf("exit code %d", end.ExitCode)
	if signal, ok := facts.SignalOf(end.ExitCode); ok {
		code += ", " + signal.Name
	}
	f := check.NewFinding(report.RestartedByProbe, p.Confidence, pod.Subject(container.Name), fmt.Sprintf(
		"The kubelet stopped container %s because its %s failed. It exited at %s (%s).", container.Name, p.Name(), check.UTC(end.FinishedAt.Time), code))
	if !p.InRun {
		f.Summary = fmt.Sprintf("Container %s exited at %s (%s), which fits a stop for its %s. No event of that run records one, but events expire and repeated ones are dropped.",
			container.Name, check.UTC(end.FinishedAt.Time), code, p.Name())
		f.Explains = []report.Code{report.CrashLoopBackOff}
	}
	f.Reason = p.Reason
	f.Headline = p.Headline()
	if pod.Ended() && end.ExitCode == 0 && pod.Object.Spec.RestartPolicy == corev1.RestartPolicyOnFailure {
		f.Headline += "; OnFailure does not restart after exit code 0"
		f.Summary += " restartPolicy OnFailure treats exit code 0 as success, so the container was not restarted."
	}
	f.Figures = append(exits.TerminationFigures(pod, container, "stopped", ""), p.Figures()...)
	f.Remedies = []check.Remedy{fix.ShowLastLog(pod, container.Name, p.Fix())}
	f.Because = append(p.Because, pod.EndEvidence(container, "the resulting exit"))
	return f
}

// restartedInEventsFinding builds the finding for restarts of which only events are left. They may have had other causes too.
func restartedInEventsFinding(pod *facts.Pod, container facts.Container, p exits.ProbeFailure) check.Finding {
	last := facts.LastSeen(*p.KillingEvent)
	f := check.NewFinding(report.RestartedByProbe, report.Likely, pod.Subject(container.Name), fmt.Sprintf(
		"The kubelet stopped container %s because its %s failed, last at %s. The status has no record of the exit.", container.Name, p.Name(), check.UTC(last)),
		p.Evidence()...)
	f.Reason = p.Reason
	f.Headline = "the " + p.Name() + " failed, last at " + pod.Clocks([]time.Time{last})
	f.Figures = p.Figures()
	f.Remedies = []check.Remedy{{
		Summary: p.Fix(), Steps: change.Inspect(pod.Object.Namespace, "logs", pod.Object.Name, "-c", container.Name, "--tail=50"),
	}}
	return f
}

// sigtermFinding reports a container that exited on SIGTERM while its pod kept running, and not for a probe. The kubelet also stops a
// single container to restart it with another image or other resources.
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
	f.Reason = "UnknownSender"
	f.ShortFix = "check the log"
	f.Cap(report.Possible)
	return f
}
