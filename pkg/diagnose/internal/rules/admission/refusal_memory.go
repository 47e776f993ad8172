package admission

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/hint"
	"github.com/noderes/kubectl-noderes/pkg/alloc/node"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// memoryRefused: no set of NUMA nodes that the Memory Manager may use has the
// memory. Where only the rule of the groups forbids a set, that rule is the
// cause (memorymanager/policy_static.go, calculateHints and Allocate).
func (n *nodeView) memoryRefused(a *admissionReplay, container string, subject report.Subject) check.Finding {
	other, bound := a.withoutGroups()
	if byRule := other.Admit || (a.needsGroup(container) && !facts.IsMemoryManagerError(other.Message)); facts.ManagerErrorReason(a.result.Message) == facts.NUMAGroupConflict || (bound && byRule) {
		f := n.groupConflict(a, container, subject)
		f.Remedies = append(f.Remedies, a.topologyPolicyFixes(n)...)
		if bound && !other.Admit {
			f.Because = append(f.Because, n.ConfigEvidence("topologyManagerPolicy", a.from.Config.Kubelet.TopologyManagerPolicy,
				fmt.Sprintf("if the NUMA nodes could be grouped, the replay would give %s", other.Reason)))
		}
		return f
	}
	need := a.container(container).Memory
	if len(need) == 0 {
		f := n.refusal(a, report.MemoryExhausted, subject, fmt.Sprintf("The Memory Manager would reject the pod: %s.", check.Clip(a.result.Message)),
			report.Evidence{Source: a.source, Field: "spec.containers[].resources.requests", Value: requestsText(a.pod.Pod)})
		if a.container(container).MemoryErr != nil {
			f.Headline = "its memory request is not a whole number of bytes"
		}
		return f
	}
	var texts, sums []string
	var because []report.Evidence
	var headline string
	var figures []report.Figure
	for _, r := range need {
		w := resourceHints{name: string(r.Type), need: r.Size}
		w.free, w.total = a.memoryByNode(w.name)
		most, at := w.most(1)
		if most < r.Size && headline == "" {
			headline, figures = fmt.Sprintf("requests %s, but no NUMA node has more than %s free", w.text(), check.Bytes(most)), a.figures(w, report.FigureCause.Row(fmt.Sprintf("the Memory Manager on %s allocates memory per NUMA node", nodeName(n.Name))))
		}
		because = append(because, a.requestEvidence(container, r.Type, fmt.Sprint(r.Size)))
		because = append(because, n.memoryEvidence(a, w)...)
		if most >= r.Size {
			continue
		}
		texts = append(texts, fmt.Sprintf("%s of %s, but no usable set of NUMA nodes has that much free: the most on one NUMA node is %s (node %s), and all %d together have %s",
			check.Bytes(r.Size), r.Type, check.Bytes(most), ids(at), len(w.free), check.Bytes(w.sum())))
		sums = append(sums, fmt.Sprintf("%s on node %s: %d < %d", r.Type, ids(at), most, r.Size))
	}
	if len(texts) == 0 {
		texts = append(texts, "memory of "+check.Plural(len(need), "type")+", and no NUMA node has all of them free")
	}
	because = append(because, n.ConfigEvidence("topologyManagerPolicy", a.from.Config.Kubelet.TopologyManagerPolicy, ""))
	f := n.refusal(a, report.MemoryExhausted, subject, fmt.Sprintf("%s requests %s.", who(container), strings.Join(texts, "; ")), because...)
	f.Headline, f.Figures = cmp.Or(headline, "no NUMA node "+a.hasOrHad()+" all the requested memory free"), figures
	f.Arithmetic = strings.Join(sums, "; ")
	f.Remedies = append(a.memoryFixes(n, container), a.topologyPolicyFixes(n)...)
	return f
}

// memoryFixes returns the fixes for memory or huge pages that no usable set of NUMA nodes has free.
func (a *admissionReplay) memoryFixes(n *nodeView, container string) []check.Remedy {
	return slices.Concat(a.reorderContainersFixes(n, container), a.moreHugePagesFixes(n, container), a.lessMemoryFixes(n, container))
}

// needsGroup: no NUMA node alone has as much for containers as this one asks
// for, and together they have it free.
func (a *admissionReplay) needsGroup(container string) bool {
	beyond := false
	for _, r := range a.container(container).Memory {
		w := resourceHints{name: string(r.Type), need: r.Size}
		w.free, w.total = a.memoryByNode(w.name)
		if w.sum() < r.Size {
			return false
		}
		if least, known := w.least(); known && least > 1 {
			beyond = true
		}
	}
	return beyond
}

// withoutGroups is the answer on the same node as if no NUMA node were bound by
// what it serves already. bound is false where none is.
func (a *admissionReplay) withoutGroups() (result node.Result, bound bool) {
	n, err := a.from.Start()
	if err != nil {
		return result, false
	}
	for i := range n.Memory.State.Nodes {
		m := &n.Memory.State.Nodes[i]
		bound = bound || m.Assignments > 0
		m.Assignments = 0
		if one, ok := hint.MaskOf(m.ID); ok {
			m.Cells = one
		}
	}
	if !bound {
		return result, false
	}
	result, err = n.Admit(a.pod, nil)
	return result, err == nil
}

// groupConflict: a NUMA node that serves containers alone may not join a group
// of nodes, nor one of a group serve alone or join another, so that memory
// which is free cannot be used together.
func (n *nodeView) groupConflict(a *admissionReplay, container string, subject report.Subject) check.Finding {
	need := a.container(container).Memory
	var because []report.Evidence
	var texts, sums []string
	for _, r := range need {
		w := resourceHints{name: string(r.Type), need: r.Size}
		w.free, w.total = a.memoryByNode(w.name)
		because = append(because, a.requestEvidence(container, r.Type, fmt.Sprint(r.Size)))
		because = append(because, n.memoryEvidence(a, w)...)
		if most, at := w.most(1); most < r.Size {
			texts = append(texts, fmt.Sprintf("%s of %s, more than NUMA node %s has free (%s)", check.Bytes(r.Size), r.Type, ids(at), check.Bytes(most)))
			sums = append(sums, fmt.Sprintf("%s: %d free on node %s < %d ≤ %d free on all NUMA nodes", r.Type, most, ids(at), r.Size, w.sum()))
		} else {
			texts = append(texts, fmt.Sprintf("%s of %s", check.Bytes(r.Size), r.Type))
		}
	}
	bound := a.bound()
	var headline string
	var figures []report.Figure
	for _, r := range need {
		w := resourceHints{name: string(r.Type), need: r.Size}
		w.free, w.total = a.memoryByNode(w.name)
		if most, _ := w.most(1); most < r.Size || headline == "" {
			headline = fmt.Sprintf("%s fits on no single NUMA node, and other allocations prevent a split", w.amount(w.need))
			if most >= r.Size {
				headline = fmt.Sprintf("%s is free only on NUMA nodes that are in another memory group", w.amount(w.need))
			} else if a.rejectedWhenEmpty(n) {
				headline = fmt.Sprintf("no NUMA node has %s, even without other pods", w.text())
			}
			figures = a.groupFigures(w, n.Name)
		}
	}
	f := n.refusal(a, report.MemoryGroupConflict, subject,
		fmt.Sprintf("%s requests %s. The NUMA nodes that together have enough cannot form a group: %s.", who(container), check.Join(texts), strings.Join(bound, ", ")), because...)
	f.Headline, f.Figures = headline, figures
	f.Arithmetic = strings.Join(sums, "; ")
	f.Remedies = a.memoryFixes(n, container)
	return f
}

// groupFigures are those of the memory, with what binds each NUMA node.
func (a *admissionReplay) groupFigures(w resourceHints, node string) []report.Figure {
	figures := a.figures(w, report.FigureCause.Row(fmt.Sprintf("the Memory Manager on %s allocates memory per NUMA node", nodeName(node))))
	rows := w.groupEqualNodes(maxFigures - 1)
	if w.hasLinePerNode() {
		rows = slices.Collect(slices.Chunk(w.nodes(), 1))
	}
	for _, m := range a.node.Memory.State.Nodes {
		for i, nodes := range rows {
			if !slices.Equal(nodes, []int{m.ID}) {
				continue
			}
			switch {
			case m.Cells.Count() > 1:
				figures[i+1].Text += ", in group " + ids(m.Cells.IDs())
			case m.Assignments > 0:
				figures[i+1].Text += "; holds memory pinned to it alone"
			}
		}
	}
	return figures
}

// bound says of each NUMA node whose memory is in use how that binds it.
func (a *admissionReplay) bound() []string {
	var bound []string
	for _, m := range a.node.Memory.State.Nodes {
		switch {
		case m.Assignments == 0:
		case m.Cells.Count() > 1:
			bound = append(bound, fmt.Sprintf("node %d belongs to group %s", m.ID, ids(m.Cells.IDs())))
		default:
			bound = append(bound, fmt.Sprintf("node %d has single-node allocations", m.ID))
		}
	}
	const most = 4
	if len(bound) > most {
		bound = append(bound[:most], fmt.Sprintf("%d more are in use", len(bound)-most))
	}
	return bound
}

// memoryEvidence is the memory of each NUMA node with the group it is bound to.
func (n *nodeView) memoryEvidence(a *admissionReplay, w resourceHints) []report.Evidence {
	var out []report.Evidence
	for _, m := range a.node.Memory.State.Nodes {
		if _, has := w.free[m.ID]; !has {
			continue
		}
		group := "no allocations yet"
		switch {
		case m.Cells.Count() > 1:
			group = fmt.Sprintf("in group %s, %s", ids(m.Cells.IDs()), check.Plural(m.Assignments, "assignment"))
		case m.Assignments > 0:
			group = fmt.Sprintf("%s on this NUMA node alone", check.Plural(m.Assignments, "assignment"))
		}
		out = append(out, n.freeMemoryEvidence(m.ID, w.name, w.free[m.ID],
			fmt.Sprintf("%s of %s allocatable; %s", check.Bytes(w.free[m.ID]), check.Bytes(w.total[m.ID]), group)))
	}
	return out
}
