package memory

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// allocatableOOM reports OOMs at the limit of kubepods or of a QoS class, from its counter or the kernel log.
func allocatableOOM(n *facts.Node, kills []nodeKill) []check.Finding {
	var out []check.Finding
	for _, g := range kubepodsAndQoSCgroups(n, kills) {
		events := memcg.Events{Group: g}
		events.Local, events.LocalErr = g.MemoryEventsLocal()
		oom, _ := events.LocalCount("oom")
		groupKills := slices.DeleteFunc(slices.Clone(kills), func(k nodeKill) bool { return !isSameCgroup(k.OOMMemcg, g.Path) })
		if oom == 0 && len(groupKills) == 0 {
			continue
		}
		f := allocatableFinding(n, events, groupKills)
		if oom == 0 {
			f.Cap(confidenceOf(groupKills)) // the log is the only evidence
		}
		out = append(out, f)
	}
	return out
}

// kubepodsAndQoSCgroups returns the kubepods cgroup and those of the QoS classes, from the cgroup tree and from the kills.
func kubepodsAndQoSCgroups(n *facts.Node, kills []nodeKill) []cgroup.Group {
	var groups []cgroup.Group
	if g, ok := n.Kubepods(); ok {
		groups = append(groups, g)
		children, _ := g.Children()
		for _, name := range children {
			if below := g.Child(name); cgroup.ParsePath(below.Path).Level == cgroup.QOS {
				groups = append(groups, below)
			}
		}
	}
	for _, k := range kills {
		if cgroup.ParsePath(k.OOMMemcg).Nested == "" && !slices.ContainsFunc(groups, func(g cgroup.Group) bool { return isSameCgroup(k.OOMMemcg, g.Path) }) {
			groups = append(groups, cgroup.Group{FS: n.FS, Path: k.OOMMemcg})
		}
	}
	return groups
}

// allocatableFinding reports OOM kills at the memory limit of the kubepods cgroup or of a QoS class, which the node's pods reached
// together.
func allocatableFinding(n *facts.Node, events memcg.Events, kills []nodeKill) check.Finding {
	const rows = 4
	g := events.Group
	f := check.NewFinding(report.NodeAllocatableOOM, report.Proven, n.Subject(), "", eventsEvidence(n, events, true, g.Path, "oom")...)
	var limit uint64
	if l, err := g.MemoryMax(); err == nil && !l.Max {
		limit = l.Bytes
		f.Because = append(f.Because, n.FileEvidence(g.File("memory.max"), "", l.String(), "the limit that was reached"))
	}
	for _, k := range kills[max(0, len(kills)-rows):] {
		kill := podKill{Kill: k.Kill}
		f.Because = append(f.Because, killEvidence(kill, "the victim belonged to "+k.victim.Whose()))
		f.Figures = k.figures()
		if limit == 0 && kill.limitBytes() > 0 {
			limit = kill.limitBytes()
			f.Because = append(f.Because, killLimitEvidence(kill))
		}
	}
	size := "unknown size"
	f.Headline = "the pods together hit the node allocatable memory limit"
	if limit > 0 {
		size = check.BytesWithExact(limit)
		f.Headline += " of " + check.Bytes(limit)
	}
	f.Summary = fmt.Sprintf("The pods under %s together reached its memory limit of %s and triggered an OOM kill; the node itself still had free memory", g.Path, size)
	if g.Path == n.Tree.Kubepods {
		f.Arithmetic = allocatableArithmetic(n)
	}
	f.Because = append(f.Because, explainVictimChoice(n, &f, kills)...)
	f.Summary += "."
	f.Remedies = []check.Remedy{{
		Summary: "Raise the memory requests of this node's pods to their peak usage, so that the scheduler puts fewer of them on one node.",
		Effect:  "The limit is capacity minus kubeReserved and systemReserved. The hard eviction threshold also applies to it (allocatableMemory.available).",
	}, check.Instead("To evict pods before the kernel kills them, raise the eviction threshold.").With(nodefix.SetKubelet(n.Name, nodefix.MemoryThreshold)),
		check.Instead("If the system needs less, lower systemReserved.").With(nodefix.RelaxKubelet(n.Name, nodefix.SystemReservedMemory))}
	return f
}

// isSameCgroup reports whether a cgroup path in the kernel log names the same Kubernetes cgroup as a path in the tree. It compares the
// parsed paths, because the log has a prefix if the node is a container.
func isSameCgroup(logged, path string) bool {
	inLog := cgroup.ParsePath(logged)
	inTree := cgroup.ParsePath(path)
	samePlace := inLog.Level == inTree.Level && inLog.QOS == inTree.QOS && inLog.PodUID == inTree.PodUID
	return samePlace && inLog.Nested == inTree.Nested && inLog.Level != cgroup.Other
}

// allocatableArithmetic derives the limit of kubepods.
func allocatableArithmetic(n *facts.Node) string {
	if n.Object == nil || n.ConfigErr != nil {
		return ""
	}
	reserved, err := n.Config.Reservation(n.Object.Status.Capacity, n.Rules.Minor)
	if err != nil {
		return ""
	}
	capacity := n.Object.Status.Capacity.Memory()
	var text strings.Builder
	text.WriteString(capacity.String())
	for _, term := range reserved[corev1.ResourceMemory].Terms {
		if term.Field == "systemReserved" || term.Field == "kubeReserved" {
			text.WriteString(" − " + term.String())
		}
	}
	return fmt.Sprintf("%s = %d", text.String(), n.ReservableMemory())
}
