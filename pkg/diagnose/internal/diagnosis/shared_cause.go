package diagnosis

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// ReasonExited is the reason of a back-off after an exit whose code no other finding explains.
const ReasonExited report.Reason = "Exited"

// SharedCause identifies the cause of a finding among the replicas of a workload.
type SharedCause struct {
	Code   report.Code
	Reason report.Reason
	Key    string
}

// SharedCauseOf returns the cause of a finding, without what replicas in one restart loop differ in by chance: whether the container runs or
// backs off just now, and whether it exited on SIGTERM in time when a probe stopped it.
func SharedCauseOf(f report.Finding) SharedCause {
	if f.Reason == "PostStartHookError" || f.Reason == "FailedPostStartHook" { // the wait, the kill or the back-off after a failed hook
		return SharedCause{Code: report.ContainerNotCreated, Reason: "PostStartHookError"}
	}
	cause := SharedCause{Code: f.Code, Reason: f.Reason, Key: f.Key}
	switch f.Code {
	case report.Exit137NotOOM:
		for _, probe := range []report.Reason{exits.LivenessProbeFailed, exits.StartupProbeFailed} {
			if f.Reason == "ProbeFailed" && f.Key == exits.ProbeKind(probe) {
				return SharedCause{Code: report.RestartedByProbe, Reason: probe}
			}
		}
	case report.ProgramEnded:
		cause.Code = report.CrashLoopBackOff
		if f.Reason == "Error" || f.Reason == "Completed" {
			cause.Reason = ReasonExited
		}
	}
	return cause
}

// RestatesProbeKill reports whether f only says that the probe for which kill's container was restarted fails again.
func RestatesProbeKill(f, kill report.Finding) bool {
	return f.Code == report.ProbeFailing && SharedCauseOf(kill) == SharedCause{Code: report.RestartedByProbe, Reason: f.Reason}
}

// CodeOfEvictedPods returns, for a finding about a workload whose pods the kubelet evicted, the code that those pods have themselves. It
// returns "" for any other finding.
func CodeOfEvictedPods(f report.Finding) report.Code {
	switch {
	case f.OfWorkload && f.Reason == trace.NodePressure:
		return report.EvictedNodePressure
	case f.OfWorkload && f.Reason == trace.StorageLimit:
		return report.EvictedLocalStorage
	}
	return ""
}
