package prometheus

import (
	"errors"
	"maps"
	"math"
	"slices"
	"time"
)

// AutoscalerFolder is where a bundle has the history of Cluster Autoscaler's metrics, and AutoscalerIndexFile the list of its queries.
const (
	AutoscalerFolder    = Folder + "/autoscaler"
	AutoscalerIndexFile = AutoscalerFolder + "/queries.json"
)

const (
	// NodesScaledDown and nodesScaledUp count for the whole cluster.
	NodesScaledDown = "cluster_autoscaler_scaled_down_nodes_total"
	nodesScaledUp   = "cluster_autoscaler_scaled_up_nodes_total"
	// GroupTarget is exported only with --emit-per-nodegroup-metrics.
	GroupTarget = "cluster_autoscaler_node_group_target_count"
)

const (
	// autoscalerSteps gives a week steps of 5 minutes, which still show a scale-up that follows a removal.
	autoscalerSteps = 2016
	// maxResize bounds a value of an untrusted series.
	maxResize = 1 << 20
)

// AutoscalerWindow is like [NewWindow], with finer steps.
func AutoscalerWindow(until time.Time, length time.Duration) Window {
	return WindowOf(until, length, autoscalerSteps)
}

// AutoscalerQueries returns the queries for Cluster Autoscaler's metrics. They request the raw series, because the times of the changes
// matter.
func AutoscalerQueries(w Window, match []string) (out []Query) {
	for _, name := range []string{NodesScaledDown, nodesScaledUp, GroupTarget} {
		out = append(out, Metric{Name: name}.Queries(Subject{Match: match}, Labels{}, w, "")...)
	}
	return out
}

// Autoscaler is what Cluster Autoscaler's metrics recorded in a time range. A change is known only to within Step.
type Autoscaler struct {
	Window
	// Cluster has the nodes that the autoscaler added to any group, and those that it removed as unneeded.
	Cluster []Resize
	// Groups have each change of a target size, whoever made it, and Peaks the largest target. Both are by the name of the group.
	Groups map[string][]Resize
	Peaks  map[string]int
}

// Resize adds nodes, or removes them if By is negative. Lists of them are sorted by time.
type Resize struct {
	At time.Time
	By int
}

// ErrNoAutoscaler is returned if a server has none of Cluster Autoscaler's metrics.
var ErrNoAutoscaler = errors.New("it has no Cluster Autoscaler metrics in that time range")

// ReadAutoscaler parses the Cluster Autoscaler metrics that are stored in a bundle. Its arguments are those of [Read].
func ReadAutoscaler(file func(string) ([]byte, error), since time.Duration, until time.Time) (*Autoscaler, error) {
	w, all, err := readController(file, AutoscalerIndexFile, "Cluster Autoscaler", since, until)
	if err != nil {
		return nil, err
	}
	if !w.Until.After(w.From) {
		return nil, ErrNoAutoscaler
	}
	a := &Autoscaler{Window: w, Groups: map[string][]Resize{}, Peaks: map[string]int{}}
	a.setClusterResizes(all)
	a.setGroupResizes(all)
	return a, nil
}

// setClusterResizes fills a.Cluster from the scale-up and scale-down counters. It ignores the removal of unready nodes.
func (a *Autoscaler) setClusterResizes(all []Series) {
	// Of several copies of a counter, the most complete one counts.
	totals := map[string]int{}
	changes := map[string][]Resize{}
	for _, s := range all {
		name := s.Labels["__name__"]
		if name == GroupTarget || s.Labels["reason"] == "unready" {
			continue
		}
		sign := 1
		if name == NodesScaledDown {
			sign = -1
		}
		var resizes []Resize
		total := 0
		for at, by := range a.increments(s.Points) {
			if nodes := toNodeCount(by); nodes > 0 {
				resizes = append(resizes, Resize{at, sign * nodes})
				total += nodes
			}
		}
		if id := seriesID(s.Labels, scrapeLabels...); total > totals[id] {
			totals[id] = total
			changes[id] = resizes
		}
	}
	for _, id := range slices.Sorted(maps.Keys(changes)) {
		a.Cluster = append(a.Cluster, changes[id]...)
	}
	slices.SortStableFunc(a.Cluster, func(left, right Resize) int { return left.At.Compare(right.At) })
}

// setGroupResizes fills a.Groups and a.Peaks from the target sizes of the node groups. It merges the series of successive leaders.
func (a *Autoscaler) setGroupResizes(all []Series) {
	targets := map[string]map[int64]int{}
	for _, s := range all {
		if s.Labels["__name__"] != GroupTarget {
			continue
		}
		group := s.Labels["node_group"]
		for _, p := range s.Points {
			if p.At().Before(a.From) || p.At().After(a.Until) {
				continue
			}
			if targets[group] == nil {
				targets[group] = map[int64]int{}
			}
			targets[group][p.Millis] = max(targets[group][p.Millis], toNodeCount(p.Value))
		}
	}
	for group, byTime := range targets {
		times := slices.Sorted(maps.Keys(byTime))
		before := byTime[times[0]]
		for _, millis := range times {
			size := byTime[millis]
			if size != before {
				a.Groups[group] = append(a.Groups[group], Resize{Point{Millis: millis}.At(), size - before})
			}
			before = size
			a.Peaks[group] = max(a.Peaks[group], size)
		}
	}
}

// toNodeCount rounds an untrusted sample to a number of nodes between 0 and maxResize.
func toNodeCount(v float64) int {
	if math.IsNaN(v) {
		return 0
	}
	return int(math.Round(min(max(v, 0), maxResize)))
}
