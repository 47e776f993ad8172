package lifecycle

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// The states of a pod that waits.
var (
	stateNotScheduled = report.PodUnschedulable.State()
	stateNotStarted   = report.ContainerNotCreated.State()
)

// StillWaiting quotes what a pod waits for, where it has no problem and the wait is not unusually long yet.
var StillWaiting = check.Combiner[*facts.Pod]{Codes: []report.Code{report.EvidenceMissing}, Combine: stillWaiting}

// stillWaiting adds a finding that states what the pod is waiting for, if it has no other problem and the wait is not yet unusually long.
func stillWaiting(pod *facts.Pod, findings []check.Finding) []check.Finding {
	if slices.ContainsFunc(findings, func(f check.Finding) bool { return f.Severity != report.Info || f.Code == report.CrashLoopBackOff }) {
		return findings
	}
	for _, w := range WaitsOf(pod) {
		otherContainer := pod.Only != "" && w.Container != "" && pod.Only != w.Container
		if w.IsUnusual(pod) || otherContainer {
			continue
		}
		f := w.Finding(pod, report.EvidenceMissing)
		f.Role = report.RoleCause
		f.State = stateNotStarted
		if pod.Object.Spec.NodeName == "" {
			f.State = stateNotScheduled
		}
		return append(findings, f)
	}
	return findings
}

// Waiting reports whether a finding is about a pod that waits to be scheduled or started.
func Waiting(f check.Finding) bool {
	return f.Happened() == stateNotScheduled || f.Happened() == stateNotStarted
}
