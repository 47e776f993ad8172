package termination

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(crashedBySignal, report.CrashedBySignal) }

// crashSignals maps the exit code of each signal that a program's own fault raises to its meaning and to advice.
var crashSignals = map[int32]struct{ means, fix string }{
	132: {"the program used an instruction that the CPU does not support",
		"Use an image built for this node's CPU architecture, without instructions that the CPU may lack, such as AVX."},
	133: {"the program hit a built-in trap", "Check the log for the fatal error. Node.js and Chromium exit this way when their heap is full."},
	134: {"the program called abort()", "Check the log for the cause of the abort, such as a failed assertion or an exhausted runtime heap."},
	135: {"the program accessed mapped memory that was unavailable",
		"Check whether /dev/shm is full: it is 64Mi unless an emptyDir with medium: Memory is mounted there. A truncated memory-mapped file also causes SIGBUS."},
	136: {"an arithmetic error, such as division by zero", "Check the log for the input that the program was processing."},
	139: {"an invalid memory access, or abort(), which ends as SIGSEGV in a container's PID 1",
		"Check the last log lines for a fatal error, such as a full heap. If there is none, look for a bug in the program or a native library."},
	159: {"the seccomp profile blocked a system call", "Check which system calls securityContext.seccompProfile blocks, and whether the program is newer than the profile."},
}

// isCrashSignal reports whether a container was terminated by one of these signals.
func isCrashSignal(end *corev1.ContainerStateTerminated) bool {
	_, ok := crashSignals[end.ExitCode]
	return ok
}

// hasRecovered reports whether a container has run for a day since its last exit, so that current problems come first.
func hasRecovered(pod *facts.Pod, container facts.Container) bool {
	end := container.End()
	return container.Running() && !end.FinishedAt.IsZero() && pod.At.Sub(end.FinishedAt.Time) > 24*time.Hour
}

// crashedBySignal reports programs that crashed. These signals result from a fault in the program, not from an OOM kill or the kubelet.
func crashedBySignal(pod *facts.Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.Containers() {
		end := container.End()
		if end == nil || !isCrashSignal(end) {
			continue
		}
		if end.ExitCode == exits.SIGBUS && len(memcg.RejectedHugePages(pod)) > 0 {
			continue
		}
		if _, exhausted := exitResourceError(pod, container); exhausted {
			continue // reported as ProgramLackedMemory
		}
		crash := crashSignals[end.ExitCode]
		signal, _ := facts.SignalOf(end.ExitCode)
		f := check.NewFinding(report.CrashedBySignal, report.Proven, pod.Subject(container.Name), fmt.Sprintf(
			"Container %s crashed at %s with %s (exit code %d): %s. It was not OOM-killed or stopped.", container.Name, check.UTC(end.FinishedAt.Time), signal.Name, end.ExitCode, crash.means),
			pod.EndEvidence(container, fmt.Sprintf("%d = 128 + %d is %s", end.ExitCode, end.ExitCode-128, signal.Name)))
		f.Reason = report.Reason(signal.Name)
		f.Past = hasRecovered(pod, container)
		f.Headline = fmt.Sprintf("crashed with %s (exit code %d)", signal.Name, end.ExitCode)
		f.Figures = append([]report.Figure{report.FigureCause.Row(crash.means)}, exits.TerminationFigures(pod, container, "crashed", "")...)
		f.Remedies = []check.Remedy{fix.ShowLastLog(pod, container.Name, crash.fix)}
		if end.ExitCode == exits.SIGBUS {
			if a, full := memsize.DevShmFullAdvice(profile.Of(pod, container)); full {
				f.Cap(report.Likely)
				f.Figures[0].Text = a.Cause
				f.Because = append(f.Because, a.Because...)
				f.Remedies = a.Remedies
			}
		}
		out = append(out, f)
	}
	return out
}
