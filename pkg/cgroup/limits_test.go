package cgroup

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	helper "k8s.io/component-helpers/resource"
)

func TestSumOfLimits(t *testing.T) {
	memory := func(amount string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(amount)}
	}
	limited := func(name, amount string) corev1.Container {
		return corev1.Container{Name: name, Resources: corev1.ResourceRequirements{Requests: memory("1Mi"), Limits: memory(amount)}}
	}
	app := limited("app", "100Mi")
	sidecar := limited("sidecar", "20Mi")
	sidecar.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
	onlyApp := []corev1.Container{app}
	unlimited := []corev1.Container{{Name: "unlimited"}}
	resizing := corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{Name: "app", Resources: &corev1.ResourceRequirements{Limits: memory("300Mi")}}}}
	for name, test := range map[string]struct {
		spec    corev1.PodSpec
		options helper.PodResourcesOptions
		want    string
	}{
		"a container has no limit":       {spec: corev1.PodSpec{Containers: append(unlimited, app)}, want: "100Mi"},
		"an init container has no limit": {spec: corev1.PodSpec{InitContainers: unlimited, Containers: onlyApp}, want: "100Mi"},
		"a sidecar adds to an init container": {
			spec: corev1.PodSpec{InitContainers: []corev1.Container{sidecar, limited("init", "200Mi")}, Containers: onlyApp}, want: "220Mi",
		},
		"the pod has a limit":       {spec: corev1.PodSpec{Resources: &corev1.ResourceRequirements{Limits: memory("1Gi")}, Containers: onlyApp}, want: "1Gi"},
		"overhead":                  {spec: corev1.PodSpec{Overhead: memory("10Mi"), Containers: onlyApp}, want: "110Mi"},
		"overhead without a limit":  {spec: corev1.PodSpec{Overhead: memory("10Mi"), Containers: unlimited}, want: "0"},
		"overhead that is excluded": {corev1.PodSpec{Overhead: memory("10Mi"), Containers: onlyApp}, helper.PodResourcesOptions{ExcludeOverhead: true}, "100Mi"},
		"a resize is not finished":  {corev1.PodSpec{Containers: onlyApp}, helper.PodResourcesOptions{UseStatusResources: true}, "300Mi"},
	} {
		t.Run(name, func(t *testing.T) {
			limits := SumOfLimits(&corev1.Pod{Spec: test.spec, Status: resizing}, test.options)
			if got := limits.Memory().String(); got != test.want {
				t.Errorf("the memory limit is %s, want %s", got, test.want)
			}
		})
	}
}
