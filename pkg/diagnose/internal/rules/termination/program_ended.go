package termination

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(programEnded, report.ProgramEnded) }

// programEnded speaks of a container whose program ended with an exit code of its own: of one that is not started again or not
// yet, and of one that runs and keeps ending. A restart or two are usual while what it needs is not there yet, so a
// second one counts only for some minutes.
func programEnded(c *facts.Pod) []report.Finding {
	const several, lately, justNow = 3, 24 * time.Hour, 5 * time.Minute
	_, evicted := nodepressure.Evicted(c)
	if evicted || c.Object.DeletionTimestamp != nil || len(podDisrupted(c)) > 0 {
		return nil
	}
	var out []report.Finding
	for _, k := range c.Containers() {
		end := k.End()
		if end == nil || end.FinishedAt.IsZero() {
			continue
		}
		over := k.Status.State.Terminated != nil
		ago, count := c.At.Sub(end.FinishedAt.Time), k.Status.RestartCount
		keepsEnding := k.Running() && !c.Ended() && (count >= several && ago <= lately || count == several-1 && ago <= justNow && !c.NoClock)
		quits := keepsEnding && end.ExitCode == 0 && end.Reason == "Completed" && restarts(c, k)
		if !ownEnd(end) && !quits || !keepsEnding && !over || over && k.Status.RestartCount >= 2 && restarts(c, k) { // which is crash-loop-backoff
			continue
		}
		if _, said := exitComplaint(c, k); said {
			continue // program-lacked-memory
		}
		if p, failed := exits.ProbeFailed(c, k, end); failed && p.InRun {
			continue // restarted-by-probe
		}
		again := "It will not be restarted."
		switch {
		case keepsEnding:
			again = fmt.Sprintf("It was restarted, and had been restarted %s before.", check.Times(uint64(k.Status.RestartCount-1)))
		case restarts(c, k) && !c.Ended():
			again = "It will be restarted soon."
		}
		f := report.NewFinding(report.ProgramEnded, report.Proven, c.Subject(k.Name), fmt.Sprintf(
			"The main process of container %s exited at %s with code %d. The program set that code itself; an OOM kill or another signal would not produce it. %s",
			k.Name, check.UTC(end.FinishedAt.Time), end.ExitCode, again), c.EndEvidence(k, "the program set this exit code; no signal produces it"))
		f.Reason, f.Key = report.Reason(end.Reason), fmt.Sprint(end.ExitCode)
		advice := "Check the log for the cause of the exit. An unavailable dependency is a common cause."
		f.Headline = fmt.Sprintf("the main process exited with code %d", end.ExitCode)
		if k.Init && !k.Sidecar {
			f.Headline = fmt.Sprintf("the init container exited with code %d; the other containers never started", end.ExitCode)
		}
		if shell, ok := shellCodes[end.ExitCode]; ok {
			f.Headline, advice = fmt.Sprintf("%s (exit code %d)", shell.said, end.ExitCode), shell.fix
		}
		if over {
			f.State = "ended"
		}
		if end.Message != "" {
			f.Figures = []report.Figure{report.FigureMessage.Row(check.Clip(lastLine(end.Message)))}
		}
		f.Figures = append(f.Figures, exits.Figures(c, k, "exited", "")...)
		if quits {
			f.Headline, advice = "the main process exits successfully (exit code 0) and is restarted", "Use a long-running command, or run the workload as a Job. If the process should keep running, check the log for why it exits."
		}
		advice = afterEnd(c, &f, k, end, advice)
		f.Remedies = []report.Remedy{fix.LastLog(c, k.Name, advice)}
		out = append(out, f)
	}
	return out
}

// ownEnd says whether a program ended by itself: signals give codes from 129 on, and 255 is what exit(-1) gives.
func ownEnd(end *corev1.ContainerStateTerminated) bool {
	return end.Reason == "Error" && (end.ExitCode >= 1 && end.ExitCode <= 128 || end.ExitCode == 255)
}

// runsAs is the user that the pod's spec has a container run as, "" for that of its image.
func runsAs(c *facts.Pod, k facts.Container) string {
	user := (*int64)(nil)
	if s := c.Object.Spec.SecurityContext; s != nil {
		user = s.RunAsUser
	}
	if s := k.SecurityContext; s != nil && s.RunAsUser != nil {
		user = s.RunAsUser
	}
	if user == nil || *user == 0 {
		return ""
	}
	return fmt.Sprintf("user %d", *user)
}
