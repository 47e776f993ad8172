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
func containerStartFailed(c *facts.Pod) []check.Finding {
	var out []check.Finding
	for _, k := range c.Containers() {
		end := k.End()
		if end == nil || !exits.StartFailed(c, k) || startOOM(c, k) {
			continue
		}
		message := facts.InnermostError(end.Message)
		f := check.NewFinding(report.ContainerStartFailed, report.Proven, c.Subject(k.Name),
			fmt.Sprintf("The runtime created container %s but failed to start it, most recently at %s: %s.", k.Name, check.UTC(end.FinishedAt.Time), strings.TrimSuffix(check.Clip(message), ".")),
			c.EndEvidence(k, check.Clip(end.Message)))
		cause, known := diagnosis.RuntimeCause(c, end.Message)
		if !known {
			cause = diagnosis.Cause{Reason: "StartError", Headline: "the runtime failed to start the container", ShortFix: "see the runtime's error",
				Remedy: check.Remedy{Summary: "Fix the error that the runtime reports. The container has no log because its program never ran."}}
		}
		cause.Describe(&f)
		if diedUnexplained(c, k) {
			f.Cap(report.Likely)
		}
		if message != "" {
			const longest = 200
			f.Figures = []report.Figure{report.FigureMessage.Row(check.TruncateMiddle(message, longest))}
		}
		diagnosis.LimitTooSmall(c, k.Name, end.Message, &f)
		out = append(out, f)
	}
	return startedSince(c, out)
}

// startedSince marks a failed start as past if the container is running now.
func startedSince(c *facts.Pod, failed []check.Finding) []check.Finding {
	for _, k := range c.Containers() {
		for i := range failed {
			if f := &failed[i]; f.Subject.Container == k.Name && k.Running() {
				since := c.Clocks([]time.Time{k.Status.State.Running.StartedAt.Time})
				f.State, f.Figures = "a start failed", append([]report.Figure{report.FigureNote.Row("running since " + since + ", after a retry")}, f.Figures...)
				f.Summary += " The container is running now."
				f.Role = report.RolePast
			}
		}
	}
	return failed
}

// startOOM reports whether a start failed for lack of memory, which container-start-oom covers.
func startOOM(c *facts.Pod, k facts.Container) bool {
	ooms, _ := oomOf(c).Slice.SubtreeCount("oom")
	return ooms > 0 || saidOOM(k)
}
