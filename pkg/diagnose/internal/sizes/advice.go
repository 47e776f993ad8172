package sizes

import (
	"errors"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// LacksHistory reports whether a request stays for this reason because its history is too short, incomplete or unconfirmed.
func LacksHistory(reason report.Reason) bool {
	return slices.Contains([]report.Reason{NeedsHistory, ShortHistory, IncompleteHistory, Unconfirmed, NotMeasured, AmbiguousPods}, reason)
}

// WarnOfShortHistory returns the warning for requests that are lowered by a history of this length, or nil.
func WarnOfShortHistory(covered time.Duration) report.Cautions {
	if covered >= week-day {
		return nil
	}
	return report.Warn(report.CautionPrecondition, "Less than a week of history can miss weekly peaks.")
}

// Unavailable says why the history could not be read, if a review would fail in the same way. It returns "" if nobody tried to read it,
// and after a timeout, because a review allows more time.
func Unavailable(s *snapshot.Snapshot) string {
	_, err := s.File(usage.File)
	var gap *snapshot.GapError
	if !errors.As(err, &gap) || gap.Path != usage.File || gap.Reason == snapshot.ReasonTimeout {
		return ""
	}
	return gap.Detail
}

// ReviewCommand returns the command that reviews the requests of workloads in these namespaces. There must be at least one.
func ReviewCommand(namespaces []string) change.Steps {
	scope := []string{"-n", namespaces[0]}
	if slices.Min(namespaces) != slices.Max(namespaces) {
		scope = []string{"-A"}
	}
	return change.Plugin("top", "workloads").Flags(append(scope, "--since", "14d")...)
}
