package scaledown

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// MoveShortLived is the alternative to a shorter consolidateAfter.
const MoveShortLived = "To leave consolidateAfter unchanged, move short-lived pods to another NodePool."

// usualTimer is the consolidateAfter that replaces Never.
const usualTimer = 5 * time.Minute

// roundTimers are the values to which a fix lowers consolidateAfter, the longest first.
var roundTimers = []time.Duration{12 * time.Hour, 8 * time.Hour, 4 * time.Hour, 2 * time.Hour, time.Hour, 30 * time.Minute, 15 * time.Minute, 10 * time.Minute,
	5 * time.Minute, 2 * time.Minute, time.Minute, 30 * time.Second, 10 * time.Second}

// advisedTimer returns the longest round consolidateAfter that leaves room for Karpenter's pass, or 0 if none does. It also leaves a
// quarter of the quiet interval, because the next one will differ.
func (p *PodChurn) advisedTimer() time.Duration {
	const jitter = 5 * time.Second
	for _, timer := range roundTimers {
		if timer <= min(p.longestTimer()-jitter, p.Quiet-p.Quiet/4) {
			return timer
		}
	}
	return 0
}

// RestartBlock returns the block of a node for which [Overlay.ChurnOn] is not nil.
func (f *Fixer) RestartBlock(node *disruption.Node) Block {
	return Block{Check: CheckTimerRestarts, Node: node, Pool: f.poolOf(node), Key: f.ChurnOn(node).Key}
}

// timerBetweenPods returns the consolidateAfter that suits the busiest node of a pool that any value suits, or 0.
func (f *Fixer) timerBetweenPods(pool *karpenter.NodePool) (timer time.Duration) {
	for name, churn := range f.origin.podChurn() {
		advised := churn.advisedTimer()
		isShorter := advised > 0 && (timer == 0 || advised < timer)
		if isShorter && PoolOf(f.origin, name) == pool.Name && !f.origin.churnNeedsNode(name) {
			timer = advised
		}
	}
	return timer
}

// churnNeedsNode reports whether the next pod would bring a removed node back, as its pool's turnover shows or because the pod
// fits on no other node.
func (c *Cluster) churnNeedsNode(name string) bool {
	if past := TurnoverOf(c, PoolOf(c, name)); past != nil && past.High {
		return true
	}
	example := c.podChurn()[name].example
	canOnlyBeReplaced := len(c.Nodes) == 1 && !c.NodeNamed(name).Empty()
	if example == nil || !RunsToCompletion(example) || canOnlyBeReplaced {
		return false
	}
	next := *example
	next.Spec.NodeName = ""
	return !slices.ContainsFunc(facts.SchedulerView(c.Snap).Hosts, func(host podfit.Host) bool {
		return host.Node.Name != name && len(host.Misfits(&next)) == 0
	})
}

// shortenRestartingTimer returns the fix that lets consolidateAfter elapse between two pod events.
func (f *Fixer) shortenRestartingTimer(b Block) []FixOption {
	churn := f.ChurnOn(b.Node)
	switch {
	case f.origin.churnNeedsNode(b.Node.Name()):
		return []FixOption{{Remedy: check.NoChange("The timer keeps a node for those pods. With a shorter one, Karpenter would remove and launch it again and again.")}}
	case churn.advisedTimer() == 0:
		return []FixOption{{Summary: "Move " + churn.Workload + " to another NodePool. Its pods come and go too often for any consolidateAfter.", Short: "move short-lived pods"}}
	}
	shorter := check.FormatDuration(f.timerBetweenPods(b.Pool))
	lower := newPoolFix(b.Pool.Name, "consolidateAfter "+shorter+", as "+churn.Workload+" restarts it", check.Remedy{
		Summary:  "Lower consolidateAfter to " + shorter + ", so that Karpenter can act between those pods.",
		Short:    "shorten consolidateAfter",
		Steps:    patchPoolSpec(b.Pool.Name, shorter, "disruption", "consolidateAfter"),
		Cautions: report.Warn(report.CautionSideEffect, "Every node of the NodePool then becomes a candidate sooner."),
	})
	return []FixOption{lower, {Remedy: check.Instead(MoveShortLived)}}
}
