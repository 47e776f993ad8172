package top

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Options choose the rows of a table and their order.
type Options struct {
	// Names are the pods or nodes wanted; none means all. Pods that have ended
	// and left no cgroup are rows only by name.
	Names []string
	// Namespace and Node keep a table of pods to those of one; "" is all.
	Namespace, Node string
	// Labels keep it to pods or nodes that match; nil is all.
	Labels labels.Selector
	// Containers makes a row of each container of a pod.
	Containers bool
	// Usage is what ReadUsage told of the snapshot; nil reads the snapshot alone.
	Usage Usage
	// NoMetricsAPI leaves out the figures of the Metrics API.
	NoMetricsAPI bool
	// SortBy is one of PodColumns or NodeColumns; "" is the first.
	SortBy string
	// Kind keeps a table of workloads to one kind, such as Deployment.
	Kind string
	// JoinJobs puts the Jobs of a CronJob into one row, unless they are selected by their kind or name.
	JoinJobs bool
	// OwnerLabel is the label of pods that replaces their namespace in a table of namespaces.
	OwnerLabel string
	// Since adds to the rows of owners how their requests grew in the period that ends at Until, or at the end of the history.
	Since time.Duration
	Until time.Time
	// Shrink has the prices and the autoscalers' settings that the user states.
	Shrink scaledown.Options
}

// column is what rows can be sorted by.
type column[R any] struct {
	name string
	// value of a row: a number, one that there is none (no limit to be a share
	// of), or not known. Nil sorts by name alone.
	value func(*R) sortValue
}

// sortValue orders the largest number first, then those that have none, then
// what is not known.
type sortValue struct {
	order    int
	number   float64
	tieBreak uint64
}

const (
	isNumber = iota
	isNone
	isUnknown
)

func (a sortValue) compare(b sortValue) int {
	return cmp.Or(cmp.Compare(a.order, b.order), cmp.Compare(b.number, a.number), cmp.Compare(b.tieBreak, a.tieBreak))
}

func sortKey[N int | int64 | uint64 | float64](v *N) sortValue {
	if v == nil {
		return sortValue{order: isUnknown}
	}
	return sortValue{number: float64(*v)}
}

// sortShare is of a share that there is none of without a limit.
func sortShare(share *float64, unlimited bool) sortValue {
	if share == nil && unlimited {
		return sortValue{order: isNone}
	}
	return sortKey(share)
}

func columnNames[R any](columns []column[R]) []string {
	var out []string
	for _, c := range columns {
		out = append(out, c.name)
	}
	return out
}

// sortRows sorts by a column, then by name. It returns the column's name.
func sortRows[R any](rows []R, columns []column[R], by string, byName func(a, b *R) int) (string, error) {
	if by == "" {
		by = columns[0].name
	}
	i := slices.IndexFunc(columns, func(c column[R]) bool { return c.name == by })
	if i < 0 {
		return "", fmt.Errorf("no column %q", by)
	}
	value := columns[i].value
	// Rows are large, and there may be tens of thousands.
	order := make([]int, len(rows))
	values := make([]sortValue, len(rows))
	for i := range rows {
		order[i] = i
		if value != nil {
			values[i] = value(&rows[i])
		}
	}
	slices.SortFunc(order, func(left, right int) int {
		if byValue := values[left].compare(values[right]); byValue != 0 {
			return byValue
		}
		return cmp.Or(byName(&rows[left], &rows[right]), left-right)
	})
	reorder(rows, order)
	return by, nil
}

// wantedNames are the names asked for, each with whether it was found.
type wantedNames map[string]bool

func newWantedNames(names []string) wantedNames {
	w := wantedNames{}
	for _, name := range names {
		w[name] = false
	}
	return w
}

// take says whether a name is wanted.
func (w wantedNames) take(name string) bool {
	if _, named := w[name]; !named {
		return len(w) == 0
	}
	w[name] = true
	return true
}

// named says whether a name was asked for.
func (w wantedNames) named(name string) bool {
	_, ok := w[name]
	return ok
}

// missing is a *NotFoundError for each name that was not found.
func (w wantedNames) missing(what, in string, known []string) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(w)) {
		if !w[name] {
			errs = append(errs, &facts.NotFoundError{What: what, Name: name, In: in, Known: known})
		}
	}
	return errors.Join(errs...)
}

func newTop(s *snapshot.Snapshot) report.Top {
	return report.Top{APIVersion: report.APIVersion, Kind: report.TopReport, ObservedAt: metav1.NewTime(s.Manifest().CapturedAt)}
}

// sampleSeconds is the time between the samples, nil without two.
func (n *tableNode) sampleSeconds() *float64 {
	if n.First == nil {
		return nil
	}
	seconds := float64(n.WallUsec/1000) / 1000
	return &seconds
}

// waiting is the time that some task waited: of the sample where its total was
// read twice, else the kernel's average. A file known not to exist is no gap.
func (n *tableNode) waiting(read func() (cgroup.Pressure, error), growth func() (uint64, bool), file, costs string) *report.TopWaiting {
	now, err := read()
	if err != nil || now.Some == nil {
		n.Gaps.AddError(n.FilePath(file), err, costs, "a kernel with psi=1")
		return nil
	}
	if waited, ok := growth(); ok {
		return &report.TopWaiting{Share: min(facts.TimeFraction(waited, n.WallUsec), 1), Over: report.OverSample}
	}
	return &report.TopWaiting{Share: min(now.Some.Avg10/100, 1), Over: report.OverAvg10}
}
