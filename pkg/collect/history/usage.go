package history

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// UsageAsk is a request for the usage of workloads.
type UsageAsk struct {
	prometheus.Window
	Targets []usage.Target
	// Match selects this cluster, and Pods are those of [Ask].
	Match []string
	Pods  []prometheus.PresentPod
	// Progress is called with the number of finished queries, one call at a time. It may be nil.
	Progress func(done, of int)
}

// ReadUsage queries the server for the usage of the targets. A workload whose query failed says so in the result. ReadUsage fails if that
// is so for all, or if the server has no data.
func ReadUsage(ctx context.Context, server Server, ask UsageAsk) (*usage.History, error) {
	source, err := findSource(ctx, server, ask)
	if err != nil {
		return nil, err
	}
	r := &usageReader{server: server, source: source, progress: ask.Progress, slots: make(chan struct{}, maxConcurrentQueries),
		builder: usage.NewBuilder(server.Name, ask.Window, ask.Targets)}
	r.start(ctx, usage.Queries(ask.Targets, ask.Window))
	r.running.Wait()
	r.start(ctx, r.builder.FollowUps())
	r.running.Wait()
	addInferredKills(ctx, server, ask, source, r.builder)
	h := r.builder.History()
	switch {
	case r.failure != nil && !h.HasData():
		return nil, r.failure
	case !h.HasData():
		return nil, ErrNothing
	}
	return h, nil
}

// findSource learns from the series of a few workloads how the server names its labels, which cluster is ours, and how often it scrapes.
// If they have none, it assumes the usual names.
func findSource(ctx context.Context, server Server, ask UsageAsk) (usage.Source, error) {
	source := usage.Source{Kubelet: prometheus.UsualLabels, State: prometheus.UsualLabels, Match: ask.Match}
	for _, probe := range usage.Probes(ask.Targets, ask.Match) {
		series, err := findSeries(ctx, server, Ask{Window: ask.Window, Pods: ask.Pods}, probe)
		if err != nil {
			return source, err
		}
		labels := cmp.Or(series.labels[prometheus.CPUSeconds], series.labels[prometheus.WorkingSet])
		if labels == (prometheus.Labels{}) {
			continue
		}
		source.Kubelet = labels
		source.State = cmp.Or(series.labels[prometheus.LastReason], series.labels[prometheus.Restarts], source.State)
		source.Match = slices.Concat(ask.Match, series.match)
		counts, _, err := querySeries(ctx, server, source.DensityQuery(probe, ask.Window))
		for _, s := range counts {
			for _, point := range s.Points {
				source.Density = max(source.Density, int(min(point.Value, usage.DensityRange.Seconds())))
			}
		}
		return source, err
	}
	return source, nil
}

// querySeries runs a range query, and returns its series and the server's warning if they are incomplete.
func querySeries(ctx context.Context, server Server, q prometheus.Query) (series []prometheus.Series, warning string, err error) {
	data, err := queryRange(ctx, server, q)
	if err != nil {
		return nil, "", err
	}
	return prometheus.ParseWithWarning(data)
}

// usageReader runs the queries of one [ReadUsage].
type usageReader struct {
	server   Server
	source   usage.Source
	progress func(done, of int)
	slots    chan struct{}
	running  sync.WaitGroup

	mu            sync.Mutex
	builder       *usage.Builder
	started, done int
	// failure is the error of a query that could not be split.
	failure error
}

// start runs the queries in the background, in their order.
func (r *usageReader) start(ctx context.Context, queries []usage.Query) {
	r.count(len(queries), 0)
	r.running.Go(func() {
		for _, q := range queries {
			r.slots <- struct{}{}
			r.running.Go(func() {
				defer func() { <-r.slots }()
				r.run(ctx, q)
				r.count(0, 1)
			})
		}
	})
}

func (r *usageReader) count(started, done int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.started += started
	r.done += done
	if r.progress != nil {
		r.progress(r.done, r.started)
	}
}

// run adds the result of a query to the history, or starts its halves if the server refuses it as too large.
func (r *usageReader) run(ctx context.Context, q usage.Query) {
	series, warning, err := querySeries(ctx, r.server, q.Request(r.source))
	if halves := q.Split(); isTooLarge(err) && halves != nil && ctx.Err() == nil && r.maySplit() {
		r.start(ctx, halves)
		return
	}
	if err == nil && warning != "" {
		err = &prometheus.PartialError{Warning: warning}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.builder.Add(q, r.source, series)
	if err != nil {
		r.builder.Fail(q, err.Error())
		r.failure = cmp.Or(r.failure, err)
	}
}

// maySplit reports whether more queries may be sent. The bound spares a server that refuses every query.
func (r *usageReader) maySplit() bool {
	const maxQueries = 2000
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.started < maxQueries
}

// tooLargeTexts are in the errors by which Prometheus, Thanos, Mimir and VictoriaMetrics refuse a query for its size or duration.
var tooLargeTexts = []string{"too many", "exceed", "limit", "timed out", "timeout", "not enough memory", "-search.max", "resourceexhausted"}

// isTooLarge reports whether a query with fewer series or less time could succeed where one failed with err.
func isTooLarge(err error) bool {
	var status *StatusError
	var refusal *prometheus.ServerError
	text := ""
	switch {
	case errors.Is(err, snapshot.ErrFileTooLarge):
		return true
	case errors.As(err, &refusal):
		text = refusal.Text
	case !errors.As(err, &status), status.Code == http.StatusTooManyRequests:
		return false
	case slices.Contains([]int{http.StatusGatewayTimeout, http.StatusRequestEntityTooLarge, http.StatusRequestURITooLong}, status.Code):
		return true
	default:
		text = status.Text
	}
	return slices.ContainsFunc(tooLargeTexts, func(part string) bool { return strings.Contains(strings.ToLower(text), part) })
}
