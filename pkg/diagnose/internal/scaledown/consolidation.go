package scaledown

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Consolidation is what Karpenter does with the node alone, once nothing blocks it. It is nil for a node that is not Karpenter's.
func (n *Node) Consolidation() *placement.Verdict {
	if n.verdict == nil && n.State.Managed() {
		n.in.Planner().Limit(baseVerdictEffort + n.in.effortLimit())
		n.verdict = n.in.Planner().Consolidate(n.State)
	}
	if n.verdict != nil {
		n.noteUnread(len(n.verdict.Moves) > 0)
	}
	return n.verdict
}

// Settlement is where the cluster ends up if nobody acts.
type Settlement struct {
	*placement.Settlement
	// Removes has the index of the command that removes each of the cluster's nodes, by name.
	Removes map[string]int
}

// Removed reports whether a command removes the node.
func (s *Settlement) Removed(node string) bool {
	_, removed := s.Removes[node]
	return removed
}

// Complete reports whether the simulation ran until Karpenter had nothing left to do.
func (s *Settlement) Complete() bool { return s.Simulated && !s.Bounded }

// The work of one settlement is bounded in proportion to the cluster, so that explaining stays linear. The cluster and its variants
// together get maxSettlements times as much. plan has a far higher limit.
const (
	baseEffort      = 300_000
	effortPerObject = 600
	maxSettlements  = 4
	// baseVerdictEffort is added for the verdicts of all nodes together, each of which looks at every other node.
	baseVerdictEffort = 2_000_000
)

func (c *Cluster) effortLimit() int { return baseEffort + effortPerObject*(len(c.Pods)+len(c.Nodes)) }

// Settlement is simulated once.
func (c *Cluster) Settlement() *Settlement {
	if c.settlement != nil {
		return c.settlement
	}
	limit := c.effortLimit()
	s := &Settlement{Settlement: &placement.Settlement{Bounded: true}, Removes: map[string]int{}}
	if *c.effort < maxSettlements*limit {
		s.Settlement = c.Planner().SettleWithin(limit)
		*c.effort += s.Effort
	}
	for i, command := range s.Commands {
		for _, n := range command.Removed {
			s.Removes[n.Name()] = i
		}
	}
	c.settlement = s
	return s
}

// Aside is for a question that another question asks. Until restore is called, gaps are discarded and settlements have their own limit.
func (c *Cluster) Aside() (restore func()) {
	gaps, effort := c.Gaps, *c.effort
	c.Gaps, *c.effort = &gap.Log{}, 0
	return func() { c.Gaps, *c.effort = gaps, effort }
}

// IsNeed reports whether a code says that a node's pods have nowhere better to run, as opposed to a blocker that could be lifted.
func IsNeed(code report.Code) bool { return code.Has(report.Need) }

// Cause is one reason for which nodes stay, with its owner.
type Cause struct {
	Code report.Code
	// Key is that of a finding about it, and Name how a list calls it.
	Key, Name string
}

// Blocking counts the nodes of a NodePool that a cause blocks.
type Blocking struct {
	Cause
	// Freeable is how many of them are not known to stay anyway.
	Nodes, Freeable int
	// Example is the first of those.
	Example string
}
