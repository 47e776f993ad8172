package facts

import (
	"cmp"
	"errors"
	"io/fs"
	"math"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/checkpoint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
)

// Gate reports whether a kubelet feature gate is enabled. An unknown gate counts as disabled.
func (n *Node) Gate(name string) bool {
	on, _ := n.Config.Gate(name, n.Rules.Minor)
	return on
}

// StaticCPU reports whether the CPU Manager policy is static. known is false if neither the kubelet configuration nor the
// checkpoint gives the policy.
func (n *Node) StaticCPU() (static, known bool) {
	if n.ConfigErr == nil {
		return n.Config.CPUManagerPolicy == "static", true
	}
	if state, err := n.CPUState(); err == nil || errors.Is(err, checkpoint.ErrCorrupt) {
		return state.PolicyName == "static", state.PolicyName != ""
	}
	return false, false
}

// Settings returns the kubelet settings and node properties that determine the cgroup values of the pod with this UID.
func (n *Node) Settings(uid string) cgroup.Settings {
	s := cgroup.Settings{
		Minor:                n.Rules.Minor,
		Systemd:              cmp.Or(n.Tree.Driver, cgroup.Driver(n.Config.CgroupDriver)) == cgroup.Systemd,
		CFSQuota:             n.Config.CPUCFSQuota,
		CFSPeriodUsec:        uint64(n.Config.CPUCFSQuotaPeriod.Microseconds()),
		SingleProcessOOMKill: n.SingleProcessOOMKill(),
		MemoryQoS:            n.Gate("MemoryQoS"),
		PodLevelResources:    n.Gate("PodLevelResources"),
		QuotaWithExclusive:   !n.Gate("DisableCPUQuotaWithExclusiveCPUs"),
		ReservationPolicy:    cgroup.ReservationPolicy(n.Config.MemoryReservationPolicy),
		PodPidsLimit:         n.Config.PodPidsLimit,
		Swap:                 cgroup.SwapBehavior(n.Config.MemorySwapBehavior),
		WorkloadSwap:         n.Gate("WorkloadControlledSwap"),
		PageSize:             4096,
		Exclusive:            func(container string) bool { return n.OwnsCPUs(uid, container) },
	}
	if factor, ok := n.Config.ThrottlingFactor(n.Rules.Minor); ok {
		s.MemoryThrottlingFactor = &factor
	}
	s.SwapCapacity = n.SwapCapacity()
	if n.Object != nil {
		s.CapacityMemory = n.Object.Status.Capacity.Memory().Value()
		s.ReservableMemory = n.ReservableMemory()
	}
	return s
}

// architecture returns the node's CPU architecture, or "" if it is not known.
func (n *Node) architecture() string {
	if n.Object == nil {
		return ""
	}
	return n.Object.Status.NodeInfo.Architecture
}

// HasDocker reports whether the node's container runtime is Docker. cri-dockerd cannot set memory.oom.group or memory.swap.max,
// because Docker's API has no field for them.
func (n *Node) HasDocker() bool {
	return n.Object != nil && strings.HasPrefix(n.Object.Status.NodeInfo.ContainerRuntimeVersion, "docker://")
}

// SingleProcessOOMKill reports whether an OOM kill on cgroup v2 terminates one process instead of the whole container. That is always so
// with cri-dockerd, which never sets memory.oom.group.
func (n *Node) SingleProcessOOMKill() bool {
	if n.HasDocker() {
		return true
	}
	return n.Config.SingleProcessOOMKill != nil && *n.Config.SingleProcessOOMKill
}

// OnlineCPUs returns the online CPUs from sysfs, or false if the list cannot be read.
func (n *Node) OnlineCPUs() (cpuset.Set, bool) {
	data, err := fs.ReadFile(n.FS, "sys/devices/system/cpu/online")
	if err != nil {
		return cpuset.Set{}, false
	}
	set, err := cpuset.Parse(strings.TrimSpace(string(data)))
	return set, err == nil
}

// Kubepods returns the parent cgroup of all pods. It returns false if that was not found or the node does not use cgroup v2.
func (n *Node) Kubepods() (cgroup.Group, bool) {
	if n.TreeErr != nil || n.Mode != cgroup.V2 {
		return cgroup.Group{}, false
	}
	return cgroup.Group{FS: n.FS, Path: n.Tree.Kubepods}, true
}

// ReservableMemory is the memory limit of all pods in bytes: capacity minus kubeReserved and systemReserved. Eviction thresholds are not
// subtracted.
func (n *Node) ReservableMemory() int64 { return reservableMemory(n) }

var reservableMemory = MemoizePerNode((*Node).computeReservableMemory)

// computeReservableMemory returns the node's memory capacity minus kubeReserved and systemReserved, in bytes, or 0 if that is unknown.
func (n *Node) computeReservableMemory() int64 {
	if n.Object == nil || n.ConfigErr != nil {
		return 0
	}
	reserved, err := n.Config.Reservation(n.Object.Status.Capacity, n.Rules.Minor)
	if err != nil {
		return 0
	}
	left := n.Object.Status.Capacity.Memory().Value()
	for _, term := range reserved[corev1.ResourceMemory].Terms {
		if !strings.HasPrefix(term.Field, "evictionHard") {
			left -= term.Quantity.Value()
		}
	}
	return max(left, 0)
}

// SwapCapacity is the node's swap in bytes, from the kernel or else the Node's status. It is 0 if there is none or it is unknown.
func (n *Node) SwapCapacity() int64 { return swapCapacity(n) }

var swapCapacity = MemoizePerNode((*Node).readSwapCapacity)

// readSwapCapacity returns the node's swap in bytes, from /proc/meminfo or else from the Node's status, or 0 if neither has it.
func (n *Node) readSwapCapacity() int64 {
	if info, err := cgroup.ReadMeminfo(n.FS); err == nil {
		if total, ok := info["SwapTotal"]; ok {
			return int64(min(total, math.MaxInt64))
		}
	}
	if n.Object != nil && n.Object.Status.NodeInfo.Swap != nil && n.Object.Status.NodeInfo.Swap.Capacity != nil {
		return *n.Object.Status.NodeInfo.Swap.Capacity
	}
	return 0
}
