package fix

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Reorder is the fix that reorders the containers of a rejected pod, because the kubelet allocates to them in spec order. c is nil for a
// pod from a manifest.
func Reorder(c *facts.Pod, summary string, old, order []string) check.Remedy {
	r := check.Remedy{Summary: summary, Short: "reorder the containers"}
	r.Warn(report.CautionSideEffect, fmt.Sprintf("Container %s then starts first, and is the default of kubectl logs and exec.", order[0]))
	byHand := func(place string) change.Steps {
		return change.SetByHand(place, change.ContainerOrder, strings.Join(old, ", "), strings.Join(order, ", "))
	}
	if c == nil {
		r.Steps = byHand("the manifest")
		return r
	}
	switch o := c.Workload(); {
	case facts.IsBare(c.Object) && facts.CreatorConfigLocation(c.Object) == "" && c.Manager().Source("the pod") == "":
		name := copyName(c.Object.Name, func(name string) bool { return facts.FindNamed(c.Snap.Pods, c.Object.Namespace, name) != nil })
		r.Steps = change.CopyInOrder(change.Pod(c.Object.Namespace, c.Object.Name), name, old, order)
		r.Warn(report.CautionSideEffect, fmt.Sprintf("This creates a new pod, %s.", name))
	case o == nil, o.Kind == "Job", o.Spec == nil, len(o.Spec.Containers) != len(old): // the last has injected containers
		r.Steps = byHand("the manifest that the pod comes from").Then(change.ByHand("Recreate the pod."))
	case containerNames(o.Spec)[0] == order[0]:
		p := planNotRolledOut(c, o, fmt.Sprintf("%s already lists container %s first.", o.Title(), order[0]))
		return p.remedy()
	case !equalIgnoringOrder(containerNames(o.Spec), old):
		r.Steps = byHand("the template of " + o.Title() + ", whose containers differ from the pod's")
	case c.SourceOf(o) != "":
		r.Steps = byHand(c.SourceOf(o))
	default:
		p := intent{pod: c, summary: summary}.planRollout(o, change.OrderContainers(o.Object, containerNames(o.Spec), order))
		r.Summary, r.Steps, r.Cautions = p.summary, p.steps, r.Cautions.And(p.cautions)
		r.Warn(report.CautionRollout, rolloutWarning(o, r.Cautions))
	}
	return r
}

func containerNames(spec *corev1.PodSpec) (names []string) {
	for _, k := range spec.Containers {
		names = append(names, k.Name)
	}
	return names
}

func equalIgnoringOrder(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
