package managers

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/checkpoint"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// StartChecked says that the kubelet starts with its configuration on this
// machine, where all that decides about it is known and nothing is at fault; nil
// otherwise. sums are those of reservedMemory, which the Static policy compares.
func (n *Node) StartChecked() (said []string, because []report.Evidence, sums string) {
	if n.Name == "" || n.ConfigErr != nil || !n.RulesExact {
		return nil, nil, ""
	}
	capacity := n.Capacity()
	reservation, err := n.Config.Reservation(capacity, n.Rules.Minor)
	if _, partial := n.ManagerConfig(); err != nil || partial != nil || len(n.StartFaults()) > 0 {
		return nil, nil, ""
	}
	because = []report.Evidence{
		n.ConfigEvidence("cpuManagerPolicy", n.Config.CPUManagerPolicy, ""),
		n.ConfigEvidence("topologyManagerPolicy", n.Config.TopologyManagerPolicy, ""),
		n.ConfigEvidence("memoryManagerPolicy", n.Config.MemoryManagerPolicy, "the resource managers start with this setting in the replay"),
	}
	if _, known := capacity[corev1.ResourceMemory]; n.Config.MemoryManagerPolicy != "Static" {
		return []string{"the kubelet's configuration"}, because, ""
	} else if !known {
		return nil, nil, ""
	}
	because = append(because, n.ConfigEvidence("reservedMemory", reservedMemoryText(n.Config.ReservedMemory), "the totals match the node's reservation"))
	var parts []string
	for _, u := range MemorySums(n.Config.ReservedMemory, reservation) {
		parts = append(parts, u.Arithmetic())
		because = append(because, n.ReservationEvidence(u)...)
	}
	return []string{"the kubelet's configuration", "the reservedMemory totals"}, because, strings.Join(parts, "; ")
}

// CheckpointChecked is what of a manager's checkpoint was checked and found
// well: all of it where its content was compared with the machine too, which a
// policy that keeps no books does not need; else its checksum, if it has one.
func (n *Node) CheckpointChecked(manager string, keepsBooks bool, sums []checkpoint.Checksum) string {
	c, err := n.ManagerConfig()
	compared := n.ConfigErr == nil && (!keepsBooks || err == nil)
	if manager == "Memory" && keepsBooks && compared {
		compared = n.memoryKnown(c.Topology)
	}
	switch {
	case compared:
		return "the " + manager + " Manager's checkpoint"
	case hasChecksum(sums):
		return "the checksum of the " + manager + " Manager's checkpoint"
	}
	return ""
}

func hasChecksum(sums []checkpoint.Checksum) bool { return len(sums) > 0 && !sums[0].Absent0 }

// Verified says what a checkpoint's checksum is worth: the kubelet lets a file
// without one pass.
func Verified(sums []checkpoint.Checksum) string {
	if !hasChecksum(sums) {
		return "no checksum to verify"
	}
	return "checksum verified"
}
