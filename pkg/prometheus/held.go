package prometheus

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Highest returns a container's highest value in a time range, or that of the pod's cgroup if container is "". A sample covers the step
// before it. If from is after the window's start, only the run that began then counts, because the kubelet keeps reporting the previous one
// for some minutes.
func (h *History) Highest(metric string, pod types.NamespacedName, container string, from, until time.Time) (Point, bool) {
	var highest Point
	found := false
	laterRun := container != "" && from.After(h.From)
	for _, t := range h.tracks[metric][key{pod, container}] {
		if laterRun && t.Of != "" && t.Points[0].At().Before(from) { // the cgroup of an earlier run
			continue
		}
		// Without cgroup paths, all runs share a series. Skip its first minutes if the range is long enough.
		if laterRun && t.Of == "" && until.Sub(from) > 2*h.Silence() {
			from = from.Add(h.Silence())
		}
		for _, p := range t.Points {
			inRange := !p.At().Before(from) && !p.At().After(until.Add(h.Step))
			if inRange && (!found || p.Value > highest.Value) {
				highest = p
				found = true
			}
		}
	}
	return highest, found
}

// Limit returns the "cpu" limit in cores or the "memory" limit in bytes that a container had at a time. It prefers kube-state-metrics to
// the cgroup's values, and returns false if there was no limit or it is not known.
func (h *History) Limit(resource string, pod types.NamespacedName, container string, at time.Time) (float64, bool) {
	for _, t := range h.tracks[ResourceLimits][key{pod, container}] {
		if t.Of != resource {
			continue
		}
		i := slices.IndexFunc(t.Points, func(p Point) bool { return p.At().After(at) })
		if i < 0 {
			i = len(t.Points)
		}
		return t.Points[max(i-1, 0)].Value, true
	}
	if resource != "memory" {
		quota, _ := h.valueBefore(CPUQuota, pod, container, at) // 0 if unknown
		period, _ := h.valueBefore(CPUPeriod, pod, container, at)
		return quota / max(period, 1), quota > 0 && period > 0
	}
	limit, ok := h.valueBefore(MemoryLimit, pod, container, at)
	return limit, ok && limit > 0
}

// valueBefore returns the latest value of a metric up to one step after the given time.
func (h *History) valueBefore(metric string, pod types.NamespacedName, container string, at time.Time) (float64, bool) {
	var last Point
	found := false
	for _, t := range h.tracks[metric][key{pod, container}] {
		for _, p := range t.Points {
			if !p.At().After(at.Add(h.Step)) && (!found || p.Millis > last.Millis) {
				last = p
				found = true
			}
		}
	}
	return last.Value, found
}

// Containers returns the sorted names of a pod's containers that have any series.
func (h *History) Containers(pod types.NamespacedName) []string {
	var out []string
	for _, metric := range []string{Restarts, ResourceLimits, WorkingSet, Anon, CPUSeconds} {
		for at := range h.tracks[metric] {
			if at.pod == pod && at.container != "" && !slices.Contains(out, at.container) {
				out = append(out, at.container)
			}
		}
	}
	slices.Sort(out)
	return out
}

// Life is the samples of one run of a container.
type Life struct {
	Points []Point
}

// Lives splits the samples of a gauge such as [Anon] into the runs of a container, in chronological order. Each cgroup is one run. If the
// server stores no cgroup paths, the samples are split at the container's terminations.
func (h *History) Lives(metric string, pod types.NamespacedName, container string) []Life {
	var out []Life
	ends := h.Ends(pod, container)
	for _, t := range h.tracks[metric][key{pod, container}] {
		points := t.Points
		if t.Of == "" {
			for _, e := range ends {
				i := slices.IndexFunc(points, func(p Point) bool { return p.At().After(e.At) })
				if i > 0 {
					out = append(out, Life{points[:i]})
					points = points[i:]
				}
			}
		}
		if len(points) > 0 {
			out = append(out, Life{points})
		}
	}
	slices.SortFunc(out, func(left, right Life) int { return int(min(max(left.Points[0].Millis-right.Points[0].Millis, -1), 1)) })
	return out
}

// Later returns the highest value after the run's start-up period, or 0 if there is no such sample.
func (l Life) Later() float64 {
	highest := 0.0
	for _, p := range l.Points {
		if p.At().Sub(l.Points[0].At()) > startUp {
			highest = max(highest, p.Value)
		}
	}
	return highest
}
