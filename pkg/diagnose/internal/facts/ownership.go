package facts

import (
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/checkpoint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const CPUStatePath = KubeletDir + "/cpu_manager_state"

const MemoryStatePath = KubeletDir + "/memory_manager_state"

// CPUCheckpoint returns the CPU Manager's checkpoint, or false if it is unreadable or corrupt.
func (n *Node) CPUCheckpoint() (checkpoint.CPUState, bool) {
	state, err := n.CPUState()
	return state, err == nil
}

// OwnsCPUs reports whether the kubelet has given exclusive CPUs to the container of the pod with this UID. An entry in the checkpoint is
// not enough: if the pod has CPUs of its own, its other containers get an entry with the rest of those, which they share.
func (n *Node) OwnsCPUs(uid, container string) bool {
	state, err := n.CPUState()
	if err != nil && !errors.Is(err, checkpoint.ErrCorrupt) { // a corrupt checkpoint can still have readable entries
		return false
	}
	_, assigned := state.Entries[uid][container]
	if _, hasPodCPUs := state.PodEntries[uid]; !assigned || !hasPodCPUs {
		return assigned
	}
	for i := range n.Pods {
		if pod := &n.Pods[i]; cgroup.PodUID(pod) == uid {
			return IsExclusive(pod, container, n.Rules)
		}
	}
	return false
}

// IsExclusive reports whether the CPUs that the CPU Manager has assigned to a container are for it alone, and not its pod's shared pool.
func IsExclusive(pod *corev1.Pod, container string, rules alloc.Rules) bool {
	if pod.Spec.Resources == nil {
		return true
	}
	// The assignment shows that the managers handled the pod, whatever the gates are now.
	rules.PodLevelResourceManagers = rules.PodLevelResourceManagers || !rules.PodLevelIgnored
	cpus, _ := alloc.GuaranteedCPUs(pod, container, rules)
	return cpus > 0
}

// OwnedCPUs returns a container's exclusive CPUs. It returns false without a valid checkpoint.
func (n *Node) OwnedCPUs(uid, container string) (cpuset.Set, bool) {
	if !n.OwnsCPUs(uid, container) {
		return cpuset.Set{}, false
	}
	return n.AssignedCPUs(uid, container)
}

// AssignedCPUs returns a container's exclusive CPUs, or its pod's shared pool. It returns false without a valid entry in the checkpoint.
func (n *Node) AssignedCPUs(uid, container string) (cpuset.Set, bool) {
	state, ok := n.CPUCheckpoint()
	if !ok {
		return cpuset.Set{}, false
	}
	set, ok := state.Entries[uid][container]
	return set, ok
}

// OwnershipEvidence quotes a container's entry in the CPU Manager's checkpoint. It returns nil if there is none.
func (c *Pod) OwnershipEvidence(container string) []report.Evidence {
	set, ok := c.AssignedCPUs(c.UID, container)
	if !ok {
		return nil
	}
	return []report.Evidence{c.FileEvidence(CPUStatePath, "entries["+c.UID+"]["+container+"]", set.String(), "the CPU Manager's checkpoint")}
}

// MemoryBlocks returns the memory blocks that the Memory Manager's checkpoint assigns to a container.
func (n *Node) MemoryBlocks(uid, container string) []report.MemoryBlock {
	state, err := n.MemoryState()
	if err != nil {
		return nil
	}
	var out []report.MemoryBlock
	for _, b := range checkpoint.SortedBlocks(state.Entries[uid][container]) {
		out = append(out, report.MemoryBlock{Type: string(b.Type), NUMANodes: b.NUMAAffinity, Size: b.Size})
	}
	return out
}

// FormatIDList formats CPU or NUMA node IDs in the kernel's list format, such as "0-3,8".
func FormatIDList(ids []int) string {
	var set cpuset.Set
	for _, id := range ids {
		if !set.Add(id) {
			return strings.Trim(strings.ReplaceAll(fmt.Sprint(ids), " ", ","), "[]")
		}
	}
	return set.String()
}

// LiveCPUs returns the CPUs that a container's cgroup allows, and the file that lists them: cpuset.cpus, or cpuset.cpus.effective if
// the former is unread or empty (inherited).
func (c *Pod) LiveCPUs(name string) (set string, file string, ok bool) {
	if c.Mode == cgroup.V1 || c.Mode == cgroup.Hybrid {
		return c.cgroupV1CPUSet(name)
	}
	g, found := c.ContainerGroup(name)
	if !found {
		return "", "", false
	}
	if own, err := g.CPUSetCPUs(); err == nil && !own.IsEmpty() {
		return own.String(), g.File("cpuset.cpus"), true
	}
	effective, err := g.CPUSetCPUsEffective()
	if err == nil && effective.IsEmpty() {
		// The kernel never leaves a group without a CPU: the file was cut.
		c.Gaps.AddText(c.FilePath(g.File("cpuset.cpus.effective")), "the file is empty", "which CPUs container "+name+" really runs on", "")
		return "", "", false
	}
	if err != nil {
		c.Gaps.AddError(c.FilePath(g.File("cpuset.cpus.effective")), err, "which CPUs container "+name+" really runs on", "")
		return "", "", false
	}
	return effective.String(), g.File("cpuset.cpus.effective"), true
}

// cgroupV1CPUSet returns the value and path of a container's cpuset.cpus on a cgroup v1 node, if the snapshot has that file.
func (c *Pod) cgroupV1CPUSet(name string) (set, file string, ok bool) {
	tree, ok := cgroup.FindV1(c.FS, "cpuset")
	if !ok {
		return "", "", false
	}
	_, containers, _ := tree.Pod(c.Object)
	g, found := containers[name]
	if !found {
		return "", "", false
	}
	cpus, err := g.CPUs()
	if err != nil || cpus.IsEmpty() {
		return "", "", false
	}
	return cpus.String(), g.File("cpuset.cpus"), true
}

// NUMANodesOf returns the IDs of the NUMA nodes that a CPU set spans. It returns nil if the topology is unknown or lacks any of the CPUs.
func (n *Node) NUMANodesOf(set cpuset.Set) []int {
	topo, err := n.Topology()
	if err != nil || !set.IsSubsetOf(topo.AllCPUs()) {
		return nil
	}
	var out []int
	for _, node := range topo.NUMANodes {
		if !node.CPUs.Intersection(set).IsEmpty() {
			out = append(out, node.ID)
		}
	}
	return out
}

// Finished reports whether the container is an init container, other than a sidecar, that has exited with code 0.
func (k Container) Finished() bool {
	return k.Init && !k.Sidecar && k.Status != nil && k.Status.State.Terminated != nil && k.Status.State.Terminated.ExitCode == 0
}

// IsActivePod reports whether the pod is neither Failed nor Succeeded, so that the kubelet still counts its resources.
func IsActivePod(pod *corev1.Pod) bool {
	return pod.Status.Phase != corev1.PodFailed && pod.Status.Phase != corev1.PodSucceeded
}
