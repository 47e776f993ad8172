package scan

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// over is how long nothing may have happened until a cause that keeps no pod from serving is over.
const over = 24 * time.Hour

// Rank makes the rows of a scan and their findings, the worst first, and counts whom they hurt.
func Rank(judged []Judged, at time.Time, into *report.Scan) []report.Finding {
	var rows []*row
	for i := range judged {
		causes := judged[i].causes(at)
		if slices.ContainsFunc(causes, func(r *row) bool { return r.Severity != report.Info }) {
			into.Pods.Hurt += judged[i].Pods
		} else {
			into.Starting += judged[i].Down
		}
		rows = append(rows, causes...)
	}
	into.Nodes.Hurt = hurtNodes(rows)
	rows = join(rows)
	for _, r := range rows {
		r.Nodes = max(r.Nodes, len(r.nodes))
		slices.SortFunc(r.Workloads, compareSubjects)
		if len(r.Workloads) == 1 && r.Workloads[0] == r.Subject {
			r.Workloads = nil
		}
	}
	slices.SortStableFunc(rows, func(left, right *row) int {
		return cmp.Or(cmp.Compare(left.urgency(), right.urgency()), compare(left, right))
	})
	into.Rows = make([]report.ScanRow, len(rows))
	findings := make([]report.Finding, len(rows))
	for i, r := range rows {
		into.Rows[i] = r.ScanRow
		findings[i] = r.finding
	}
	summarize(into)
	return findings
}

// urgency is 0 for what keeps pods from serving or kills them, and more for what only holds them back. A workload without any pod
// comes before both.
func (r *row) urgency() int {
	if r.Over {
		return len(report.Severities())
	}
	if r.noPods {
		return report.Critical.Rank() - 1
	}
	if r.Down > 0 && !r.Code.Has(report.Coverage) {
		return report.Critical.Rank()
	}
	return r.Severity.Rank()
}

// compare puts first what hurts more pods, is graver and surer, and stands first in the catalogue.
func compare(left, right *row) int {
	return cmp.Or(
		cmp.Compare(right.Down, left.Down), cmp.Compare(left.Severity.Rank(), right.Severity.Rank()), cmp.Compare(right.Pods, left.Pods), cmp.Compare(right.Nodes, left.Nodes),
		cmp.Compare(left.finding.Confidence.Rank(), right.finding.Confidence.Rank()), cmp.Compare(left.Code.Position(), right.Code.Position()),
		cmp.Compare(right.finding.Harm, left.finding.Harm), compareSubjects(left.Subject, right.Subject), strings.Compare(left.finding.Subject.Name, right.finding.Subject.Name))
}

// hurtNodes counts the nodes that rows speak of. A cause of a NodePool's own holds all of its nodes, those with one of their own too.
func hurtNodes(rows []*row) int {
	named := map[string]map[string]bool{}
	whole := map[string]int{}
	for _, r := range rows {
		switch r.Subject.Kind {
		case "Node":
			if named[r.pool] == nil {
				named[r.pool] = map[string]bool{}
			}
			maps.Copy(named[r.pool], r.nodes)
		case "NodePool":
			whole[r.Subject.Name] = max(whole[r.Subject.Name], r.Nodes)
		}
	}
	total := 0
	for pool, names := range named {
		total += max(len(names), whole[pool])
		delete(whole, pool)
	}
	for _, nodes := range whole {
		total += nodes
	}
	return total
}
