package turnover

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// metricReasons are the values of the label reason of karpenter_nodeclaims_disrupted_total for nodes that ran. The others, such as
// registration_timeout, are failed launches.
var metricReasons = map[string]report.Reason{
	"underutilized": Underutilized, "empty": Empty, "drifted": Drifted, "expired": Expired, "unhealthy": Unhealthy, "garbage_collected": Deleted,
	"spot_interrupted": Interrupted, "scheduled_change": Interrupted, "instance_stopped": Interrupted, "instance_terminated": Interrupted,
}

// countHistory replaces the counts of the events, unless only those are high: a long time range hides turnover that has just begun.
func (p *Pool) countHistory(h *prometheus.Karpenter) {
	counts := cmp.Or(h.Pools[p.NodePool], &prometheus.NodePoolCounts{})
	past := *p
	past.Turnover = report.Turnover{NodePool: p.NodePool, Nodes: map[report.Reason]int{}, Drift: slices.Clone(p.Drift), Loops: p.Loops}
	past.setRange(FromHistory, h.From, h.Until)
	past.Launched, past.Recorded, past.Drained, past.Stockouts = counts.Created, true, h.Drained, counts.Disrupted["insufficient_capacity"]
	past.Size, past.Idle = cmp.Or(int(counts.PeakNodes), p.Size), counts.PeakNodes-counts.MeanNodes
	evicting := 0
	for label, nodes := range counts.Disrupted {
		reason, ran := metricReasons[label]
		if !ran {
			past.Launched = max(0, past.Launched-nodes)
			continue
		}
		if past.Nodes[reason] += nodes; p.evicts(reason) {
			evicting += nodes
		}
	}
	for reason := range counts.Drifted {
		past.Drift = append(past.Drift, reason)
	}
	slices.Sort(past.Drift)
	past.Drift = slices.Compact(past.Drift)
	// In a short time range, one rollout would reach the rate.
	if replaced := min(evicting, past.Launched); replaced >= max(LeastLoops, 2*past.Size) {
		reasons := Reasons(past.Nodes)
		past.judge(reasons[slices.IndexFunc(reasons, p.evicts)], replaced, threshold)
	}
	if past.Reason != p.Reason {
		past.Loops, past.Relaunched, past.Removals = 0, 0, nil
	}
	if past.High || !p.High {
		*p = past
	}
}
