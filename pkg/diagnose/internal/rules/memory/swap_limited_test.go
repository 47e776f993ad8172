package memory

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func swapFamily() bundletest.Family {
	limited := "swap-limited@app proven"
	// 67108864 / 6230904832 × 2147483648, request of the node's memory.
	given := func(b *bundletest.Bundle) {
		b.SetKubeletConfig(map[string]any{"memorySwap": map[string]any{"swapBehavior": "LimitedSwap"}})
		b.SetSwap("app", "23126016", 4<<20, 2<<30)
	}
	return bundletest.Family{Name: "swap", Codes: []report.Code{report.SwapLimited}, Cases: []bundletest.RuleCase{
		{Name: "in proportion to the request", On: bundletest.CachePod, Edit: given, Want: []string{limited},
			Has: details{Values: []string{"23126016", "67108864 6230904832 2147483648", "4Mi"}}},
		{Name: "the limit of swap met", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) {
			given(b)
			b.Put("app", "memory.swap.events", "high 0\nmax 17\nfail 17")
		}, Want: []string{limited}, Has: details{Values: []string{"17"}}},
		{Name: "NoSwap", On: bundletest.CachePod, Want: nil},
		{Name: "LimitedSwap, but its request is its limit", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) {
			given(b)
			b.Container("app").Resources.Requests[corev1.ResourceMemory] = resource.MustParse("128Mi")
			b.Status("app").AllocatedResources[corev1.ResourceMemory] = resource.MustParse("128Mi")
			b.Status("app").Resources.Requests[corev1.ResourceMemory] = resource.MustParse("128Mi")
			b.Put("app", "memory.swap.max", "0")
		}, Want: nil},
		{Name: "a container older than the setting", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) {
			given(b)
			b.Put("app", "memory.swap.max", "0")
		}, Want: []string{"swap-limited@app likely"}, Has: details{Values: []string{"23126016", "67108864"}}},
		{Name: "the node's swap not known", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) {
			given(b)
			delete(b.Files, b.Root("proc/meminfo"))
		}, Want: []string{"swap-limited@app likely"}},
		{Name: "a limit of swap where the kubelet gives none", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) { b.SetSwap("app", "23126016", 0, 2<<30) }, Want: []string{"swap-limited@app likely"}},
		{Name: "no limit of swap at all", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) { b.SetSwap("app", "max", 0, 2<<30) }, Want: nil},
		{Name: "no swap controller", On: bundletest.CachePod, Edit: func(b *bundletest.Bundle) { b.Drop("app", "memory.swap.max") }, Want: nil},
	}}
}
