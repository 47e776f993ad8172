package termination

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Cause identifies the cause of a finding among the replicas of a workload.
type Cause struct {
	Code   report.Code
	Reason report.Reason
	Key    string
}

// CauseOf returns the cause of a finding, without what replicas in one restart loop differ in by chance: whether the container runs or
// backs off just now, and whether it exited on SIGTERM in time when a probe stopped it.
func CauseOf(f report.Finding) Cause {
	cause := Cause{Code: f.Code, Reason: f.Reason, Key: f.Key}
	switch f.Code {
	case report.Exit137NotOOM:
		for _, probe := range []report.Reason{exits.LivenessProbeFailed, exits.StartupProbeFailed} {
			if f.Reason == "ProbeFailed" && f.Key == exits.ProbeKind(probe) {
				return Cause{Code: report.RestartedByProbe, Reason: probe}
			}
		}
	case report.ProgramEnded:
		cause.Code = report.CrashLoopBackOff
		if f.Reason == "Error" || f.Reason == "Completed" {
			cause.Reason = reasonExited
		}
	}
	return cause
}

// RestatesProbeKill reports whether f only says that the probe for which kill's container was restarted fails again.
func RestatesProbeKill(f, kill report.Finding) bool {
	return f.Code == report.ProbeFailing && CauseOf(kill) == Cause{Code: report.RestartedByProbe, Reason: f.Reason}
}
