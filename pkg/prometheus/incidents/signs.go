package incidents

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const mebibyte = 1 << 20

// Signs collects the results of [Queries].
type Signs struct {
	// Source is that of the queries.
	Source  Source
	window  prometheus.Window
	present map[types.NamespacedName]*corev1.Pod
	// isOver is set if the period is not compared with the present.
	isOver bool
	// worst has the most urgent sign of each pod that has one.
	worst map[types.NamespacedName]sign
	// seen has the pods with any memory usage in the period, which begins at dataFrom.
	seen     map[types.NamespacedName]bool
	dataFrom time.Time
	recent   map[container]bool
}

type container struct {
	pod  types.NamespacedName
	name string
}

// sign is a reason to read a pod's series. Of two with the same measure, the one with the higher amount is more urgent.
type sign struct {
	measure measure
	amount  float64
}

func (s sign) compare(other sign) int {
	return cmp.Or(cmp.Compare(s.measure, other.measure), cmp.Compare(other.amount, s.amount))
}

// NewSigns returns no signs yet. Of the present pods, it reads the metadata, the limits and the states of the containers.
func NewSigns(source Source, w prometheus.Window, present []*corev1.Pod, isOver bool) *Signs {
	s := &Signs{Source: source, window: w, isOver: isOver, dataFrom: w.Until, present: make(map[types.NamespacedName]*corev1.Pod, len(present)),
		worst: map[types.NamespacedName]sign{}, seen: map[types.NamespacedName]bool{}, recent: map[container]bool{}}
	for _, pod := range present {
		s.present[types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name}] = pod
	}
	return s
}

// Add adds the result of a query.
func (s *Signs) Add(q Query, result []prometheus.Series) {
	labels := q.labels(s.Source)
	for _, series := range result {
		at := container{types.NamespacedName{Namespace: series.Labels[labels.Namespace], Name: series.Labels[labels.Pod]}, series.Labels[labels.Container]}
		if at.pod.Namespace == "" || at.pod.Name == "" || len(series.Points) == 0 {
			continue
		}
		switch q.measure {
		case recentSamples:
			s.recent[at] = true
		case memory:
			s.addMemory(at, series.Points, q.memoryWindow())
		default:
			s.add(at.pod, sign{q.measure, series.Points[0].Value})
		}
	}
}

func (s *Signs) add(pod types.NamespacedName, found sign) {
	if known, hasSign := s.worst[pod]; !hasSign || found.compare(known) < 0 {
		s.worst[pod] = found
	}
}

// addMemory adds the lows of one run of a container, in MiB.
func (s *Signs) addMemory(at container, points []prometheus.Point, w prometheus.Window) {
	s.seen[at.pod] = true
	if from := points[0].At().Add(-w.Step); from.Before(s.dataFrom) {
		s.dataFrom = from
	}
	limit := memoryLimitOf(s.present[at.pod], at.name)
	if w.Ended(points[len(points)-1].At()) || (limit == 0 && !s.isOver) {
		return
	}
	for i := range points {
		points[i].Value *= mebibyte
	}
	// Page cache can bring the working set much nearer to the limit than these figures are.
	const reserveForCache = 0.5
	if rise, rises := prometheus.PossibleRiseOf(points); rises && !rise.MayBeDailyLoad(reserveForCache*limit) {
		s.add(at.pod, sign{memory, -rise.TimeTo(limit).Hours()})
	}
}

// memoryLimitOf returns 0 if there is none. pod may be nil.
func memoryLimitOf(pod *corev1.Pod, name string) float64 {
	if pod == nil {
		return 0
	}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if c.Name == name {
			return c.Resources.Limits.Memory().AsApproximateFloat64()
		}
	}
	return 0
}

// HasData reports whether the server has the memory usage of any container.
func (s *Signs) HasData() bool { return len(s.seen) > 0 }

// Record returns what the signs say about the period.
func (s *Signs) Record() Record {
	r := Record{From: s.window.From, Until: s.window.Until, LacksState: !s.Source.hasState()}
	if s.HasData() && s.dataFrom.After(r.From) {
		r.From = s.dataFrom
	}
	if s.isOver {
		return r
	}
	unconfirmed := map[workload.Subject]bool{}
	for name, pod := range s.present {
		if slices.ContainsFunc(prometheus.ScrapedContainers(pod, r.Until), func(c string) bool { return !s.recent[container{name, c}] }) {
			unconfirmed[workload.SubjectOf(&pod.ObjectMeta).Lasting()] = true
		}
	}
	r.Unconfirmed = slices.SortedFunc(maps.Keys(unconfirmed), workload.Subject.Compare)
	return r
}
