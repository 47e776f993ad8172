package changed

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Limit returns the last change of a container's effective limit: by a resize, by a fix that copied the pod, or by a rollout.
func Limit(pod *facts.Pod, container string, name corev1.ResourceName) facts.LimitChange {
	resize := pod.Resize(container, name)
	if resize.Resize >= facts.PodResized {
		return resize
	}
	if old, copied := facts.LimitsBeforeCopy(pod.Object, container)[name]; copied {
		return facts.LimitChange{From: old, At: pod.Object.CreationTimestamp.Time}
	}
	if step, found := limitStep(pod, container, name); found {
		return facts.LimitChange{From: facts.EffectiveLimits(step.From.Spec, container)[name], At: step.At}
	}
	return resize
}

// limitStep returns the rollout that set the limit that the pod has.
func limitStep(pod *facts.Pod, container string, name corev1.ResourceName) (Step, bool) {
	h := historyOfPod(pod)
	if len(h.Revisions) > 0 && pod.Revision(h.Workload) != facts.CurrentRevision {
		h = h.without(func(r facts.Revision) bool { return r.Created.After(pod.Object.CreationTimestamp.Time) })
	}
	limit := facts.EffectiveLimits(&pod.Object.Spec, container)[name]
	return h.LastStep(func(r facts.Revision) bool { return !limit.Equal(facts.EffectiveLimits(r.Spec, container)[name]) })
}

// Cut is a recent rollout that lowered a limit of a container.
type Cut struct {
	// Amounts are all requests and limits of the container that the rollout lowered, and that the template still has.
	Amounts []facts.Difference
	// Writer is the field manager of the limit, or "".
	Writer string
	// Repeated is set if the workload had the same template before.
	Repeated bool
}

// CutOf returns the rollout that recently lowered a container's own limit to that of the pod. A new limit counts as lowered.
func CutOf(pod *facts.Pod, container string, name corev1.ResourceName) (Cut, bool) {
	step, found := limitStep(pod, container, name)
	if !found || pod.At.Sub(step.At) >= Recent {
		return Cut{}, false
	}
	h := historyOfPod(pod)
	stillDiffering := facts.PodSpecDifferences(step.From.Spec, h.Workload.Spec)
	amounts := slices.DeleteFunc(facts.PodSpecDifferences(step.From.Spec, step.To.Spec), func(d facts.Difference) bool {
		return d.Container != container || !isCut(d) || !slices.Contains(stillDiffering, d)
	})
	i := slices.IndexFunc(amounts, func(d facts.Difference) bool { return d.Limit && d.Resource == name })
	if i < 0 {
		return Cut{}, false
	}
	return Cut{Amounts: amounts, Writer: h.managerOf(amounts[i : i+1]), Repeated: step.To.Reused}, true
}

func isCut(d facts.Difference) bool {
	if d.Kind != facts.ResourcesDifference || d.Removed {
		return false
	}
	old, updated := d.Amounts()
	return updated < old || (d.Limit && d.Added)
}
