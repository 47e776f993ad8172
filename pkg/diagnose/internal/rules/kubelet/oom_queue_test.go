package kubelet

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func reservedFamily() bundletest.Family {
	const file = "var/lib/kubelet/cpu_manager_state"
	noChecksum := func(set, strict, entries string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"cpuManagerPolicyOptions": map[string]string{"strict-cpu-reservation": strict}})
			b.Files[b.Root(file)] = `{"policyName":"static","defaultCpuSet":"` + set + `","entries":` + entries + `,"checksum":0}`
		}
	}
	here := "reserved-cpus-in-shared-pool@ proven"
	inApp := "reserved-cpus-in-shared-pool@app proven"
	return bundletest.Family{Name: "reserved CPUs", Codes: []report.Code{report.ReservedInSharedPool}, Cases: []bundletest.RuleCase{
		{Name: "on the node's report", On: bundletest.ThrottledPod, Node: true, Want: []string{here}, Text: []string{"The reserved CPUs 0-1 are part of the shared pool 0-1,6-7", `"value":"not set"`}},
		{Name: "half of the pool is not most of it", On: bundletest.ThrottledPod, Want: nil},
		{Name: "most of the pool", On: bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "throttled"), Want: []string{inApp}, Text: []string{"of which 0,4 are reserved", "only 1 CPU (5)"}},
		{Name: "a container with CPUs of its own", On: bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one"), Want: nil},
		{Name: "several containers that share", On: bundletest.TwoAppPod, Want: []string{here}, Text: []string{"Containers a and b run"}},
		{Name: "a pod that was refused", On: bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "four"), Want: nil},
		{Name: "strict reservation", On: bundletest.ThrottledPod, Node: true, Edit: noChecksum("6-7", "true", `{"x":{"c":"2-5"}}`), Want: nil},
		{Name: "strict reservation, and the pool has them all the same", On: bundletest.ThrottledPod, Node: true, Edit: noChecksum("0-1,6-7", "true", `{"x":{"c":"2-5"}}`), Want: nil},
		{Name: "CPUs that the machine does not have", On: bundletest.ThrottledPod, Node: true, Edit: noChecksum("0-1,6-15", "false", `{"x":{"c":"2-5"}}`), Want: nil},
		{Name: "the pool overlaps with an entry", On: bundletest.ThrottledPod, Node: true, Edit: noChecksum("0-2,6-7", "false", `{"x":{"c":"2-5"}}`), Want: nil},
		{Name: "a reserved CPU is missing from the pool", On: bundletest.ThrottledPod, Node: true, Edit: noChecksum("0,6-7", "false", `{"x":{"c":"1-5"}}`), Want: nil},
		{Name: "policy none, the checkpoint says static", On: bundletest.ThrottledPod, Node: true, Edit: func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "none"}) }, Want: nil},
		{Name: "what an empty pool means", On: bundletest.ThrottledPod, Node: true, Want: []string{here}, Text: []string{"no cpuset", "default cpuset cannot be empty"}},
		{Name: "a pool of nothing else", On: bundletest.ThrottledPod, Node: true, Edit: noChecksum("0-1", "false", `{"x":{"c":"2-7"}}`), Want: []string{here}, Text: []string{"and on no others", "would be empty", `"value":"false"`}},
		{Name: "no explicit reservation", On: bundletest.ThrottledPod, Node: true, Edit: func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"reservedSystemCPUs": nil}) }, Want: nil},
		{Name: "one reserved CPU", On: bundletest.ThrottledPod, Node: true, Edit: func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"reservedSystemCPUs": "0"}) }, Want: []string{here}, Text: []string{"The reserved CPU 0 is part of the shared pool", "run on it alongside"}},
		{Name: "policy none", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.WithPolicyNone, Want: nil},
		{Name: "no checkpoint", On: bundletest.ThrottledPod, Node: true, Edit: func(b *bundletest.Bundle) { b.ForgetKnown(b.Root(file)) }, Want: nil},
	}}
}
