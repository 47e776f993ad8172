package scan

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// causeKey returns a key that is equal for rows with the same cause and the same scopes.
func (r *row) causeKey(scopes ...string) string {
	cause := diagnosis.SharedCauseOf(r.finding)
	return strings.Join(append(scopes, r.Subject.File, string(cause.Code), string(cause.Reason), cause.Key, strconv.FormatBool(r.Over)), "\x00")
}

// evictedWorkload is a workload with pods that the kubelet evicted for one cause.
type evictedWorkload struct {
	workload report.Subject
	code     report.Code
}

// dropRepeatedEvictions removes the rows that the remaining pods of a workload have about its evictions, if the evicted pods have a row
// that is as current. rows has the rows of each of judged, and is changed in place.
func dropRepeatedEvictions(judged []Judged, rows [][]*row) {
	current := map[evictedWorkload]bool{}
	for i := range judged {
		for _, r := range rows[i] {
			if r.finding.Category() == report.CategoryEvicted {
				key := evictedWorkload{judged[i].Of, r.Code}
				current[key] = current[key] || !r.Over
			}
		}
	}
	for i := range judged {
		rows[i] = slices.DeleteFunc(rows[i], func(r *row) bool {
			isCurrent, hasRow := current[evictedWorkload{judged[i].Of, diagnosis.CodeOfEvictedPods(r.finding)}]
			return hasRow && (isCurrent || r.Over)
		})
	}
}

// mergeRows merges the rows that have the same cause: first within a workload or pool, then across a node, a pool, and a namespace or the
// cluster.
func mergeRows(rows []*row) []*row {
	rows = mergeByKey(rows, keyWithinWorkloadOrPool)
	rows = mergeByKey(rows, keyAcrossNode)
	rows = mergeByKey(rows, keyAcrossPool)
	return mergeByKey(rows, keyAcrossNamespaceOrCluster)
}

// keyWithinWorkloadOrPool is the key for [mergeByKey] that merges the pods of one workload with different statuses, and the nodes of one
// pool.
func keyWithinWorkloadOrPool(r *row) (key string, subject report.Subject, mergeable bool) {
	if r.Subject.Kind != "Node" {
		return r.causeKey(r.finding.Subject.Container, r.Subject.Kind, r.Subject.Namespace, r.Subject.Name), report.Subject{}, true
	}
	if len(r.objects) > 0 {
		return strings.Join([]string{string(r.Code), r.pool, objectText(r.objects[0])}, "\x00"), report.Subject{}, true
	}
	return r.causeKey(r.pool), report.Subject{}, true
}

// keyAcrossNode is the key for [mergeByKey] that merges rows on a single node into a row about that node, if the node can be their cause.
func keyAcrossNode(r *row) (key string, subject report.Subject, mergeable bool) {
	if !r.Code.Has(report.SharedByNode) || len(r.nodes) != 1 {
		return "", report.Subject{}, false
	}
	node := report.Subject{Kind: "Node"}
	for name := range r.nodes {
		node.Name = name
	}
	return string(r.Code) + "\x00" + node.Name + "\x00" + strconv.FormatBool(r.Over), node, true
}

// keyAcrossPool is the key for [mergeByKey] that merges rows into a row about their NodePool, if the pool can be their cause.
func keyAcrossPool(r *row) (key string, subject report.Subject, mergeable bool) {
	if r.pool != "" {
		subject = report.Subject{Kind: "NodePool", Name: r.pool}
	}
	return r.causeKey(r.pool), subject, r.Code.Has(report.SharedByPool)
}

// keyAcrossNamespaceOrCluster is the key for [mergeByKey] that merges rows whose cause a namespace or the cluster shares. The cause must be
// identified by a reason and a key. For an unschedulable pod, the reason is enough.
func keyAcrossNamespaceOrCluster(r *row) (key string, subject report.Subject, mergeable bool) {
	identified := r.finding.Reason != "" && (r.finding.Key != "" || r.Code == report.PodUnschedulable)
	if r.Code.Has(report.SharedByNamespace) {
		return r.causeKey(r.Subject.Namespace), report.Subject{}, identified
	}
	return r.causeKey(), report.Subject{}, identified && r.Code.Has(report.SharedByCluster)
}

// mergeByKey merges the rows for which key returns the same string and true. A merged row gets the subject that key returns, or keeps that
// of its worst row if the subject is empty.
func mergeByKey(rows []*row, key func(*row) (string, report.Subject, bool)) []*row {
	first := map[string]*row{}
	var out []*row
	for _, r := range rows {
		k, common, ok := key(r)
		into := first[k]
		switch {
		case !ok, r.KeptBy != nil, r.isRecalled: // the row of a pool's cause or of a past incident is complete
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

// compareLastFailures puts the newer of a workload's equally severe failures first. An older one may be from before a fix.
func compareLastFailures(left, right *row) int {
	areDated := isEvent(left.finding) && !left.Last.IsZero() && !right.Last.IsZero()
	if !areDated || left.Subject != right.Subject || left.Severity != right.Severity {
		return 0
	}
	return right.Last.Compare(left.Last.Time)
}

// merge adds another row with the same cause to r. The merged row shows the finding of the worse one.
func (r *row) merge(other *row) {
	if cmp.Or(compareLastFailures(other, r), compareRows(other, r)) < 0 {
		r.finding = other.finding
		r.Code = other.Code
		r.Answer = other.Answer
		r.Severity = other.Severity
		r.Subject = other.Subject
		r.Owner, other.Owner = other.Owner, r.Owner
		r.Owners = slices.DeleteFunc(slices.Clone(r.Owners), func(owner string) bool { return owner == r.Owner })
		r.Fix = other.Fix
		r.Examples, other.Examples = other.Examples, r.Examples // the worse row's examples come first
	}
	r.Pods += other.Pods
	r.Down += other.Down
	r.Restarts = max(r.Restarts, other.Restarts)
	r.idle = min(r.idle, other.idle)
	if other.Phase.Rank() < r.Phase.Rank() {
		r.Phase = other.Phase
	}
	if other.Episode != nil {
		r.Episode = new(other.Episode.With(*cmp.Or(r.Episode, &report.Episode{})))
	}
	r.objects = append(r.objects, other.objects...)
	r.DownWorkloads = append(r.DownWorkloads, other.DownWorkloads...)
	if r.onset.IsZero() || (!other.onset.IsZero() && other.onset.Before(r.onset)) {
		r.onset = other.onset
	}
	for node := range other.nodes {
		r.nodes[node] = true
	}
	if r.Since.IsZero() || (!other.Since.IsZero() && other.Since.Before(&r.Since)) {
		r.Since = other.Since
	}
	if r.Last.Before(&other.Last) {
		r.Last = other.Last
	}
	for _, subject := range other.Workloads {
		if !slices.Contains(r.Workloads, subject) {
			r.Workloads = append(r.Workloads, subject)
		}
	}
	for _, owner := range append([]string{other.Owner}, other.Owners...) {
		r.addOwner(owner)
	}
	r.AcceptedBy = append(r.AcceptedBy, other.AcceptedBy...)
	r.TopWorkloads = append(r.TopWorkloads, other.TopWorkloads...)
	r.Nodes = max(r.Nodes, other.Nodes)
	r.Examples = append(r.Examples, other.Examples...)
	r.Examples = r.Examples[:min(len(r.Examples), maxExamples)]
	if r.pool != other.pool {
		r.pool = ""
	}
}
