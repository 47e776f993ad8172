package nodefix

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
)

// WhileDrained returns the commands that drain the node, the steps, and the command that uncordons it.
func WhileDrained(n *facts.Node, steps change.Steps) change.Steps {
	return whileDrained(n, DrainCommand(n), steps)
}

// whileDrained puts work between a drain and the uncordon, which has the same form as the drain. A node that was cordoned stays so.
func whileDrained(n *facts.Node, drainStep, work change.Steps) change.Steps {
	uncordon := change.ByHand("Uncordon the node.")
	if drainStep.Runnable() {
		uncordon = change.Uncordon(n.Name).Making(change.Modifies).Transient() // it restores what the drain changed
	}
	if work.Runnable() { // a manual step keeps pasted commands from running if the drain failed
		work = change.ByHand("Check that the drain has succeeded.").Then(work)
	}
	if n.Object != nil && n.Object.Spec.Unschedulable {
		return drainStep.Then(work)
	}
	return drainStep.Then(work, uncordon)
}

func drainByHand(n *facts.Node) change.Steps { return byHand("Drain the node.", check.Drains, n.Name) }

// DrainCommand returns kubectl drain with the flags that the node's pods need.
func DrainCommand(n *facts.Node) change.Steps {
	plan := drainPlan(n)
	steps := KubectlDrain(plan, n.Name)
	if n.Object != nil && !n.Object.Spec.Unschedulable {
		steps = steps.UndoneBy(change.Uncordon(n.Name))
	}
	if len(plan.Emptied)+len(plan.Lost) > 0 {
		steps = steps.Destructive(change.Describe(change.Node(n.Name)))
	}
	return withIntent(steps, check.NodeStep{Does: check.Drains, Node: n.Name, Completed: true})
}

func drainPlan(n *facts.Node) drain.Plan {
	pods := make([]*corev1.Pod, len(n.Pods))
	for i := range n.Pods {
		pods[i] = &n.Pods[i]
	}
	return drain.PlanOf(pods, drain.Lookup{Minor: n.ServerMinor()})
}
