package admission

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// wants makes the spec of container app ask for other CPU and memory, requests
// and limits alike in the ratio that they had; "" leaves an amount.
func wants(cpu, memory string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		for name, text := range map[corev1.ResourceName]string{corev1.ResourceCPU: cpu, corev1.ResourceMemory: memory} {
			if text != "" {
				b.Container("app").Resources.Requests[name] = resource.MustParse(text)
				b.Container("app").Resources.Limits[name] = resource.MustParse(text)
			}
		}
	}
}

func withPodCondition(kind corev1.PodConditionType, reason, message string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Pod().Status.Conditions = append(b.Pod().Status.Conditions, corev1.PodCondition{Type: kind, Status: corev1.ConditionTrue, Reason: reason, Message: message})
	}
}

func resizesFamily() bundletest.Family {
	infeasible := []string{"resize-infeasible@app proven"}
	pending := []string{"resize-pending@app proven"}
	with := func(edits ...func(*bundletest.Bundle)) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			for _, e := range edits {
				e(b)
			}
		}
	}
	refused := func(message string) func(*bundletest.Bundle) {
		return withPodCondition("PodResizePending", "Infeasible", message)
	}
	deferred := func(message string) func(*bundletest.Bundle) {
		return withPodCondition("PodResizePending", "Deferred", message)
	}
	const static = `Resize is infeasible for Guaranteed Pods alongside CPU Manager policy "static"`
	return bundletest.Family{Name: "resizes", Codes: []report.Code{report.ResizeInfeasible, report.ResizePending}, Cases: []bundletest.RuleCase{
		{Name: "none", On: bundletest.ExclusivePod, Want: nil},
		{Name: "done", On: bundletest.ResizedPod, Want: nil},
		{Name: "CPU under the static policy", On: bundletest.ExclusivePod, Edit: with(wants("4", ""), refused(static)), Want: infeasible,
			Text:  []string{"cpu from 2 to 4", "allocated resources: 2 CPU", `"field":"featureGates.InPlacePodVerticalScalingExclusiveCPUs","value":"not set"`, `"field":"cpuManagerPolicy","value":"static"`, `CPU Manager policy \"static\"`},
			Lacks: []string{"2-5"}},
		{Name: "in the words of an older kubelet", On: bundletest.ExclusivePod, Edit: with(wants("4", ""), refused("Resize is infeasible for Guaranteed Pods alongside CPU Manager static policy")), Want: infeasible, Text: []string{"the CPU Manager's static policy"}},
		{Name: "memory under the Static policy", On: bundletest.ExclusivePod, Edit: with(wants("", "512Mi"), refused(`Resize is infeasible for Guaranteed Pods alongside Memory Manager policy "Static"`)), Want: infeasible,
			Text: []string{"memory from 256Mi to 512Mi", "InPlacePodVerticalScalingExclusiveMemory"}},
		{Name: "CPU under a policy that the configuration no longer has", On: bundletest.ExclusivePod, Edit: with(wants("4", ""), refused(static), func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "none"}) }), Want: []string{"resize-infeasible@app likely"},
			Text: []string{"cpuManagerPolicy is now none", "reevaluates"}},
		{Name: "memory under a policy that the configuration no longer has", On: bundletest.ExclusivePod, Edit: with(wants("", "512Mi"), refused(`Resize is infeasible for Guaranteed Pods alongside Memory Manager policy "Static"`), func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"memoryManagerPolicy": "None"}) }),
			Want: []string{"resize-infeasible@app likely"}, Text: []string{"memoryManagerPolicy is now None"}},
		{Name: "a gate that the configuration sets", On: bundletest.ExclusivePod, Edit: with(wants("4", ""), refused(static), func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"featureGates": map[string]bool{"InPlacePodVerticalScalingExclusiveCPUs": false}})
		}), Want: infeasible, Text: []string{`"field":"featureGates.InPlacePodVerticalScalingExclusiveCPUs","value":"false"`}},
		{Name: "a static pod", On: bundletest.ResizedPod, Edit: with(wants("200m", ""), refused("In-place resize of static-pods is not supported")), Want: infeasible, Text: []string{"manifest"}},
		{Name: "in the words of 1.38", On: bundletest.ExclusivePod, Edit: with(wants("4", ""), refused("Resize is infeasible for Guaranteed Pods when CPU allocation mode is exclusive")), Want: infeasible, Text: []string{"the CPU Manager's static policy"}},
		{Name: "CPUs that cannot be changed, with the gate", On: bundletest.ExclusivePod, Edit: with(wants("4", ""), refused("Resize is not feasible, nothing to be done, (podUID = u, containerName = app, resizeError = x)")), Want: infeasible, Text: []string{"InPlacePodVerticalScalingExclusiveCPUs"}},
		{Name: "swap that would go", On: bundletest.ResizedPod, Edit: with(wants("", "64Mi"), refused(`In-place resize of container "app" would disable its LimitedSwap allocation (memory request equals limit); set resources.limits.swap explicitly or use a RestartContainer resize policy for memory.`)), Want: infeasible, Text: []string{"RestartContainer"}},
		{Name: "swap", On: bundletest.ResizedPod, Edit: with(wants("", "64Mi"), refused("In-place resize of containers with swap is not supported.")), Want: infeasible, Text: []string{"RestartContainer"}},
		{Name: "a gate that is off", On: bundletest.ResizedPod, Edit: with(wants("200m", ""), refused("InPlacePodVerticalScaling is disabled")), Want: infeasible, Text: []string{"gate InPlacePodVerticalScaling is off"}},
		{Name: "more than the node has, kubelet 1.35", On: bundletest.ResizedPod, Edit: with(wants("12", ""), refused("Node didn't have enough capacity: cpu, requested: 12000, capacity: 6000")), Want: infeasible, Text: []string{"request 12 CPUs", "6 CPU", `12000 \u003e 6000`, "(cpu requests from 50m to 12, cpu limits from 150m to 12)"}},
		{Name: "more memory than the node has", On: bundletest.ResizedPod, Edit: with(wants("", "9Gi"), refused("Node didn't have enough capacity: memory, requested: 9663676416, capacity: 5798891520")), Want: infeasible, Text: []string{"9Gi (9663676416 bytes)", "5.4Gi"}},
		{Name: "more than the node has, kubelet 1.36 on", On: bundletest.ResizedPod, Edit: with(wants("12", ""), deferred("Node didn't have enough resource: cpu, requested: 12000, used: 2290, capacity: 6000")), Want: infeasible, Text: []string{`"reason":"ExceedsAllocatable"`, "waiting does not help"}},
		{Name: "words that are not known", On: bundletest.ResizedPod, Edit: with(wants("200m", ""), refused("The moon is in the wrong house")), Want: infeasible, Text: []string{"the wrong house"}},
		{Name: "was reverted", On: bundletest.ExclusivePod, Edit: refused(static), Want: []string{"resize-infeasible@ likely"}, Text: []string{"was reverted"}},
		{Name: "the condition is False", On: bundletest.ExclusivePod, Edit: with(refused(static), func(b *bundletest.Bundle) {
			conditions := b.Pod().Status.Conditions
			conditions[len(conditions)-1].Status = corev1.ConditionFalse
		}), Want: nil},
		{Name: "about an older spec", On: bundletest.ExclusivePod, Edit: with(wants("4", ""), refused(static), func(b *bundletest.Bundle) {
			b.Pod().Generation = 4
			conditions := b.Pod().Status.Conditions
			conditions[len(conditions)-1].ObservedGeneration = 3
		}), Want: infeasible, Text: []string{"generation 3"}},
		{Name: "a pod that has ended", On: bundletest.ExclusivePod, Edit: with(wants("4", ""), refused(static), func(b *bundletest.Bundle) { b.Pod().Status.Phase = corev1.PodFailed }), Want: nil},

		{Name: "no room now", On: bundletest.ResizedPod, Edit: with(wants("2", ""), deferred("Node didn't have enough resource: cpu, requested: 2000, used: 4290, capacity: 6000")), Want: pending, Text: []string{`"reason":"Deferred"`, `2000 + 4290 = 6290 \u003e 6000`, "4290m"}},
		{Name: "on its way, the cgroups behind", On: bundletest.ResizedPod, Edit: with(withPodCondition("PodResizeInProgress", "", ""), func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits[corev1.ResourceCPU] = resource.MustParse("200m")
			b.Container("app").Resources.Requests[corev1.ResourceCPU] = resource.MustParse("50m")
			b.Status("app").AllocatedResources[corev1.ResourceCPU] = resource.MustParse("50m")
			b.Put(bundletest.PodGroup, "cpu.max", "20000 100000")
		}), Want: pending, Text: []string{`cpu.max of container app is \"15000 100000\" and should be \"20000 100000\"`}, Lacks: []string{"cpu.max of the pod's cgroup is"}},
		{Name: "on its way, the cgroups have followed", On: bundletest.ResizedPod, Edit: withPodCondition("PodResizeInProgress", "", ""), Want: []string{"resize-pending@ proven"}, Text: []string{"every cgroup file"}},
		{Name: "on its way, no cgroups", On: bundletest.ResizedPod, Edit: with(withPodCondition("PodResizeInProgress", "", ""), (*bundletest.Bundle).ForgetTree), Want: []string{"resize-pending@ likely"}},
		{Name: "failed", On: bundletest.ResizedPod, Edit: withPodCondition("PodResizeInProgress", "Error", `cannot decrease memory limits: attempting to set container "app" memory limit (4194304) below current usage (4878336)`), Want: []string{"resize-pending@ proven"},
			Text: []string{`"reason":"MemoryLimitBelowUsage"`, "failed to apply", "below current usage (4878336)", "page cache"}},
		{Name: "one on its way, the next waits", On: bundletest.ResizedPod, Edit: with(wants("2", ""), withPodCondition("PodResizeInProgress", "", ""), deferred("Node didn't have enough resource: cpu, requested: 2000, used: 4290, capacity: 6000")),
			Want: []string{"resize-pending@app proven", "resize-pending@ proven"}},
		{Name: "not looked at yet", On: bundletest.ResizedPod, Edit: with(wants("200m", ""), func(b *bundletest.Bundle) { b.Pod().Generation = 9; b.Pod().Status.ObservedGeneration = 8 }), Want: []string{"resize-pending@app likely"}, Text: []string{"status.observedGeneration"}},
		{Name: "the word of an old kubelet, more than the node has", On: bundletest.ResizedPod, Edit: with(wants("100", ""), func(b *bundletest.Bundle) {
			b.Pod().Status.Resize = corev1.PodResizeStatusInfeasible //nolint:staticcheck // what old kubelets write
		}), Want: infeasible, Text: []string{`"reason":"ExceedsAllocatable"`, "100 CPUs", "allocatable is 6 CPUs"}},
		{Name: "the word of an old kubelet, no room now", On: bundletest.ResizedPod, Edit: with(wants("6", ""), func(b *bundletest.Bundle) {
			b.Pod().Status.Resize = corev1.PodResizeStatusDeferred //nolint:staticcheck // what old kubelets write
			other := bundletest.GuaranteedPod("other", 1, "1")
			other.Spec.NodeName = b.Pod().Spec.NodeName
			b.Pods = append(b.Pods, other)
		}), Want: pending, Text: []string{`"reason":"Deferred"`, "requests 6 CPUs"}},
		{Name: "the word of an old kubelet, under way for ever", On: bundletest.ResizedPod, Edit: func(b *bundletest.Bundle) {
			b.Pod().Status.Resize = corev1.PodResizeStatusInProgress //nolint:staticcheck // what old kubelets write
		}, Want: []string{"resize-pending@ proven"}, Text: []string{`"reason":"InProgress"`, "does not complete", "Before 1.33"}},
		{Name: "the word of an old kubelet, a memory limit below the use", On: bundletest.ResizedPod, Edit: func(b *bundletest.Bundle) {
			b.Pod().Status.Resize = corev1.PodResizeStatusInProgress //nolint:staticcheck // what old kubelets write
			b.Container("app").Resources.Limits[corev1.ResourceMemory] = resource.MustParse("1Mi")
		}, Want: []string{"resize-pending@ likely"}, Text: []string{`"reason":"MemoryLimitBelowUsage"`}},
		{Name: "a limit that systemd rounds is no resize", On: bundletest.ResizedPod, Edit: func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits[corev1.ResourceCPU] = resource.MustParse("145m")
			b.Status("app").Resources.Limits[corev1.ResourceCPU] = resource.MustParse("150m")
		}, Want: nil},
	}}
}
