package usage

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// group is the series of one container in the pods of one stem.
type group struct{ namespace, stem, container string }

// Builder merges the results of queries into a [History]. It is not safe for concurrent use.
type Builder struct {
	history   *History
	workloads map[workload.Subject]*Workload
	// owners has the workloads to which each group may belong.
	owners  map[group][]*Workload
	targets []Target
	// isRecent has the containers with a recent sample.
	isRecent map[replica]bool
	// hasRestarted has those with an unexplained restart.
	hasRestarted map[replica]bool
}

// NewBuilder returns a builder whose history has the targets, without data.
func NewBuilder(server string, window prometheus.Window, targets []Target) *Builder {
	h := &History{Server: server, From: window.From, Until: window.Until, StepSeconds: int(window.Step / time.Second), Workloads: make([]Workload, len(targets))}
	b := &Builder{history: h, workloads: map[workload.Subject]*Workload{}, owners: map[group][]*Workload{}, targets: targets,
		isRecent: map[replica]bool{}, hasRestarted: map[replica]bool{}}
	for i, target := range targets {
		w := &h.Workloads[i]
		*w = Workload{Kind: target.Kind, Namespace: target.Namespace, Name: target.Name}
		b.workloads[target.Subject] = w
		for _, container := range target.Containers {
			w.Containers = append(w.Containers, Container{Name: container})
			for _, stem := range target.stems {
				key := group{target.Namespace, stem, container}
				b.owners[key] = append(b.owners[key], w)
			}
		}
	}
	for _, owners := range b.owners {
		for _, w := range owners {
			w.Ambiguous = w.Ambiguous || len(owners) > 1
		}
	}
	return b
}

// Add merges the result of a query. A selector can match some pods of other workloads, whose series are ignored.
func (b *Builder) Add(q Query, source Source, result []prometheus.Series) {
	asked := make(map[*Workload]bool, len(q.targets))
	for _, target := range q.targets {
		asked[b.workloads[target.Subject]] = true
	}
	labels := q.labels(source)
	byPod := map[measure]map[replica]bool{recentSamples: b.isRecent, unexplainedRestarts: b.hasRestarted}
	for _, series := range result {
		if found := byPod[q.measure]; found != nil {
			found[replica{series.Labels[labels.Namespace], series.Labels[labels.Pod], series.Labels[labels.Container]}] = true
			continue
		}
		key := group{series.Labels[labels.Namespace], series.Labels[stemLabel], series.Labels[labels.Container]}
		for _, w := range b.owners[key] {
			if asked[w] {
				c := w.Container(key.container)
				b.addPoints(c, q.measure, series.Points)
				c.WholeRuns = w.Kind == workload.CronJob.Kind
			}
		}
	}
}

// addPoints merges values, in the units of the queries, into the history of a container.
func (b *Builder) addPoints(c *Container, m measure, points []prometheus.Point) {
	for _, point := range points {
		value := int32(min(max(point.Value, 0), math.MaxInt32))
		switch m {
		case cpuPercentile:
			c.MilliCPUP99 = new(max(value, *cmp.Or(c.MilliCPUP99, &value)))
		case cpuPeak:
			b.raise(&c.MilliCPU, point.At(), value)
		case memoryPeak:
			b.raise(&c.MemoryMiB, point.At(), value)
		case anonPeak:
			c.AnonPeakMiB = new(max(value, *cmp.Or(c.AnonPeakMiB, &value)))
		case throttling:
			share := float64(value) / 1000
			c.Throttled = new(max(share, *cmp.Or(c.Throttled, &share)))
			if share > 0 && c.ThrottlingEpisode == nil { // until the follow-up finds one
				c.ThrottlingEpisode = new(false)
			}
		case episodes:
			c.ThrottlingEpisode = new(true)
		case oomEvents, oomTerminations:
			c.OOMKilled = true
		}
	}
}

// raise makes value the peak of the step that ends at or after a time, unless that step has a higher one.
func (b *Builder) raise(steps *Steps, at time.Time, value int32) {
	h := b.history
	if *steps == nil {
		*steps = slices.Repeat(Steps{NoData}, h.stepCount())
	}
	i := min(max(int((at.Sub(h.From)-1)/h.Step()), 0), len(*steps)-1)
	(*steps)[i] = max((*steps)[i], value)
}

// Fail records that the history of a query's workloads is incomplete.
func (b *Builder) Fail(q Query, why string) {
	for _, target := range q.targets {
		b.workloads[target.Subject].fail(why)
	}
}

// fail keeps the first reason in alphabetical order, so that the record does not depend on the order of responses.
func (w *Workload) fail(why string) { w.Unread = min(cmp.Or(w.Unread, why), why) }

// FollowUps returns the queries that depend on the results of [Queries]: whether page cache explains a peak near the limit, and whether
// throttling was an episode.
func (b *Builder) FollowUps() (queries []Query) {
	add := func(m measure, needsIt func(Target, Container) bool) {
		targets := slices.DeleteFunc(slices.Clone(b.targets), func(target Target) bool {
			return !slices.ContainsFunc(b.workloads[target.Subject].Containers, func(c Container) bool { return needsIt(target, c) })
		})
		if len(targets) > 0 {
			queries = append(queries, Query{measure: m, targets: targets, window: prometheus.Window{From: b.history.From, Until: b.history.Until, Step: b.history.Step()}})
		}
	}
	add(anonPeak, func(target Target, c Container) bool { return c.NearLimit(target.memoryLimits[c.Name]) })
	add(episodes, func(_ Target, c Container) bool { return c.ThrottlingEpisode != nil })
	return queries
}

// History returns the result.
func (b *Builder) History() *History {
	for _, target := range b.targets {
		w := b.workloads[target.Subject]
		for _, expected := range target.scraped {
			// A container without any data has no size either way.
			if c := w.Container(expected.container); c != nil && len(c.MemoryMiB) > 0 && !b.isRecent[expected] {
				w.Unscraped = min(cmp.Or(w.Unscraped, expected.pod), expected.pod)
			}
		}
	}
	return b.history
}

// HasData reports whether any container has a sample.
func (h *History) HasData() bool {
	return slices.ContainsFunc(h.Workloads, func(w Workload) bool {
		return slices.ContainsFunc(w.Containers, func(c Container) bool { return len(c.MilliCPU)+len(c.MemoryMiB) > 0 })
	})
}
