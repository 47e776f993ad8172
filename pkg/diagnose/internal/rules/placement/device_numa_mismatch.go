package placement

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(forAnyAllocator(deviceNUMAMismatch, "CPUs on the NUMA node of its devices", "allocate near the devices"), report.DeviceNUMAMismatch)
}

// deviceNUMAMismatch says that a container's device is on another NUMA node
// than its CPUs.
func deviceNUMAMismatch(c *podView) []check.Finding {
	if c.Object.Status.Phase == corev1.PodRunning {
		managers.UnreadAllocations(c.Pod) // for its gaps
		c.managers.RecordDeviceNUMAGaps(c.managers.DevicesOf(c.Object, ""))
	}
	topo, err := c.Topology()
	if err != nil {
		return nil
	}
	var out []check.Finding
	for _, k := range managers.PinnedInTopology(c.Pod, topo) {
		nodes := nodeIDs(numaNodesWith(topo, k.CPUs))
		far := c.farDevices(k, nodes)
		if len(far) == 0 {
			continue
		}
		var names []string
		f := check.NewFinding(report.DeviceNUMAMismatch, k.Confidence, c.Subject(k.Name), "", k.Because...)
		for _, d := range far {
			names = append(names, fmt.Sprintf("%s %s on %s %s", check.Clip(d.Resource), check.Clip(d.ID), check.Noun(len(d.Nodes), "node"), facts.FormatIDList(d.Nodes)))
			f.Because = append(f.Because, d.Evidence())
		}
		for _, n := range numaNodesWith(topo, k.CPUs) {
			f.Because = append(f.Because, c.managers.TopologyEvidence(topo, n, n.CPUs.Intersection(k.CPUs)))
		}
		f.Summary = fmt.Sprintf("The %s %s of container %s %s on NUMA %s %s, but it uses the %s %s, so device traffic crosses NUMA nodes.",
			check.Noun(k.CPUs.Size(), "CPU"), k.CPUs, k.Name, check.Verb(k.CPUs.Size(), "is", "are"), check.Noun(len(nodes), "node"), facts.FormatIDList(nodes), check.Noun(len(far), "device"), check.Join(names))
		f.Key, f.Harm = check.Clip(far[0].Resource), float64(len(far))
		f.Headline = fmt.Sprintf("CPUs on NUMA %s, %s on NUMA %s", facts.FormatIDList(nodes), check.Clip(far[0].Resource), facts.FormatIDList(far[0].Nodes))
		if c.ConfigErr == nil {
			f.Because = append(f.Because, c.ConfigEvidence("topologyManagerPolicy", c.Config.TopologyManagerPolicy, "how strictly the kubelet enforces NUMA alignment"))
			f.Remedies = c.onePlaceRemedies()
		}
		if on := c.deviceNodes(k); len(on) > 1 {
			f.Remedies = c.besideDevices(topo, k, len(on))
			f.Reason, f.ShortFix = "DevicesSpanNUMANodes", "spread the CPUs too"
		}
		if slices.ContainsFunc(far, func(d managers.Device) bool { return d.DRA }) && k.By == managers.Kubelet {
			f.Reason, f.ShortFix = "DRADeviceNotAligned", "select the NUMA node"
			f.Remedies = []check.Remedy{{Summary: "The Topology Manager does not align DRA devices. Request the CPUs in the same ResourceClaim with the dra.cpu driver, and constrain both to one NUMA node.",
				Cautions: report.Warn(report.CautionPrecondition, "That driver needs cpuManagerPolicy: none.")}}
		}
		if figures := managers.AlignmentFigures(c.Pod); len(figures) > 0 {
			f.Figures = figures
		}
		out = append(out, f)
	}
	return out
}

// deviceNodes are the NUMA nodes that the container's devices lie on.
func (c *podView) deviceNodes(k managers.Pinned) []int {
	var on []int
	for _, d := range c.farDevices(k, nil) {
		on = append(on, d.Nodes...)
	}
	slices.Sort(on)
	return slices.Compact(on)
}

// besideDevices has the CPUs spread as the devices do, which lie on several NUMA nodes
// themselves: no policy can have them all on one, and the CPU Manager takes as few nodes as
// hold the CPUs.
func (c *podView) besideDevices(topo *topology.Topology, k managers.Pinned, spread int) []check.Remedy {
	reserved, _ := c.managers.ReservedCPUs()
	var sizes []int
	all := 0
	for _, n := range topo.NUMANodes {
		size := n.CPUs.Difference(reserved).Size()
		sizes, all = append(sizes, size), all+size
	}
	slices.Sort(sizes)
	per := max(topo.NumCPUs/max(topo.NumCores, 1), 1)
	need := per
	for _, size := range sizes[max(len(sizes)-spread+1, 0):] {
		need += size
	}
	if need = need / per * per; spread < len(topo.NUMANodes) || need > all {
		return []check.Remedy{{Summary: fmt.Sprintf("Split the workload into one container for each of the %d NUMA nodes that its devices are on.", spread)}}
	}
	cpus := corev1.ResourceList{corev1.ResourceCPU: *resource.NewQuantity(int64(need), resource.DecimalSI)}
	r := fix.Recreate(c.Pod, k.Name, fmt.Sprintf("Request %d CPUs, more than %s. The CPU Manager uses as few NUMA nodes as possible.", need, check.Plural(spread-1, "NUMA node")+check.Verb(spread-1, " has", " have")), cpus, cpus)
	return []check.Remedy{r}
}

// farDevices are those of the container that have a NUMA node, and none of these.
func (c *podView) farDevices(k managers.Pinned, nodes []int) []managers.Device {
	return slices.DeleteFunc(c.managers.DevicesOf(c.Object, k.Name), func(d managers.Device) bool {
		return len(d.Nodes) == 0 || slices.ContainsFunc(d.Nodes, func(id int) bool { return slices.Contains(nodes, id) })
	})
}
