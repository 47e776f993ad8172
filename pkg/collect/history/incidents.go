package history

import (
	"cmp"
	"context"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/incidents"
)

// SignsAsk is a request for the signs of incidents in a period.
type SignsAsk struct {
	prometheus.Window
	// Namespace is "" for all. Present are the pods that are asked about and still exist.
	Namespace string
	Present   []*corev1.Pod
	// IsOver says that the period is not compared with the present.
	IsOver bool
	// Match selects this cluster, and Pods are those of [Ask].
	Match []string
	Pods  []prometheus.PresentPod
}

// ReadSigns queries the server for the signs of incidents. It fails if any query does, because no sign would then mean nothing.
func ReadSigns(ctx context.Context, server Server, ask SignsAsk) (*incidents.Signs, error) {
	source, err := findIncidentSource(ctx, server, ask)
	if err != nil {
		return nil, err
	}
	namespaces := []string{ask.Namespace}
	if ask.Namespace == "" {
		namespaces = nil
		for _, pod := range ask.Present {
			namespaces = append(namespaces, pod.Namespace)
		}
		slices.Sort(namespaces)
	}
	r := &signsReader{server: server, slots: make(chan struct{}, maxConcurrentQueries), signs: incidents.NewSigns(source, ask.Window, ask.Present, ask.IsOver)}
	r.start(ctx, incidents.Queries(source, ask.Window, slices.Compact(namespaces), ask.Namespace == ""))
	r.running.Wait()
	isScraped := func(pod *corev1.Pod) bool { return len(prometheus.ScrapedContainers(pod, ask.Until)) > 0 }
	if expectsData := ask.IsOver || slices.ContainsFunc(ask.Present, isScraped); r.failure == nil && expectsData && !r.signs.HasData() {
		return nil, ErrNothing
	}
	return r.signs, r.failure
}

// findIncidentSource learns from the series of the oldest pods which metrics the server has, and how it names their labels. If they have
// none, it assumes the usual.
func findIncidentSource(ctx context.Context, server Server, ask SignsAsk) (incidents.Source, error) {
	probes := Cluster{Pods: ask.Present}.witnesses(maxProvers)
	source := incidents.Source{Kubelet: prometheus.UsualLabels, State: prometheus.UsualLabels, Memory: prometheus.WorkingSet, Match: ask.Match}
	if len(probes.pods) == 0 {
		return source, nil
	}
	series, err := findSeries(ctx, server, Ask{Window: ask.Window, Pods: ask.Pods}, probes.subject(ask.Match))
	if err != nil || len(series.labels) == 0 {
		return source, err
	}
	source.Kubelet = cmp.Or(series.labels[prometheus.WorkingSet], series.labels[prometheus.CPUSeconds], source.Kubelet)
	source.State = cmp.Or(series.labels[prometheus.Restarts], series.labels[prometheus.LastReason], series.labels[prometheus.PodInfo])
	source.Match = slices.Concat(ask.Match, series.match)
	if _, hasAnon := series.labels[prometheus.Anon]; hasAnon && !series.isProbed {
		source.Memory = prometheus.Anon
	}
	return source, nil
}

// signsReader runs the queries of one [ReadSigns].
type signsReader struct {
	server  Server
	slots   chan struct{}
	running sync.WaitGroup

	mu      sync.Mutex
	signs   *incidents.Signs
	failure error
}

func (r *signsReader) start(ctx context.Context, queries []incidents.Query) {
	for _, q := range queries {
		r.running.Go(func() {
			r.slots <- struct{}{}
			defer func() { <-r.slots }()
			r.run(ctx, q)
		})
	}
}

// run adds the result of a query, or starts its halves if the server refuses it as too large.
func (r *signsReader) run(ctx context.Context, q incidents.Query) {
	series, warning, err := querySeries(ctx, r.server, q.Request(r.signs.Source))
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failure != nil {
		return
	}
	switch halves := q.Split(); {
	case isTooLarge(err) && halves != nil && ctx.Err() == nil:
		r.start(ctx, halves)
	case err != nil:
		r.failure = err
	case warning != "":
		r.failure = &prometheus.PartialError{Warning: warning}
	default:
		r.signs.Add(q, series)
	}
}
