package placement

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

func init() { podRule(exclusiveCPUs, report.ExclusiveCPUs) }

// exclusiveCPUs reports a container's exclusive CPUs from the CPU Manager's checkpoint, their place in the topology, and where its memory
// is allocated.
func exclusiveCPUs(pod *podView) []check.Finding {
	if !facts.IsActivePod(pod.Object) {
		return nil
	}
	var out []check.Finding
	for _, container := range pod.Containers() {
		pinned, ok := kubelet.ExclusiveCPUs(pod.Pod, container)
		if !ok {
			continue
		}
		out = append(out, exclusiveCPUsFinding(pod, container, pinned))
	}
	// List running containers before completed init containers, because they answer the question.
	slices.SortStableFunc(out, func(left, right check.Finding) int { return trueLast[left.Past] - trueLast[right.Past] })
	return out
}

// exclusiveCPUsFinding returns the finding that describes a container's exclusive CPUs and why it got them.
func exclusiveCPUsFinding(pod *podView, container facts.Container, pinned kubelet.Pinned) check.Finding {
	set := pinned.CPUs
	summary := fmt.Sprintf("Container %s has exclusive %s %s", container.Name, check.Noun(set.Size(), "CPU"), set)
	f := check.NewFinding(report.ExclusiveCPUs, pinned.Confidence, pod.Subject(container.Name), "")
	f.Because = pinned.Because
	if topo, err := pod.Topology(); err == nil {
		text, because := pod.describeLayout(topo, set)
		summary += text
		f.Because = append(f.Because, because...)
	}
	summary += describePinnedMemory(pod, container.Name, &f)
	f.Because = append(f.Because, kubelet.PodResourcesEvidence(pod.Pod, container.Name, set)...)
	if live, file, ok := pod.LiveCPUs(container.Name); ok && !kubelet.CheckpointUnread(pod.Node) && pinned.By == kubelet.Kubelet {
		f.Because = append(f.Because, pod.FileEvidence(file, "", live, "the cgroup's cpuset"))
	}
	why := whyCPUsAreExclusive(pod, container, pinned)
	f.Because = append(f.Because, pod.PodField("status.qosClass", string(pod.Object.Status.QOSClass), why))
	f.Summary = summary + ": " + why + "."
	f.Headline = fmt.Sprintf("%s has exclusive %s %s", container.Name, check.Noun(set.Size(), "CPU"), set)
	f.Past = container.Init && !container.Sidecar && pod.Object.Status.Phase == corev1.PodRunning
	if f.Past {
		f.Headline = fmt.Sprintf("completed init container %s had exclusive %s %s", container.Name, check.Noun(set.Size(), "CPU"), set)
		f.Repeats = true
	} else if pinned.By != kubelet.Kubelet {
		f.Headline += fmt.Sprintf(", set by %s", pinned.By)
	}
	f.Figures = append(pod.otherExclusiveContainersNote(container.Name), pod.host.hostProcessFigures(set)...)
	if _, _, read := pod.LiveCPUs(container.Name); !read && container.Running() {
		f.Remedies = []check.Remedy{{Summary: "Verify which CPUs the container runs on. The checkpoint is fine, but the cgroup was not read.",
			Steps: change.Inspect(pod.Object.Namespace, "exec", pod.Object.Name, "-c", container.Name, "--", "grep", "Cpus_allowed_list", "/proc/self/status")}}
	}
	if _, s, ok := pod.pastStep(); ok {
		f.Arithmetic = compose.PicksText(s.Trace.Picks(), container.Name)
	}
	return f
}

// describePinnedMemory returns a clause that names the NUMA nodes of a container's pinned memory, and adds the evidence to f. It returns ""
// if the Memory Manager has assigned none.
func describePinnedMemory(pod *podView, container string, f *check.Finding) string {
	blocks := pod.MemoryBlocks(pod.UID, container)
	if len(blocks) == 0 {
		return ""
	}
	var text strings.Builder
	text.WriteString("; memory on NUMA node")
	for i, b := range blocks {
		if i > 0 {
			text.WriteString(",")
		}
		fmt.Fprintf(&text, " %s (%s %s)", facts.FormatIDList(b.NUMANodes), check.Bytes(b.Size), b.Type)
		f.Because = append(f.Because, pod.FileEvidence(facts.MemoryStatePath, "entries["+pod.UID+"]["+container+"] "+b.Type, fmt.Sprint(b.Size), "bytes on NUMA node "+facts.FormatIDList(b.NUMANodes)))
	}
	return text.String()
}

// whyCPUsAreExclusive returns the reason why a container has exclusive CPUs. If its request does not explain the assignment, or the machine
// lacks some of the CPUs, it names only the checkpoint.
func whyCPUsAreExclusive(pod *podView, container facts.Container, pinned kubelet.Pinned) string {
	set := pinned.CPUs
	// Use the allocated request, because a pending resize may request more.
	requested, _ := alloc.GuaranteedCPUs(pod.Object, container.Name, pod.Rules)
	why := fmt.Sprintf("the pod is Guaranteed and the container requests %d whole CPUs", requested)
	topo, topoErr := pod.Topology()
	switch {
	case pinned.By != kubelet.Kubelet:
		why = fmt.Sprintf("%s set its cpuset, not the kubelet", pinned.By)
	case kubelet.CheckpointUnread(pod.Node):
		why = "the pod is Guaranteed and its cgroup has as many CPUs as the container requests"
	case requested == 0, topoErr == nil && !set.IsSubsetOf(topo.AllCPUs()), requested != int64(set.Size()):
		why = "the CPU Manager's checkpoint assigns them"
	case requested == 1:
		why = "the pod is Guaranteed and the container requests one whole CPU"
	}
	return why
}

// trueLast is a sort key that orders true after false.
var trueLast = map[bool]int{true: 1}

// otherExclusiveContainersNote names the pod's other containers that have exclusive CPUs. That is rarely intended for a sidecar, which uses
// the shared pool only with a fractional request.
func (p *podView) otherExclusiveContainersNote(name string) []report.Figure {
	own, _ := p.OwnedCPUs(p.UID, name)
	var texts []string
	hasSmallerContainer := false
	for _, container := range p.Containers() {
		if set, ok := p.OwnedCPUs(p.UID, container.Name); ok && !set.IsEmpty() && container.Name != name && (!container.Init || container.Sidecar) {
			texts = append(texts, fmt.Sprintf("%s has exclusive %s %s", container.Name, check.Noun(set.Size(), "CPU"), set))
			hasSmallerContainer = hasSmallerContainer || set.Size() < own.Size()
		}
	}
	if len(texts) == 0 {
		return nil
	}
	text := "container " + check.Truncate(check.Join(texts), 100)
	if hasSmallerContainer {
		text += "; a fractional request would use the shared pool"
	}
	return []report.Figure{report.FigureNote.Row(text)}
}

// describeLayout says which NUMA nodes and whole cores a cpuset covers.
func (p *podView) describeLayout(topo *topology.Topology, set cpuset.Set) (string, []report.Evidence) {
	if beyond := set.Difference(topo.AllCPUs()); !beyond.IsEmpty() {
		return fmt.Sprintf(", of which the machine does not have %s", beyond), []report.Evidence{
			{Source: p.managers.CPUsSource(), Field: "CPUs", Value: topo.AllCPUs().String(), Means: "the node's online CPUs"}}
	}
	var nodes []int
	var because []report.Evidence
	for _, n := range topo.NUMANodes {
		if here := n.CPUs.Intersection(set); !here.IsEmpty() {
			nodes = append(nodes, n.ID)
			because = append(because, p.managers.TopologyEvidence(topo, n, here))
		}
	}
	if len(nodes) == 0 {
		return "", nil
	}
	touched := 0
	whole := 0
	for _, core := range topo.Cores {
		if core.CPUs.Intersection(set).IsEmpty() {
			continue
		}
		touched++
		if core.CPUs.IsSubsetOf(set) {
			whole++
		}
	}
	return fmt.Sprintf(" on NUMA %s %s, %d of %s whole", check.Noun(len(nodes), "node"), facts.FormatIDList(nodes), whole, check.Plural(touched, "core")), because
}
