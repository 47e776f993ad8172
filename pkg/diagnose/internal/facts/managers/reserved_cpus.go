package managers

import (
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
)

// ReservedCPUs are never allocated exclusively: reservedSystemCPUs, or else the CPUs that the kubelet picks for the reserved amount.
func (n *Node) ReservedCPUs() (cpuset.Set, bool) {
	if n.ConfigErr != nil {
		return cpuset.Set{}, false
	}
	if set := n.Config.ReservedSystemCPUs; !set.IsEmpty() {
		return set, true
	}
	return n.PickedCPUs()
}

// pickReservedCPUs starts a CPU Manager without state, to see which CPUs it reserves.
func (n *Node) pickReservedCPUs() (cpuset.Set, bool) {
	c, err := n.ManagerConfig()
	if err != nil || n.Config.CPUManagerPolicy != "static" {
		return cpuset.Set{}, false
	}
	// The other managers' settings do not bear on it.
	c.Kubelet.MemoryManagerPolicy = "None"
	c.Kubelet.TopologyManagerPolicyOptions = nil
	started, err := node.Start(c, node.State{})
	if err != nil {
		return cpuset.Set{}, false
	}
	return started.CPU.Reserved, true
}

// CoreEvidence quotes the sibling threads of one core.
func (n *Node) CoreEvidence(topo *topology.Topology, core cpuset.Set, means string) (source, field, value, meaning string) {
	first, _ := core.First()
	if topo.Source == topology.Lscpu {
		return "node:lscpu -p", "CORE", core.String(), means
	}
	return n.Source("sys/devices/system/cpu/cpu" + strconv.Itoa(first) + "/topology/core_id"), "", core.String(), means
}
