package memory

import (
	"fmt"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(containerStartFailed, report.ContainerStartFailed) }

// containerStartFailed reports a container that the runtime created but could not start, for a reason other than memory.
func containerStartFailed(pod *facts.Pod) []check.Finding {
	var out []check.Finding
	for _, container := range pod.Containers() {
		end := container.End()
		if end == nil || !exits.StartFailed(pod, container) || startFailedByOOM(pod, container) {
			continue
		}
		message := facts.InnermostError(end.Message)
		f := check.NewFinding(report.ContainerStartFailed, report.Proven, pod.Subject(container.Name),
			fmt.Sprintf("The runtime created container %s but failed to start it, most recently at %s: %s.", container.Name, check.UTC(end.FinishedAt.Time), strings.TrimSuffix(check.Clip(message), ".")),
			pod.EndEvidence(container, check.Clip(end.Message)))
		cause, known := diagnosis.RuntimeCause(pod, end.Message)
		if !known {
			cause = diagnosis.Cause{Reason: "StartError", Headline: "the runtime failed to start the container", ShortFix: "see the runtime's error",
				Remedy: check.Remedy{Summary: "Fix the error that the runtime reports. The container has no log because its program never ran."}}
		}
		cause.ApplyTo(&f)
		if initMayBeOOMKilled(pod, container) {
			f.Cap(report.Likely)
		}
		if message != "" {
			const longest = 200
			f.Figures = []report.Figure{report.FigureMessage.Row(check.TruncateMiddle(message, longest))}
		}
		diagnosis.LimitTooSmall(pod, container.Name, end.Message, &f) // rewrites f if the memory limit is the cause
		out = append(out, f)
	}
	return markPastIfRunning(pod, out)
}

// initMayBeOOMKilled reports whether the runtime's first process died without an error message, as it does at a memory limit, and the
// pod's counters do not rule that out.
func initMayBeOOMKilled(pod *facts.Pod, container facts.Container) bool {
	ooms, isCounted := oomOf(pod).Slice.SubtreeCount("oom")
	_, died := facts.StartKills.Match(container.End().Message)
	return died && (!isCounted || ooms > 0)
}

// markPastIfRunning marks a failed start as past if the container is running now.
func markPastIfRunning(pod *facts.Pod, failed []check.Finding) []check.Finding {
	for _, container := range pod.Containers() {
		for i := range failed {
			if f := &failed[i]; f.Subject.Container == container.Name && container.Running() {
				since := pod.Clocks([]time.Time{container.Status.State.Running.StartedAt.Time})
				f.State = "a start failed"
				f.Figures = append([]report.Figure{report.FigureNote.Row("running since " + since + ", after a retry")}, f.Figures...)
				f.Summary += " The container is running now."
				f.Role = report.RolePast
			}
		}
	}
	return failed
}

// startFailedByOOM reports whether a start failed for lack of memory, which container-start-oom covers.
func startFailedByOOM(pod *facts.Pod, container facts.Container) bool {
	if startErrorIndicatesOOM(container) {
		return true
	}
	slice := oomOf(pod).Slice
	// The counter covers the pod's whole life, so it explains this start only if the pod is still full and the runtime names no other cause.
	if ooms, _ := slice.SubtreeCount("oom"); ooms == 0 || namesOtherCause(container.End().Message) {
		return false
	}
	usage, isRead := readPodMemoryUsage(pod, slice.Group)
	return isRead && usage.isFull()
}

// namesOtherCause reports whether the runtime's message is a known error that a lack of memory does not produce.
func namesOtherCause(message string) bool {
	_, isKnown := diagnosis.RuntimeErrors.Match(message)
	_, died := facts.StartKills.Match(message)
	return isKnown && !died && !strings.Contains(message, "cannot allocate memory")
}
