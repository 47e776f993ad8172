package placement

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(exclusiveCPUs, report.ExclusiveCPUs) }

// exclusiveCPUs says which CPUs a container owns by the CPU Manager's
// checkpoint, how they lie on the machine, and where its memory is booked.
func exclusiveCPUs(c *podView) []check.Finding {
	if !facts.IsActivePod(c.Object) {
		return nil
	}
	var out []check.Finding
	for _, k := range c.Containers() {
		pinned, ok := managers.ExclusiveCPUs(c.Pod, k)
		if !ok {
			continue
		}
		set := pinned.CPUs
		summary := fmt.Sprintf("Container %s has exclusive %s %s", k.Name, check.Noun(set.Size(), "CPU"), set)
		f := check.NewFinding(report.ExclusiveCPUs, pinned.Confidence, c.Subject(k.Name), "")
		f.Because = pinned.Because
		if topo, err := c.Topology(); err == nil {
			text, because := c.layout(topo, set)
			summary += text
			f.Because = append(f.Because, because...)
		}
		if blocks := c.MemoryBlocks(c.UID, k.Name); len(blocks) > 0 {
			summary += "; memory on NUMA node"
			for i, b := range blocks {
				if i > 0 {
					summary += ","
				}
				summary += fmt.Sprintf(" %s (%s %s)", facts.FormatIDList(b.NUMANodes), check.Bytes(b.Size), b.Type)
				f.Because = append(f.Because, c.FileEvidence(facts.MemoryStatePath, "entries["+c.UID+"]["+k.Name+"] "+b.Type, fmt.Sprint(b.Size), "bytes on NUMA node "+facts.FormatIDList(b.NUMANodes)))
			}
		}
		f.Because = append(f.Because, managers.PodResourcesEvidence(c.Pod, k.Name, set)...)
		if live, file, ok := c.LiveCPUs(k.Name); ok && !managers.CheckpointUnread(c.Node) && pinned.By == managers.Kubelet {
			f.Because = append(f.Because, c.FileEvidence(file, "", live, "the cgroup's cpuset"))
		}
		// The allocated request counts: a resize may ask for more than it got.
		asked, _ := alloc.GuaranteedCPUs(c.Object, k.Name, c.Rules)
		why := fmt.Sprintf("the pod is Guaranteed and the container requests %d whole CPUs", asked)
		topo, topoErr := c.Topology()
		switch {
		case pinned.By != managers.Kubelet:
			why = fmt.Sprintf("%s set its cpuset, not the kubelet", pinned.By)
		case managers.CheckpointUnread(c.Node):
			why = "the pod is Guaranteed and its cgroup has as many CPUs as the container requests"
		case asked == 0, topoErr == nil && !set.IsSubsetOf(topo.AllCPUs()), asked != int64(set.Size()):
			why = "the CPU Manager's checkpoint assigns them"
		case asked == 1:
			why = "the pod is Guaranteed and the container requests one whole CPU"
		}
		f.Because = append(f.Because, c.PodField("status.qosClass", string(c.Object.Status.QOSClass), why))
		f.Summary = summary + ": " + why + "."
		f.Headline = fmt.Sprintf("%s has exclusive %s %s", k.Name, check.Noun(set.Size(), "CPU"), set)
		if f.Past = k.Init && !k.Sidecar && c.Object.Status.Phase == corev1.PodRunning; f.Past {
			f.Headline, f.Repeats = fmt.Sprintf("completed init container %s had exclusive %s %s", k.Name, check.Noun(set.Size(), "CPU"), set), true
		} else if pinned.By != managers.Kubelet {
			f.Headline += fmt.Sprintf(", set by %s", pinned.By)
		}
		f.Figures = append(c.ownersBeside(k.Name), c.host.hostProcessFigures(set)...)
		if _, _, read := c.LiveCPUs(k.Name); !read && k.Running() {
			f.Remedies = []check.Remedy{{Summary: "Verify which CPUs the container runs on. The checkpoint is fine, but the cgroup was not read.",
				Steps: change.Inspect(c.Object.Namespace, "exec", c.Object.Name, "-c", k.Name, "--", "grep", "Cpus_allowed_list", "/proc/self/status")}}
		}
		if _, s, ok := c.pastStep(); ok {
			f.Arithmetic = whyThese(s.Trace, k.Name)
		}
		out = append(out, f)
	}
	// The running containers answer the question, not the init containers before them.
	slices.SortStableFunc(out, func(a, b check.Finding) int { return rank[a.Past] - rank[b.Past] })
	return out
}

var rank = map[bool]int{true: 1}

// ownersBeside names the pod's other containers that have CPUs of their own. That a helper has
// some is seldom wanted: only a fraction in its request makes it share.
func (c *podView) ownersBeside(name string) []report.Figure {
	own, _ := c.OwnedCPUs(c.UID, name)
	var texts []string
	helper := false
	for _, k := range c.Containers() {
		if set, ok := c.OwnedCPUs(c.UID, k.Name); ok && !set.IsEmpty() && k.Name != name && (!k.Init || k.Sidecar) {
			texts = append(texts, fmt.Sprintf("%s has exclusive %s %s", k.Name, check.Noun(set.Size(), "CPU"), set))
			helper = helper || set.Size() < own.Size()
		}
	}
	if len(texts) == 0 {
		return nil
	}
	text := "container " + check.Truncate(check.Join(texts), 100)
	if helper {
		text += "; a fractional request would use the shared pool"
	}
	return []report.Figure{report.FigureNote.Row(text)}
}

// layout says where a set lies: NUMA nodes and whole cores.
func (c *podView) layout(topo *topology.Topology, set cpuset.Set) (string, []report.Evidence) {
	if beyond := set.Difference(topo.AllCPUs()); !beyond.IsEmpty() {
		return fmt.Sprintf(", of which the machine does not have %s", beyond), []report.Evidence{
			{Source: c.managers.CPUsSource(), Field: "CPUs", Value: topo.AllCPUs().String(), Means: "the node's online CPUs"}}
	}
	var nodes []int
	var because []report.Evidence
	for _, n := range topo.NUMANodes {
		if here := n.CPUs.Intersection(set); !here.IsEmpty() {
			nodes = append(nodes, n.ID)
			because = append(because, c.managers.TopologyEvidence(topo, n, here))
		}
	}
	if len(nodes) == 0 {
		return "", nil
	}
	touched, whole := 0, 0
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
