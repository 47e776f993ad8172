package karpenter

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// isOneRollout reports whether pod events are one change of long-running workloads, and so no sign that the timer will be reset again.
func isOneRollout(events []podEvent) bool {
	usual := passing.Rollout
	for _, event := range events {
		if scaledown.RunsToCompletion(event.pod) || metav1.GetControllerOfNoCopy(event.pod) == nil {
			return false
		}
		if scaledown.WorkloadName(event.pod) != scaledown.WorkloadName(events[0].pod) {
			usual = passing.Timer // several workloads count only if they changed together
		}
	}
	byTime := func(left, right podEvent) int { return left.at.Compare(right.at) }
	return slices.MaxFunc(events, byTime).at.Sub(slices.MinFunc(events, byTime).at) <= usual
}

// rolloutResetTimers reports whether one rollout has put a new pod on most of the pool's nodes since their timers last could elapse.
func (p *Pool) rolloutResetTimers() bool {
	if p.afterRollout != nil {
		return *p.afterRollout
	}
	var recent []podEvent
	nodes := 0
	since := p.Cluster.At.Add(-p.Object.Disruption().ConsolidateAfter.Duration)
	for _, node := range p.Members {
		events := slices.DeleteFunc(p.nodeOf(node).podEvents(), func(event podEvent) bool { return event.at.Before(since) })
		recent = append(recent, events...)
		nodes += min(len(events), 1)
	}
	p.afterRollout = new(2*nodes > len(p.Members) && isOneRollout(recent))
	return *p.afterRollout
}
