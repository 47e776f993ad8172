package kubelet

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// nodesOf makes NUMA nodes of so many cores with one thread each.
func nodesOf(nodes int) []string {
	var rows []string
	for i := range 2 * nodes {
		rows = append(rows, fmt.Sprintf("%d,%d,%d,%d", i, i, i/2, i/2))
	}
	return rows
}

func startsFamily() bundletest.Family {
	set := func(fields map[string]any) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.SetKubeletConfig(fields) }
	}
	numa4 := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one")
	f := bundletest.Family{Name: "kubelet start", Codes: []report.Code{
		report.ReservedMemoryMismatch, report.TooManyNUMANodes, report.KubeletCheckpointInvalid, report.KubeletConfigInvalid,
	}}
	add := func(name string, on func(b *bundletest.Bundle), want string, text ...string) {
		c := bundletest.RuleCase{Name: name, On: numa4, Edit: bundletest.InOrder(bundletest.KubeletDown, on), Node: true, Text: text}
		if want != "" {
			c.Want = []string{want}
		}
		f.Cases = append(f.Cases, c)
	}
	const (
		mismatch = "reserved-memory-mismatch@ proven"
		config   = "kubelet-config-invalid@ proven"
		invalid  = "kubelet-checkpoint-invalid@ proven"
	)
	nothing := func(*bundletest.Bundle) {}
	memory := func(entries ...any) map[string]any {
		var list []any
		for i := 0; i+2 < len(entries); i += 3 {
			list = append(list, map[string]any{"numaNode": entries[i], "limits": map[string]any{entries[i+1].(string): entries[i+2]}})
		}
		return map[string]any{"reservedMemory": list}
	}
	add("as recorded", nothing, "")
	f.Cases = append(f.Cases, bundletest.RuleCase{Name: "as recorded, up", On: numa4, Node: true}, bundletest.RuleCase{Name: "the other recording", On: bundletest.ExclusivePod, Node: true})

	add("no reservedMemory", set(map[string]any{"reservedMemory": nil}), mismatch, "totals 0 of memory", "1Gi", `{"limits":{"memory":"1Gi"},"numaNode":0}`, `"outcome":"clears"`, "424Mi + evictionHard[memory.available] 600Mi = 1Gi")
	add("100 MiB too much", set(memory(0, "memory", "868Mi", 2, "memory", "256Mi")), mismatch, "1124Mi", `{"limits":{"memory":"156Mi"},"numaNode":2}`, `"outcome":"clears"`)
	add("too little on the last node", set(memory(0, "memory", "768Mi", 2, "memory", "56Mi")), mismatch, "824Mi", "memory: 968Mi")
	add("a checkpoint of the Static policy, and None", set(map[string]any{"memoryManagerPolicy": "None"}), invalid, "differs from state checkpoint policy")
	add("huge pages kept back", set(memory(0, "memory", "768Mi", 2, "memory", "256Mi", 1, "hugepages-2Mi", "8Mi")), mismatch, "8Mi of hugepages-2Mi", "reserves 0")
	huge := set(map[string]any{"systemReserved": map[string]any{"hugepages-2Mi": "8Mi"}})
	add("huge pages of the system", huge, config, "cannot reserve this resource before 1.38")
	add("huge pages of the system in 1.38", bundletest.InOrder(bundletest.WithVersion("v1.38.0"), huge), mismatch, "reservedMemory of hugepages-2Mi totals 0, but the kubelet requires 8Mi")
	add("huge pages of the system in 1.38, in reservedMemory too", bundletest.InOrder(bundletest.WithVersion("v1.38.0"), huge, set(memory(0, "memory", "768Mi", 2, "memory", "256Mi", 1, "hugepages-2Mi", "8Mi"))), invalid, "the expected machine state is different")
	add("a kubelet runs, by the same configuration", nothing, "")
	f.Cases = append(f.Cases, bundletest.RuleCase{Name: "the sums differ, and a kubelet runs with them", On: numa4, Edit: set(memory(0, "memory", "1")), Node: true, Want: []string{"reserved-memory-mismatch@ likely"}})
	add("a threshold in percent", set(map[string]any{"evictionHard": map[string]any{"memory.available": "10%"}}), mismatch, "10%")

	add("9 NUMA nodes", bundletest.InOrder(bundletest.WithLscpu(nodesOf(9)...), set(map[string]any{"memoryManagerPolicy": "None", "reservedSystemCPUs": "0", "topologyManagerPolicyOptions": nil})), "too-many-numa-nodes@ proven", "9 NUMA nodes", "max-allowable-numa-nodes: \\\"9\\\"", "unsupported on machines with more than 8 NUMA Nodes")
	add("8 NUMA nodes", bundletest.InOrder(bundletest.WithLscpu(nodesOf(8)...), set(map[string]any{"memoryManagerPolicy": "None", "reservedSystemCPUs": "0", "topologyManagerPolicyOptions": nil})), "")
	add("9 NUMA nodes, and allowed", bundletest.InOrder(bundletest.WithLscpu(nodesOf(9)...), set(map[string]any{"memoryManagerPolicy": "None", "reservedSystemCPUs": "0", "topologyManagerPolicyOptions": map[string]any{"max-allowable-numa-nodes": "9"}})), "")
	add("10 NUMA nodes, 9 allowed", bundletest.InOrder(bundletest.WithLscpu(nodesOf(10)...), set(map[string]any{"memoryManagerPolicy": "None", "reservedSystemCPUs": "0", "topologyManagerPolicyOptions": map[string]any{"max-allowable-numa-nodes": "9"}})), "too-many-numa-nodes@ proven", "allows 9")
	add("9 NUMA nodes, no Topology Manager", bundletest.InOrder(bundletest.WithLscpu(nodesOf(9)...), set(map[string]any{"memoryManagerPolicy": "None", "reservedSystemCPUs": "0", "topologyManagerPolicy": "none"})), "")
	add("less than 8 allowed", set(map[string]any{"topologyManagerPolicyOptions": map[string]any{"max-allowable-numa-nodes": "4"}}), config, "should not be less than 8")
	add("distances that nobody collected", bundletest.InOrder(bundletest.WithLscpu(nodesOf(4)...), set(map[string]any{"memoryManagerPolicy": "None", "reservedSystemCPUs": "0"})), "")

	hang := map[string]any{"memoryManagerPolicy": "None", "reservedSystemCPUs": nil, "kubeReserved": map[string]any{"cpu": "14"}, "systemReserved": nil, "topologyManagerPolicy": "none", "topologyManagerPolicyOptions": nil}
	options := func(names ...string) map[string]any {
		o := map[string]any{}
		for _, name := range names {
			o[name] = "true"
		}
		return map[string]any{"cpuManagerPolicyOptions": o}
	}
	add("reserved CPUs that are packed", bundletest.InOrder(bundletest.WithLscpu(bundletest.UnevenNodes()...), set(hang), set(options("full-pcpus-only"))), "")

	add("options that exclude each other", set(options("full-pcpus-only", "distribute-cpus-across-cores")), config, "Alpha-level Options not enabled")
	add("options that exclude each other, and are allowed", bundletest.InOrder(set(options("full-pcpus-only", "distribute-cpus-across-cores")), set(map[string]any{"featureGates": map[string]bool{"CPUManagerPolicyAlphaOptions": true}})), config, "can not be used at the same time")
	add("a misspelt option", set(options("full-cpus-only")), config, `unknown CPU Manager Policy option: \"full-cpus-only\"`)
	add("a value that is no bool", set(map[string]any{"cpuManagerPolicyOptions": map[string]any{"full-pcpus-only": "yes"}}), config, "bad value for option")
	add("align-by-socket with single-numa-node", bundletest.InOrder(set(options("align-by-socket")), set(map[string]any{"featureGates": map[string]bool{"CPUManagerPolicyAlphaOptions": true}, "topologyManagerPolicy": "single-numa-node", "topologyManagerPolicyOptions": nil})), config, "Topolgy manager single-numa-node policy is incompatible")
	add("options without the static policy", func(b *bundletest.Bundle) {
		b.SetKubeletConfig(map[string]any{"cpuManagerPolicy": "none"})
		b.Files[b.Root("var/lib/kubelet/cpu_manager_state")] = `{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`
	}, config, "unsupported options")
	add("no CPU reserved", set(map[string]any{"reservedSystemCPUs": nil, "kubeReserved": map[string]any{"memory": "424Mi"}, "systemReserved": nil}), config, "unable to determine reserved CPU resources for static policy")
	add("reserved CPUs that are not there", set(map[string]any{"reservedSystemCPUs": "0,8"}), config, "reserved-cpus: 0,8 is not a subset of online-cpus: 0-7")
	add("a NUMA node that is not there", set(memory(0, "memory", "768Mi", 7, "memory", "256Mi")), config, "references a NUMA node 7 that does not exist")
	add("reservedMemory of 0", set(memory(0, "memory", "0", 2, "memory", "1Gi")), config, "reserved memory may not be zero")
	add("reservedMemory twice", set(memory(0, "memory", "512Mi", 0, "memory", "512Mi")), config, "duplicate value")
	add("an amount that is none", set(map[string]any{"kubeReserved": map[string]any{"cpu": "1", "memory": "1 GB"}}), config, "--kube-reserved value failed to parse")
	add("a threshold that is none", set(map[string]any{"evictionHard": map[string]any{"memory.availible": "100Mi"}}), config, "unsupported eviction signal")
	add("a list of CPUs that is none", set(map[string]any{"reservedSystemCPUs": "0-"}), "kubelet-config-invalid@ proven", "reservedSystemCPUs")
	add("an unknown policy", set(map[string]any{"topologyManagerPolicy": "Restricted"}), config, "must be one of")
	f.Cases = append(f.Cases, bundletest.RuleCase{Name: "a policy of Windows, and another than before", On: numa4, Edit: bundletest.InOrder(bundletest.KubeletDown, set(map[string]any{"memoryManagerPolicy": "BestEffort"})), Node: true, Want: []string{config, invalid}, Text: []string{"is not available for platform"}})
	add("a gate that is locked", set(map[string]any{"featureGates": map[string]bool{"DisableCPUQuotaWithExclusiveCPUs": false}}), config, "feature is locked to true")
	add("that gate in 1.36", bundletest.InOrder(bundletest.WithVersion("v1.36.3"), set(map[string]any{"featureGates": map[string]bool{"DisableCPUQuotaWithExclusiveCPUs": false}})), "")
	add("a gate that is gone", set(map[string]any{"featureGates": map[string]bool{"MemoryManager": true}}), config, "unrecognized feature gate: MemoryManager")
	add("a gate that another needs", set(map[string]any{"featureGates": map[string]bool{"PodLevelResources": false, "PodLevelResourceManagers": true, "InPlacePodLevelResourcesVerticalScaling": false, "PodLevelResourcesFixDefaulting": false, "PodLevelResourcesFixKubeletQOSClass": false}}), config, "depends on features that are disabled: [PodLevelResources]")

	cpus := func(text string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Files[b.Root("var/lib/kubelet/cpu_manager_state")] = text }
	}
	add("CPUs of a smaller machine", cpus(`{"policyName":"static","defaultCpuSet":"0-5"}`), invalid, "current set of available CPUs", "0-7 − 0-5 = 6-7")
	f.Cases = append(f.Cases, bundletest.RuleCase{Name: "CPUs of a smaller machine, and a kubelet runs", On: numa4, Edit: cpus(`{"policyName":"static","defaultCpuSet":"0-5"}`), Node: true, Want: []string{"kubelet-checkpoint-invalid@ likely"}})
	add("CPUs of a larger machine", cpus(`{"policyName":"static","defaultCpuSet":"0-15"}`), invalid, "0-15 − 0-7 = 8-15")
	add("a reserved CPU that is given away", cpus(`{"policyName":"static","defaultCpuSet":"0-3,5-7","entries":{"u":{"c":"4"}}}`), invalid, "not all reserved cpus")
	add("reserved CPUs in the pool, strict", bundletest.InOrder(cpus(`{"policyName":"static","defaultCpuSet":"0-7"}`), set(options("strict-cpu-reservation"))), invalid, "some of strictly reserved cpus")
	add("a set that is in the pool as well", cpus(`{"policyName":"static","defaultCpuSet":"0-7","entries":{"u":{"c":"2-3"}}}`), invalid, "overlaps with default cpuset")
	add("an empty pool beside assignments", cpus(`{"policyName":"static","defaultCpuSet":"","entries":{"u":{"c":"0-7"}}}`), invalid, "default cpuset cannot be empty")
	add("entries by container id", cpus(`{"policyName":"static","defaultCpuSet":"0-3,5-7","entries":{"0123456789abcdef":"4"}}`), invalid, "before 1.18")
	add("other reservations, the same sum", set(memory(0, "memory", "512Mi", 1, "memory", "512Mi")), invalid, "the expected machine state is different from the real one", "reservedMemory is now 536870912 bytes")
	add("more memory than before", func(b *bundletest.Bundle) {
		file := b.Root("sys/devices/system/node/node3/meminfo")
		b.Files[file] = "Node 3 MemTotal:        2097152 kB\n"
	}, invalid, "has 2147483648 bytes")
	add("memory that nobody collected", func(b *bundletest.Bundle) {
		for i := range 4 {
			b.Forget(b.Root(fmt.Sprintf("sys/devices/system/node/node%d/meminfo", i)))
			b.Forget(b.Root(fmt.Sprintf("sys/devices/system/node/node%d/hugepages", i)))
		}
	}, "")
	f.Cases = append(f.Cases,
		bundletest.RuleCase{Name: "no reservedMemory, asked about a pod", On: numa4, Edit: bundletest.InOrder(bundletest.KubeletDown, set(map[string]any{"reservedMemory": nil})), Want: []string{mismatch}},
		bundletest.RuleCase{Name: "no reservedMemory, asked about a pod whose kubelet runs", On: numa4, Edit: set(map[string]any{"reservedMemory": nil}), Want: nil},
		bundletest.RuleCase{Name: "prefer-closest-numa-nodes, and ids without", Node: true, On: bundletest.SparseNUMA("0", "1"), Want: nil})
	add("1.36 reads what 1.37 wrote", bundletest.WithVersion("v1.36.3"), "")
	return f
}
