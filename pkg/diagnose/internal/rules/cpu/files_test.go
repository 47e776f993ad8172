package cpu

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// cpuLimit makes container app's CPU limit another one, in spec and status.
func withCPULimit(b *bundletest.Bundle, limit string) {
	b.Container("app").Resources.Limits[corev1.ResourceCPU] = bundletest.Amounts("cpu", limit)[corev1.ResourceCPU]
	b.Status("app").Resources.Limits[corev1.ResourceCPU] = bundletest.Amounts("cpu", limit)[corev1.ResourceCPU]
}

// quotas makes the limit 125m, and cpu.max of the container and of the pod's
// group what is given.
func withQuotas(app, pod string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		withCPULimit(b, "125m")
		b.Put("app", "cpu.max", app)
		b.Put(bundletest.PodGroup, "cpu.max", pod)
	}
}

func cpuFilesFamily() bundletest.Family {
	app := "cpu-files-differ-from-spec@app proven"
	pod := "cpu-files-differ-from-spec@ proven"
	period := func(quota string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"cpuCFSQuotaPeriod": "50ms"})
			b.Put("app", "cpu.max", quota)
			b.Put(bundletest.PodGroup, "cpu.max", quota)
		}
	}
	return bundletest.Family{Name: "CPU files", Codes: []report.Code{report.CPUFilesDifferFromSpec, report.CPUWeightFormulasDiffer}, Cases: []bundletest.RuleCase{
		{Name: "as recorded", On: bundletest.ThrottledPod, Want: nil},
		{Name: "125m rounded up to 1%", On: bundletest.ThrottledPod, Edit: withQuotas("13000 100000", "13000 100000"), Want: nil},
		{Name: "125m exact", On: bundletest.ThrottledPod, Edit: withQuotas("12500 100000", "12500 100000"), Want: nil},
		{Name: "125m rounded in one group, exact in the other", On: bundletest.ThrottledPod, Edit: withQuotas("13000 100000", "12500 100000"), Want: nil},
		{Name: "125m rounded down", On: bundletest.ThrottledPod, Edit: withQuotas("12000 100000", "13000 100000"), Want: []string{app},
			Has: details{Values: []string{"12000 100000", "13000", "12500"}}},
		{Name: "another quota on the pod", On: bundletest.ThrottledPod, Edit: withQuotas("13000 100000", "12000 100000"), Want: []string{pod}},
		{Name: "no quota at all", On: bundletest.ThrottledPod, Edit: withQuotas("max 100000", "max 100000"), Want: []string{app, pod}},
		{Name: "kubelet 1.34, exact", On: bundletest.ThrottledPod, Edit: bundletest.WithKubelet("v1.34.4", withQuotas("13000 100000", "12500 100000")), Want: nil},
		{Name: "kubelet 1.34, rounded by systemd", On: bundletest.ThrottledPod, Edit: bundletest.WithKubelet("v1.34.4", withQuotas("13000 100000", "13000 100000")), Want: nil},
		{Name: "kubelet 1.34, rounded down", On: bundletest.ThrottledPod, Edit: bundletest.WithKubelet("v1.34.4", withQuotas("13000 100000", "12000 100000")), Want: []string{pod}},
		{Name: "driver cgroupfs, exact", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			withQuotas("12500 100000", "12500 100000")(b)
			b.UseCgroupfs()
		}, Want: nil},
		{Name: "driver cgroupfs, which does not round", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			withQuotas("13000 100000", "12500 100000")(b)
			b.UseCgroupfs()
		}, Want: []string{app}},
		{Name: "5m acts as 10m", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			withCPULimit(b, "5m")
			b.Put("app", "cpu.max", "1000 100000")
			b.Put(bundletest.PodGroup, "cpu.max", "1000 100000")
		}, Want: nil},
		{Name: "cpuCFSQuota is false", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"cpuCFSQuota": false})
			b.Put("app", "cpu.max", "max 100000")
			b.Put(bundletest.PodGroup, "cpu.max", "max 100000")
		}, Want: nil},
		{Name: "cpuCFSQuota is false, the pod has a quota", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"cpuCFSQuota": false}) }, Want: []string{app, pod}},
		{Name: "a period of 50 ms", On: bundletest.ThrottledPod, Edit: period("2500 50000"), Want: nil},
		{Name: "a period of 50 ms, and files of 100 ms", On: bundletest.ThrottledPod, Edit: period("5000 100000"), Want: []string{app, pod}},
		{Name: "a period of 50 ms that only the files tell of", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			period("2500 50000")(b)
			b.Forget("nodes/smt2/configz.json")
		}, Loose: true, Not: []string{app, pod}},
		{Name: "the runtime's period where the container has no limit", On: bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "nolimit"), Edit: func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"cpuCFSQuotaPeriod": "50ms"})
			b.Put("app", "cpu.max", "max 50000")
		}, Want: nil},
		{Name: "a quota where the container has no limit", On: bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "nolimit"), Edit: func(b *bundletest.Bundle) { b.Put("app", "cpu.max", "100000 100000") }, Want: []string{app}},
		{Name: "a quota where the pod has no limit", On: bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "nolimit"), Edit: func(b *bundletest.Bundle) { b.Put(bundletest.PodGroup, "cpu.max", "100000 100000") }, Want: []string{pod}},
		{Name: "a resize that has come through", On: bundletest.ResizedPod, Want: nil},
		{Name: "a resize that the runtime has not seen", On: bundletest.ResizedPod, Edit: func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits[corev1.ResourceCPU] = bundletest.Amounts("cpu", "300m")[corev1.ResourceCPU]
		}, Want: nil},
		{Name: "a resize half done", On: bundletest.ResizedPod, Edit: func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits[corev1.ResourceCPU] = bundletest.Amounts("cpu", "300m")[corev1.ResourceCPU]
			b.Put(bundletest.PodGroup, "cpu.max", "30000 100000")
		}, Want: nil},
		{Name: "neither the old limit nor the new one", On: bundletest.ResizedPod, Edit: func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits[corev1.ResourceCPU] = bundletest.Amounts("cpu", "300m")[corev1.ResourceCPU]
			b.Put("app", "cpu.max", "20000 100000")
		}, Want: []string{app}},
		{Name: "a request whose resize was admitted and not done", On: bundletest.ResizedPod, Edit: func(b *bundletest.Bundle) {
			for _, l := range []corev1.ResourceList{b.Container("app").Resources.Requests, b.Status("app").AllocatedResources} {
				l[corev1.ResourceCPU] = bundletest.Amounts("cpu", "100m")[corev1.ResourceCPU]
			}
			b.Status("app").Resources.Requests[corev1.ResourceCPU] = bundletest.Amounts("cpu", "50m")[corev1.ResourceCPU]
		}, Want: nil},
		{Name: "exclusive CPUs, no quota", On: bundletest.ExclusivePod, Want: nil},
		{Name: "exclusive CPUs with the quota of their limit", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.max", "200000 100000")
			b.Put(bundletest.PodGroup, "cpu.max", "200000 100000")
		}, Want: nil},
		{Name: "exclusive CPUs with another quota", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { b.Put("app", "cpu.max", "150000 100000") }, Want: []string{app}},
		{Name: "exclusive CPUs, the checkpoint not collected", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { b.Forget(b.Root("var/lib/kubelet/cpu_manager_state")) }, Loose: true, Not: []string{app, pod}},
		{Name: "the weight of the linear formula", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "cpu.weight", "1") }, Want: nil},
		{Name: "the weight of neither formula", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "cpu.weight", "7") }, Want: []string{app},
			Has: details{Values: []string{"4", "1"}}, Wording: bundletest.InSummary},
		{Name: "the quadratic weight on the pod's group", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put(bundletest.PodGroup, "cpu.weight", "4") }, Want: []string{pod}},
		{Name: "text of no meaning", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.max", "5000")
			b.Put(bundletest.PodGroup, "cpu.weight", "\x00\x1b[31m")
		}, Want: nil},
		{Name: "an empty file", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "cpu.max", "") }, Want: nil},

		{Name: "one container by the linear formula, one by the quadratic", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "cpu.weight", "12") },
			Want: []string{"cpu-weight-formulas-differ@ proven"}, Edits: []string{"Pod shop/sidecar-2 create"}, Wording: bundletest.InSummary},
		{Name: "all by the quadratic formula", On: bundletest.SidecarPod, Want: nil},
		{Name: "all by the linear formula", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.weight", "12")
			b.Put("proxy", "cpu.weight", "4")
		}, Want: nil},
		{Name: "one by the quadratic formula, one whose weight is the same by both", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			b.Container("proxy").Resources.Requests[corev1.ResourceCPU] = bundletest.Amounts("cpu", "2m")[corev1.ResourceCPU]
			b.Put("proxy", "cpu.weight", "1")
		}, Want: nil},
		{Name: "one by the quadratic formula, one by none", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "cpu.weight", "33") }, Want: []string{app}},
		{Name: "one by the linear formula, the other's not known", On: bundletest.SidecarPod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "cpu.weight", "12")
			b.Put("proxy", "cpu.weight", "")
		}, Want: nil},
	}}
}
