package incidents

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
)

// Source says how a server stores the metrics of a cluster.
type Source struct {
	// Kubelet and State are the label names of the kubelet's metrics and of those of kube-state-metrics. State is zero without those.
	Kubelet, State prometheus.Labels
	// Memory is the metric in which growth shows: the anonymous memory if the server has it, or else the working set.
	Memory string
	// Match selects the cluster.
	Match []string
}

// measure is what a query computes. The signs come first, by their urgency.
type measure int

const (
	restarts measure = iota
	oomEvents
	memory
	evictions
	throttling
	recentSamples
)

// maxMemorySteps keeps the response for a whole cluster small.
const maxMemorySteps = 168

// Query asks for one measure in some namespaces.
type Query struct {
	measure measure
	window  prometheus.Window
	// namespaces are sorted. Unless isAll is set, no other is asked about.
	namespaces []string
	isAll      bool
}

// Queries returns the queries for the pods of the sorted namespaces, or with isAll for those of any. The slowest comes first.
func Queries(s Source, w prometheus.Window, namespaces []string, isAll bool) (queries []Query) {
	for _, m := range []measure{throttling, memory, restarts, evictions, oomEvents, recentSamples} {
		if m != evictions || s.hasState() {
			queries = append(queries, Query{measure: m, window: w, namespaces: namespaces, isAll: isAll})
		}
	}
	return queries
}

func (s Source) hasState() bool { return s.State != prometheus.Labels{} }

// Split returns two queries with half of the namespaces each, or nil if there is only one.
func (q Query) Split() []Query {
	if len(q.namespaces) < 2 {
		return nil
	}
	half := len(q.namespaces) / 2
	return []Query{{measure: q.measure, window: q.window, namespaces: q.namespaces[:half]}, {measure: q.measure, window: q.window, namespaces: q.namespaces[half:]}}
}

// Request returns the range query to send. Only memory has more than one step.
func (q Query) Request(s Source) prometheus.Query {
	w := prometheus.Window{From: q.window.Until.Add(-time.Minute), Until: q.window.Until, Step: time.Minute}
	if q.measure == memory {
		w = q.memoryWindow()
	}
	return prometheus.Query{Query: q.expression(s), Window: w, StepSeconds: int(w.Step / time.Second)}
}

func (q Query) memoryWindow() prometheus.Window {
	return prometheus.WindowOf(q.window.Until, q.window.Until.Sub(q.window.From), maxMemorySteps)
}

func (q Query) labels(s Source) prometheus.Labels {
	if q.measure == restarts || q.measure == evictions {
		return cmp.Or(s.State, s.Kubelet)
	}
	return s.Kubelet
}

func (q Query) expression(s Source) string {
	e := expressions{labels: q.labels(s), matchers: s.Match, period: seconds(q.window.Until.Sub(q.window.From))}
	inNamespaces := ".+"
	if !q.isAll {
		inNamespaces = prometheus.Named(q.namespaces...)
	}
	e = e.where(e.labels.Namespace + "=~" + strconv.Quote(inNamespaces))
	if q.measure == evictions {
		return e.evictions()
	}
	e = e.where(e.labels.Container+`!=""`, e.labels.Container+`!="POD"`)
	switch {
	case q.measure == memory:
		return e.memoryLows(s.Memory, q.window.Step, q.memoryWindow().Step)
	case q.measure == throttling:
		return e.throttling(q.window.Step)
	case q.measure == oomEvents:
		return e.highest(prometheus.MetricsOf(prometheus.OOMEvents), "> 0")
	case q.measure == recentSamples:
		return e.perContainer(e.over("last_over_time", prometheus.WorkingSet, seconds(prometheus.Recently)) + " > 0")
	case s.hasState():
		return e.possibleKills()
	}
	return fmt.Sprintf("count by (%s) (%s) > 1", e.container(), e.over("count_over_time", prometheus.CPUSeconds, e.period)) // a restart makes a new cgroup
}

// expressions builds PromQL for the series that the matchers select in a period.
type expressions struct {
	labels   prometheus.Labels
	matchers []string
	period   string
}

func (e expressions) where(matchers ...string) expressions {
	e.matchers = slices.Concat(e.matchers, matchers)
	return e
}

// withReason ignores the case, which Azure's store does not keep.
func (e expressions) withReason(pattern string) expressions {
	return e.where("reason=~" + strconv.Quote("(?i)"+pattern))
}

func (e expressions) selector(metric string) string {
	return metric + "{" + strings.Join(e.matchers, ",") + "}"
}

func (e expressions) over(function, metric, length string) string {
	return fmt.Sprintf("%s(%s[%s])", function, e.selector(metric), length)
}

func (e expressions) container() string {
	return strings.Join([]string{e.labels.Namespace, e.labels.Pod, e.labels.Container}, ", ")
}

// perContainer returns the highest value of any of the alternatives for each container.
func (e expressions) perContainer(alternatives ...string) string {
	return fmt.Sprintf("max by (%s) ((%s))", e.container(), strings.Join(alternatives, ") or ("))
}

// highest returns the containers for which the highest value of one of the metrics meets a condition.
func (e expressions) highest(metrics []prometheus.Metric, condition string) string {
	var alternatives []string
	for _, metric := range metrics {
		alternatives = append(alternatives, e.over("max_over_time", metric.Name, e.period)+" "+condition)
	}
	return e.perContainer(alternatives...)
}

// possibleKills selects the containers that ended in the period, unless the runtime's reason and the exit code exclude an OOM kill.
func (e expressions) possibleKills() string {
	lastReasons := prometheus.MetricsOf(prometheus.LastReason)
	var endings []string
	for _, metric := range prometheus.MetricsOf(prometheus.Restarts) {
		endings = append(endings, e.over("changes", metric.Name, e.period)+" > 0")
	}
	for _, metric := range lastReasons { // a pod's first sample can already count a restart
		before := fmt.Sprintf("max_over_time(%s[%s] offset %s)", e.selector(metric.Name), seconds(prometheus.Recently), e.period)
		endings = append(endings, e.over("max_over_time", metric.Name, e.period)+" > 0 unless "+before+" > 0")
	}
	forMemory := e.withReason(prometheus.Named(prometheus.MemoryReasons()...))
	bySignal := e.highest(prometheus.MetricsOf(prometheus.LastExitCode), ">= "+strconv.Itoa(prometheus.ExitSIGKILL))
	excluded := fmt.Sprintf("%s unless (%s or %s)", e.highest(lastReasons, "> 0"), forMemory.highest(lastReasons, "> 0"), bySignal)
	return fmt.Sprintf("(%s unless (%s)) or %s", e.perContainer(endings...), excluded, forMemory.highest(prometheus.MetricsOf(prometheus.EndedReason), "> 0"))
}

// evictions selects the pods that the kubelet or a preemption removed. Those that an autoscaler evicts count for their pool.
func (e expressions) evictions() string {
	return e.withReason("Evicted|Preempt.*|TerminationByKubelet").highest(prometheus.MetricsOf(prometheus.PodReason), "> 0")
}

// memoryLows returns, in MiB, the lowest of the peaks that explain would read in each longer step, because growth shows in the lows. Each
// cgroup is one run of a container.
func (e expressions) memoryLows(metric string, step, longStep time.Duration) string {
	lows := fmt.Sprintf("min_over_time(%s[%s:%s])", e.over("max_over_time", metric, seconds(step)), seconds(longStep), seconds(step))
	return fmt.Sprintf("ceil(max by (%s, id) (%s) / %d)", e.container(), lows, mebibyte)
}

// throttling counts the steps that may belong to an episode, apart from the start of a container. A rate needs a range that is longer than
// the step, which dilutes the share.
func (e expressions) throttling(step time.Duration) string {
	const longestScrapeInterval = 5 * time.Minute
	step = max(step, longestScrapeInterval)
	length := step + longestScrapeInterval
	share := e.over("rate", prometheus.ThrottledPeriods, seconds(length)) + " / " + e.over("rate", prometheus.Periods, seconds(length))
	throttled := fmt.Sprintf("%s >= %.4f and %s offset %s", share, prometheus.EpisodeShare*step.Seconds()/length.Seconds(), e.selector(prometheus.Periods), seconds(length))
	return e.perContainer(fmt.Sprintf("count_over_time((%s)[%s:%s])", throttled, e.period, seconds(step)))
}

func seconds(d time.Duration) string { return strconv.Itoa(int(d/time.Second)) + "s" }
