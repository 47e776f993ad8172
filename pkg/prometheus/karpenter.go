package prometheus

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"time"
)

// KarpenterFolder is where a bundle has the history of Karpenter's metrics, and KarpenterIndexFile the list of its queries.
const (
	KarpenterFolder    = Folder + "/karpenter"
	KarpenterIndexFile = KarpenterFolder + "/queries.json"
)

const (
	claimsDisrupted  = "karpenter_nodeclaims_disrupted_total"
	claimsCreated    = "karpenter_nodeclaims_created_total"
	claimTransitions = "operator_nodeclaim_status_condition_transitions_total"
	podsDrained      = "karpenter_pods_drained_total"
	poolUsage        = "karpenter_nodepools_usage"
	// OldPodsDrained is the name of podsDrained in Karpenter 1.5 and 1.6.
	OldPodsDrained = "karpenter_pods_pods_drained_total"
)

// KarpenterQueries returns the queries for Karpenter's metrics. They request the raw counters, because increase() misses the first value of
// a series, and Karpenter starts a series with the first disruption of each reason.
func KarpenterQueries(w Window, match []string) (out []Query) {
	for _, m := range []struct {
		name  string
		match []string
	}{
		{claimsDisrupted, nil}, {claimsCreated, nil}, {podsDrained, nil}, {OldPodsDrained, nil},
		{claimTransitions, []string{`type="Drifted"`, `status="True"`}},
		{poolUsage, []string{`resource_type="nodes"`}},
	} {
		out = append(out, Metric{Name: m.name}.Queries(Subject{Match: slices.Concat(m.match, match)}, Labels{}, w, "")...)
	}
	return out
}

// Karpenter is what Karpenter's metrics counted in a time range.
type Karpenter struct {
	// From is later than requested if the stored data begin later.
	From, Until time.Time
	Pools       map[string]*NodePoolCounts
	// Drained counts the evicted pods of all NodePools: the metric has no label for them.
	Drained int
}

// NodePoolCounts are the counts of one NodePool.
type NodePoolCounts struct {
	// Disrupted counts NodeClaims by the metric's reason, and Drifted by that of their condition.
	Disrupted, Drifted map[string]int
	Created            int
	// DisruptedAt has, by reason, the samples at which that count had risen.
	DisruptedAt map[string][]time.Time
	// PeakNodes and MeanNodes are 0 if the size is not stored.
	PeakNodes, MeanNodes float64
}

// ErrNoKarpenter is returned if a server has none of Karpenter's metrics.
var ErrNoKarpenter = errors.New("it has no Karpenter metrics in that time range")

// ReadKarpenter parses the Karpenter metrics that are stored in a bundle, like [Read]. A missing response is an error, because a rate
// without it would be wrong.
func ReadKarpenter(file func(string) ([]byte, error), since time.Duration, until time.Time) (*Karpenter, error) {
	w, all, err := readController(file, KarpenterIndexFile, "Karpenter", since, until)
	if err != nil {
		return nil, err
	}
	if !w.Until.After(w.From) {
		return nil, ErrNoKarpenter
	}
	k := &Karpenter{From: w.From, Until: w.Until, Pools: map[string]*NodePoolCounts{}}
	k.addCounters(all)
	k.setNodeCounts(all)
	return k, nil
}

// readController returns the series of an autoscaler, and the part of the requested time range that they cover.
func readController(file func(string) ([]byte, error), indexFile, controller string, since time.Duration, until time.Time) (Window, []Series, error) {
	data, err := file(indexFile)
	if err != nil {
		return Window{}, nil, err
	}
	var index Index
	if err := json.Unmarshal(data, &index); err != nil {
		return Window{}, nil, fmt.Errorf("%s: %w", indexFile, err)
	}
	if index.NeedsSince && since == 0 {
		return Window{}, nil, fs.ErrNotExist
	}
	w := Window{From: index.From, Until: index.Until}
	if !until.IsZero() && until.Before(w.Until) {
		w.Until = until
	}
	if since > 0 && w.Until.Add(-since).After(w.From) {
		w.From = w.Until.Add(-since)
	}
	for _, q := range index.Queries {
		w.Step = max(w.Step, time.Duration(min(q.StepSeconds, math.MaxInt32))*time.Second)
	}
	all, err := controllerSeries(file, path.Dir(indexFile), controller, index.Queries)
	begin := w.Until
	for _, s := range all {
		if first := s.Points[0].At(); first.Before(begin) {
			begin = first
		}
	}
	if begin.After(w.From) {
		w.From = begin
	}
	return w, all, err
}

// controllerSeries reads the stored responses to the queries, and merges the pages of each series. It omits empty series, and fails if a
// response is partial or the series come from several clusters.
func controllerSeries(file func(string) ([]byte, error), folder, controller string, queries []Query) ([]Series, error) {
	joined := map[string]Series{}
	for _, q := range queries {
		data, err := file(folder + "/" + path.Base(q.File))
		if err != nil {
			return nil, err
		}
		series, warning, err := ParseWithWarning(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path.Base(q.File), err)
		}
		if warning != "" {
			return nil, &PartialError{Warning: warning}
		}
		for _, s := range series {
			if len(s.Points) > 0 {
				labels := map[string]string{}
				maps.Copy(labels, s.Labels)
				labels["__name__"] = q.Metric
				id := seriesID(labels)
				joined[id] = Series{labels, append(joined[id].Points, s.Points...)}
			}
		}
	}
	var all []Series
	for _, id := range slices.Sorted(maps.Keys(joined)) {
		all = append(all, joined[id])
	}
	var labels []map[string]string
	for _, s := range all {
		slices.SortStableFunc(s.Points, func(left, right Point) int { return cmp.Compare(left.Millis, right.Millis) })
		labels = append(labels, s.Labels)
	}
	if err := CheckOneCluster(labels); err != nil {
		return nil, fmt.Errorf("the metrics of %s: %w", controller, err)
	}
	return all, nil
}

// scrapeLabels differ between copies of one counter, as those of two Prometheus replicas or two scrape jobs.
var scrapeLabels = []string{"prometheus_replica", "replica", "job", "service", "endpoint", "container"}

// seriesID returns a string that identifies a set of labels, ignoring those named in without.
func seriesID(labels map[string]string, without ...string) string {
	var id strings.Builder
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if !slices.Contains(without, name) {
			fmt.Fprintf(&id, "%q%q", name, labels[name])
		}
	}
	return id.String()
}

// pool returns the counts of the NodePool that the labels name, and creates them if needed.
func (k *Karpenter) pool(labels map[string]string) *NodePoolCounts {
	name := cmp.Or(labels["nodepool"], labels["karpenter_sh_nodepool"])
	if k.Pools[name] == nil {
		k.Pools[name] = &NodePoolCounts{Disrupted: map[string]int{}, Drifted: map[string]int{}, DisruptedAt: map[string][]time.Time{}}
	}
	return k.Pools[name]
}

// addCounters adds the increase of each of Karpenter's counters to the counts of its NodePool, or to k.Drained.
func (k *Karpenter) addCounters(all []Series) {
	counted := map[string]int{}
	for _, s := range all {
		id := seriesID(s.Labels, scrapeLabels...)
		more := k.increase(s.Points) - counted[id] // of several copies, the most complete one counts
		if more <= 0 {
			continue
		}
		counted[id] += more
		switch s.Labels["__name__"] {
		case claimsDisrupted:
			k.addDisruptions(s, more)
		case claimTransitions:
			k.pool(s.Labels).Drifted[s.Labels["reason"]] += more
		case claimsCreated:
			k.pool(s.Labels).Created += more
		case podsDrained, OldPodsDrained:
			k.Drained += more
		}
	}
}

func (k *Karpenter) addDisruptions(s Series, count int) {
	pool := k.pool(s.Labels)
	reason := s.Labels["reason"]
	pool.Disrupted[reason] += count
	for at, by := range (Window{From: k.From, Until: k.Until}).increments(s.Points) {
		if by > 0 {
			pool.DisruptedAt[reason] = append(pool.DisruptedAt[reason], at)
		}
	}
}

// increase returns how much a counter increased in the time range.
func (k *Karpenter) increase(points []Point) int {
	var sum float64
	for _, by := range (Window{From: k.From, Until: k.Until}).increments(points) {
		sum += by
	}
	return int(math.Round(min(max(sum, 0), math.MaxInt32)))
}

// increments yields the time and the increase of a counter for each of its points in the window. A counter that first appears in the
// window, or that decreases, is taken to have started from 0.
func (w Window) increments(points []Point) iter.Seq2[time.Time, float64] {
	return func(yield func(time.Time, float64) bool) {
		var before float64
		for _, p := range points {
			by := p.Value
			if p.Value >= before {
				by -= before
			}
			before = p.Value
			if inside := p.At().After(w.From) && !p.At().After(w.Until); inside && !yield(p.At(), by) {
				return
			}
		}
	}
}

// setNodeCounts sets the peak and the mean number of nodes of each NodePool from its usage gauge.
func (k *Karpenter) setNodeCounts(all []Series) {
	sizes := map[*NodePoolCounts]map[int64]float64{}
	for _, s := range all {
		if s.Labels["__name__"] != poolUsage {
			continue
		}
		pool := k.pool(s.Labels)
		if sizes[pool] == nil {
			sizes[pool] = map[int64]float64{}
		}
		for _, p := range s.Points {
			if !p.At().Before(k.From) && !p.At().After(k.Until) {
				sizes[pool][p.Millis] = max(sizes[pool][p.Millis], math.Round(min(p.Value, math.MaxInt32)))
			}
		}
	}
	for pool, byTime := range sizes {
		var sum float64
		for _, nodes := range byTime {
			pool.PeakNodes = max(pool.PeakNodes, nodes)
			sum += nodes
		}
		pool.MeanNodes = sum / float64(max(len(byTime), 1))
	}
}
