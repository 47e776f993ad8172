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
func (r *row) merge(o *row) {
	if compare(o, r) < 0 {
		r.finding, r.Answer, r.Severity, r.Subject, r.Fix = o.finding, o.Answer, o.Severity, o.Subject, o.Fix
		r.Examples, o.Examples = o.Examples, r.Examples
	}
	r.Pods, r.Down, r.noPods = r.Pods+o.Pods, r.Down+o.Down, r.noPods || o.noPods
	for node := range o.nodes {
		r.nodes[node] = true
	}
	if r.Since.IsZero() || (!o.Since.IsZero() && o.Since.Before(&r.Since)) {
		r.Since = o.Since
	}
	if r.Last.Before(&o.Last) {
		r.Last = o.Last
	}
	for _, w := range o.Workloads {
		if !slices.Contains(r.Workloads, w) {
			r.Workloads = append(r.Workloads, w)
		}
	}
	for _, owner := range append([]string{o.Owner}, o.Owners...) {
		if owner != "" && owner != r.Owner && !slices.Contains(r.Owners, owner) {
			r.Owners = append(r.Owners, owner)
		}
	}
	for _, b := range o.KeptBy {
		if !slices.Contains(r.KeptBy, b) {
			r.KeptBy = append(r.KeptBy, b)
		}
	}
	r.Nodes = max(r.Nodes, o.Nodes)
	r.Examples = append(r.Examples, o.Examples...)
	r.Examples = r.Examples[:min(len(r.Examples), maxExamples)]
	if r.pool != o.pool {
		r.pool = ""
	}
}
