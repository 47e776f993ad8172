package bundletest

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// A CPURow is a CPU's core, NUMA node and last level cache; sockets are nodes.
type CPURow struct{ Core, Node, Cache int }

// AdjacentThreads returns a CPU topology in which the threads of a core have consecutive CPU IDs. The arguments after cpus are the CPUs per
// core, per NUMA node and per cache.
func AdjacentThreads(cpus, perCore, perNode, perCache int) []CPURow {
	var rows []CPURow
	for id := range cpus {
		rows = append(rows, CPURow{Core: id / perCore, Node: id / perNode, Cache: id / perCache})
	}
	return rows
}

// DistantThreads returns a CPU topology with two threads per core, whose CPU IDs differ by half the number of CPUs.
func DistantThreads(cpus int) []CPURow {
	var rows []CPURow
	for id := range cpus {
		rows = append(rows, CPURow{Core: id % (cpus / 2)})
	}
	return rows
}

// Hybrid returns a CPU topology with two cores of two threads and four cores of one thread.
func Hybrid() []CPURow {
	rows := AdjacentThreads(8, 1, 8, 8)
	for id, core := range []int{0, 0, 1, 1, 2, 3, 4, 5} {
		rows[id].Core = core
	}
	return rows
}

// OnMachine returns a constructor for a bundle with one node that has the given CPU topology, kubelet configuration and pods. The first pod
// is the one to diagnose. sharedPool and entries are the default CPU set and the exclusive assignments in the CPU Manager's checkpoint.
func OnMachine(rows []CPURow, config map[string]any, sharedPool string, entries map[string]map[string]string, pods ...corev1.Pod) func(testing.TB) *Bundle {
	return func(t testing.TB) *Bundle {
		b := &Bundle{T: t, Files: map[string]string{}, Node: "n1", Pods: pods, Events: []corev1.Event{}}
		b.Files["bundle.json"] = `{"formatVersion":1,"capturedAt":"2026-11-30T10:00:00Z"}`
		var table strings.Builder
		table.WriteString("# CPU,Core,Socket,Node,,L1d,L1i,L2,L3\n")
		for id, r := range rows {
			fmt.Fprintf(&table, "%d,%d,%d,%d,,%d,%d,%d,%d\n", id, r.Core, r.Node, r.Node, r.Core, r.Core, r.Core, r.Cache)
		}
		b.Files["nodes/n1/lscpu.txt"] = table.String()
		settings := map[string]any{"cpuManagerPolicy": "static", "reservedSystemCPUs": "0", "memoryManagerPolicy": "None", "topologyManagerPolicy": "none", "topologyManagerScope": "container"}
		maps.Copy(settings, config)
		configz, _ := json.Marshal(map[string]any{"kubeletconfig": settings})
		b.Files["nodes/n1/configz.json"] = string(configz)
		state, _ := json.Marshal(map[string]any{"policyName": "static", "defaultCpuSet": sharedPool, "entries": entries})
		b.Files[b.Root("var/lib/kubelet/cpu_manager_state")] = string(state)
		node := corev1.Node{Name: "n1"}
		node.Status.NodeInfo.KubeletVersion = "v1.37.2"
		node.Status.Capacity = Amounts("cpu", fmt.Sprint(len(rows)), "memory", "16Gi")
		node.Status.Allocatable = Amounts("cpu", fmt.Sprint(len(rows)-1), "memory", "16Gi")
		b.Nodes = []corev1.Node{node}
		return b
	}
}

// GuaranteedPod returns a running Guaranteed pod on node n1 that was created at the given minute after 08:00. Its UID is its name.
func GuaranteedPod(name string, minute int, cpus string) corev1.Pod {
	at := metav1.NewTime(time.Date(2026, 11, 30, 8, minute, 0, 0, time.UTC))
	p := corev1.Pod{Namespace: "ns", Name: name, UID: types.UID(name), CreationTimestamp: at}
	r := corev1.ResourceRequirements{Requests: Amounts("cpu", cpus, "memory", "64Mi"), Limits: Amounts("cpu", cpus, "memory", "64Mi")}
	p.Spec.NodeName = "n1"
	p.Spec.Containers = []corev1.Container{{Name: "app", Resources: r}}
	p.Status = corev1.PodStatus{Phase: corev1.PodRunning, QOSClass: corev1.PodQOSGuaranteed, StartTime: &at,
		ContainerStatuses: []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: at}}}}}
	return p
}

// SparseNUMA returns a constructor for a bundle whose node has NUMA nodes with the given IDs and the option prefer-closest-numa-nodes. Its
// one pending pod fits on any NUMA node.
func SparseNUMA(ids ...string) func(testing.TB) *Bundle {
	config := map[string]any{"topologyManagerPolicy": "best-effort", "topologyManagerPolicyOptions": map[string]string{"prefer-closest-numa-nodes": "true"}}
	rows := AdjacentThreads(4*len(ids), 2, 4, 4)
	waiting := GuaranteedPod("a", 1, "2")
	waiting.Status = corev1.PodStatus{Phase: corev1.PodPending}
	return func(t testing.TB) *Bundle {
		b := OnMachine(rows, config, "0-7", nil, waiting)(t)
		b.Forget("nodes/n1/lscpu.txt")
		for i, id := range ids {
			dir := b.Root("sys/devices/system/node/node" + id + "/")
			b.Files[dir+"cpulist"] = fmt.Sprintf("%d-%d\n", 4*i, 4*i+3)
			b.Files[dir+"distance"] = "10 21\n"
			b.Files[dir+"meminfo"] = "Node " + id + " MemTotal: 4194304 kB\n"
		}
		for cpu, r := range rows {
			dir := b.Root(fmt.Sprintf("sys/devices/system/cpu/cpu%d/topology/", cpu))
			b.Files[dir+"core_id"] = fmt.Sprintln(r.Core)
			b.Files[dir+"physical_package_id"] = fmt.Sprintln(r.Node)
		}
		b.Files[b.Root("sys/devices/system/cpu/online")] = fmt.Sprintf("0-%d\n", len(rows)-1)
		b.Files[b.Root("sys/devices/system/node/online")] = strings.Join(ids, ",") + "\n"
		return b
	}
}

// KubeletDown sets the node's Ready condition to Unknown, as when its kubelet stops reporting.
func KubeletDown(b *Bundle) {
	for i := range b.Object().Status.Conditions {
		if c := &b.Object().Status.Conditions[i]; c.Type == corev1.NodeReady {
			c.Status = corev1.ConditionUnknown
			c.Reason = "NodeStatusUnknown"
		}
	}
}

// WithLscpu returns an edit that replaces the node's CPU topology with lscpu rows of the form "CPU,CORE,SOCKET,NODE". It also deletes the
// kubelet's checkpoints.
func WithLscpu(rows ...string) func(*Bundle) {
	return func(b *Bundle) {
		b.Forget(b.Root("sys/devices/system"))
		b.Forget(b.Root("var/lib/kubelet"))
		b.Forget(b.Root("proc/cpuinfo"))
		b.Files["nodes/"+b.Node+"/lscpu.txt"] = "# CPU,CORE,SOCKET,NODE\n" + strings.Join(rows, "\n") + "\n"
	}
}

// UnevenNodes returns the lscpu rows of four NUMA nodes with 5, 5, 4 and 4 CPUs, in two cores each.
func UnevenNodes() []string {
	var rows []string
	cpu := 0
	for node, cores := range [][]int{{4, 1}, {4, 1}, {2, 2}, {2, 2}} {
		for core, threads := range cores {
			for range threads {
				rows = append(rows, fmt.Sprintf("%d,%d,%d,%d", cpu, 2*node+core, node, node))
				cpu++
			}
		}
	}
	return rows
}
