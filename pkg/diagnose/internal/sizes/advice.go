package sizes

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// LacksHistory reports whether a request stays for this reason because its history is too short or incomplete for a size.
func LacksHistory(reason report.Reason) bool {
	return slices.Contains([]report.Reason{NeedsHistory, ShortHistory, IncompleteHistory, NotMeasured, AmbiguousPods}, reason)
}

// ReviewCommand returns the command that reviews the requests of workloads in these namespaces. There must be at least one.
func ReviewCommand(namespaces []string) change.Steps {
	scope := []string{"-n", namespaces[0]}
	if slices.Min(namespaces) != slices.Max(namespaces) {
		scope = []string{"-A"}
	}
	return change.Plugin("top", "workloads").Flags(append(scope, "--since", "14d")...)
}
