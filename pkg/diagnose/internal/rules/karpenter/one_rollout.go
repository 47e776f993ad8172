package karpenter

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// isOneRollout reports whether pod events are one change of long-running workloads, and so no sign that the timer will be reset again.
func isOneRollout(events []scaledown.PodEvent) bool {
	usual := passing.Rollout
	for _, event := range events {
		if scaledown.RunsToCompletion(event.Pod) || metav1.GetControllerOfNoCopy(event.Pod) == nil {
			return false
		}
		if scaledown.WorkloadName(event.Pod) != scaledown.WorkloadName(events[0].Pod) {
			usual = passing.Timer // several workloads count only if they changed together
		}
	}
	byTime := func(left, right scaledown.PodEvent) int { return left.At.Compare(right.At) }
	return slices.MaxFunc(events, byTime).At.Sub(slices.MinFunc(events, byTime).At) <= usual
}

// rolloutResetTimers reports whether one rollout has put a new pod on most of the pool's nodes since their timers last could elapse.
func (p *Pool) rolloutResetTimers() bool {
	if p.afterRollout != nil {
		return *p.afterRollout
	}
	var recent []scaledown.PodEvent
	nodes := 0
	since := p.Cluster.At.Add(-p.Object.Disruption().ConsolidateAfter.Duration)
	for _, node := range p.Members {
		events := slices.DeleteFunc(p.nodeOf(node).podEvents(), func(event scaledown.PodEvent) bool { return event.At.Before(since) })
		recent = append(recent, events...)
		nodes += min(len(events), 1)
	}
	p.afterRollout = new(2*nodes > len(p.Members) && isOneRollout(recent))
	return *p.afterRollout
}
