package usage

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	// stemLabel is the label by which the server groups pods.
	stemLabel = "noderes_stem"
	// Resolution is the time over which CPU usage is averaged.
	Resolution = 5 * time.Minute
	// episodeStep is how often throttling is looked at. With a whole Resolution, the time of day would decide on short episodes.
	episodeStep = Resolution / 2
	// maxSteps is enough to see gaps, growth and the days of a week, and keeps the response for a whole cluster small.
	maxSteps = 168
	// DensityRange is the time in which [Source.DensityQuery] counts samples.
	DensityRange = 15 * time.Minute
	// rareScrapeRange has two samples of a server that has only one in DensityRange.
	rareScrapeRange = 3 * time.Hour
)

// NewWindow ends at until, and covers at least length in whole steps.
func NewWindow(until time.Time, length time.Duration) prometheus.Window {
	return prometheus.WindowOf(until, length, maxSteps)
}

// Source says how a server stores the metrics of a cluster.
type Source struct {
	// Kubelet and State are the label names of the kubelet's metrics and of those of kube-state-metrics.
	Kubelet, State prometheus.Labels
	// Match selects the cluster.
	Match []string
	// Density is the most samples that a series has in DensityRange, or 0 if that is unknown.
	Density int
}

// measure is what a query computes.
type measure int

const (
	cpuPercentile measure = iota
	cpuPeak
	memoryPeak
	throttling
	oomEvents
	oomTerminations
	// recentSamples finds the containers that have a recent sample, pod by pod.
	recentSamples
	// unexplainedRestarts finds the containers that may have been OOMKilled without that reason, pod by pod.
	unexplainedRestarts
	anonPeak
	// episodes asks at a finer resolution whether the throttling of a step was an episode.
	episodes
)

// isOfOneMoment reports whether a query has one value for the whole window, at its end.
func (m measure) isOfOneMoment() bool {
	return slices.Contains([]measure{cpuPercentile, recentSamples, unexplainedRestarts, anonPeak, episodes}, m)
}

// Query asks for one measure of some workloads.
type Query struct {
	measure measure
	targets []Target
	window  prometheus.Window
	// isTail asks only for the window's last step. Query frontends round times down to a multiple of the step, and so omit its end.
	isTail bool
}

// Queries returns the queries for the targets, the slowest first. Their number does not grow with the targets.
func Queries(targets []Target, window prometheus.Window) []Query {
	var lasting, scheduled []Target
	for _, target := range targets {
		if target.Kind == workload.CronJob.Kind {
			scheduled = append(scheduled, target)
		} else {
			lasting = append(lasting, target)
		}
	}
	var whole, tails []Query
	add := func(m measure, parts ...[]Target) {
		for _, part := range parts {
			if len(part) > 0 {
				whole = append(whole, Query{measure: m, targets: part, window: window})
			}
		}
		if all := slices.Concat(parts...); len(all) > 0 && !m.isOfOneMoment() {
			tails = append(tails, Query{measure: m, targets: all, window: window, isTail: true})
		}
	}
	// Prometheus uses one CPU for each query, so those that read the most samples are sent in two parts.
	add(cpuPercentile, divide(lasting)...)
	add(cpuPeak, divide(lasting)...)
	add(memoryPeak, divide(targets)...)
	add(throttling, divide(targets)...)
	add(cpuPercentile, scheduled)
	add(cpuPeak, scheduled)
	add(oomEvents, targets)
	add(oomTerminations, targets)
	add(unexplainedRestarts, targets)
	add(recentSamples, slices.DeleteFunc(slices.Clone(targets), func(target Target) bool { return len(target.scraped) == 0 }))
	return append(whole, tails...)
}

// Split returns two queries that together give the same result, each with some of the workloads or else half of the time. It returns nil if
// the query is of one workload and one day. The higher percentile of two halves is at least that of the whole.
func (q Query) Split() []Query {
	first := q
	second := q
	if parts := divide(q.targets); len(parts) == 2 {
		first.targets = parts[0]
		second.targets = parts[1]
		return []Query{first, second}
	}
	length := q.window.Until.Sub(q.window.From)
	if q.isTail || q.measure == recentSamples || length <= 24*time.Hour {
		return nil
	}
	first.window.Until = q.window.From.Add((length / 2).Truncate(q.window.Step))
	second.window.From = first.window.Until
	return []Query{first, second}
}

// Request returns the range query to send.
func (q Query) Request(s Source) prometheus.Query {
	window := q.window
	if q.isTail || q.measure.isOfOneMoment() {
		window = prometheus.Window{From: window.Until.Add(-time.Minute), Until: window.Until, Step: time.Minute}
	}
	return prometheus.Query{Query: q.expression(s), Window: window, StepSeconds: int(window.Step / time.Second)}
}

func (q Query) labels(s Source) prometheus.Labels {
	if q.measure == oomTerminations || q.measure == unexplainedRestarts {
		return s.State
	}
	return s.Kubelet
}

func (q Query) expression(s Source) string {
	labels := q.labels(s)
	matchers := strings.Join(append(q.matchers(labels), s.Match...), ",")
	step := seconds(q.window.Step)
	highest := func(values string) string {
		return fmt.Sprintf("max by (%s, %s, %s) (label_replace(%s, %q, %q, %q, %q))",
			labels.Namespace, stemLabel, labels.Container, values, stemLabel, stemTemplate, labels.Pod, stemPattern)
	}
	inStep := func(function, metric string) string {
		return fmt.Sprintf("%s(%s{%s}[%s])", function, metric, matchers, step)
	}
	switch q.measure {
	case cpuPercentile:
		return fmt.Sprintf("round(1000 * quantile_over_time(%v, (%s)[%s:%s]))",
			Percentile, highest(q.cpuRate(s, matchers)), seconds(q.window.Until.Sub(q.window.From)), seconds(q.sampleInterval(s)))
	case cpuPeak:
		peak := fmt.Sprintf("max_over_time(%s[%s:%s])", q.cpuRate(s, matchers), step, seconds(min(q.sampleInterval(s), q.window.Step)))
		return "round(1000 * " + highest(peak) + ")"
	case memoryPeak:
		return "ceil(" + highest(inStep("max_over_time", prometheus.WorkingSet)) + " / 1048576)"
	case throttling:
		return "round(1000 * " + highest(inStep("increase", prometheus.ThrottledPeriods)+" / "+inStep("increase", prometheus.Periods)) + ")"
	case oomEvents:
		return highest(inStep("max_over_time", prometheus.OOMEvents) + " > 0")
	case recentSamples:
		return fmt.Sprintf("count by (%s, %s, %s) (last_over_time(%s{%s}[%s]))",
			labels.Namespace, labels.Pod, labels.Container, prometheus.WorkingSet, matchers, seconds(s.recently()))
	case unexplainedRestarts:
		return q.unexplainedRestartsExpression(labels, matchers)
	case episodes:
		rate := func(metric string) string { return s.rate("rate", metric, matchers) }
		return highest(fmt.Sprintf("count_over_time((%s / %s >= %v)[%s:%s]) > %d", rate(prometheus.ThrottledPeriods), rate(prometheus.Periods),
			prometheus.EpisodeShare, seconds(q.window.Until.Sub(q.window.From)), seconds(episodeStep), prometheus.MinEpisode/episodeStep))
	case anonPeak:
		step = seconds(q.window.Until.Sub(q.window.From))
		return "ceil(" + highest(inStep("max_over_time", prometheus.Anon)) + " / 1048576)"
	}
	matchers += `,reason=~"(?i)` + prometheus.OOMKilled + `"` // Azure's store does not keep the case of labels
	var kills []string
	for _, metric := range prometheus.ReasonMetrics() {
		kills = append(kills, inStep("max_over_time", metric.Name)+" > 0")
	}
	return highest(strings.Join(kills, " or "))
}

// recently returns how old the last sample of a running container may be.
func (s Source) recently() time.Duration {
	if s.Density == 1 {
		return rareScrapeRange
	}
	return prometheus.Recently
}

// sampleInterval returns the time between two evaluations of the CPU usage. A schedule follows the same clock, so every fifth minute would
// see the same seconds of each run of a CronJob.
func (q Query) sampleInterval(s Source) time.Duration {
	if q.targets[0].Kind != workload.CronJob.Kind {
		return Resolution
	}
	if s.Density > int(DensityRange/time.Minute)+1 {
		return 30 * time.Second
	}
	return time.Minute
}

// cpuRate returns the expression for the CPU usage of each container. For CronJobs it takes the last two samples, because the average of a
// run that is shorter than the resolution is too low.
func (q Query) cpuRate(s Source, matchers string) string {
	if q.targets[0].Kind == workload.CronJob.Kind {
		return s.rate("irate", prometheus.CPUSeconds, matchers)
	}
	return s.rate("rate", prometheus.CPUSeconds, matchers)
}

// rate applies a function to a counter at the resolution. If scrapes are too rare for that, it takes the last two samples.
func (s Source) rate(function, metric, matchers string) string {
	const denseSamples = 7
	length := Resolution
	if s.Density < denseSamples {
		function = "irate"
		length = DensityRange
	}
	if s.Density == 1 {
		length = rareScrapeRange
	}
	return fmt.Sprintf("%s(%s{%s}[%s])", function, metric, matchers, seconds(length))
}

// Probes returns the pods of a few targets in each of a few namespaces. Their series show how a server stores the metrics.
func Probes(targets []Target, match []string) (out []prometheus.Subject) {
	const (
		maxNamespaces = 3
		maxPrefixes   = 5
	)
	prefixes := map[string][]string{}
	var namespaces []string
	// Short runs say little about the scrape interval, so CronJobs come last.
	for _, wantsCronJob := range []bool{false, true} {
		for _, target := range targets {
			if (target.Kind == workload.CronJob.Kind) != wantsCronJob || len(target.stems) == 0 || len(prefixes[target.Namespace]) == maxPrefixes {
				continue
			}
			if prefixes[target.Namespace] == nil {
				namespaces = append(namespaces, target.Namespace)
			}
			prefixes[target.Namespace] = append(prefixes[target.Namespace], regexp.QuoteMeta(prefixOf(target.stems[0]))+".*")
		}
	}
	for _, namespace := range namespaces[:min(len(namespaces), maxNamespaces)] {
		out = append(out, prometheus.Subject{Namespace: namespace, Pods: strings.Join(prefixes[namespace], "|"), Match: match})
	}
	return out
}

// Witnesses returns the pods of a few targets that run all the time in few replicas, or else of others. Their series show the period that
// a server has.
func Witnesses(targets []Target) (out []prometheus.Subject) {
	const count = 4
	for _, wantsLasting := range []bool{true, false} {
		for _, target := range slices.Backward(targets) {
			isLasting := target.Kind == workload.Deployment.Kind || target.Kind == workload.StatefulSet.Kind
			if isLasting == wantsLasting && len(target.stems) > 0 && len(out) < count {
				out = append(out, prometheus.Subject{Namespace: target.Namespace, Pods: regexp.QuoteMeta(prefixOf(target.stems[0])) + ".*"})
			}
		}
	}
	return out
}

// DensityQuery asks for the most samples that a series of the probed pods has in DensityRange.
func (s Source) DensityQuery(probe prometheus.Subject, window prometheus.Window) prometheus.Query {
	probe.Match = s.Match
	return prometheus.Query{
		Query:  fmt.Sprintf("max(count_over_time(%s%s[%s]))", prometheus.CPUSeconds, probe.Selector(s.Kubelet), seconds(DensityRange)),
		Window: window, StepSeconds: int(window.Step / time.Second),
	}
}

func seconds(d time.Duration) string { return strconv.Itoa(int(d/time.Second)) + "s" }
