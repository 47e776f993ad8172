package prometheus

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Total is a container's usage and restarts over a past time range. Missing values are NaN or nil.
type Total struct {
	Pod       types.NamespacedName
	Container string
	// Restarts counts the terminations that were followed by a start, and Kills the known OOM kills.
	Restarts, Kills *uint64
	// Throttled of Periods CFS periods were throttled. CPUSeconds were used in CPUTime seconds, and CPUWaited spent waiting in WaitedTime.
	Throttled, Periods    float64
	CPUSeconds, CPUTime   float64
	CPUWaited, WaitedTime float64
	// Memory is the peak working set, and Limit the last memory limit.
	Memory, Limit float64
	// Partial says that there may have been more restarts and kills.
	Partial bool

	// lastKill is the time of the last OOM kill that no restart had followed.
	lastKill time.Time
}

// Totals sum up days that are read one after the other, so that what is kept does not grow with them.
type Totals map[key]*Total

// TotalMetrics returns the metrics that must be queried to compute [Totals]: all but those that no total depends on.
func TotalMetrics() []Metric {
	unused := MetricsOf(PodReason, PodInfo, CPUQuota, CPUPeriod, MemoryWaiting, IOWaiting)
	return slices.DeleteFunc(Metrics(), func(m Metric) bool { return slices.Contains(unused, m) })
}

// Add adds a history to the totals of each container. It must begin where the previous history ended.
func (t Totals) Add(h *History) {
	seen := map[key]bool{}
	for _, metric := range TotalMetrics() {
		for at := range h.tracks[metric.Name] {
			if at.container != "" {
				seen[at] = true
			}
		}
	}
	for at := range seen {
		if t[at] == nil {
			t[at] = &Total{Pod: at.pod, Container: at.container, Memory: math.NaN(), Limit: math.NaN()}
		}
		t[at].add(h, at)
	}
}

// add adds a container's restarts, OOM kills, throttling and CPU usage in h to the total, and updates its peak memory and limit.
func (t *Total) add(h *History, id key) {
	if len(h.tracks[Restarts][id])+len(h.tracks[EndedReason][id]) > 0 {
		t.addRestarts(h, id)
	}
	for _, s := range h.Throttled(id.pod, id.container) {
		t.Throttled += s.Part
		t.Periods += s.Whole
	}
	for _, g := range h.Growths(CPUSeconds, id.pod, id.container) {
		if g.Span() <= h.Silence() { // a longer span is a gap in the data
			t.CPUSeconds += g.By
			t.CPUTime += g.Span().Seconds()
		}
	}
	for _, s := range h.Waited(CPUWaiting, id.pod, id.container) {
		if s.Until.Sub(s.From) <= h.Silence() {
			t.CPUWaited += s.Part
			t.WaitedTime += s.Whole
		}
	}
	if p, ok := h.Highest(WorkingSet, id.pod, id.container, h.From, h.Until); ok && !(t.Memory >= p.Value) { // Memory starts as NaN
		t.Memory = p.Value
	}
	if limit, ok := h.Limit("memory", id.pod, id.container, h.Until); ok {
		t.Limit = limit
	}
}

// addRestarts adds a container's restarts and OOM kills in h to the total, and records whether there may have been more.
func (t *Total) addRestarts(h *History, id key) {
	if t.Restarts == nil {
		t.Restarts = new(uint64)
		t.Kills = new(uint64)
	}
	_, undated := h.initialRestarts(id)
	t.Partial = t.Partial || undated || h.Partial
	for _, end := range h.Terminations(id.pod, id.container, SpecLimits{}) {
		if end.Restarted {
			*t.Restarts += uint64(end.Count)
		}
		if end.IsOOMKill {
			*t.Kills += uint64(end.Count)
		}
		if end.IsOOMKill && end.At.Equal(t.lastKill) { // the day before has counted it, during the back-off
			*t.Kills--
		}
		if end.IsOOMKill && !end.Restarted {
			t.lastKill = end.At
		}
	}
}

// Days splits the window into parts of about a day, which are read one after another for [Totals].
func (w Window) Days() []Window {
	step := 30 * time.Minute
	if w.Until.Sub(w.From) < 12*step { // a window of less than six hours keeps its own step
		step = cmp.Or(w.Step, minStep)
	}
	var out []Window
	for from := w.From; from.Before(w.Until); {
		// Days meet at a multiple of the step, which saves the queries for their ends. The last one takes a short remainder.
		until := from.Add(24 * time.Hour).Truncate(step)
		if until.Add(step).After(w.Until) {
			until = w.Until
		}
		out = append(out, Window{from, until, step})
		from = until
	}
	return out
}

// Sorted returns the totals sorted by namespace, pod and container.
func (t Totals) Sorted() []Total {
	out := make([]Total, 0, len(t))
	for _, total := range t {
		out = append(out, *total)
	}
	slices.SortFunc(out, func(left, right Total) int {
		return cmp.Or(strings.Compare(left.Pod.Namespace, right.Pod.Namespace), strings.Compare(left.Pod.Name, right.Pod.Name), strings.Compare(left.Container, right.Container))
	})
	return out
}
