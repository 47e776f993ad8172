package kubelet

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func machinesFamily() bundletest.Family {
	return bundletest.Family{Name: "machines", Codes: []report.Code{report.ReservedSplitsCore, report.UnevenCoreAverages}, Cases: []bundletest.RuleCase{
		{Name: "half a core reserved", Node: true, On: bundletest.OnMachine(bundletest.DistantThreads(8), bundletest.WithOptions("full-pcpus-only"), "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")),
			Want: []string{"reserved-splits-core@ proven"}, Text: []string{"8 CPUs − 2 of the cores with a reserved CPU (0,4) = 6", "The reserved CPU 0 splits a core: its sibling 4"}},
		{Name: "a whole core reserved", Node: true, On: bundletest.OnMachine(bundletest.DistantThreads(8), map[string]any{"reservedSystemCPUs": "0,4", "cpuManagerPolicyOptions": map[string]string{"full-pcpus-only": "true"}}, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")), Want: nil},
		{Name: "half a core reserved, single CPUs can be pinned", Node: true, On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")), Want: nil},
		{Name: "half a core reserved by the kubelet's own choice", Node: true, On: bundletest.OnMachine(bundletest.DistantThreads(8), map[string]any{"reservedSystemCPUs": "", "kubeReserved": map[string]string{"cpu": "500m"},
			"cpuManagerPolicyOptions": map[string]string{"full-pcpus-only": "true"}}, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")),
			Want: []string{"reserved-splits-core@ proven"}, Text: []string{"picks by topology: 0", "500m"}},
		{Name: "cores of unlike size", Node: true, On: bundletest.OnMachine(bundletest.Hybrid(), nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")),
			Want: []string{"uneven-core-averages@ proven"}, Text: []string{"⌊8 CPUs / 6 cores⌋ = 1", "as soon as one thread", "2 CPUs would get 0-1", "CPU 0, which the node reserves", "Upgrade the kubelet to 1.38"}},
		{Name: "cores of unlike size, and the next pod gets CPUs of another", Node: true, On: bundletest.OnMachine(bundletest.Hybrid(), map[string]any{"reservedSystemCPUs": "7"}, "1-3,5-7", bundletest.CPUAssignments("a app 0", "b app 4"), bundletest.GuaranteedPod("a", 1, "1"), bundletest.GuaranteedPod("b", 1, "1")),
			Want: []string{"uneven-core-averages@ proven"}, Text: []string{"CPU 0, which other pods hold"}},
		{Name: "cores of unlike size, 1.38", Node: true, On: bundletest.OnMachine(bundletest.Hybrid(), nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")), Edit: bundletest.WithVersion("v1.38.0"), Want: nil},
		{Name: "given out twice before the upgrade to 1.38", Node: true, On: bundletest.OnMachine(bundletest.Hybrid(), nil, "2-7", bundletest.CPUAssignments("a app 0-1"), bundletest.GuaranteedPod("a", 1, "2")), Edit: bundletest.WithVersion("v1.38.0"),
			Want: []string{"uneven-core-averages@ proven"}, Text: []string{"before 1.38 assumed", `"reason":"CPUsAssignedTwice"`, "CPU 0 is assigned"}, Lacks: []string{"upgrade the kubelet"}},
		{Name: "CPUs that a refused pod has left", Node: true, On: bundletest.OnMachine(bundletest.Hybrid(), map[string]any{"featureGates": map[string]bool{"PodLevelResourceManagers": true}}, "", nil, bundletest.GuaranteedPod("a", 1, "500m")),
			Edit: func(b *bundletest.Bundle) {
				b.Files[b.Root("var/lib/kubelet/cpu_manager_state")] = `{"policyName":"static","defaultCpuSet":"0-3,6-7","podEntries":{"gone":{"cpuSet":"4-5"}}}`
			},
			Want: []string{"uneven-core-averages@ proven"}, Text: []string{`"reason":"CPUsLeaked"`, "CPUs 4-5", "allocated to gone"}},
		{Name: "cores of unlike size, and it has happened", Node: true, On: bundletest.OnMachine(bundletest.Hybrid(), nil, "2-7", bundletest.CPUAssignments("a app 0-1"), bundletest.GuaranteedPod("a", 1, "2")),
			Want: []string{"uneven-core-averages@ proven"}, Text: []string{`"reason":"CPUsAssignedTwice"`, "CPU 0 is assigned"}},
		{Name: "cores of unlike size under policy none", Node: true, On: bundletest.OnMachine(bundletest.Hybrid(), map[string]any{"cpuManagerPolicy": "none"}, "", nil, bundletest.GuaranteedPod("a", 1, "500m")), Want: nil},
	}}
}
