package turnover

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// targetLag is how long after a removal the autoscaler may report the old target size, which it caches.
const targetLag = 2 * time.Minute

// groupHistory attributes the size changes in Cluster Autoscaler's metrics to node groups.
type groupHistory struct {
	*prometheus.Autoscaler
	// removals are those of the cluster.
	removals []prometheus.Resize
	// onlyElasticGroup names the only group whose size can change, if there is exactly one. The cluster-wide counters then belong to it.
	onlyElasticGroup string
}

func newGroupHistory(scaler *prometheus.Autoscaler, groups []autoscaler.Group) groupHistory {
	out := groupHistory{Autoscaler: scaler, removals: slices.DeleteFunc(slices.Clone(scaler.Cluster), func(r prometheus.Resize) bool { return r.By > 0 })}
	if elastic := slices.DeleteFunc(slices.Clone(groups), func(g autoscaler.Group) bool { return g.Max <= g.Min }); len(elastic) == 1 {
		out.onlyElasticGroup = elastic[0].Name
	}
	return out
}

// updateTurnover replaces p's counts from events with counts from Cluster Autoscaler's metrics, unless only the events show high turnover.
// If the metrics give no counts for the group, it sets p.UncountedReason to the reason.
func (h groupHistory) updateTurnover(p *Pool, g autoscaler.Group) {
	fromMetrics := Pool{NodePool: g.Name, NodeGroup: true, AllLaunchesKnown: true}
	var resizes []prometheus.Resize
	peak, hasGroupMetrics := h.Peaks[g.Name]
	switch {
	case 2*h.Step > Soon: // the samples are too far apart to show a launch soon after a removal
		p.UncountedReason = "the steps of so long a range hide loops; use --since=7d"
		return
	case hasGroupMetrics:
		resizes = slices.DeleteFunc(slices.Clone(h.Groups[g.Name]), h.isExternalScaleDown)
		fromMetrics.Size = peak
		fromMetrics.Metric = prometheus.GroupTarget
	case g.Name == h.onlyElasticGroup:
		resizes = h.Cluster
		fromMetrics.Size = peakGroupSize(int(g.Size()), h.Cluster)
		fromMetrics.Metric = prometheus.NodesScaledDown
	default:
		p.UncountedReason = fmt.Sprintf("Cluster Autoscaler's removals (%d) name no group without its flag --emit-per-nodegroup-metrics", -netNodeChange(h.removals))
		return
	}
	fromMetrics.setRange(FromHistory, h.From, h.Until)
	fromMetrics.countResizes(resizes, h.Step)
	if fromMetrics.High || !p.High {
		*p = fromMetrics
	}
}

// isExternalScaleDown reports whether r lowered a group's target size although Cluster Autoscaler counted no removal around that time, as
// in a rolling upgrade.
func (h groupHistory) isExternalScaleDown(r prometheus.Resize) bool {
	if r.By > 0 {
		return false
	}
	i, _ := slices.BinarySearchFunc(h.removals, r.At.Add(-h.Step-targetLag), func(resize prometheus.Resize, t time.Time) int { return resize.At.Compare(t) })
	return i == len(h.removals) || h.removals[i].At.After(r.At.Add(h.Step))
}

func netNodeChange(resizes []prometheus.Resize) (nodes int) {
	for _, r := range resizes {
		nodes += r.By
	}
	return nodes
}

// peakGroupSize returns the largest size that a group had, given its current size and the resizes that led to it.
func peakGroupSize(size int, resizes []prometheus.Resize) int {
	peak := size
	for _, r := range slices.Backward(resizes) {
		size -= r.By
		peak = max(peak, size)
	}
	return peak
}

// countResizes counts a node group's launches and removals from its size changes, and decides whether turnover is high. Only removals that
// a scale-up soon follows count: a group that shrinks between distant peaks works as intended.
func (p *Pool) countResizes(resizes []prometheus.Resize, step time.Duration) {
	var removals, launches []*nodeLifecycle
	var lastLaunch time.Time
	removed := 0
	// At equal timestamps, removals sort before launches, because --scale-down-delay-after-add makes the other order unlikely.
	for _, r := range slices.SortedStableFunc(slices.Values(resizes), func(left, right prometheus.Resize) int { return cmp.Or(left.At.Compare(right.At), left.By-right.By) }) {
		if r.By > 0 {
			launches = append(launches, &nodeLifecycle{launched: r.At})
			lastLaunch = r.At
			p.Launched += r.By
			continue
		}
		// r.By is negative. One entry represents all nodes of the resize, and removedWith counts those after the first.
		removals = append(removals, &nodeLifecycle{launched: lastLaunch, removed: r.At, reason: ScaleDown, removedWith: -r.By - 1})
		removed -= r.By
	}
	if removed == 0 {
		return
	}
	p.Nodes = map[report.Reason]int{ScaleDown: removed}
	loops := findReplacementLoops(ScaleDown, removals, launches)
	// As for NodePools, require two replacements per node.
	if replaced := min(loops.nodesFollowedByLaunch, p.Launched); replaced >= 2*p.Size {
		// The times of the resizes are only known to within one step.
		loops.longestGap += step
		loops.shortestLife += step
		p.checkRelaunchRate(loops, replaced, dailyThreshold)
	}
}
