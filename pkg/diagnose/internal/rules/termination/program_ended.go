package termination

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(programEnded, report.ProgramEnded) }

// programEnded reports containers whose program exited by itself, not by a signal. The container is either still terminated, or is running
// again after repeated exits.
func programEnded(pod *facts.Pod) []check.Finding {
	_, evicted := nodepressure.LastEviction(pod)
	if evicted || pod.Object.DeletionTimestamp != nil || exits.IsDisrupted(pod) {
		return nil
	}
	var out []check.Finding
	for _, container := range pod.Containers() {
		if exit := ownExitOf(pod, container); exit != nil {
			out = append(out, ownExitFinding(pod, container, exit))
		} else if restartedAllContainers(pod, container) {
			out = append(out, restartRuleFinding(pod, container))
		}
	}
	return out
}

// restartedAllContainers reports whether a container with a RestartAllContainers rule was repeatedly restarted by such a rule, the last
// time within a day.
func restartedAllContainers(pod *facts.Pod, container facts.Container) bool {
	if end := container.End(); end == nil || end.Reason != facts.ReasonRestartingAllContainers || !container.Running() {
		return false
	}
	hasRule := slices.ContainsFunc(container.RestartPolicyRules, func(rule corev1.ContainerRestartRule) bool { return rule.Action == "RestartAllContainers" })
	return hasRule && container.Status.RestartCount >= 2 && pod.At.Sub(container.Status.State.Running.StartedAt.Time) <= 24*time.Hour
}

// restartRuleFinding reports such a container. The kubelet has removed it, and with it the real exit code and the log.
func restartRuleFinding(pod *facts.Pod, container facts.Container) check.Finding {
	f := check.NewFinding(report.ProgramEnded, report.Likely, pod.Subject(container.Name),
		fmt.Sprintf("An exit matched a RestartAllContainers rule, which container %s has. The kubelet then restarted the whole pod.", container.Name),
		pod.EndEvidence(container, "the kubelet writes this exit code for a container that it removes"))
	f.Reason = facts.ReasonRestartingAllContainers
	f.Headline = "an exit matched its RestartAllContainers rule"
	f.Remedies = []check.Remedy{check.Next("Follow the log until the next exit. The kubelet deletes it at each such restart.",
		change.Inspect(pod.Object.Namespace, "logs", pod.Object.Name, "-c", container.Name, "--follow"))}
	return f
}

// ownExit is how a container's program ended by itself.
type ownExit struct {
	// terminated: it has not been restarted yet. keepsExiting: it runs again, after several exits.
	terminated, keepsExiting bool
	willRestart              bool
	// exitsCleanly: it keeps exiting with code 0.
	exitsCleanly bool
	// earlierProbe names a probe that failed in an earlier run, or is "".
	earlierProbe string
}

// ownExitOf describes how a container's program exited by itself. It returns nil if the program did not, if the exit is no longer relevant,
// or if another rule explains it.
func ownExitOf(pod *facts.Pod, container facts.Container) *ownExit {
	end := container.End()
	if end == nil || end.FinishedAt.IsZero() {
		return nil
	}
	terminated := container.Status.State.Terminated != nil
	keepsExiting := container.Running() && !pod.Ended() && exitsRepeatedly(pod, container)
	completed := end.ExitCode == 0 && end.Reason == "Completed"
	exitsCleanly := keepsExiting && completed && willRestart(pod, container)
	if !exitedByItself(end) && !exitsCleanly {
		return nil
	}
	crashLooping := terminated && container.Status.RestartCount >= 2 && willRestart(pod, container) // reported as CrashLoopBackOff
	stillRelevant := keepsExiting || terminated
	if !stillRelevant || crashLooping {
		return nil
	}
	if _, exhausted := exitResourceError(pod, container); exhausted {
		return nil // reported as ProgramLackedMemory
	}
	if _, stopped := probeKillOf(pod, container); stopped {
		return nil // reported as RestartedByProbe
	}
	exit := &ownExit{terminated: terminated, keepsExiting: keepsExiting, willRestart: willRestart(pod, container) && !pod.Ended(), exitsCleanly: exitsCleanly}
	if probe, failed := exits.FindProbeFailure(pod, container, end); failed {
		exit.earlierProbe = probe.Name()
	}
	return exit
}

// ownExitFinding builds the finding for a container whose program exited by itself, with advice for its exit code.
func ownExitFinding(pod *facts.Pod, container facts.Container, exit *ownExit) check.Finding {
	end := container.End()
	restartNote := ownExitRestartNote(container, exit)
	f := check.NewFinding(report.ProgramEnded, report.Proven, pod.Subject(container.Name), fmt.Sprintf(
		"The main process of container %s exited at %s with code %d. The program set that code itself; an OOM kill or another signal would not produce it. %s",
		container.Name, check.UTC(end.FinishedAt.Time), end.ExitCode, restartNote), pod.EndEvidence(container, "the program set this exit code; no signal produces it"))
	f.Reason = report.Reason(end.Reason)
	f.Key = fmt.Sprint(end.ExitCode)
	advice := "Check the log for the cause of the exit. An unavailable dependency is a common cause."
	f.Headline = fmt.Sprintf("the main process exited with code %d", end.ExitCode)
	if container.Init && !container.Sidecar {
		f.Headline = fmt.Sprintf("the init container exited with code %d; the other containers never started", end.ExitCode)
	}
	if shell, ok := shellExitCodes[end.ExitCode]; ok {
		f.Headline = fmt.Sprintf("%s (exit code %d)", shell.means, end.ExitCode)
		advice = shell.fix
	}
	if exit.terminated {
		f.State = "ended"
	}
	if end.Message != "" {
		f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(mostInformativeLine(end.Message)))}
	}
	f.Figures = append(f.Figures, exits.TerminationFigures(pod, container, "exited", "")...)
	if exit.exitsCleanly {
		f.Headline = "the main process exits successfully (exit code 0) and is restarted"
		advice = "Use a long-running command, or run the workload as a Job. If the process should keep running, check the log for why it exits."
	}
	// A program usually exits with 0 on SIGTERM too, and the kubelet does not record every repeated event.
	if exit.exitsCleanly && exit.earlierProbe != "" {
		f.Cap(report.Possible)
		advice = fmt.Sprintf("Its %s failed in an earlier run. Check the log for a shutdown on SIGTERM, which means that it failed again.", exit.earlierProbe)
	}
	advice = exitAdvice(pod, &f, container, end, advice)
	f.Remedies = []check.Remedy{fix.ShowLastLog(pod, container.Name, advice)}
	f.RunShows = whatRecordingWouldShow(pod, container)
	return f
}

// ownExitRestartNote returns a sentence on whether the container was or will be restarted after its exit.
func ownExitRestartNote(container facts.Container, exit *ownExit) string {
	switch {
	case exit.keepsExiting:
		return fmt.Sprintf("It was restarted, and had been restarted %s before.", check.Times(uint64(container.Status.RestartCount-1)))
	case exit.willRestart:
		return "It will be restarted soon."
	}
	return "It will not be restarted."
}

// exitedByItself reports whether the program chose its exit code. Signals give codes from 129 on, and exit(-1) gives 255.
func exitedByItself(end *corev1.ContainerStateTerminated) bool {
	belowSignals := end.ExitCode >= 1 && end.ExitCode <= 128
	return end.Reason == "Error" && (belowSignals || end.ExitCode == 255)
}

// nonRootUser returns the non-root user that the spec sets for a container, or "".
func nonRootUser(pod *facts.Pod, container facts.Container) string {
	user := (*int64)(nil)
	if s := pod.Object.Spec.SecurityContext; s != nil {
		user = s.RunAsUser
	}
	if s := container.SecurityContext; s != nil && s.RunAsUser != nil {
		user = s.RunAsUser
	}
	if user == nil || *user == 0 {
		return ""
	}
	return fmt.Sprintf("user %d", *user)
}

// exitsRepeatedly reports whether a container has restarted often and recently. A restart or two are normal while a dependency starts, so
// a second one counts only for a few minutes.
func exitsRepeatedly(pod *facts.Pod, container facts.Container) bool {
	ago := pod.At.Sub(container.End().FinishedAt.Time)
	if container.Status.RestartCount == 2 {
		return ago <= 5*time.Minute && !pod.NoClock
	}
	return container.Status.RestartCount > 2 && ago <= 24*time.Hour
}

// endedOrDeleted reports whether the pod is in a terminal phase or is terminating.
func endedOrDeleted(pod *facts.Pod) bool { return pod.Ended() || pod.Object.DeletionTimestamp != nil }
