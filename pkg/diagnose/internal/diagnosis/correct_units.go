package diagnosis

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/typos"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// CorrectUnits returns the fix for the typos of one container or volume, or of the pod's own resources. Its edit also corrects the other
// containers.
func CorrectUnits(pod *facts.Pod, own []typos.Typo) check.Remedy {
	var clauses []string
	for _, typo := range own {
		if !typo.Meant.IsZero() {
			clauses = append(clauses, typo.Intended()+" for "+typo.Name())
		}
	}
	if len(clauses) == 0 {
		return check.Remedy{Summary: "Correct the unit of " + own[0].Name() + ". CPU is in cores or m, and memory in Mi or Gi."}
	}
	summary := "Correct the unit: you probably meant " + check.Join(clauses) + "."
	switch {
	case !slices.ContainsFunc(own, func(typo typos.Typo) bool { return isCorrectable(pod, typo) }):
		return check.Remedy{Summary: summary}
	case own[0].Volume != "":
		return fix.ChangeVolume(pod, own[0].Volume, summary, own[0].Meant)
	}
	return correctAll(pod, summary, correctionOf(pod, own[0].Container))
}

// isCorrectable reports whether a fix may write the intended value. A pod in a cluster may rely on any value with which it can run,
// and a value that is only a possible typo may be meant as it stands.
func isCorrectable(pod *facts.Pod, typo typos.Typo) bool {
	return !typo.Meant.IsZero() && typo.Confidence != report.Possible && (typo.Unusable || pod.IsManifest())
}

// correctAll returns a fix that makes the first change, and corrects the typos in the rest of the pod.
func correctAll(pod *facts.Pod, summary string, first change.Resources) check.Remedy {
	first.Pod = correctionOf(pod, "").Pod
	parts := []change.Resources{first}
	for _, container := range pod.Containers() {
		if other := correctionOf(pod, container.Name); container.Name != first.Container && !other.Empty() {
			parts = append(parts, other)
		}
	}
	return fix.Correct(pod, summary, parts)
}

// correctionOf returns the intended values of a container's typos, or of those of the pod's own resources if name is "".
func correctionOf(pod *facts.Pod, name string) change.Resources {
	container, _ := pod.ContainerNamed(name)
	written := container.Resources
	if name == "" {
		written = facts.PodLevelResources(&pod.Object.Spec)
	}
	meant := corev1.ResourceRequirements{Requests: corev1.ResourceList{}, Limits: corev1.ResourceList{}}
	for _, typo := range typos.Of(pod) {
		if typo.Container != name || typo.Volume != "" || !isCorrectable(pod, typo) {
			continue
		}
		if typo.List == typos.Limits {
			meant.Limits[typo.Resource] = startable(typo)
		} else {
			meant.Requests[typo.Resource] = typo.Meant
		}
	}
	reconcile(written, meant)
	if name == "" {
		return change.Resources{Pod: meant}
	}
	return change.Resources{Container: name, Init: container.Init, Own: meant}
}

// startable returns the intended value of a limit, or more if runc could not start a container in that.
func startable(limit typos.Typo) resource.Quantity {
	const neededByRunc = 12 << 20
	if limit.Resource == corev1.ResourceMemory && limit.Meant.Value() < neededByRunc {
		return resource.MustParse(enoughToStart)
	}
	return limit.Meant
}

// reconcile completes the corrections in meant: a request that equals its limit follows it, and no request ends up above its limit.
func reconcile(written, meant corev1.ResourceRequirements) {
	for name, limit := range facts.MergeResourceLists(written.Limits, meant.Limits) {
		_, limitChanges := meant.Limits[name]
		request, requestChanges := meant.Requests[name]
		oldRequest := written.Requests[name]
		switch {
		case limitChanges && oldRequest.Equal(written.Limits[name]), requestChanges && request.Cmp(limit) > 0:
			meant.Requests[name] = limit
		case limitChanges && !requestChanges && oldRequest.Cmp(limit) > 0:
			meant.Limits[name] = oldRequest
		}
	}
}
