package scan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// summarize sets the fields that derive from a scan's rows: what is down, the objects that block scale-down, and the command to run next.
func summarize(s *report.Scan) {
	s.Down = downWorkloads(s.Rows)
	s.KeptBy = blockersByObject(s.Rows)
	s.Next = nextCommand(s).String()
}

// blockersByObject merges the rows' scale-down blockers into one entry for each object to edit. They are sorted by saving and then by node
// count, the largest first.
func blockersByObject(rows []report.ScanRow) (kept []report.ScanBlocker) {
	type object struct{ pool, name string }
	index := map[object]int{}
	causes := map[int]int{}
	for _, row := range rows {
		for _, blocker := range row.KeptBy {
			key := object{blocker.Pool, cmp.Or(blocker.Object, blocker.Summary)}
			i, known := index[key]
			if !known {
				i = len(kept)
				index[key] = i
				kept = append(kept, blocker)
			}
			kept[i].Nodes = max(kept[i].Nodes, blocker.Nodes)
			kept[i].Saves = cmp.Or(kept[i].Saves, blocker.Saves)
			kept[i].Accepted = row.Accepted && (!known || kept[i].Accepted)
			causes[i]++
		}
	}
	for i := range kept {
		if others := causes[i] - 1; others > 0 {
			kept[i].Summary += ", and " + check.Plural(others, "more cause")
		}
	}
	slices.SortStableFunc(kept, compareBlockers)
	return kept
}

// compareBlockers orders blockers by saving and then by node count, the largest first.
func compareBlockers(left, right report.ScanBlocker) int {
	return cmp.Or(compareSavings(right.Saves, left.Saves), right.Nodes-left.Nodes)
}

// compareWorstBlockers orders two rows as the table of blockers does, so that all formats have the same lead.
func compareWorstBlockers(left, right []report.ScanBlocker) int {
	if len(left) == 0 || len(right) == 0 {
		return len(left) - len(right)
	}
	return compareBlockers(left[0], right[0])
}

// compareSavings orders savings by their cost, and then by their CPUs. Either may be nil.
func compareSavings(left, right *report.PlanSize) int {
	left = cmp.Or(left, &report.PlanSize{})
	right = cmp.Or(right, &report.PlanSize{})
	cost := func(size *report.PlanSize) float64 { return *cmp.Or(size.HourlyCost, size.PricedCost, new(0.0)) }
	return cmp.Or(cmp.Compare(cost(left), cost(right)), cmp.Compare(left.CPUs, right.CPUs))
}

// nextCommand returns the command that shows the fix for the scan's worst problem, or nil. It suggests plan only if a saving is known.
func nextCommand(s *report.Scan) change.Steps {
	isOpenProblem := func(row report.ScanRow) bool { return len(row.KeptBy) == 0 && !row.Over && !row.Accepted }
	blocker := slices.IndexFunc(s.KeptBy, func(kept report.ScanBlocker) bool { return !kept.Accepted })
	onlyManifests := s.Manifests > 0 && s.Pods.Total == 0
	switch i := slices.IndexFunc(s.Rows, isOpenProblem); {
	case onlyManifests: // explain would need a cluster
		return nil
	case i >= 0 && s.Rows[i].Episode != nil:
		return explainRow(s.Rows[i]).Flags(s.Period.Flags...)
	case i >= 0:
		return explainRow(s.Rows[i])
	case len(s.Rows)+s.Filtered == 0 && len(s.Interrupted) > 0:
		return explainRow(report.ScanRow{Subject: s.Interrupted[0]})
	case len(s.Rows) == 0 && len(s.Protected) > 0 && s.Protected[0].Confirmed:
		return change.ExplainNode(s.Protected[0].Example)
	case blocker < 0:
		return nil
	case s.KeptBy[blocker].Saves != nil:
		return change.Plugin("plan", s.KeptBy[blocker].Pool)
	}
	return change.Plugin("explain", "nodepool", s.KeptBy[blocker].Pool)
}

// explainRow returns the explain command for a row's subject, or nil if its name or namespace is unknown.
func explainRow(row report.ScanRow) change.Steps {
	subject := row.Subject
	argument := cmp.Or(row.ExplainedBy, strings.ToLower(subject.Kind)+"/"+subject.Name)
	if strings.Contains(row.ExplainedBy, fragment.UnknownPrefix) {
		return nil
	}
	switch {
	case subject.Name == "" || fragment.IsUnknown(subject.Name) || fragment.IsUnknown(subject.Namespace):
		return nil
	case subject.Namespace == "" || row.ExplainedBy != "":
		return change.Plugin("explain", argument)
	}
	return change.Plugin("explain", argument, "-n", subject.Namespace)
}

// explainArgument returns the TYPE/NAME argument of the explain command for the report's node or node group.
func (j *Judged) explainArgument() string {
	if j.Report.Kind == report.NodePoolReport {
		return "nodegroup/" + j.Report.Metadata.Name
	}
	return "node/" + j.Report.Metadata.Name
}
