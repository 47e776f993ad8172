package facts

import (
	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// HPAOf returns the HorizontalPodAutoscaler of a workload, or nil if none was read.
func HPAOf(s *snapshot.Snapshot, o objectref.Object) *autoscalingv2.HorizontalPodAutoscaler {
	all, _ := s.HorizontalPodAutoscalers()
	for i := range all {
		if target := all[i].Spec.ScaleTargetRef; all[i].Namespace == o.Namespace && target.Kind == o.Kind && target.Name == o.Name {
			return &all[i]
		}
	}
	return nil
}

// utilizationTarget is a metric of an HPA that is relative to the request of a container, or of the whole pod.
type utilizationTarget struct {
	Resource  corev1.ResourceName
	container string
	Percent   int32
}

// UtilizationTargets returns the HPA's averageUtilization targets, or the default of 80% CPU if it has no metrics.
func UtilizationTargets(hpa *autoscalingv2.HorizontalPodAutoscaler) (out []utilizationTarget) {
	if len(hpa.Spec.Metrics) == 0 {
		return []utilizationTarget{{Resource: corev1.ResourceCPU, Percent: 80}} // the API server's default
	}
	for _, m := range hpa.Spec.Metrics {
		if r := m.Resource; r != nil && r.Target.AverageUtilization != nil {
			out = append(out, utilizationTarget{Resource: r.Name, Percent: *r.Target.AverageUtilization})
		}
		if r := m.ContainerResource; r != nil && r.Target.AverageUtilization != nil {
			out = append(out, utilizationTarget{Resource: r.Name, container: r.Container, Percent: *r.Target.AverageUtilization})
		}
	}
	return out
}

// ScalingPoint returns the pod usage at which the HPA's target is reached, in millicores, or in bytes rounded down to whole MiB.
// It returns 0 if a request is missing, because the HPA then cannot compute utilization.
func (t utilizationTarget) ScalingPoint(pod *corev1.Pod) int64 {
	usage := int64(min(float64(t.request(pod))*float64(t.Percent)/100, 1<<60)) // capped to fit an int64
	return usage / RoundingUnit(t.Resource) * RoundingUnit(t.Resource)
}

// request returns the total request that the target is a percentage of, in millicores or bytes, or 0 if a counted container has no request.
// For a target on the whole pod, a pod-level request takes precedence over the sum of the containers.
func (t utilizationTarget) request(pod *corev1.Pod) int64 {
	podLevel := check.CountedAmount(t.Resource, PodLevelResources(&pod.Spec).Requests[t.Resource])
	if podLevel != 0 && t.container == "" {
		return podLevel
	}
	var total int64
	for _, container := range ContainersOf(pod) {
		if container.RunsToCompletion() || !t.covers(container.Name) {
			continue
		}
		q, set := container.Resources.Requests[t.Resource]
		if !set {
			return 0
		}
		total += check.CountedAmount(t.Resource, q)
	}
	return total
}

// ContainersWithoutRequest returns the containers whose missing request keeps the HPA from computing the target's utilization.
func (t utilizationTarget) ContainersWithoutRequest(pod *corev1.Pod) (lacking []Container) {
	if t.request(pod) > 0 {
		return nil
	}
	for _, container := range ContainersOf(pod) {
		_, hasRequest := container.Resources.Requests[t.Resource]
		_, hasLimit := container.Resources.Limits[t.Resource] // a request defaults to it
		if !hasRequest && !hasLimit && !container.RunsToCompletion() && t.covers(container.Name) {
			lacking = append(lacking, container)
		}
	}
	return lacking
}

// covers reports whether a container's usage counts toward the target.
func (t utilizationTarget) covers(container string) bool {
	return t.container == "" || t.container == container
}
