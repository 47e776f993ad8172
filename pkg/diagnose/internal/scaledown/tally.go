package scaledown

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Tally counts the nodes of a NodePool or a node group by verdict and cause.
type Tally struct {
	// Drifted is counted by the caller.
	Drifted int

	nodes       []report.NodeVerdict
	size        placement.Size
	blocking    map[string]*Blocking // by name
	keptByCause map[report.PoolCause]int
	needs       []Need
}

// Need is a reason for which nodes of a pool would stay even if nothing blocked them.
type Need struct {
	Code   report.Code
	Reason string
	Nodes  []string
}

// Cause returns the need as a row of a pool's causes.
func (n Need) Cause() report.PoolCause {
	return report.PoolCause{Code: n.Code, Summary: "needed: " + n.Reason, Nodes: len(n.Nodes)}
}

// Row returns the blocker as a row of a pool's causes.
func (b Blocking) Row() report.PoolCause {
	return report.PoolCause{Code: b.Code, Summary: b.Name, Nodes: b.Nodes, Needed: b.Nodes - b.Freeable, Object: b.Object, Key: b.Key}
}

// AddNode records a node's verdict, and adds its CPUs and hourly cost to the pool's totals.
func (t *Tally) AddNode(v report.NodeVerdict, cores float64) {
	t.nodes = append(t.nodes, v)
	t.size.Nodes++
	t.size.Cores += cores
	if v.HourlyCost == nil {
		t.size.Unpriced++
		t.size.UnpricedCores += cores
	} else {
		t.size.Cost += *v.HourlyCost
	}
}

// AddBlocked counts a node under each cause that blocks its removal. freeable is false if the node is known to stay even without them.
func (t *Tally) AddBlocked(node string, causes []Cause, freeable bool) {
	if t.blocking == nil {
		t.blocking = map[string]*Blocking{}
	}
	for _, cause := range causes {
		b := t.blocking[cause.Name]
		if b == nil {
			b = &Blocking{Cause: cause}
			t.blocking[cause.Name] = b
		}
		b.Nodes++
		if freeable {
			b.Freeable++
			b.Example = cmp.Or(b.Example, node)
		}
	}
}

// AddKept counts a node that stays for a reason other than a blocker, under that reason's code and summary.
func (t *Tally) AddKept(code report.Code, summary string) {
	t.addKept(report.PoolCause{Code: code, Summary: summary})
}

func (t *Tally) addKept(cause report.PoolCause) {
	if t.keptByCause == nil {
		t.keptByCause = map[report.PoolCause]int{}
	}
	t.keptByCause[cause]++
}

// AddNeeded counts a node under the reason for which it is needed.
func (t *Tally) AddNeeded(node string, code report.Code, reason string) {
	t.AddNeededFor(node, code, reason, "")
}

// AddNeededFor is [Tally.AddNeeded] for a reason that names a workload, which is then the object to change.
func (t *Tally) AddNeededFor(node string, code report.Code, reason, workload string) {
	t.NoteNeed(node, code, reason)
	t.addKept(report.PoolCause{Code: code, Summary: Need{Reason: reason}.Cause().Summary, Object: workload})
}

// NoteNeed records why a node is needed, without counting the node under that reason. Use it for a node that is already counted under its
// blockers.
func (t *Tally) NoteNeed(node string, code report.Code, reason string) {
	i := slices.IndexFunc(t.needs, func(need Need) bool { return need.Code == code && need.Reason == reason })
	if i < 0 {
		i = len(t.needs)
		t.needs = append(t.needs, Need{Code: code, Reason: reason})
	}
	t.needs[i].Nodes = append(t.needs[i].Nodes, node)
}

// Needs returns why nodes are needed, the most common reason first.
func (t *Tally) Needs() []Need {
	return slices.SortedStableFunc(slices.Values(t.needs), func(left, right Need) int { return len(right.Nodes) - len(left.Nodes) })
}

// SortFindings moves to the front the findings whose causes block the most removable nodes, because [CollapseFindings] keeps only the
// first findings of each code.
func (t *Tally) SortFindings(found []check.Finding) {
	type example struct {
		code      report.Code
		key, node string
	}
	freeable := map[example]int{}
	for _, b := range t.blocking {
		// A blocker's finding is the one with its code and key, about its example node.
		key := example{b.Code, b.Key, b.Example}
		freeable[key] = max(freeable[key], b.Freeable)
	}
	slices.SortStableFunc(found, func(left, right check.Finding) int {
		return freeable[example{right.Code, right.Key, right.Subject.Name}] - freeable[example{left.Code, left.Key, left.Subject.Name}]
	})
}

// Size returns the number, CPUs and cost of the nodes counted so far.
func (t *Tally) Size() report.PlanSize { return ToPlanSize(t.size) }

// Summary returns the pool's summary, without a forecast, and its blockers, sorted by how many nodes their removal could free.
func (t *Tally) Summary() (out *report.PoolSummary, blocking []Blocking) {
	out = &report.PoolSummary{Now: t.Size(), Nodes: t.nodes, Drifted: t.Drifted}
	for _, b := range t.blocking {
		blocking = append(blocking, *b)
	}
	slices.SortFunc(blocking, func(left, right Blocking) int {
		return cmp.Or(right.Nodes-left.Nodes, severityRank(left.Code)-severityRank(right.Code), cmp.Compare(left.Name, right.Name))
	})
	// The summary lists the blockers first, by their number of nodes, and then the other causes.
	for _, b := range blocking {
		out.Causes = append(out.Causes, b.Row())
	}
	out.Causes = append(out.Causes, t.sortedKeptCauses()...)
	slices.SortStableFunc(blocking, func(left, right Blocking) int { return right.Freeable - left.Freeable })
	return out, blocking
}

// sortedKeptCauses returns the causes other than blockers for which nodes stay, starting with the one that has the most nodes.
func (t *Tally) sortedKeptCauses() (causes []report.PoolCause) {
	for cause, nodes := range t.keptByCause {
		cause.Nodes = nodes
		causes = append(causes, cause)
	}
	slices.SortFunc(causes, func(left, right report.PoolCause) int {
		return cmp.Or(right.Nodes-left.Nodes, cmp.Compare(left.Summary, right.Summary), cmp.Compare(left.Code, right.Code))
	})
	return causes
}

func severityRank(code report.Code) int {
	entry, _ := report.Lookup(code)
	return entry.Severity.Rank()
}

// NodeUsage returns the node's allocatable, requested and measured CPU and memory.
func NodeUsage(n *Node) (cpu, memory report.NodeUse) {
	return capacity.Use(n.cluster.Snap, n.State.Node, n.State.Pods)
}
