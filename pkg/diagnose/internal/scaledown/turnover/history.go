package turnover

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// failedLaunches are the values of the label reason of karpenter_nodeclaims_disrupted_total for NodeClaims that never ran a pod.
var failedLaunches = []string{"insufficient_capacity", "nodeclass_not_ready", "registration_timeout", "launch_timeout", "liveness"}

// countHistory replaces the counts from events with counts from Karpenter's metrics, unless only the events show high turnover: a long time
// range hides turnover that has just begun.
func (p *Pool) countHistory(karpenter *prometheus.Karpenter) {
	counts := cmp.Or(karpenter.Pools[p.NodePool], &prometheus.NodePoolCounts{})
	fromMetrics := *p
	fromMetrics.Turnover = report.Turnover{NodePool: p.NodePool, Nodes: map[report.Reason]int{}, Drift: slices.Clone(p.Drift), Loops: p.Loops, Pods: p.Pods, Workloads: p.Workloads}
	fromMetrics.setRange(FromHistory, karpenter.From, karpenter.Until)
	fromMetrics.Launched = counts.Created
	fromMetrics.AllLaunchesKnown = true
	fromMetrics.Drained = karpenter.Drained
	fromMetrics.Stockouts = counts.Disrupted["insufficient_capacity"]
	fromMetrics.Size = cmp.Or(int(counts.PeakNodes), p.Size)
	fromMetrics.MeanNodesSaved = counts.PeakNodes - counts.MeanNodes
	evicting := fromMetrics.addDisruptedCounts(counts)
	for reason := range counts.Drifted {
		fromMetrics.Drift = append(fromMetrics.Drift, reason)
	}
	slices.Sort(fromMetrics.Drift)
	fromMetrics.Drift = slices.Compact(fromMetrics.Drift)
	if reasons := ReasonsByFrequency(fromMetrics.Nodes); evicting > 0 {
		fromMetrics.Replacements.Count = evicting
		fromMetrics.MainReason = reasons[slices.IndexFunc(reasons, p.countsAsTurnover)]
	}
	// Require two replacements per node, because in a short time range a single rollout would reach the daily rate.
	if replaced := min(evicting, fromMetrics.Launched); replaced >= max(MinLoops, 2*fromMetrics.Size) {
		fromMetrics.markHighIfAtLeast(fromMetrics.MainReason, replaced, dailyThreshold)
	}
	if fromMetrics.Reason != p.Reason { // the loops that the events show are for another reason
		fromMetrics.Loops = 0
		fromMetrics.Relaunched = 0
		fromMetrics.Removals = nil
	}
	if fromMetrics.High || !p.High {
		*p = fromMetrics
	}
}

// addDisruptedCounts adds the disrupted nodes in Karpenter's metrics to p by reason, and subtracts failed launches from p.Launched. It
// returns how many of the removals count as turnover.
func (p *Pool) addDisruptedCounts(counts *prometheus.NodePoolCounts) (evicting int) {
	var times []time.Time
	for label, nodes := range counts.Disrupted {
		if slices.Contains(failedLaunches, strings.ToLower(label)) {
			p.Launched = max(0, p.Launched-nodes)
			continue
		}
		reason, known := removals.CauseForMetricReason(label)
		if !known {
			reason = Deleted
			p.OtherLabels = append(p.OtherLabels, label)
		}
		if reason == Interrupted {
			p.Interruptions = append(p.Interruptions, strings.ToLower(label))
		}
		p.Nodes[reason] += nodes
		if p.countsAsTurnover(reason) {
			evicting += nodes
			times = append(times, counts.DisruptedAt[label]...)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	p.Replacements = report.EpisodeAt(report.SpanRemoved, slices.CompactFunc(times, time.Time.Equal)...)
	slices.Sort(p.OtherLabels)
	slices.Sort(p.Interruptions)
	return evicting
}
