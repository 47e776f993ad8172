package placement

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() {
	podRule(forAnyAllocator(numaSplit, "CPUs on one NUMA node", "allocate one NUMA node"), report.NUMASplit)
	podRule(numaAligned, report.NUMAAligned)
}

// mostFigures is what an answer takes.
const mostFigures = 4

// numaSplit says that a container's own CPUs lie on several NUMA nodes: part of
// its memory is far from every one of its threads.
func numaSplit(c *podView) []check.Finding {
	topo, err := c.Topology()
	if err != nil {
		return nil
	}
	var out []check.Finding
	for _, k := range managers.PinnedInTopology(c.Pod, topo) {
		nodes := numaNodesWith(topo, k.CPUs)
		if on := c.deviceNodes(k); len(nodes) < 2 || len(on) > 1 && !slices.ContainsFunc(nodeIDs(nodes), func(id int) bool { return !slices.Contains(on, id) }) {
			continue // one node, or beside devices that lie on several themselves
		}
		if live, _, ok := c.LiveCPUs(k.Name); ok && live != "" && live != k.CPUs.String() && len(podCPUSetDrift(c)) > 0 {
			continue // it does not run on them
		}
		var parts []string
		f := check.NewFinding(report.NUMASplit, k.Confidence, c.Subject(k.Name), "", k.Because...)
		f.Harm = float64(k.CPUs.Size())
		for _, n := range nodes {
			here := n.CPUs.Intersection(k.CPUs)
			f.Harm = min(f.Harm, float64(k.CPUs.Size()-here.Size())) // the CPUs outside the container's main NUMA node
			parts = append(parts, fmt.Sprintf("%s on node %d", here, n.ID))
			f.Because = append(f.Because, c.managers.TopologyEvidence(topo, n, here))
		}
		f.Summary = fmt.Sprintf("The %d CPUs of container %s span NUMA nodes %s: %s%s.", k.CPUs.Size(), k.Name, facts.FormatIDList(nodeIDs(nodes)), check.Join(parts), c.farthest(topo, nodes, &f))
		f.Summary += c.whySplit(topo, k, &f)
		f.Headline = fmt.Sprintf("the %d exclusive CPUs span NUMA nodes %s", k.CPUs.Size(), facts.FormatIDList(nodeIDs(nodes)))
		if managers.CheckpointUnread(c.Node) {
			f.Figures = append([]report.Figure{{Name: "cpuset", Text: check.Join(parts[:min(len(parts), mostFigures)])}}, f.Figures...)
		} else if rows := c.managers.CPUMap().Figures(nodes); len(rows) < mostFigures {
			f.Figures = append(rows, f.Figures...)
		} else {
			f.Figures = rows
		}
		if beside := c.ownersBeside(k.Name); len(f.Figures)+len(beside) <= mostFigures {
			f.Figures = append(f.Figures, beside...)
		}
		out = append(out, f)
	}
	return out
}

// farthest names the greatest distance between two of the nodes.
func (c *podView) farthest(topo *topology.Topology, nodes []topology.NUMANode, f *check.Finding) string {
	most, from := uint64(0), -1
	for _, a := range nodes {
		for _, b := range nodes {
			// A row has one value for each node in the order of ids.
			i := slices.IndexFunc(topo.NUMANodes, func(n topology.NUMANode) bool { return n.ID == b.ID })
			if a.ID != b.ID && a.HasDistances && i < len(a.Distances) && a.Distances[i] > most {
				most, from = a.Distances[i], a.ID
			}
		}
	}
	if from < 0 {
		return ""
	}
	path := fmt.Sprintf("sys/devices/system/node/node%d/distance", from)
	node, _ := topo.NUMANode(from)
	f.Because = append(f.Because, c.FileEvidence(path, "", strings.Trim(strings.ReplaceAll(fmt.Sprint(node.Distances), " ", " "), "[]"), "10 is local memory"))
	return fmt.Sprintf(", at a distance of up to %d (10 is local)", most)
}

// whySplit says whether one node would have done at all, and which setting lets
// a set spread.
func (c *podView) whySplit(topo *topology.Topology, k managers.Pinned, f *check.Finding) string {
	reserved, _ := c.managers.ReservedCPUs()
	largest := 0
	for _, n := range topo.NUMANodes {
		largest = max(largest, n.CPUs.Difference(reserved).Size())
	}
	if k.CPUs.Size() > largest {
		f.Arithmetic = fmt.Sprintf("%d CPUs > %d, the most unreserved CPUs on one NUMA node", k.CPUs.Size(), largest)
		f.Reason, f.ShortFix = exceedsNUMANode, largerNUMANode
		if f.Remedies = c.fewerCPUs(k, largest); k.By != managers.Kubelet {
			f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("Split the workload into containers of at most %s.", check.Plural(largest, "CPU"))}, check.Instead("Use a node with larger NUMA nodes.")}
		}
		why := fmt.Sprintf(" No NUMA node has more than %d unreserved CPUs, so one is not enough", largest)
		if c.ConfigErr == nil && c.Config.TopologyManagerPolicy == "single-numa-node" {
			f.Because = append(f.Because, c.ConfigEvidence("topologyManagerPolicy", "single-numa-node", "requires a single NUMA node"))
			return why + ", and " + c.policyLetsThrough() + "."
		}
		return why + "."
	}
	f.Reason = "AlignmentNotEnforced"
	if k.By != managers.Kubelet {
		f.Figures = []report.Figure{report.FigureCause.Row(fmt.Sprintf("%s chose these CPUs, not the kubelet", k.By))}
		return fmt.Sprintf(" One NUMA node is large enough, but %s chose these CPUs.", k.By)
	}
	if c.ConfigErr != nil {
		return ""
	}
	policy := c.Config.TopologyManagerPolicy
	f.Because = append(f.Because, c.ConfigEvidence("topologyManagerPolicy", policy, "how strictly the kubelet enforces NUMA alignment"))
	if c.Config.CPUManagerPolicyOptions["distribute-cpus-across-numa"] == "true" && policy != "single-numa-node" {
		f.Because = append(f.Because, c.ConfigEvidence("cpuManagerPolicyOptions[distribute-cpus-across-numa]", "true", "spreads CPUs evenly when several NUMA nodes are needed"))
	}
	f.Remedies = c.onePlaceRemedies()
	why := "one NUMA node is large enough, but " + c.policyLetsThrough()
	if on := c.deviceNodes(k); len(on) > 0 && policy == "best-effort" {
		why = "the devices are on NUMA nodes " + facts.FormatIDList(on)
		if len(on) == 1 {
			device := check.Clip(c.farDevices(k, nil)[0].Resource)
			why = fmt.Sprintf("device %s is on NUMA %d, so policy %s takes that node's free CPUs first and the rest elsewhere", device, on[0], policy)
			f.Remedies = c.pulledByDevice(topo, k, device, on[0], f.Remedies)
		}
	}
	f.Figures = []report.Figure{report.FigureCause.Row(why)}
	return fmt.Sprintf(" One NUMA node is large enough (up to %s), but %s.", check.Plural(largest, "CPU"), c.policyLetsThrough())
}

// pulledByDevice adds the remedies for CPUs that are split because the NUMA node of the container's device has too few free.
// A stricter policy then rejects the pod, which the checkpoint shows without a replay.
func (c *podView) pulledByDevice(topo *topology.Topology, k managers.Pinned, device string, on int, stricter []check.Remedy) []check.Remedy {
	if managers.CheckpointUnread(c.Node) {
		return stricter
	}
	cpus, near, far := c.managers.CPUMap(), 0, 0
	for _, n := range topo.NUMANodes {
		if available := cpus.FreeCPUCount(n) + n.CPUs.Intersection(k.CPUs).Size(); n.ID == on {
			near = available
		} else {
			far = max(far, available)
		}
	}
	if near >= k.CPUs.Size() {
		return stricter
	}
	var out []check.Remedy
	if far >= k.CPUs.Size() && !strings.Contains(device, "gpu") { // GPU plugins have no such option
		out = append(out, check.Remedy{Short: "let the CPUs choose the node",
			Summary:  fmt.Sprintf("Make the device plugin report no NUMA node for %s (excludeTopology in the SR-IOV plugin), then recreate the pod. A NUMA node without that device has %d free CPUs.", device, far),
			Cautions: report.Warn(report.CautionSideEffect, "Device traffic then crosses NUMA nodes, and no pod is aligned with that resource any more.")})
	}
	out = append(out, check.Remedy{Short: "free the device's NUMA node",
		Summary: fmt.Sprintf("To stay beside the device, free %s more on NUMA node %d by moving other pods, then recreate the pod.", check.Plural(k.CPUs.Size()-near, "CPU"), on)})
	for _, r := range stricter {
		r.Check = wouldBeRejected("TopologyAffinityError")
		out = append(out, r)
	}
	return out
}

// fewerCPUs lets a container ask for what one NUMA node can give.
func (c *podView) fewerCPUs(k managers.Pinned, most int) []check.Remedy {
	summary := fmt.Sprintf("Request at most %s to fit one NUMA node. More containers of that size can take the rest of the load.", check.Plural(most, "CPU"))
	if most == 0 {
		return []check.Remedy{{Summary: "Reserve fewer CPUs. No NUMA node has an unreserved CPU."}}
	}
	cpus := corev1.ResourceList{corev1.ResourceCPU: *resource.NewQuantity(int64(most), resource.DecimalSI)}
	fewer := fix.Shrink(c.Pod, k.Name, summary, cpus)
	fewer.Warn(report.CautionSideEffect, "Fewer CPUs can cost more than remote memory does. A machine type with larger NUMA nodes avoids both.")
	return []check.Remedy{c.largerNode(check.Plural(k.CPUs.Size(), "CPU")), fewer}
}

// numaAligned says that CPUs, and memory where it is booked, lie on one NUMA
// node of several, and no device of the container on another.
func numaAligned(c *podView) []check.Finding {
	topo, err := c.Topology()
	if err != nil || topo.NumNUMANodes < 2 {
		return nil
	}
	var out []check.Finding
	for _, k := range managers.PinnedInTopology(c.Pod, topo) {
		nodes := numaNodesWith(topo, k.CPUs)
		if len(nodes) != 1 {
			continue
		}
		blocks := c.MemoryBlocks(c.UID, k.Name)
		elsewhere := slices.ContainsFunc(blocks, func(b report.MemoryBlock) bool { return !slices.Equal(b.NUMANodes, []int{nodes[0].ID}) })
		if elsewhere || len(c.farDevices(k, nodeIDs(nodes))) > 0 {
			continue
		}
		f := check.NewFinding(report.NUMAAligned, k.Confidence, c.Subject(k.Name), "", k.Because...)
		f.Because = append(f.Because, c.managers.TopologyEvidence(topo, nodes[0], k.CPUs))
		what := fmt.Sprintf("The %s of container %s", check.Noun(k.CPUs.Size(), "CPU"), k.Name)
		f.Summary = fmt.Sprintf("%s (%s) %s on NUMA node %d.", what, k.CPUs, check.Verb(k.CPUs.Size(), "is", "are"), nodes[0].ID)
		if len(blocks) > 0 {
			for _, b := range blocks {
				f.Because = append(f.Because, c.FileEvidence(facts.MemoryStatePath, "entries["+c.UID+"]["+k.Name+"] "+b.Type, fmt.Sprint(b.Size), "bytes on NUMA node "+facts.FormatIDList(b.NUMANodes)))
			}
			f.Summary = fmt.Sprintf("%s (%s) and its allocated memory are on NUMA node %d.", what, k.CPUs, nodes[0].ID)
		}
		for _, d := range c.farDevices(k, nil) {
			f.Because = append(f.Because, d.Evidence())
		}
		if count := len(c.farDevices(k, nil)); count > 0 {
			f.Summary += fmt.Sprintf(" So %s %s.", check.Verb(count, "is its", "are its"), check.Noun(count, "device"))
		}
		out = append(out, f)
	}
	return out
}

// numaNodesWith are the NUMA nodes that a set touches.
func numaNodesWith(topo *topology.Topology, set cpuset.Set) []topology.NUMANode {
	var out []topology.NUMANode
	for _, n := range topo.NUMANodes {
		if !n.CPUs.Intersection(set).IsEmpty() {
			out = append(out, n)
		}
	}
	return out
}

func nodeIDs(nodes []topology.NUMANode) []int {
	var ids []int
	for _, n := range nodes {
		ids = append(ids, n.ID)
	}
	return ids
}
