package scan

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// resolvedAfter is the time without a new failure after which the problem of ready pods counts as resolved.
const resolvedAfter = 24 * time.Hour

// Context is what the rows need to know beyond their reports.
type Context struct {
	At time.Time
	// OwnerOf returns the owner of an object to change.
	OwnerOf func(report.Subject) string
	// Allows reports whether the objects of a namespace get rows.
	Allows func(namespace string) bool
	// Incidents are those of the scan's period.
	Incidents []Incident
}

// Rank fills the scan with its rows, the worst first, and with the counts of affected pods and nodes. It returns the finding of each row.
func Rank(judged []Judged, context Context, into *report.Scan) []report.Finding {
	var rows, ofFindings []*row
	ofPods := problemsOfPods(judged)
	rowsOf := make([][]*row, len(judged))
	for i := range judged {
		rowsOf[i] = judged[i].rows(context.At, into.Period)
	}
	dropRepeatedEvictions(judged, rowsOf)
	for i, causes := range rowsOf {
		if judged[i].Of == (report.Subject{}) { // a node's report can repeat a finding of one of its pods
			causes = slices.DeleteFunc(causes, func(r *row) bool { return ofPods[problem{r.Code, r.finding.Subject}] })
		}
		if slices.ContainsFunc(causes, func(r *row) bool { return r.Severity != report.Info }) {
			into.Pods.Hurt += judged[i].Pods
			if judged[i].Uncreated {
				into.Pods.Uncreated += judged[i].Pods
			}
		} else {
			into.Starting += judged[i].Down
		}
		for _, r := range causes {
			r.AcceptedBy = judged[i].valuesOfRow(r)
		}
		judged[i].attributeOutages(causes)
		isExcluded := func(r *row) bool { return !r.keepSelected(context.Allows) }
		rows = append(rows, slices.DeleteFunc(slices.Clone(judged[i].withRowPerCause(causes)), isExcluded)...)
		ofFindings = append(ofFindings, slices.DeleteFunc(causes, isExcluded)...)
	}
	into.Nodes.Hurt = countAffectedNodes(ofFindings)
	rows = mergeManyBarePods(mergeRows(mergeFinishedEvictions(withIncidents(rows, context))), context.OwnerOf)
	for _, r := range rows {
		r.Nodes = max(r.Nodes, len(r.nodes))
		r.nameObjects(context.OwnerOf)
		r.acceptByObjects()
		r.listOutages()
		r.listAsBlocker()
		slices.Sort(r.AcceptedBy)
		r.AcceptedBy = slices.Compact(r.AcceptedBy)
		slices.SortFunc(r.Workloads, compareSubjects)
		if len(r.Workloads) == 1 && r.Workloads[0] == r.Subject {
			r.Workloads = nil
		}
	}
	slices.SortStableFunc(rows, func(left, right *row) int {
		return cmp.Or(cmp.Compare(left.urgency(), right.urgency()), compareWorstBlockers(left.KeptBy, right.KeptBy), compareHarm(left, right), compareRows(left, right))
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

// problem identifies a finding about a pod.
type problem struct {
	code report.Code
	pod  report.Subject
}

// problemsOfPods returns the problems that the reports of pods have about those pods.
func problemsOfPods(judged []Judged) map[problem]bool {
	found := map[problem]bool{}
	for i := range judged {
		for _, f := range judged[i].Report.Findings {
			if judged[i].Of != (report.Subject{}) && f.Subject.Kind == "Pod" && f.Severity != report.Info {
				found[problem{f.Code, f.Subject}] = true
			}
		}
	}
	return found
}

// urgency returns the sort rank of a row, where lower is more urgent. Problems that leave a workload down come first, then the other
// current ones by severity, then those that are coming and those that are over, and then scale-down blockers. Resolved problems come last.
func (r *row) urgency() int {
	if len(r.DownWorkloads) > 0 {
		return report.Critical.Rank() - 1
	}
	afterPhases := len(report.Severities()) + report.PhaseOver.Rank()
	if r.Over {
		return afterPhases + 2
	}
	if len(r.KeptBy) > 0 {
		return afterPhases + 1
	}
	if r.Phase != report.PhaseNow {
		return len(report.Severities()) + r.Phase.Rank()
	}
	return r.Severity.Rank()
}

// compareHarm orders rows by severity, then by whether pods fail now, then by the order of magnitude of the affected pods. Of two rows that
// are equal in these, the newer is first, because it more likely belongs to the incident at hand. Of problems that are coming or over,
// the one nearer to the present is first.
func compareHarm(left, right *row) int {
	if left.Phase != report.PhaseNow && right.Phase != report.PhaseNow {
		return cmp.Or(compareSeverities(left.Severity, right.Severity), left.fullAt().Compare(right.fullAt()), right.Last.Compare(left.Last.Time))
	}
	return cmp.Or(cmp.Compare(left.Severity.Rank(), right.Severity.Rank()), cmp.Compare(right.failingMagnitude(), left.failingMagnitude()),
		cmp.Compare(left.idle/report.CurrentFor, right.idle/report.CurrentFor), right.onset.Compare(left.onset))
}

func (r *row) fullAt() time.Time { return cmp.Or(r.Episode, &report.Episode{}).FullAt.Time }

// failingMagnitude returns the number of digits in the count of a row's pods, or 0 if they are Ready and have not restarted. A pod that
// restarts fails, even if it is Ready between two restarts.
func (r *row) failingMagnitude() int {
	if r.Down == 0 && r.Restarts == 0 {
		return 0
	}
	return len(strconv.Itoa(r.Pods))
}

// compareRows orders rows with the worst first: by unready pods, severity, affected pods and nodes, hours since the last restart,
// number of restarts, confidence, and position in the catalogue.
func compareRows(left, right *row) int {
	return cmp.Or(
		cmp.Compare(right.Down, left.Down), cmp.Compare(left.Severity.Rank(), right.Severity.Rank()), cmp.Compare(right.Pods, left.Pods), cmp.Compare(right.Nodes, left.Nodes),
		cmp.Compare(left.idle/report.CurrentFor, right.idle/report.CurrentFor), cmp.Compare(right.Restarts, left.Restarts),
		cmp.Compare(left.finding.Confidence.Rank(), right.finding.Confidence.Rank()), cmp.Compare(left.Code.Position(), right.Code.Position()),
		cmp.Compare(right.finding.Harm, left.finding.Harm), compareSubjects(left.Subject, right.Subject), strings.Compare(left.finding.Subject.Name, right.finding.Subject.Name))
}

// countAffectedNodes returns the number of nodes that the rows affect. A NodePool's row covers all nodes of the pool, so those with rows of
// their own are not counted twice.
func countAffectedNodes(rows []*row) int {
	nodesByPool := map[string]map[string]bool{}
	poolSizes := map[string]int{}
	for _, r := range rows {
		switch r.Subject.Kind {
		case "Node":
			if nodesByPool[r.pool] == nil {
				nodesByPool[r.pool] = map[string]bool{}
			}
			maps.Copy(nodesByPool[r.pool], r.nodes)
		case "NodePool":
			poolSizes[r.Subject.Name] = max(poolSizes[r.Subject.Name], r.Nodes)
		}
	}
	total := 0
	for pool, names := range nodesByPool {
		total += max(len(names), poolSizes[pool])
		delete(poolSizes, pool)
	}
	for _, nodes := range poolSizes {
		total += nodes
	}
	return total
}
