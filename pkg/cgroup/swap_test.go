package cgroup

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// From 1.38 on the slice of a pod with pod-level resources has a limit of swap, and its containers without a request have none of their own.
func TestPodLevelSwap(t *testing.T) {
	pod := func(request, limit, swap string) *corev1.Pod {
		p := podOf(containerOf("app", nil, nil))
		p.Spec.Resources = &corev1.ResourceRequirements{Requests: resourceList("memory", request), Limits: resourceList("memory", limit)}
		if swap != "" {
			p.Spec.Resources.Limits["swap"] = resourceList("memory", swap)["memory"]
		}
		return p
	}
	const share = "536870912" // 1Gi of 16Gi, of 8Gi swap
	for name, c := range map[string]struct {
		pod              *corev1.Pod
		minor            int
		swap             SwapBehavior
		workload         bool
		slice, container []string
	}{
		"1.37":                    {pod("1Gi", "2Gi", ""), 37, LimitedSwap, false, nil, []string{"0"}},
		"1.38":                    {pod("1Gi", "2Gi", ""), 38, LimitedSwap, false, []string{share}, []string{"max"}},
		"no swap":                 {pod("1Gi", "2Gi", ""), 38, NoSwap, false, []string{"0"}, []string{"0"}},
		"request is limit":        {pod("2Gi", "2Gi", ""), 38, LimitedSwap, false, []string{"0"}, []string{"0"}},
		"own limit":               {pod("1Gi", "2Gi", "64Mi"), 38, LimitedSwap, true, []string{"67108864"}, []string{"67108864"}},
		"own limit, gate off":     {pod("1Gi", "2Gi", "64Mi"), 38, LimitedSwap, false, []string{share}, []string{"max"}},
		"by workload, none given": {pod("1Gi", "2Gi", ""), 38, WorkloadControlledSwap, true, nil, []string{"0"}},
		"container pod":           {podOf(containerOf("app", resourceList("memory", "1Gi"), nil)), 38, LimitedSwap, false, nil, []string{share}},
	} {
		t.Run(name, func(t *testing.T) {
			s := kubeletAt(c.minor)
			s.Swap = c.swap
			s.WorkloadSwap = c.workload
			s.SwapCapacity = 8 << 30
			s.CapacityMemory = 16 << 30
			wantTexts(t, PodValues(c.pod, Desired, s), "memory.swap.max", c.slice...)
			wantTexts(t, containerValues(t, c.pod, "app", Desired, s), "memory.swap.max", c.container...)
		})
	}
}
