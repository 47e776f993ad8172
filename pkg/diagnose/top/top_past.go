package top

import (
	"fmt"
	"math"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// PastPods is the table of pods or containers for a past window, from Prometheus totals. It returns an error for names without data,
// together with the rows of the others.
func PastPods(totals prometheus.Totals, window prometheus.Window, o Options) (report.Top, error) {
	top := report.Top{APIVersion: report.APIVersion, Kind: report.TopReport, ObservedAt: metav1.NewTime(window.Until), Since: metav1.NewTime(window.From), Pods: []report.TopPod{}}
	wanted := newWantedNames(o.Names)
	rows := map[string]*report.TopPod{}
	var known, order []string
	all := totals.Sorted()
	// A container without a limit has no CFS period or limit series. A missing series means "unlimited" only if others have it.
	hasQuotaSeries := slices.ContainsFunc(all, func(t prometheus.Total) bool { return t.Periods > 0 })
	hasLimitSeries := slices.ContainsFunc(all, func(t prometheus.Total) bool { return t.Limit > 0 })
	for _, t := range all {
		if o.Namespace != "" && t.Pod.Namespace != o.Namespace {
			continue
		}
		known = append(known, t.Pod.String())
		if !wanted.take(t.Pod.Name) {
			continue
		}
		row := pastRow(t)
		if row.CPU.Throttled == nil && row.CPU.Used != nil && hasQuotaSeries {
			row.CPU.Throttled = &report.TopThrottled{Unlimited: true, Over: report.OverPast}
		}
		if row.Memory.Current != nil && row.Memory.Max == nil && hasLimitSeries {
			row.Memory.Max = &report.Limit{Unlimited: true}
		}
		name := t.Pod.String()
		if o.Containers {
			name += "/" + t.Container
			row.Container = t.Container
		}
		if rows[name] == nil {
			rows[name] = &row
			order = append(order, name)
			continue
		}
		addContainer(rows[name], row)
	}
	for _, name := range order {
		top.Pods = append(top.Pods, *rows[name])
	}
	var err error
	top.SortBy, err = sortRows(top.Pods, topPodColumns, o.SortBy, byPodName)
	if err != nil {
		return report.Top{}, err
	}
	in := "the history"
	if o.Namespace != "" {
		in = fmt.Sprintf("the history of namespace %q", o.Namespace)
	}
	return top, wanted.missing("pods", in, known)
}

// pastRow converts a container's totals from Prometheus to a table row.
func pastRow(t prometheus.Total) report.TopPod {
	row := report.TopPod{Namespace: t.Pod.Namespace, Name: t.Pod.Name, Restarts: t.Restarts, OOMKills: t.Kills}
	if t.Partial && t.Restarts != nil && *t.Restarts == 0 { // partial data cannot prove a count of zero
		row.Restarts = nil
	}
	if t.Partial && t.Kills != nil && *t.Kills == 0 {
		row.OOMKills = nil
	}
	if t.CPUTime > 0 {
		used := t.CPUSeconds / t.CPUTime
		row.CPU.Used = &used
		row.CPU.Over = report.OverPast
	}
	if t.Periods > 0 {
		share := min(t.Throttled/t.Periods, 1)
		throttled := uint64(t.Throttled)
		periods := uint64(t.Periods)
		row.CPU.Throttled = &report.TopThrottled{Share: &share, Throttled: &throttled, Periods: &periods, Over: report.OverPast, Level: "container", Container: t.Container}
	}
	if t.WaitedTime > 0 {
		row.CPU.Waiting = &report.TopWaiting{Share: min(t.CPUWaited/t.WaitedTime, 1), Over: report.OverPast}
	}
	if most, ok := toBytes(t.Memory); ok {
		row.Memory.Current = &most
		if limit, ok := toBytes(t.Limit); ok && limit > 0 {
			share := min(float64(most)/float64(limit), 1)
			row.Memory.Max = &report.Limit{Value: limit}
			row.Memory.Share = &share
		}
	}
	return row
}

// toBytes converts a metric's value to bytes. It returns false for NaN, or a negative or implausibly large value.
func toBytes(v float64) (uint64, bool) {
	if math.IsNaN(v) || v < 0 || v > 1<<60 {
		return 0, false
	}
	return uint64(v), true
}

// addContainer adds a container to its pod's row: counts and usage are summed, and the highest shares are kept.
func addContainer(row *report.TopPod, container report.TopPod) {
	row.Restarts = sumOfKnownCounts(row.Restarts, container.Restarts)
	row.OOMKills = sumOfKnownCounts(row.OOMKills, container.OOMKills)
	row.Memory.Current = sumOfKnownCounts(row.Memory.Current, container.Memory.Current)
	if container.CPU.Used != nil && row.CPU.Used != nil {
		sum := *row.CPU.Used + *container.CPU.Used
		row.CPU.Used = &sum
	} else if row.CPU.Used == nil {
		row.CPU.Used = container.CPU.Used
		row.CPU.Over = container.CPU.Over
	}
	unmeasured := row.CPU.Throttled == nil || row.CPU.Throttled.Share == nil
	if t := container.CPU.Throttled; t != nil && (unmeasured || higher(t.Share, row.CPU.Throttled.Share)) {
		row.CPU.Throttled = t
	}
	if w := container.CPU.Waiting; w != nil && (row.CPU.Waiting == nil || w.Share > row.CPU.Waiting.Share) {
		row.CPU.Waiting = w
	}
	if higher(container.Memory.Share, row.Memory.Share) {
		row.Memory.Max = container.Memory.Max
		row.Memory.Share = container.Memory.Share
	}
}

// sumOfKnownCounts adds two counts, of which nil is unknown. It returns nil only if both are unknown.
func sumOfKnownCounts(left, right *uint64) *uint64 {
	if left == nil || right == nil {
		return firstNonNil(left, right)
	}
	sum := *left + *right
	return &sum
}

func firstNonNil(a, b *uint64) *uint64 {
	if a == nil {
		return b
	}
	return a
}
