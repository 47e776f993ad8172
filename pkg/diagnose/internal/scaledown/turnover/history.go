package turnover

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// failedLaunches are the values of the label reason of karpenter_nodeclaims_disrupted_total for NodeClaims that never ran a pod.
var failedLaunches = []string{"insufficient_capacity", "nodeclass_not_ready", "registration_timeout", "launch_timeout", "liveness"}

// countHistory replaces the counts from events with counts from Karpenter's metrics, unless only the events show high turnover: a long time
// range hides turnover that has just begun.
func (p *Pool) countHistory(h *prometheus.Karpenter) {
	counts := cmp.Or(h.Pools[p.NodePool], &prometheus.NodePoolCounts{})
	past := *p
	past.Turnover = report.Turnover{NodePool: p.NodePool, Nodes: map[report.Reason]int{}, Drift: slices.Clone(p.Drift), Loops: p.Loops, Pods: p.Pods, Workloads: p.Workloads}
	past.setRange(FromHistory, h.From, h.Until)
	past.Launched, past.Recorded, past.Drained, past.Stockouts = counts.Created, true, h.Drained, counts.Disrupted["insufficient_capacity"]
	past.Size, past.Idle = cmp.Or(int(counts.PeakNodes), p.Size), counts.PeakNodes-counts.MeanNodes
	evicting := 0
	for label, nodes := range counts.Disrupted {
		if slices.Contains(failedLaunches, strings.ToLower(label)) {
			past.Launched = max(0, past.Launched-nodes)
			continue
		}
		reason, known := removals.CauseInMetrics(label)
		if !known {
			reason, past.OtherLabels = Deleted, append(past.OtherLabels, label)
		}
		if reason == Interrupted {
			past.Interruptions = append(past.Interruptions, strings.ToLower(label))
		}
		if past.Nodes[reason] += nodes; p.countsAsTurnover(reason) {
			evicting += nodes
		}
	}
	for reason := range counts.Drifted {
		past.Drift = append(past.Drift, reason)
	}
	slices.Sort(past.OtherLabels)
	slices.Sort(past.Interruptions)
	slices.Sort(past.Drift)
	past.Drift = slices.Compact(past.Drift)
	// In a short time range, one rollout would reach the rate.
	if replaced := min(evicting, past.Launched); replaced >= max(LeastLoops, 2*past.Size) {
		reasons := ReasonsByFrequency(past.Nodes)
		past.markHighIfAtLeast(reasons[slices.IndexFunc(reasons, p.countsAsTurnover)], replaced, threshold)
	}
	if past.Reason != p.Reason {
		past.Loops, past.Relaunched, past.Removals = 0, 0, nil
	}
	if past.High || !p.High {
		*p = past
	}
}
