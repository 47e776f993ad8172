package scaledown

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	podresource "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Tally counts the nodes of a NodePool or a node group by verdict and cause.
type Tally struct {
	// Drifted is counted by the caller.
	Drifted int

	nodes    []report.NodeVerdict
	size     placement.Size
	blocking map[string]*Blocking // by name
	others   map[report.PoolCause]int
}

// Add counts a node with its CPUs.
func (t *Tally) Add(v report.NodeVerdict, cores float64) {
	t.nodes = append(t.nodes, v)
	t.size.Nodes, t.size.Cores = t.size.Nodes+1, t.size.Cores+cores
	if v.HourlyCost == nil {
		t.size.Unpriced, t.size.UnpricedCores = t.size.Unpriced+1, t.size.UnpricedCores+cores
	} else {
		t.size.Cost += *v.HourlyCost
	}
}

// Block counts a node for each of its blockers. It is freeable unless it is known to stay without them too.
func (t *Tally) Block(node string, causes []Cause, freeable bool) {
	if t.blocking == nil {
		t.blocking = map[string]*Blocking{}
	}
	for _, cause := range causes {
		b := t.blocking[cause.Name]
		if b == nil {
			b = &Blocking{Cause: cause}
			t.blocking[cause.Name] = b
		}
		if b.Nodes++; freeable {
			b.Freeable, b.Example = b.Freeable+1, cmp.Or(b.Example, node)
		}
	}
}

// Keep counts a node that stays for a cause that is no blocker.
func (t *Tally) Keep(code report.Code, summary string) {
	if t.others == nil {
		t.others = map[report.PoolCause]int{}
	}
	t.others[report.PoolCause{Code: code, Summary: summary}]++
}

// Sort puts first the findings of the causes that block the most nodes, because [CollapseFindings] keeps the first of each code.
func (t *Tally) Sort(found []check.Finding) {
	type example struct {
		code      report.Code
		key, node string
	}
	freeable := map[example]int{}
	for _, b := range t.blocking {
		at := example{b.Code, b.Key, b.Example}
		freeable[at] = max(freeable[at], b.Freeable)
	}
	slices.SortStableFunc(found, func(a, b check.Finding) int {
		return freeable[example{b.Code, b.Key, b.Subject.Name}] - freeable[example{a.Code, a.Key, a.Subject.Name}]
	})
}

// Size is that of the nodes that were added.
func (t *Tally) Size() report.PlanSize { return SizeOf(t.size) }

// Summary returns the pool's summary, without a forecast, and its blockers, the one with the most freeable nodes first.
func (t *Tally) Summary() (out *report.PoolSummary, blocking []Blocking) {
	out = &report.PoolSummary{Now: t.Size(), Nodes: t.nodes, Drifted: t.Drifted}
	for _, b := range t.blocking {
		blocking = append(blocking, *b)
	}
	slices.SortFunc(blocking, func(a, b Blocking) int {
		return cmp.Or(b.Nodes-a.Nodes, severityRank(a.Code)-severityRank(b.Code), cmp.Compare(a.Name, b.Name))
	})
	for _, b := range blocking {
		out.Causes = append(out.Causes, report.PoolCause{Code: b.Code, Summary: b.Name, Nodes: b.Nodes, Needed: b.Nodes - b.Freeable, Object: b.Object})
	}
	for cause, nodes := range t.others {
		cause.Nodes = nodes
		out.Causes = append(out.Causes, cause)
	}
	slices.SortFunc(out.Causes[len(blocking):], func(a, b report.PoolCause) int {
		return cmp.Or(b.Nodes-a.Nodes, cmp.Compare(a.Summary, b.Summary), cmp.Compare(a.Code, b.Code))
	})
	slices.SortStableFunc(blocking, func(a, b Blocking) int { return b.Freeable - a.Freeable })
	return out, blocking
}

func severityRank(code report.Code) int {
	entry, _ := report.Lookup(code)
	return entry.Severity.Rank()
}

// NodeUsage returns the node's allocatable, requested and measured CPU and memory. The measurement is from the Metrics API.
func NodeUsage(n *Node) (cpu, memory report.NodeUse) {
	if n.State.Node == nil {
		return cpu, memory
	}
	if n.in.usage == nil {
		n.in.usage = map[kubeletstats.Cgroup]corev1.ResourceList{}
		if data, err := n.in.Snap.CustomList(kubeletstats.NodeMetrics); err == nil {
			if usage, err := kubeletstats.ParseMetrics(data); err == nil {
				n.in.usage = usage
			}
		}
	}
	uses := map[corev1.ResourceName]*report.NodeUse{corev1.ResourceCPU: &cpu, corev1.ResourceMemory: &memory}
	for name, use := range uses {
		use.Allocatable = check.CountedAmount(name, n.State.Node.Status.Allocatable[name])
		if used, measured := n.in.usage[kubeletstats.Cgroup{Pod: n.State.Node.Name}][name]; measured {
			use.Used = new(check.CountedAmount(name, used))
		}
	}
	for _, pod := range n.State.Pods {
		if facts.Active(pod) {
			requests := podresource.PodRequests(pod, podresource.PodResourcesOptions{UseStatusResources: true})
			for name, use := range uses {
				use.Requested += check.CountedAmount(name, requests[name])
			}
		}
	}
	return cpu, memory
}
