package managers

import (
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpumanager"
	"github.com/noderes/kubectl-noderes/pkg/alloc/hint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/podresources"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topologymanager"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Outcome is what a kubelet would do with a new pod. A greater one is better.
type Outcome int

const (
	// NotSimulated means that the data do not decide it.
	NotSimulated Outcome = iota
	Rejected
	// Unaligned pods are admitted, but a container is split across NUMA nodes, or the node aligns nothing of the pod.
	Unaligned
	Aligned
)

// Try simulates that the pods in gone have terminated, and that new pods with the given specs then arrive in order.
func (n *Node) Try(gone []*corev1.Pod, arriving ...*corev1.Pod) []Outcome {
	outcomes := make([]Outcome, len(arriving))
	sequence := n.sequenceWithout(gone)
	for i, pod := range arriving {
		if sequence == nil || len(pod.Spec.ResourceClaims) > 0 || len(n.ResourcesWithUnlocatedDevices(pod)) > 0 {
			break
		}
		pod = n.AsNewlyCreatedPod(pod)
		pod.UID += types.UID("/" + strconv.Itoa(i))
		pod.Name += "/new" // devices are recorded by name
		pod.Spec.NodeName = ""
		admission := sequence.Admit(pod)
		switch replay := admission.Managers; {
		case admission.RejectionReason() != "":
			outcomes[i] = Rejected
			return outcomes
		case replay != nil && replay.IsAligned():
			outcomes[i] = Aligned
		default:
			outcomes[i] = Unaligned
		}
	}
	return outcomes
}

// sequenceWithout returns the kubelet after some pods have terminated, or nil if its state is not known.
func (n *Node) sequenceWithout(gone []*corev1.Pod) *Sequence {
	host, err := n.ManagerState(true)
	if err != nil || host.PodsUnknown || n.PodsErr != nil || !host.Budget.TrySpend(host.Config) {
		return nil
	}
	var uids []types.UID
	for _, pod := range gone {
		host.ReplayInput = host.WithoutPod(cgroup.PodUID(pod))
		uids = append(uids, types.UID(cgroup.PodUID(pod)))
	}
	sequence, err := n.StartSequence(host, uids...)
	if err != nil {
		return nil
	}
	sequence.node.setPluginDevices(n.pluginDevices().heldOnlyBy(n.keepsDevicesExcept(uids)))
	return sequence
}

// heldOnlyBy returns a copy in which the devices of all other pods are free.
func (p pluginDevices) heldOnlyBy(keeps func(namespace, name string) bool) pluginDevices {
	p.all = slices.Clone(p.all)
	for i, device := range p.all {
		p.all[i].Holders = slices.DeleteFunc(slices.Clone(device.Holders), func(holder DeviceHolder) bool { return !keeps(holder.Namespace, holder.Pod) })
	}
	if p.podResources != nil {
		p.podResources = new(*p.podResources)
		p.podResources.Pods = slices.DeleteFunc(slices.Clone(p.podResources.Pods), func(pod podresources.Pod) bool { return !keeps(pod.Namespace, pod.Name) })
	}
	return p
}

// IsAligned reports whether each container of an admitted pod has its exclusive CPUs and memory on one NUMA node. A pod with devices is
// aligned if the Topology Manager prefers its placement, because its devices may need several NUMA nodes.
func (r *Replay) IsAligned() bool {
	if len(r.Pod.Devices.Pod) > 0 {
		allPreferred := !slices.ContainsFunc(r.Result.Hints, func(merged hint.Hint) bool { return !merged.Preferred })
		return allPreferred && r.From.Config.Kubelet.TopologyManagerPolicy != topologymanager.None
	}
	widest := 0
	for _, container := range facts.ContainersOf(r.Pod.Pod) {
		if !container.Init || container.Sidecar {
			widest = max(widest, r.numaNodesOf(container.Name).Count())
		}
	}
	return widest == 1
}

// IsSplit reports whether an admitted pod is not aligned, or has its containers on several NUMA nodes.
func (r *Replay) IsSplit() bool {
	var used hint.Mask
	for _, container := range r.Pod.Spec.Containers {
		used |= r.numaNodesOf(container.Name)
	}
	return used.Count() > 1 || !r.IsAligned()
}

func (r *Replay) numaNodesOf(container string) (used hint.Mask) {
	cpus, exclusive := r.Node.CPU.Get(string(r.Pod.UID), container)
	for _, numa := range r.From.Config.Topology.NUMANodes {
		if mask, _ := hint.MaskOf(numa.ID); exclusive && !numa.CPUs.Intersection(cpus).IsEmpty() {
			used |= mask
		}
	}
	for _, block := range r.Node.Memory.Get(string(r.Pod.UID), container) {
		used |= block.Nodes
	}
	return used
}

// HoldsResources reports whether a pod has exclusive CPUs, pinned memory or devices.
func (m ReplayInput) HoldsResources(pod *corev1.Pod) bool {
	uid := cgroup.PodUID(pod)
	hasCPUs := m.Recorded.CPU != nil && len(m.Recorded.CPU.Entries[uid]) > 0
	hasMemory := m.Recorded.Memory != nil && len(m.Recorded.Memory.Entries[uid]) > 0
	return hasCPUs || hasMemory || RequestsExtendedResources(pod)
}

// CPUStep returns the number of which a request for exclusive CPUs must be a multiple.
func (n *Node) CPUStep() int {
	wholeCores, _ := strconv.ParseBool(n.Config.CPUManagerPolicyOptions[cpumanager.FullPCPUsOnly])
	if topo, err := n.Topology(); wholeCores && err == nil {
		return max(1, topo.CPUsPerCore())
	}
	return 1
}
