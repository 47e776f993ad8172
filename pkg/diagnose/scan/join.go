package scan

import (
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// cause identifies the cause of a row, within the scopes.
func (r *row) cause(scopes ...string) string {
	return strings.Join(append(scopes, string(r.Code), string(r.finding.Reason), r.finding.Key, strconv.FormatBool(r.Over)), "\x00")
}

// join merges the rows that have the same cause.
func join(rows []*row) []*row {
	rows = joinBy(rows, func(r *row) (string, report.Subject, bool) { // pods of one workload with different statuses, and nodes of one pool
		switch {
		case r.Subject.Kind != "Node":
			return r.cause(r.finding.Subject.Container, r.Subject.Kind, r.Subject.Namespace, r.Subject.Name), report.Subject{}, true
		case r.Code.Group() == report.GroupShrinking && r.pool != "": // whatever the names of the blockers
			return string(r.Code) + "\x00" + r.pool, report.Subject{}, true
		}
		return r.cause(r.pool), report.Subject{}, true
	})
	rows = joinBy(rows, func(r *row) (string, report.Subject, bool) {
		if !r.Code.Has(report.SharedByNode) || len(r.nodes) != 1 {
			return "", report.Subject{}, false
		}
		node := report.Subject{Kind: "Node"}
		for name := range r.nodes {
			node.Name = name
		}
		return string(r.Code) + "\x00" + node.Name + "\x00" + strconv.FormatBool(r.Over), node, true
	})
	rows = joinBy(rows, func(r *row) (string, report.Subject, bool) {
		common := report.Subject{}
		if r.pool != "" {
			common = report.Subject{Kind: "NodePool", Name: r.pool}
		}
		return r.cause(r.pool), common, r.Code.Has(report.SharedByPool)
	})
	return joinBy(rows, func(r *row) (string, report.Subject, bool) {
		identified := r.finding.Reason != "" && (r.finding.Key != "" || r.Code == report.PodUnschedulable)
		if r.Code.Has(report.SharedByNamespace) {
			return r.cause(r.Subject.Namespace), report.Subject{}, identified
		}
		return r.cause(), report.Subject{}, identified && r.Code.Has(report.SharedByCluster)
	})
}

// joinBy merges the rows with the same key. They get the subject that key returns, or keep the worst row's if that is empty.
func joinBy(rows []*row, key func(*row) (string, report.Subject, bool)) []*row {
	first := map[string]*row{}
	var out []*row
	for _, r := range rows {
		k, common, ok := key(r)
		into := first[k]
		switch {
		case !ok:
			out = append(out, r)
		case into == nil:
			first[k] = r
			out = append(out, r)
		default:
			into.merge(r)
			if common != (report.Subject{}) {
				into.Subject = common
			}
		}
	}
	return out
}

// maxExamples is how many pods or nodes a row names.
const maxExamples = 5

// merge adds another row of the same cause. The finding stays that of the one that looks worse.
func (r *row) merge(row *row) {
	if compare(row, r) < 0 {
		r.finding = row.finding
		r.Answer = row.Answer
		r.Severity = row.Severity
		r.Subject = row.Subject
		r.Fix = row.Fix
		r.Examples, row.Examples = row.Examples, r.Examples
	}
	r.Pods += row.Pods
	r.Down += row.Down
	r.noPods = r.noPods || row.noPods
	for node := range row.nodes {
		r.nodes[node] = true
	}
	if r.Since.IsZero() || (!row.Since.IsZero() && row.Since.Before(&r.Since)) {
		r.Since = row.Since
	}
	if r.Last.Before(&row.Last) {
		r.Last = row.Last
	}
	for _, subject := range row.Workloads {
		if !slices.Contains(r.Workloads, subject) {
			r.Workloads = append(r.Workloads, subject)
		}
	}
	for _, owner := range append([]string{row.Owner}, row.Owners...) {
		if owner != "" && owner != r.Owner && !slices.Contains(r.Owners, owner) {
			r.Owners = append(r.Owners, owner)
		}
	}
	for _, b := range row.KeptBy {
		if !slices.Contains(r.KeptBy, b) {
			r.KeptBy = append(r.KeptBy, b)
		}
	}
	r.Nodes = max(r.Nodes, row.Nodes)
	r.Examples = append(r.Examples, row.Examples...)
	r.Examples = r.Examples[:min(len(r.Examples), maxExamples)]
	if r.pool != row.pool {
		r.pool = ""
	}
}
