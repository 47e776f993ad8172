package placement

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// withInit gives a pod an init container that is done.
func withInit(p corev1.Pod, cpus string) corev1.Pod {
	r := corev1.ResourceRequirements{Requests: bundletest.Amounts("cpu", cpus, "memory", "64Mi"), Limits: bundletest.Amounts("cpu", cpus, "memory", "64Mi")}
	p.Spec.InitContainers = []corev1.Container{{Name: "init", Resources: r}}
	p.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "init", State: corev1.ContainerState{
		Terminated: &corev1.ContainerStateTerminated{Reason: "Completed", StartedAt: *p.Status.StartTime, FinishedAt: *p.Status.StartTime}}}}
	return p
}

// twoApps adds an app container b that asks for so many CPUs.
func twoApps(p corev1.Pod, cpus string) corev1.Pod {
	r := corev1.ResourceRequirements{Requests: bundletest.Amounts("cpu", cpus, "memory", "64Mi"), Limits: bundletest.Amounts("cpu", cpus, "memory", "64Mi")}
	p.Spec.Containers = append(p.Spec.Containers, corev1.Container{Name: "b", Resources: r})
	return p
}

func setsFamily() bundletest.Family {
	two := bundletest.AdjacentThreads(8, 2, 4, 4)
	withGPU := func(node int) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Files["nodes/n1/podresources.json"] = fmt.Sprintf(`{"list":{"pod_resources":[{"name":"a","namespace":"ns","containers":[{"name":"app",
				"devices":[{"resource_name":"x.com/gpu","device_ids":["g7"],"topology":{"nodes":[{"ID":%d}]}}]}]}]}}`, node)
		}
	}
	bothGPUs := func(b *bundletest.Bundle) {
		withGPU(0)(b)
		b.Files["nodes/n1/podresources.json"] = strings.Replace(b.Files["nodes/n1/podresources.json"], `"devices":[`, `"devices":[{"resource_name":"x.com/gpu","device_ids":["g8"],"topology":{"nodes":[{"ID":1}]}},`, 1)
	}
	booked := func(nodes string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Files[b.Root("var/lib/kubelet/memory_manager_state")] = `{"policyName":"Static","machineState":{},"entries":{"a":{"app":[{"numaAffinity":` + nodes + `,"type":"memory","size":67108864}]}}}`
		}
	}
	// beyond books 64Mi over two nodes, of which that of the CPUs has so much.
	beyond := func(near string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Files[b.Root("var/lib/kubelet/memory_manager_state")] = `{"policyName":"Static","machineState":{"1":{"numberOfAssignments":1,"memoryMap":{"memory":{"total":` + near +
				`,"systemReserved":0,"allocatable":` + near + `,"reserved":0,"free":0}},"cells":[0,1]}},"entries":{"a":{"app":[{"numaAffinity":[0,1],"type":"memory","size":67108864}]}}}`
		}
	}
	isolated := func(cpus string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Files[b.Root("sys/devices/system/cpu/isolated")] = cpus + "\n" }
	}
	return bundletest.Family{Name: "sets", Codes: []report.Code{report.SMTSiblingShared, report.IsolatedCPUsInSet, report.NUMASplit, report.UncoreCacheSplit,
		report.NUMAAligned, report.DeviceNUMAMismatch, report.MemoryRemote, report.InitContainerHoldsCPUs}, Cases: []bundletest.RuleCase{
		{Name: "a helper with a CPU of its own", On: bundletest.OnMachine(two, nil, "0,6-7", bundletest.CPUAssignments("a app 2-5", "a b 1"), twoApps(bundletest.GuaranteedPod("a", 1, "4"), "1")), Want: []string{"numa-split@app proven", "numa-aligned@b proven", "smt-sibling-shared@b proven"},
			Text: []string{"container b has exclusive CPU 1;", "fractional request"}},
		{Name: "a core on one node", On: bundletest.OnMachine(two, nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), Want: []string{"numa-aligned@app proven"}, Text: []string{"node 0"}},
		{Name: "one thread, the pool has the other", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,2-7", bundletest.CPUAssignments("a app 1"), bundletest.GuaranteedPod("a", 1, "1")),
			Want: []string{"smt-sibling-shared@app proven"}, Text: []string{"exclusive CPU 1", "(5)", "the shared pool (on 5)"}},
		{Name: "one thread, another pod has the other", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,2-4,6-7", bundletest.CPUAssignments("a app 1", "b app 5"), bundletest.GuaranteedPod("a", 1, "1"), bundletest.GuaranteedPod("b", 2, "1")),
			Want: []string{"smt-sibling-shared@app proven"}, Text: []string{"container app of pod ns/b (on 5)"}},
		{Name: "whole cores far apart in number", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,2-4,6-7", bundletest.CPUAssignments("a app 1,5"), bundletest.GuaranteedPod("a", 1, "2")), Want: nil},
		{Name: "no SMT", On: bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 8, 8), nil, "0,2-7", bundletest.CPUAssignments("a app 1"), bundletest.GuaranteedPod("a", 1, "1")), Want: nil},
		{Name: "two nodes where one would do", On: bundletest.OnMachine(two, nil, "0-1,3,5-7", bundletest.CPUAssignments("a app 2,4"), bundletest.GuaranteedPod("a", 1, "2")),
			Want: []string{"numa-split@app proven", "smt-sibling-shared@app proven"}, Text: []string{"2 on node 0 and 4 on node 1", "topologyManagerPolicy none", `"reason":"AlignmentNotEnforced"`}},
		{Name: "two nodes under a policy that refuses them", On: bundletest.OnMachine(two, map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-1,3,5-7", bundletest.CPUAssignments("a app 2,4"), bundletest.GuaranteedPod("a", 1, "2")),
			Want: []string{"numa-split@app proven", "smt-sibling-shared@app proven"}, Text: []string{"policy single-numa-node rejects", "has room for it now"}, Lacks: []string{"does not enforce", "Set topologyManagerPolicy"}},
		{Name: "more than a node has under a policy that refuses it", On: bundletest.OnMachine(two, map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-1", bundletest.CPUAssignments("a app 2-7"), bundletest.GuaranteedPod("a", 1, "6")),
			Want: []string{"numa-split@app proven"}, Text: []string{"more than 4 unreserved", `"reason":"ExceedsNUMANode"`, "policy single-numa-node rejects"}},
		{Name: "two nodes that restricted lets through", On: bundletest.OnMachine(two, map[string]any{"topologyManagerPolicy": "restricted", "topologyManagerScope": "pod"}, "0", bundletest.CPUAssignments("z app 4-5", "a app 2-3,6-7", "a b 1"), twoApps(bundletest.GuaranteedPod("a", 2, "4"), "1"), bundletest.GuaranteedPod("z", 1, "2")),
			Want: []string{"numa-split@app proven"}, Loose: true, Text: []string{"policy restricted still admits"}},
		{Name: "single threads under full-pcpus-only", On: bundletest.OnMachine(bundletest.DistantThreads(8), bundletest.WithOptions("full-pcpus-only"), "0,2-7", bundletest.CPUAssignments("a app 1"), bundletest.GuaranteedPod("a", 1, "1")),
			Want: []string{"smt-sibling-shared@app proven"}, Text: []string{"Request 2 CPUs"}, Lacks: []string{"option full-pcpus-only=true"}},
		{Name: "memory kept to another node", On: bundletest.OnMachine(two, map[string]any{"memoryManagerPolicy": "Static"}, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), bundletest.GuaranteedPod("a", 1, "2")), Edit: booked("[0]"),
			Want: []string{"memory-remote@app proven"}, Text: []string{`"reason":"BoundToRemoteNode"`, "allocated on NUMA node 0", "CPUs 4-5 are on NUMA node 1", "Set topologyManagerPolicy"}},
		{Name: "memory kept to another node too", On: bundletest.OnMachine(two, map[string]any{"memoryManagerPolicy": "Static"}, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), bundletest.GuaranteedPod("a", 1, "2")), Edit: booked("[0,1]"), Want: nil},
		{Name: "more memory than the node has", On: bundletest.OnMachine(two, map[string]any{"memoryManagerPolicy": "Static"}, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), bundletest.GuaranteedPod("a", 1, "2")), Edit: beyond("33554432"),
			Want: []string{"memory-remote@app likely"}, Text: []string{"at least 32Mi (50%)", `"reason":"ExceedsNUMANode"`}},
		{Name: "hardly more memory than the node has", On: bundletest.OnMachine(two, map[string]any{"memoryManagerPolicy": "Static"}, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), bundletest.GuaranteedPod("a", 1, "2")), Edit: beyond("63963136"), Want: nil},
		{Name: "memory kept to the node", On: bundletest.OnMachine(two, map[string]any{"memoryManagerPolicy": "Static"}, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), bundletest.GuaranteedPod("a", 1, "2")), Edit: booked("[1]"), Want: []string{"numa-aligned@app proven"}},
		{Name: "more than a node has", On: bundletest.OnMachine(two, nil, "0-1", bundletest.CPUAssignments("a app 2-7"), bundletest.GuaranteedPod("a", 1, "6")), Want: []string{"numa-split@app proven"}, Text: []string{"more than 4 unreserved", `"reason":"ExceedsNUMANode"`}},
		{Name: "two caches where one would do", On: bundletest.OnMachine(bundletest.AdjacentThreads(16, 1, 16, 4), nil, "0-1,6-15", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "4")),
			Want: []string{"uncore-cache-split@app proven"}, Text: []string{"2 last-level caches", "fit in 1", "2-3 in the cache of CPUs 0-3", "4-5 in the cache of CPUs 4-7"}},
		{Name: "two caches for what one cannot hold", On: bundletest.OnMachine(bundletest.AdjacentThreads(16, 1, 16, 4), nil, "0-3,12-15", bundletest.CPUAssignments("a app 4-11"), bundletest.GuaranteedPod("a", 1, "8")), Want: nil},
		{Name: "its GPU on the other node", On: bundletest.OnMachine(two, nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), Edit: withGPU(1),
			Want: []string{"device-numa-mismatch@app proven"}, Text: []string{"g7"}},
		{Name: "its GPUs on both nodes, its CPUs on one", On: bundletest.OnMachine(two, nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), Edit: bothGPUs,
			Want: []string{"device-numa-mismatch@app proven"}, Text: []string{"more than 1 NUMA node", `"cpu":"6"`}, Lacks: []string{"single-numa-node"}},
		{Name: "its GPUs and its CPUs on both nodes", On: bundletest.OnMachine(two, nil, "0-1", bundletest.CPUAssignments("a app 2-7"), bundletest.GuaranteedPod("a", 1, "6")), Edit: bothGPUs, Want: nil},
		{Name: "its GPU on its node", On: bundletest.OnMachine(two, nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), Edit: withGPU(0), Want: []string{"numa-aligned@app proven"}},
		{Name: "isolated CPUs", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,3-4,7", bundletest.CPUAssignments("a app 1-2,5-6"), bundletest.GuaranteedPod("a", 1, "4")), Edit: isolated("1-3,5-7"),
			Want: []string{"isolated-cpus-in-set@app proven"}, Text: []string{"isolates 1-2,5-6"}},
		{Name: "isolated CPUs by the command line alone", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,3-4,7", bundletest.CPUAssignments("a app 1-2,5-6"), bundletest.GuaranteedPod("a", 1, "4")), Edit: func(b *bundletest.Bundle) {
			b.Files[b.Root("proc/cmdline")] = "quiet isolcpus=domain,managed_irq,1-3,5-7\n"
		}, Want: []string{"isolated-cpus-in-set@app proven"}, Text: []string{"isolates 1-2,5-6", "domain,managed_irq,1-3,5-7"}},
		{Name: "CPUs isolated from the tick only", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,3-4,7", bundletest.CPUAssignments("a app 1-2,5-6"), bundletest.GuaranteedPod("a", 1, "4")), Edit: func(b *bundletest.Bundle) {
			b.Files[b.Root("proc/cmdline")] = "isolcpus=nohz,1-3,5-7\n"
		}, Want: nil},
		{Name: "isolated CPUs of others", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,3-4,7", bundletest.CPUAssignments("a app 1-2,5-6"), bundletest.GuaranteedPod("a", 1, "4")), Edit: isolated("3,7"), Want: nil},
		{Name: "no isolated CPUs", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,3-4,7", bundletest.CPUAssignments("a app 1-2,5-6"), bundletest.GuaranteedPod("a", 1, "4")), Edit: isolated(""), Want: nil},
		{Name: "isolated CPUs in the pool", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")), Edit: isolated("3,7"), Want: []string{"isolated-cpus-in-set@app proven"}, Text: []string{"shared pool 0-7"}},

		{Name: "an init container's CPU that nobody took over", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,2-3,6-7", bundletest.CPUAssignments("a init 4", "a app 1,5"), withInit(bundletest.GuaranteedPod("a", 1, "2"), "1")),
			Want: []string{"init-container-holds-cpus@init proven"}, Text: []string{"4 of init containers − 1,5 of the others = 4"}},
		{Name: "an init container's CPU that was taken over", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,3-5,7", bundletest.CPUAssignments("a init 2", "a app 2,6"), withInit(bundletest.GuaranteedPod("a", 1, "2"), "1")), Want: nil},
		{Name: "an init container's CPU, its status is not known", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,2-3,6-7", bundletest.CPUAssignments("a init 4", "a app 1,5"), withInit(bundletest.GuaranteedPod("a", 1, "2"), "1")), Edit: func(b *bundletest.Bundle) {
			b.Pod().Status.InitContainerStatuses = nil
		}, Want: []string{"init-container-holds-cpus@init proven", "smt-sibling-shared@init proven"}},
		{Name: "an init container that still runs", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,2-3,6-7", bundletest.CPUAssignments("a init 4", "a app 1,5"), withInit(bundletest.GuaranteedPod("a", 1, "2"), "1")), Edit: func(b *bundletest.Bundle) {
			b.Pod().Status.InitContainerStatuses[0].State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
		}, Want: []string{"smt-sibling-shared@init proven"}},
		{Name: "an init container's CPU, asked about the node", Node: true, On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,2-3,6-7", bundletest.CPUAssignments("a init 4", "a app 1,5"), withInit(bundletest.GuaranteedPod("a", 1, "2"), "1")),
			Want: []string{"init-container-holds-cpus@init proven"}},
		{Name: "an init container's CPU, asked about a pod that was refused", On: bundletest.OnMachine(bundletest.DistantThreads(8), nil, "0,2-3,6-7", bundletest.CPUAssignments("b init 4", "b app 1,5"), refused("a"), withInit(bundletest.GuaranteedPod("b", 1, "2"), "1")),
			Want: []string{"init-container-holds-cpus@init proven"}, Text: []string{"pod ns/b"}},
	}}
}

func refused(name string) corev1.Pod {
	p := bundletest.GuaranteedPod(name, 30, "5")
	p.Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "UnexpectedAdmissionError", StartTime: p.Status.StartTime,
		Message: "Pod was rejected: Allocate failed due to not enough cpus available to satisfy request: requested=5, available=4, which is unexpected"}
	return p
}

func replaysFamily() bundletest.Family {
	withGPUs := func(nodes ...int) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			var list []string
			for i, node := range nodes {
				list = append(list, fmt.Sprintf(`{"resource_name":"x.com/gpu","device_ids":["g%d"],"topology":{"nodes":[{"ID":%d}]}}`, i, node))
			}
			b.Files["nodes/n1/podresources.json"] = fmt.Sprintf(`{"list":{"pod_resources":[{"name":"a","namespace":"ns","containers":[{"name":"app","devices":[%s]}]}]},
				"allocatable":{"devices":[%s]}}`, list[len(list)-1], strings.Join(list, ","))
		}
	}
	eight := bundletest.AdjacentThreads(8, 2, 8, 8)
	ended := func(p corev1.Pod, minute int) corev1.Pod {
		p.Status.Phase = corev1.PodSucceeded
		p.Status.ContainerStatuses[0].State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			StartedAt: *p.Status.StartTime, FinishedAt: metav1.NewTime(time.Date(2026, 11, 30, 8, minute, 0, 0, time.UTC))}}
		return p
	}
	asks := func(p corev1.Pod, resource string) corev1.Pod {
		p.Spec.Containers[0].Resources.Limits[corev1.ResourceName(resource)] = bundletest.Amounts("cpu", "1")["cpu"]
		return p
	}
	older := func(b *bundletest.Bundle) { b.Nodes[0].Status.NodeInfo.KubeletVersion = "v1.29.0" }
	return bundletest.Family{Name: "replays", Codes: []report.Code{report.PlacementReplayed, report.PlacementNeedsGonePods, report.PlacementDiffers}, Cases: []bundletest.RuleCase{
		{Name: "the first free core", On: bundletest.OnMachine(eight, nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), Want: []string{"placement-replayed@ proven"}},
		{Name: "after another", On: bundletest.OnMachine(eight, nil, "0-1,6-7", bundletest.CPUAssignments("a app 4-5", "b app 2-3"), bundletest.GuaranteedPod("a", 2, "2"), bundletest.GuaranteedPod("b", 1, "2")), Want: []string{"placement-replayed@ proven"}, Text: []string{"after the 1 pod"}},
		{Name: "of one moment, in the order that fits", On: bundletest.OnMachine(eight, nil, "0-1,6-7", bundletest.CPUAssignments("a app 4-5", "b app 2-3"), bundletest.GuaranteedPod("a", 1, "2"), bundletest.GuaranteedPod("b", 1, "2")), Want: []string{"placement-replayed@ proven"}},
		{Name: "by an older kubelet", On: bundletest.OnMachine(eight, nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), Edit: older, Want: []string{"placement-replayed@ likely"}},
		{Name: "another must have held the first free core", On: bundletest.OnMachine(eight, nil, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), bundletest.GuaranteedPod("a", 1, "2")), Want: []string{"placement-needs-gone-pods@ likely"},
			Text: []string{"held CPUs 2-3 at", "would give CPUs 2-3", "no other set"}},
		{Name: "another must have held it, and events name it", On: bundletest.OnMachine(eight, nil, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), bundletest.GuaranteedPod("a", 5, "2")), Edit: func(b *bundletest.Bundle) {
			for i, name := range []string{"over", "gone", "later"} {
				at := metav1.NewTime(time.Date(2026, 11, 30, 8, 1+2*i, 30, 0, time.UTC))
				e := corev1.Event{Namespace: "ns", Name: name, Reason: "Started", FirstTimestamp: at, LastTimestamp: at, Source: corev1.EventSource{Host: "n1"},
					InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "ns", Name: name}}
				b.Events = append(b.Events, e)
			}
			end := b.Events[0]
			end.Name = "over-end"
			end.Reason = "Killing"
			end.LastTimestamp = metav1.NewTime(end.LastTimestamp.Add(time.Minute))
			b.Events = append(b.Events, end)
		}, Want: []string{"placement-needs-gone-pods@ likely"}, Text: []string{"Events name pod ns/gone,"}},
		{Name: "others must have held two cores", On: bundletest.OnMachine(eight, nil, "0-5", bundletest.CPUAssignments("a app 6-7"), bundletest.GuaranteedPod("a", 1, "2")), Want: []string{"placement-needs-gone-pods@ likely"}, Text: []string{"held CPUs 2-5"}},
		{Name: "it came before the pod that holds the first core now", On: bundletest.OnMachine(eight, nil, "0-1,6-7", bundletest.CPUAssignments("a app 4-5", "b app 2-3"), bundletest.GuaranteedPod("a", 1, "2"), bundletest.GuaranteedPod("b", 2, "2")), Want: []string{"placement-needs-gone-pods@ likely"}},
		{Name: "the other has ended and is still listed", On: bundletest.OnMachine(eight, nil, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), bundletest.GuaranteedPod("a", 2, "2"), ended(bundletest.GuaranteedPod("b", 1, "2"), 3)), Want: []string{"placement-replayed@ proven"}, Text: []string{"terminated pods"}},
		{Name: "the other had ended before", On: bundletest.OnMachine(eight, nil, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), bundletest.GuaranteedPod("a", 3, "2"), ended(bundletest.GuaranteedPod("b", 1, "2"), 2)), Want: []string{"placement-needs-gone-pods@ likely"}},
		{Name: "by a device whose place is not known", On: bundletest.OnMachine(eight, nil, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), asks(bundletest.GuaranteedPod("a", 1, "2"), "x.com/gpu")), Want: []string{"placement-needs-gone-pods@ possible"}},
		{Name: "a device of a gone pod can have moved it", On: bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-3,6-7", bundletest.CPUAssignments("a app 4-5"), asks(bundletest.GuaranteedPod("a", 1, "2"), "x.com/gpu")),
			Edit: withGPUs(0, 1), Want: []string{"placement-needs-gone-pods@ likely"}, Text: []string{"held CPUs 1-2, or device x.com/gpu g0, at"}, Lacks: []string{"only if"}},
		{Name: "no device of a gone pod can have moved it", On: bundletest.OnMachine(bundletest.AdjacentThreads(8, 1, 4, 4), map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), asks(bundletest.GuaranteedPod("a", 1, "2"), "x.com/gpu")),
			Edit: withGPUs(0, 1), Want: []string{"placement-needs-gone-pods@ likely"}, Text: []string{"held CPU 1 at"}},
		{Name: "more than it asks for", On: bundletest.OnMachine(eight, nil, "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "2")), Want: []string{"placement-differs-from-replay@ proven"}, Text: []string{"does not match its request", `"reason":"ImpossibleAssignment"`}},
		{Name: "more than it asks for, by an older kubelet", On: bundletest.OnMachine(eight, nil, "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "2")), Edit: older, Want: []string{"placement-differs-from-replay@ possible"}},
		{Name: "CPUs for half a CPU", On: bundletest.OnMachine(eight, nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "500m")), Want: []string{"placement-differs-from-replay@ proven"}},
		{Name: "threads of two cores under full-pcpus-only", On: bundletest.OnMachine(eight, bundletest.WithOptions("full-pcpus-only"), "0-2,5-7", bundletest.CPUAssignments("a app 3-4"), bundletest.GuaranteedPod("a", 1, "2")), Want: []string{"placement-needs-gone-pods@ likely"}},
		{Name: "two nodes under single-numa-node", On: bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 4, 4), map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-1,3,5-7", bundletest.CPUAssignments("a app 2,4"), bundletest.GuaranteedPod("a", 1, "2")),
			Want: []string{"placement-differs-from-replay@ likely"}},
		{Name: "nothing of its own", On: bundletest.OnMachine(eight, nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")), Want: nil},
		{Name: "nothing of its own after a restart, and it should", On: bundletest.OnMachine(eight, nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "2")), Edit: func(b *bundletest.Bundle) {
			bundletest.WithVersion("v1.18.0")(b)
			b.Pod().Status.ContainerStatuses[0].RestartCount = 1
		}, Want: []string{"placement-differs-from-replay@ possible"}, Text: []string{"fixed in 1.18.4"}},
		{Name: "a pod that has ended", On: bundletest.OnMachine(eight, nil, "0-7", nil, ended(bundletest.GuaranteedPod("a", 1, "2"), 2)), Want: nil},
		{Name: "no configuration", On: bundletest.OnMachine(eight, nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), Edit: func(b *bundletest.Bundle) { b.Forget("nodes/n1/configz.json") }, Want: nil},
		{Name: "a record that the kubelet refuses", On: bundletest.OnMachine(eight, nil, "0-5", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), Want: nil},
		{Name: "asked about the node: as replayed", Node: true, On: bundletest.OnMachine(eight, nil, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), Want: nil},
		{Name: "asked about the node: more than it asks for", Node: true, On: bundletest.OnMachine(eight, nil, "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "2")), Want: []string{"placement-differs-from-replay@ proven"}},
	}}
}

func remoteFamily() bundletest.Family {
	anon := func(near, far int) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Put("app", "memory.numa_stat", fmt.Sprintf("anon N0=%d N1=%d\nfile N0=0 N1=900000000", near<<20, far<<20))
		}
	}
	return bundletest.Family{Name: "remote", Codes: []report.Code{report.MemoryRemote}, Cases: []bundletest.RuleCase{
		{Name: "as recorded", On: bundletest.ExclusivePod, Want: nil},
		{Name: "nine tenths on the other node", On: bundletest.ExclusivePod, Edit: anon(10, 90), Want: []string{"memory-remote@app proven"}, Text: []string{"90%", "N0=10485760 and N1=94371840"}},
		{Name: "a tenth", On: bundletest.ExclusivePod, Edit: anon(180, 20), Want: []string{"memory-remote@app proven"}},
		{Name: "less than a tenth", On: bundletest.ExclusivePod, Edit: anon(181, 19), Want: nil},
		{Name: "little", On: bundletest.ExclusivePod, Edit: anon(1, 15), Want: nil},
		{Name: "page cache only", On: bundletest.ExclusivePod, Edit: anon(50, 0), Want: nil},
		{Name: "shared CPUs", On: bundletest.FractionPod, Edit: anon(10, 90), Want: nil},
	}}
}
