package fix

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Reorder lists the containers of a rejected pod in another order, which is the one in which the kubelet allocates to them.
// c is nil for a pod from a manifest.
func Reorder(c *facts.Pod, summary string, old, order []string) report.Remedy {
	r := report.Remedy{Summary: summary, Short: "reorder the containers"}
	r.Warn(report.CautionSideEffect, fmt.Sprintf("Container %s then starts first, and is the default of kubectl logs and exec.", order[0]))
	byHand := func(place string) change.Steps {
		return change.SetByHand(place, change.ContainerOrder, strings.Join(old, ", "), strings.Join(order, ", "))
	}
	if c == nil {
		r.Steps = byHand("the manifest")
		return r
	}
	switch o := c.Workload(); {
	case facts.IsBare(c.Object) && facts.MadeBy(c.Object) == "" && c.Manager().Source("the pod") == "":
		name := copyName(c.Object.Name, func(name string) bool { return facts.FindNamed(c.Snap.Pods, c.Object.Namespace, name) != nil })
		r.Steps = change.CopyInOrder(change.Pod(c.Object.Namespace, c.Object.Name), name, old, order)
		r.Warn(report.CautionSideEffect, fmt.Sprintf("This creates a new pod, %s.", name))
	case o == nil, o.Kind == "Job", o.Spec == nil, len(o.Spec.Containers) != len(old): // the last has injected containers
		r.Steps = byHand("the manifest that the pod comes from").Then(change.ByHand("Recreate the pod."))
	case c.SourceOf(o) != "":
		r.Steps = byHand(c.SourceOf(o))
	default:
		next := followUpOf(c, o)
		r.Steps, r.Cautions = change.OrderContainers(o.Object, old, order).Then(next.steps), r.Cautions.And(next.cautions)
		r.Warn(report.CautionRollout, rolloutWarning(o, r.Cautions))
	}
	return r
}
