package prometheus

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	// maxSteps bounds the points of a series. A strip of time has far fewer cells, and what matters between two steps is asked for too.
	maxSteps = 720
	// minStep is no shorter than most scrape intervals: a shorter one would find nothing in many steps.
	minStep = time.Minute
	// longestPage bounds the time that one query reads, as long ones time out.
	longestPage = 48 * time.Hour
	maxPages    = 16
)

// steps are the widths that a window is divided into.
var steps = []time.Duration{
	minStep, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour, 6 * time.Hour, 12 * time.Hour, 24 * time.Hour,
}

// Window is the time that is asked about, in whole steps.
type Window struct {
	From  time.Time     `json:"from"`
	Until time.Time     `json:"until"`
	Step  time.Duration `json:"-"`
}

// NewWindow ends at until and is at least so long as asked for.
func NewWindow(until time.Time, length time.Duration) Window {
	return WindowOf(until, length, maxSteps)
}

// WindowOf returns a window that ends at until and covers length in whole steps. It uses the shortest step that needs at most stepLimit
// steps.
func WindowOf(until time.Time, length time.Duration, stepLimit int) Window {
	step := steps[len(steps)-1]
	for _, duration := range steps {
		if length <= time.Duration(stepLimit)*duration {
			step = duration
			break
		}
	}
	until = until.UTC().Truncate(time.Second)
	stepCount := max(1, (length+step-1)/step)
	return Window{From: until.Add(-stepCount * step), Until: until, Step: step}
}

// pages splits the window into parts, each of which one query reads. A part is at most longestPage long, unless that would result in more
// than maxPages parts.
func (w Window) pages() []Window {
	stepCount := int(w.Until.Sub(w.From) / w.Step)
	stepsPerPage := max(1, int(longestPage/w.Step), (stepCount+maxPages-1)/maxPages)
	var out []Window
	for first := 0; first < stepCount; first += stepsPerPage {
		last := min(first+stepsPerPage, stepCount)
		out = append(out, Window{w.From.Add(time.Duration(first) * w.Step), w.From.Add(time.Duration(last) * w.Step), w.Step})
	}
	return out
}

// Labels are the names of the labels that identify a container on a server.
type Labels struct {
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Container string `json:"container"`
}

var (
	// UsualLabels are those of kubelets and of kube-state-metrics.
	UsualLabels = Labels{"namespace", "pod", "container"}
	// ExportedLabels are their names after Prometheus has resolved a conflict with the scraped pod's own labels.
	ExportedLabels = Labels{"exported_namespace", "exported_pod", "exported_container"}
	// OldLabels are those of kubelets before 1.16, which some still relabel to.
	OldLabels = Labels{"namespace", "pod_name", "container_name"}
)

// Subject are the pods that are asked about.
type Subject struct {
	Namespace string
	// OtherNamespaces have further pods with such names.
	OtherNamespaces []string
	// Pods is a regular expression that whole names match.
	Pods string
	// Match are further matchers as PromQL has them, such as cluster="prod".
	Match []string
	// Peers is true for pods that are read only to compare with others of their workload.
	Peers bool
}

// Named returns a regular expression that matches any of the names literally.
func Named(names ...string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = regexp.QuoteMeta(name)
	}
	return strings.Join(quoted, "|")
}

// Selector returns the PromQL label selector for the subject's pods, with the label names in l.
func (s Subject) Selector(l Labels) string {
	if l == (Labels{}) { // the metric is not about pods
		return "{" + strings.Join(s.Match, ",") + "}"
	}
	return "{" + strings.Join(s.Matchers(l), ",") + "}"
}

// Matchers returns the label matchers for the subject's pods, with the label names in l.
func (s Subject) Matchers(l Labels) []string {
	inNamespace := l.Namespace + "=" + strconv.Quote(s.Namespace)
	if len(s.OtherNamespaces) > 0 {
		inNamespace = l.Namespace + "=~" + strconv.Quote(Named(s.Namespace)+"|"+Named(s.OtherNamespaces...))
	}
	return append([]string{inNamespace, l.Pod + "=~" + strconv.Quote(s.Pods)}, s.Match...)
}

// Query is one request, as it was made.
type Query struct {
	// File has the answer, beside the list of queries.
	File string `json:"file"`
	// Metric is the name under which the result is stored, see [Metric.As].
	Metric string `json:"metric"`
	Query  string `json:"query"`
	// StepSeconds is the time between two points.
	StepSeconds int    `json:"stepSeconds"`
	Labels      Labels `json:"labels"`
	Window
}

// Queries returns the range queries that read a metric over the window. name is the prefix of their file names. VictoriaMetrics and query
// frontends round times down to a multiple of the step, so the pages are aligned to the step, and the ends of the window get separate
// queries.
func (m Metric) Queries(s Subject, l Labels, w Window, name string) []Query {
	expression := m.stepExpression(s, l, w.Step)
	var out []Query
	add := func(part Window) {
		out = append(out, Query{
			File: fmt.Sprintf("%s%s-%d.json", name, m.Name, len(out)), Metric: cmp.Or(m.As, m.Name), Labels: l, Window: part, StepSeconds: int(part.Step / time.Second),
			Query: expression,
		})
	}
	// A counter's increase in the first step requires its value at the start of the window.
	needsBaseline := isCounter(cmp.Or(m.As, m.Name)) || cmp.Or(m.As, m.Name) == LastReason
	aligned := Window{w.From.Truncate(w.Step), w.Until.Truncate(w.Step), w.Step}
	startsOnStep := aligned.From.Equal(w.From)
	for i, page := range aligned.pages() {
		if i == 0 && needsBaseline && startsOnStep {
			page.From = page.From.Add(-w.Step) // one more step returns the baseline
		}
		add(page)
	}
	if needsBaseline && !startsOnStep { // the baseline needs its own query
		add(Window{w.From.Add(-time.Second), w.From, time.Second})
	}
	if !aligned.Until.Equal(w.Until) {
		step := min(w.Step, time.Minute) // with a shorter one VictoriaMetrics leaves out the last 30 seconds
		add(Window{w.Until.Add(-step), w.Until, step})
	}
	return out
}

// stepExpression returns the PromQL for the value of the metric in each step, which is either the highest or the last one.
func (m Metric) stepExpression(s Subject, l Labels, step time.Duration) string {
	function := "last_over_time"
	if m.Highest {
		function = "max_over_time"
	}
	return fmt.Sprintf("%s(%s%s[%ds])", function, m.Name, s.Selector(l), step/time.Second)
}

// Range returns the first and last evaluation time of the query. Each covers the step before it.
func (q Query) Range() (start, end time.Time) {
	return q.From.Add(time.Duration(q.StepSeconds) * time.Second), q.Until
}
