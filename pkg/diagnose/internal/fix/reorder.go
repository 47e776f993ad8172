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

// ReorderContainers returns a fix that changes the order of a rejected pod's containers, because the kubelet allocates resources to them
// in spec order. pod is nil for a pod from a manifest.
func ReorderContainers(pod *facts.Pod, summary string, oldOrder, newOrder []string) check.Remedy {
	r := check.Remedy{Summary: summary, Short: "reorder the containers"}
	r.Warn(report.CautionSideEffect, fmt.Sprintf("Container %s then starts first, and is the default of kubectl logs and exec.", newOrder[0]))
	byHand := func(place string) change.Steps {
		return change.SetByHand(place, change.ContainerOrder, strings.Join(oldOrder, ", "), strings.Join(newOrder, ", "))
	}
	if pod == nil {
		r.Steps = byHand("the manifest")
		return r
	}
	switch owner := pod.Workload(); {
	case isUnmanagedBarePod(pod):
		name := copyName(pod.Object.Name, func(name string) bool { return facts.FindNamed(pod.Snap.Pods, pod.Object.Namespace, name) != nil })
		r.Steps = change.CopyInOrder(change.Pod(pod.Object.Namespace, pod.Object.Name), name, oldOrder, newOrder)
		r.Warn(report.CautionSideEffect, fmt.Sprintf("This creates a new pod, %s.", name))
	case owner == nil, owner.Kind == "Job", owner.Spec == nil, len(owner.Spec.Containers) != len(oldOrder):
		// The container counts differ if some were injected.
		r.Steps = byHand("the manifest that the pod comes from").Then(change.ByHand("Recreate the pod."))
	case containerNames(owner.Spec)[0] == newOrder[0]:
		p := planNotRolledOut(pod, owner, fmt.Sprintf("%s already lists container %s first.", owner.Title(), newOrder[0]))
		return p.toRemedy()
	case !equalIgnoringOrder(containerNames(owner.Spec), oldOrder):
		r.Steps = byHand("the template of " + owner.Title() + ", whose containers differ from the pod's")
	case pod.SourceOf(owner) != "":
		r.Steps = byHand(pod.SourceOf(owner))
	default:
		p := intent{pod: pod, summary: summary}.planRollout(owner, change.OrderContainers(owner.Object, containerNames(owner.Spec), newOrder))
		r.Summary = p.summary
		r.Steps = p.steps
		r.Cautions = r.Cautions.And(p.cautions)
		r.Cautions = r.Cautions.And(rolloutWarning(owner, r.Cautions))
	}
	return r
}

func containerNames(spec *corev1.PodSpec) (names []string) {
	for _, container := range spec.Containers {
		names = append(names, container.Name)
	}
	return names
}

func equalIgnoringOrder(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// isUnmanagedBarePod reports whether a pod has no controller, and no known program or tool created it.
func isUnmanagedBarePod(pod *facts.Pod) bool {
	return facts.IsBare(pod.Object) && facts.CreatorConfigLocation(pod.Object) == "" && pod.Manager().Source("the pod") == ""
}
