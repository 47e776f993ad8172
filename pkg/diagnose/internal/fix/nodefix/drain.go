package nodefix

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// WhileDrained returns a remedy that drains the node, runs the steps, and uncordons it unless it was cordoned before. A manual step after
// the drain keeps pasted commands from running if the drain failed.
func WhileDrained(n *facts.Node, summary string, steps change.Steps) check.Remedy {
	r := Drain(n, summary, "")
	if steps.Runnable() {
		r.Steps = r.Steps.Then(change.ByHand("Check that the drain has succeeded."))
	}
	r.Steps = r.Steps.Then(steps)
	if n.Object == nil || !n.Object.Spec.Unschedulable {
		r.Steps = r.Steps.Then(change.Uncordon(n.Name).Making(change.Modifies).Transient()) // it restores what the drain changed
	}
	return r
}

// Drain returns a remedy with kubectl drain and the flags that the node's pods need. caution, if set, replaces the general warning.
func Drain(n *facts.Node, summary, caution string) check.Remedy {
	plan := drainPlan(n)
	if !slices.Contains(plan.Flags, drain.IgnoreDaemonSets) {
		plan.Flags = slices.Insert(plan.Flags, 0, drain.IgnoreDaemonSets) // a DaemonSet may be added meanwhile
	}
	cautions := report.Warn(report.CautionRestart, "A drain evicts the pods of the node. They stay Pending unless other nodes have free capacity.")
	if caution != "" {
		cautions = report.Warn(report.CautionPrecondition, caution)
	}
	if len(plan.Emptied) > 0 {
		cautions = cautions.Warn(report.CautionDataLoss, fmt.Sprintf("%s deletes the emptyDir data of %s.", plan.EmptyDirFlag, check.Plural(len(plan.Emptied), "pod")))
	}
	if len(plan.Lost) > 0 {
		cautions = cautions.Warn(report.CautionDataLoss, fmt.Sprintf("%s deletes %s that no controller recreates.", drain.Force, check.Plural(len(plan.Lost), "pod")))
	}
	steps := change.Kubectl(change.Deletes, "", append([]string{"drain", n.Name}, plan.Flags...)...).Irreversible("Evicted pods do not return to the node.")
	if n.Object != nil && !n.Object.Spec.Unschedulable {
		steps = steps.UndoneBy(change.Uncordon(n.Name))
	}
	if len(plan.Emptied)+len(plan.Lost) > 0 {
		steps = steps.Destructive(change.Describe(change.Node(n.Name)))
	}
	return check.Remedy{Summary: summary, Steps: steps, Cautions: cautions}
}

func drainPlan(n *facts.Node) drain.Plan {
	pods := make([]*corev1.Pod, len(n.Pods))
	for i := range n.Pods {
		pods[i] = &n.Pods[i]
	}
	return drain.PlanOf(pods, drain.Lookup{Minor: n.ServerMinor()})
}
