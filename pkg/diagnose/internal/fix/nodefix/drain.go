package nodefix

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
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
	if !slices.Contains(plan.Flags, drain.IgnoreDaemonSets) {
		plan.Flags = slices.Insert(plan.Flags, 0, drain.IgnoreDaemonSets) // a DaemonSet may be added meanwhile
	}
	steps := change.Kubectl(change.Deletes, "", append([]string{"drain", n.Name}, plan.Flags...)...).Irreversible("Evicted pods do not return to the node.")
	if n.Object != nil && !n.Object.Spec.Unschedulable {
		steps = steps.UndoneBy(change.Uncordon(n.Name))
	}
	if len(plan.Emptied)+len(plan.Lost) > 0 {
		steps = steps.Destructive(change.Describe(change.Node(n.Name)))
	}
	return withIntent(steps, check.NodeStep{Does: check.Drains, Node: n.Name, Completed: true})
}

// withDrainWarnings adds the warnings of a node's drain to a fix.
func withDrainWarnings(s *snapshot.Snapshot, node string, r check.Remedy) check.Remedy {
	if r.Steps.Runs("kubectl", "drain") {
		r.Warn(report.CautionRestart, "A drain evicts the pods of the node.")
	}
	r.Cautions = r.Cautions.And(removalWarnings(s, drainPlan(facts.NewNode(s, node, time.Time{})).Evicted))
	return r
}

// removalWarnings names those of the running pods that a PodDisruptionBudget protects, or that nothing recreates.
func removalWarnings(s *snapshot.Snapshot, pods []*corev1.Pod) (cautions report.Cautions) {
	if len(pods) == 0 {
		return nil
	}
	objects, _ := s.PodDisruptionBudgets()
	budgets, _ := disruption.NewPDBs(objects)
	running := slices.DeleteFunc(slices.Clone(pods), func(pod *corev1.Pod) bool { return pod.Status.Phase != corev1.PodRunning })
	plan := drain.PlanOf(running, drain.Lookup{PDBs: budgets.Matching})
	var held []*corev1.Pod
	for _, one := range plan.Held {
		held = append(held, one.Pod)
	}
	if len(held) > 0 {
		cautions = cautions.Warn(report.CautionAvailability, "A PodDisruptionBudget allows no eviction of "+podNames(held)+".")
	}
	if len(plan.Lost) > 0 {
		cautions = cautions.Warn(report.CautionDataLoss, "Nothing recreates "+podNames(plan.Lost)+".")
	}
	return cautions
}

func drainPlan(n *facts.Node) drain.Plan {
	pods := make([]*corev1.Pod, len(n.Pods))
	for i := range n.Pods {
		pods[i] = &n.Pods[i]
	}
	return drain.PlanOf(pods, drain.Lookup{Minor: n.ServerMinor()})
}
