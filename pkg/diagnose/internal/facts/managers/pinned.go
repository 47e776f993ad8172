package managers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Pinned is a container with exclusive CPUs.
type Pinned struct {
	facts.Container
	CPUs cpuset.Set
	// Because describes where the set was read, and Confidence is the most that this source supports.
	Because    []report.Evidence
	Confidence report.Confidence
	By         Allocator
}

// ExclusiveCPUs returns a container's exclusive CPUs from the CPU Manager's checkpoint. If that was not read, or another allocator assigns
// the CPUs, it infers them from the container's cpuset. It returns false if the container has none.
func ExclusiveCPUs(c *facts.Pod, k facts.Container) (Pinned, bool) {
	if p, ok := pinnedByOtherAllocator(c, k); ok {
		return p, true
	}
	if !CheckpointUnread(c.Node) {
		set, ok := c.OwnedCPUs(c.UID, k.Name)
		return Pinned{k, set, c.OwnershipEvidence(k.Name), report.Proven, Kubelet}, ok && !set.IsEmpty()
	}
	sharedPoolOnly := c.ConfigErr == nil && c.Config.CPUManagerPolicy != "static"
	if guaranteedCPUs, _ := alloc.GuaranteedCPUs(c.Object, k.Name, c.Rules); guaranteedCPUs == 0 || !k.Running() || sharedPoolOnly {
		return Pinned{}, false
	}
	live, file, read := c.LiveCPUs(k.Name)
	set, ok := inferExclusiveCPUs(c, k.Name, live)
	evidence := c.FileEvidence(file, "", live, "the cgroup's cpuset, as many CPUs as the container requests; the checkpoint was not read")
	return Pinned{k, set, []report.Evidence{evidence}, report.Likely, Kubelet}, read && ok
}

// CheckpointUnread reports whether the snapshot lacks the CPU Manager's checkpoint. A corrupt checkpoint counts as read.
func CheckpointUnread(n *facts.Node) bool {
	_, err := n.CPUState()
	return err != nil && facts.IsAbsent(err)
}

// PinnedContainers lists the containers of an active pod that have exclusive CPUs and have not completed.
func PinnedContainers(c *facts.Pod) []Pinned {
	if !facts.IsActivePod(c.Object) {
		return nil
	}
	var out []Pinned
	for _, k := range c.Containers() {
		if pinned, ok := ExclusiveCPUs(c, k); ok && !k.Finished() {
			out = append(out, pinned)
		}
	}
	return out
}

// PinnedInTopology returns the pinned containers whose CPUs all exist in the topology.
func PinnedInTopology(c *facts.Pod, topo *topology.Topology) []Pinned {
	all := topo.AllCPUs()
	return slices.DeleteFunc(PinnedContainers(c), func(k Pinned) bool { return !k.CPUs.IsSubsetOf(all) })
}
