package memory

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func memoryFilesFamily() bundletest.Family {
	app := "memory-files-differ-from-spec@app proven"
	pod := "memory-files-differ-from-spec@ proven"
	decimal := func(limit, shown string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits[corev1.ResourceMemory] = bundletest.Amounts("memory", limit)[corev1.ResourceMemory]
			b.Status("app").Resources.Limits[corev1.ResourceMemory] = bundletest.Amounts("memory", limit)[corev1.ResourceMemory]
			b.Put("app", "memory.max", shown)
			b.Put(bundletest.PodGroup, "memory.max", shown)
		}
	}
	hugePages := func(container, pod string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			for _, list := range []corev1.ResourceList{b.Container("app").Resources.Requests, b.Container("app").Resources.Limits} {
				list["hugepages-2Mi"] = resource.MustParse("256Mi")
			}
			b.Put("app", "hugetlb.2MB.max", container)
			b.Put(bundletest.PodGroup, "hugetlb.2MB.max", pod)
		}
	}
	return bundletest.Family{Name: "memory files", Codes: []report.Code{report.MemoryFilesDifferFromSpec}, Cases: []bundletest.RuleCase{
		{Name: "as recorded", On: bundletest.ThrottledPod, Want: nil},
		{Name: "fewer huge pages than asked for", On: bundletest.ThrottledPod, Edit: hugePages("134217728", "0"), Loose: true, Want: []string{app, pod},
			Has: details{Values: []string{"hugetlb.2MB.max", "268435456"}}},
		{Name: "huge pages as asked for, or without a limit", On: bundletest.ThrottledPod, Edit: hugePages("max", "268435456"), Loose: true, Not: []string{app, pod}},
		{Name: "more of them", On: bundletest.ThrottledPod, Edit: hugePages("268435456", "536870912"), Want: []string{pod},
			HasNot: details{Severities: []report.Severity{report.Warning}}},
		{Name: "swapped out without a limit", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.SetSwap("app", "max", 4096, 1<<30) }, Loose: true, Want: []string{app},
			Has: details{Values: []string{"memory.swap.max"}}},
		{Name: "swapped out without a limit, as of Docker", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.SetSwap("app", "max", 4096, 1<<30)
			b.Object().Status.NodeInfo.ContainerRuntimeVersion = "docker://26.0.0"
		}, Loose: true, Want: []string{app}, Has: details{Values: []string{"cri-dockerd", "containerd CRI-O"}}},
		{Name: "no limit of swap, and its usage was not read", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.SetSwap("app", "max", 0, 1<<30)
			b.Drop("app", "memory.swap.current")
		}, Loose: true, Want: []string{app}, Has: details{Severities: []report.Severity{report.Warning}}},
		{Name: "no limit of swap, and none used", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.SetSwap("app", "max", 0, 1<<30) }, Want: []string{app},
			HasNot: details{Severities: []report.Severity{report.Warning}}},
		{Name: "barred from swap before the kubelet allowed it", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"memorySwap": map[string]any{"swapBehavior": "LimitedSwap"}})
			b.SetSwap("app", "0", 4096, 1<<30)
		}, Loose: true, Not: []string{app}},
		{Name: "another limit", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "memory.max", "134217728") }, Want: []string{app},
			Has: details{Values: []string{"134217728", "67108864"}}},
		{Name: "no limit on the pod", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put(bundletest.PodGroup, "memory.max", "max") }, Want: []string{pod}},
		{Name: "460M down to a page", On: bundletest.ThrottledPod, Edit: decimal("460M", "459997184"), Want: nil},
		{Name: "460M to the byte, as no kernel shows it", On: bundletest.ThrottledPod, Edit: decimal("460M", "460000000"), Want: []string{app, pod}},
		{Name: "100M down to a page of 64Ki", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			decimal("100M", "99942400")(b)
			b.Object().Status.NodeInfo.Architecture = "arm64"
		}, Loose: true, Not: []string{app, pod}},
		{Name: "a resize that the runtime has not seen", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits[corev1.ResourceMemory] = bundletest.Amounts("memory", "128Mi")[corev1.ResourceMemory]
		}, Want: nil},
		{Name: "memory.low by hand", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "memory.low", "1048576") }, Want: []string{app}},
		{Name: "memory.low by tiered reservation", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"memoryReservationPolicy": "TieredReservation"})
			b.Put("app", "memory.low", "33554432")
			b.Put(bundletest.PodGroup, "memory.low", "33554432")
		}, Want: nil},
		{Name: "memory.oom.group off by hand", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "memory.oom.group", "0") }, Want: []string{app}},
		{Name: "memory.oom.group off by singleProcessOOMKill", On: bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "child-oom"), Want: nil},
		{Name: "text of no meaning", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "memory.max", strings.Repeat("9", 40)) }, Want: nil},
		{Name: "a pod that has ended", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Pod().Status.Phase = corev1.PodSucceeded
			b.Put("app", "memory.max", "134217728")
		}, Want: nil},
	}}
}

func hugePagesFamily() bundletest.Family {
	refused := func(times string, code int32) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Put(bundletest.PodGroup, "hugetlb.2MB.max", "0")
			b.Put(bundletest.PodGroup, "hugetlb.2MB.events", "max "+times)
			b.Status("app").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: code, Reason: "Error", FinishedAt: metav1.NewTime(bundletest.Captured)}
		}
	}
	return bundletest.Family{Name: "huge pages", Codes: []report.Code{report.HugePagesRefused, report.MemoryHealthy}, Cases: []bundletest.RuleCase{
		{Name: "SIGBUS", On: bundletest.ThrottledPod, Edit: refused("10", 135), Want: []string{"huge-pages-refused@app proven"},
			Has: details{Values: []string{"10"}, Parts: []string{"limits.hugepages-2Mi"}}},
		{Name: "a child got it", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(refused("10", 1), func(b *bundletest.Bundle) {
			b.Object().Status.Capacity["hugepages-2Mi"] = resource.MustParse("1Gi")
		}), Want: []string{"huge-pages-refused@app likely"}, Has: details{Values: []string{"1"}}, Wording: bundletest.InSummary},
		{Name: "an exit code on a node without huge pages", On: bundletest.ThrottledPod, Edit: refused("10", 1), Loose: true, Not: []string{"huge-pages-refused@app likely"}},
		{Name: "with a limit of its own", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			refused("10", 135)(b)
			b.Put(bundletest.PodGroup, "hugetlb.2MB.max", "67108864")
			b.Container("app").Resources.Limits["hugepages-2Mi"] = resource.MustParse("64Mi")
		}, Want: []string{"huge-pages-refused@app proven"}, Edits: []string{"limits.hugepages-2Mi=128Mi", "requests.hugepages-2Mi=128Mi"},
			Has: details{Values: []string{"limits.hugepages-2Mi 128Mi"}}},
		{Name: "SIGBUS, and no page refused", On: bundletest.ThrottledPod, Edit: refused("0", 135), Want: []string{"memory-healthy@ proven"}},
		{Name: "refused, and it lived on", On: bundletest.ThrottledPod, Edit: refused("10", 0), Want: []string{"memory-healthy@ proven"}},
	}}
}
