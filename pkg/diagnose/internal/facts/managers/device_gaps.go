package managers

import (
	"errors"
	"io/fs"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/deviceplugin"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// NoteDeviceGaps records why the NUMA nodes of these resources' devices are unknown.
func (n *Node) NoteDeviceGaps(resources []string) {
	costs, file := "the NUMA nodes of "+check.Join(resources), n.FilePath(deviceplugin.CheckpointPath)
	switch err := n.plugins().err; {
	case errors.Is(err, fs.ErrNotExist):
		n.Gaps.AddFailure(file, report.FailureNotFound, "the node has no checkpoint of the device manager", costs, "")
	case err != nil && facts.IsAbsent(err):
		n.Gaps.AddError(file, err, costs, "the debug pod")
	case err != nil:
		n.Gaps.AddError(file, err, costs, "")
	default:
		n.Gaps.AddText(n.FilePath(deviceplugin.PCIDevices), "the kubelet records the NUMA node only of allocated devices, and sysfs does not locate the free ones", costs, "")
	}
}

// NotePositionGaps records a gap for the devices whose NUMA alignment cannot be checked.
func (n *Node) NotePositionGaps(devices []Device) {
	if topo, err := n.Topology(); err != nil || topo.NumNUMANodes < 2 {
		return
	}
	for _, d := range devices {
		if len(d.Nodes) > 0 {
			continue
		}
		costs := "the NUMA alignment of " + check.Clip(d.Resource)
		if d.DRA && draOf(n.Node).slicesErr != nil {
			noteListGap(n.Node, "resourceslices", draOf(n.Node).slicesErr, costs, "list resourceslices")
		} else if d.DRA {
			n.Gaps.AddText("resourceslices of "+check.Clip(d.Resource), "the driver publishes no known attribute for the device's NUMA node", costs, "")
		} else if d.Unplaced {
			n.NoteDeviceGaps([]string{check.Clip(d.Resource)})
		} else if nodes, _, ok := n.pciNUMANodes(d.ID); ok && len(nodes) == 0 {
			n.Gaps.AddText(n.FilePath(deviceplugin.PCIDevices+"/*/numa_node"), "numa_node is -1: the firmware or hypervisor reports no NUMA node", costs, "")
		}
	}
}

// UnreadAllocations names the devices, claims and NUMA alignment of a pod that the snapshot does not show, and records the gaps.
func UnreadAllocations(c *facts.Pod) []string {
	n := Of(c.Node)
	var out []string
	for _, name := range requestedDevices(c.Object) {
		listed := slices.ContainsFunc(n.DevicesOf(c.Object, ""), func(d Device) bool { return d.Resource == name })
		if !listed && !n.plugins().complete && !servedByClaim(c.Object, name) {
			out = append(out, name)
		}
	}
	if len(out) > 0 {
		n.NoteDeviceGaps(out)
	}
	for _, claim := range PodClaims(c.Node, c.Object) {
		if !claim.Read && !claim.Missing {
			out = append(out, "ResourceClaim "+claim.Name)
			noteListGap(c.Node, "resourceclaims", draOf(c.Node).claimsErr, "the CPUs and devices of the pod's claims", "get resourceclaims")
		}
	}
	for _, k := range c.Containers() {
		if claim, ok := CPUClaimOf(c, k); ok && k.Running() {
			if _, read := ReadCPUSet(c, k); !read {
				out = append(out, "the cpuset of ResourceClaim "+claim.Name)
			}
		}
	}
	if alignmentUnread(c) {
		out = append(out, "the NUMA alignment of its exclusive CPUs")
	}
	return out
}

// alignmentUnread reports that the node's sysfs was read, but not well enough to place the pod's exclusive CPUs.
func alignmentUnread(c *facts.Pod) bool {
	static, _ := c.StaticCPU()
	exclusive := slices.ContainsFunc(c.Containers(), func(k facts.Container) bool {
		cpus, _ := alloc.GuaranteedCPUs(c.Object, k.Name, c.Rules)
		return static && cpus > 0 && k.Running()
	})
	if _, err := fs.Stat(c.FS, "sys/devices/system/node"); !exclusive || err != nil {
		return false
	}
	_, err := c.Topology()
	return err != nil
}

// servedByClaim reports whether a DRA ResourceClaim provides the pod's extended resource with that name.
func servedByClaim(pod *corev1.Pod, name string) bool {
	s := pod.Status.ExtendedResourceClaimStatus
	return s != nil && slices.ContainsFunc(s.RequestMappings, func(m corev1.ContainerExtendedResourceRequest) bool { return m.ResourceName == name })
}
