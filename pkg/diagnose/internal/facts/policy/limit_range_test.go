package policy

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// The API server compares a pod's maximum with the limits that are set, even if a container has none.
func TestPodMaximumWithAnUnlimitedContainer(t *testing.T) {
	memory := func(amount string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(amount)}
	}
	ranges := []corev1.LimitRange{{Spec: corev1.LimitRangeSpec{Limits: []corev1.LimitRangeItem{{Type: corev1.LimitTypePod, Max: memory("1Gi")}}}}}
	for limit, isRejected := range map[string]bool{"1Gi": false, "2Gi": true} {
		app := corev1.Container{Name: "app", Resources: corev1.ResourceRequirements{Limits: memory(limit)}}
		pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{app, {Name: "unlimited"}}}}
		if violation := CheckLimitRanges(pod, ranges); (violation != nil) != isRejected {
			t.Errorf("a limit of %s has the violation %+v, want a rejection: %t", limit, violation, isRejected)
		}
	}
}
