package memory

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(oomReasonStale, report.OOMReasonStale) }

// oomReasonStale reports a status that says OOMKilled although the container exited for another reason. The runtime keeps that reason after
// any OOM kill in the container, including that of a child or an exec probe.
func oomReasonStale(pod *facts.Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.Containers() {
		end := container.End()
		if end == nil || end.Reason != facts.ReasonOOMKilled || (container.Init && !container.Sidecar && end.ExitCode == 0) {
			continue // an OOM kill fails an init container even if it exits with 0
		}
		if _, noProcessKilled := oomOf(pod).spared(end); end.ExitCode == 137 && !noProcessKilled { // 137 is SIGKILL
			if f, ok := exitLongAfterOOMKill(pod, container); ok {
				out = append(out, f)
			}
			continue
		}
		out = append(out, exitWithoutOOMKillFinding(pod, container, end))
	}
	return out
}

// exitWithoutOOMKillFinding returns the finding for a container that is reported as OOMKilled although its main process exited by itself.
// Either a child process was killed, or a limit was reached and the kernel killed nothing.
func exitWithoutOOMKillFinding(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated) check.Finding {
	f := check.NewFinding(report.OOMReasonStale, report.Proven, pod.Subject(container.Name),
		fmt.Sprintf("Container %s is reported as OOMKilled, but it exited with code %d at %s, not 137 (SIGKILL). The reason refers to an earlier kill of a child process or probe.",
			container.Name, end.ExitCode, check.UTC(end.FinishedAt.Time)),
		pod.EndEvidence(container, "the reason does not match the exit code"))
	f.Reason = "ChildKilled"
	f.Headline = fmt.Sprintf("exited with code %d after a child process was OOM-killed", end.ExitCode)
	if kill, ok := oomOf(pod).killAtExit(end); ok {
		f.Summary = fmt.Sprintf("Container %s exited with code %d at %s, within seconds of the OOM kill of one of its processes (%s). That kill most likely caused the exit.", container.Name, end.ExitCode, check.UTC(end.FinishedAt.Time), quoteName(kill.Task))
		f.Because = append(f.Because, killEvidence(kill, "the kill just before the exit"))
	}
	hint := "The OOM kill of a child process may have caused it"
	if ooms, noProcessKilled := oomOf(pod).spared(end); noProcessKilled {
		hint = "The kernel killed no process, so an allocation may have failed"
		f.Summary = fmt.Sprintf("Container %s is reported as OOMKilled, but no process was killed. A memory limit was reached %s (oom %d, oom_kill 0), and the container exited with code %d at %s.",
			container.Name, check.Times(ooms), ooms, end.ExitCode, check.UTC(end.FinishedAt.Time))
		f.Reason = "NoProcessKilled"
		f.Headline = fmt.Sprintf("hit its memory limit; reported as OOMKilled, but exited by itself with code %d", end.ExitCode)
		f.Because = append(f.Because, eventsEvidence(pod.Node, oomOf(pod).Slice, false, "the pod's cgroup", "oom", "oom_kill")...)
	}
	f.Remedies = []check.Remedy{fix.ShowLastLog(pod, container.Name, fmt.Sprintf("Check the log for why the main process exited with code %d. %s.", end.ExitCode, hint))}
	return f
}

// killAtExit returns the logged kill in this container just before its exit.
func (e oomEvidence) killAtExit(end *corev1.ContainerStateTerminated) (podKill, bool) {
	const near = 10 * time.Second
	id := cgroup.ContainerID(end.ContainerID)
	for _, k := range slices.Backward(e.kills) {
		if id != "" && k.id == id && k.Time.HasWall && end.FinishedAt.Sub(k.Time.Wall).Abs() <= near {
			return k, true
		}
	}
	return podKill{}, false
}

// exitLongAfterOOMKill reports an exit by SIGKILL long after the last OOM kill that the kernel log has for that container.
func exitLongAfterOOMKill(pod *facts.Pod, container facts.Container) (check.Finding, bool) {
	end := container.End()
	last, outlivedKills := oomOf(pod).killsBefore(end)
	if !outlivedKills {
		return check.Finding{}, false
	}
	f := check.NewFinding(report.OOMReasonStale, report.Likely, pod.Subject(container.Name),
		fmt.Sprintf("Container %s is reported as OOMKilled, but it exited at %s, %s after its last OOM kill in the kernel log. The reason refers to that kill; the exit has another cause.",
			container.Name, check.UTC(end.FinishedAt.Time), end.FinishedAt.Sub(last.Time.Wall).Round(time.Second)),
		pod.EndEvidence(container, "the runtime reports OOMKilled after any OOM kill in the container's lifetime"), killEvidence(last, "the latest OOM kill in this container"))
	f.Arithmetic = fmt.Sprintf("%s − %s = %s", check.UTC(end.FinishedAt.Time), check.UTC(last.Time.Wall), end.FinishedAt.Sub(last.Time.Wall).Round(time.Second))
	f.Reason = "EarlierKill"
	f.Headline = fmt.Sprintf("exited %s after its last OOM kill, for another reason", check.Duration(end.FinishedAt.Sub(last.Time.Wall)))
	f.Remedies = []check.Remedy{fix.ShowLastLog(pod, container.Name, "Check whether a probe, a pod deletion or an eviction stopped the container. The earlier OOM kill is unrelated.")}
	return f, true
}
