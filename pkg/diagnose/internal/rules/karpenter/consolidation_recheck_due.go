package karpenter

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	// recheck is how long consolidation rests after it has found nothing to do,
	// unless something that it counts changes (Karpenter 1.14,
	// pkg/controllers/state/cluster.go: ConsolidationState).
	recheck = 5 * time.Minute
	// polling is how long after a pass without result the next one begins.
	polling = 10 * time.Second
	// acting is how long after a pass that found something the nodes show it,
	// with the 15 s of validation.
	acting = time.Minute
)

// consolidationRecheckDue: nothing keeps the node, but it became consolidatable
// after consolidation had looked at others and found nothing to do. That a clock
// runs out is no change that it counts.
func (n *nodeCase) consolidationRecheckDue() (f check.Finding, due bool) {
	if n.Empty() || n.simulatedVerdict().Decision != placement.Delete || n.requiredEmptyNode() != nil || n.NodesErr != nil || n.PodsErr != nil || n.ClaimsErr != nil || n.EventsErr != nil {
		return f, false
	}
	last, ends := n.LastChange(), n.timer().Ends
	next := last.At.Add(recheck)
	if last.At.IsZero() || n.At.After(next.Add(polling)) {
		return f, false
	}
	other, ok := n.judgedBefore(last.At, ends)
	if !ok {
		return f, false
	}
	s, _ := n.pool.budgets.stateOf(karpenter.Underutilized)
	moves := n.simulatedVerdict().Moves
	f = check.NewFinding(report.ConsolidationRecheckDue, report.Likely, n.Subject(),
		fmt.Sprintf("No known blocker applies to node %s, and its pods fit on other nodes (%s). It became consolidatable at %s, after Karpenter evaluated node %s and found nothing to do. Karpenter retries at about %s, 5m after the last cluster change, or at the next change.",
			n.State.Name(), scaledown.MovesText(moves), check.UTC(ends), other.State.Name(), check.UTC(next)),
		n.timerEvidence(), last.Evidence)
	e := other.timerEvidence()
	e.Means += ", and still existed when this node became consolidatable"
	f.Because = append(f.Because, e)
	proof, room := scaledown.MovesEvidence(moves)
	f.Because = append(append(f.Because, proof...), n.pool.BudgetEvidence(s.Allowance.DecidedBy, fmt.Sprintf("decides for Underutilized: %s left", FormatAmount(RemainingOf(s))))...)
	f.Arithmetic = fmt.Sprintf("%s + %s = %s, and up to %s until the next pass", check.UTC(last.At), check.FormatDuration(recheck), check.UTC(next), check.FormatDuration(polling))
	if room != "" {
		f.Arithmetic += "; " + room
	}
	f.State = report.ProbablyRemovable.State()
	f.Headline = "no known blocker; Karpenter retries consolidation at about " + n.Clock(next)
	f.Remedies = []check.Remedy{check.Wait("Karpenter retries by itself, and sooner if a node, NodeClaim or pod is added or removed, or a NodePool spec changes.")}
	return f, true
}

// judgedBefore is a node that consolidation has looked at in vain after a moment
// and before another, by its clock: a pass comes every 10 s, and one that budgets
// do not constrain and that finds nothing to do is the last until something
// changes.
func (n *nodeCase) judgedBefore(from, until time.Time) (*nodeCase, bool) {
	for _, other := range n.consolidatable() {
		since := Later(from, other.timer().Ends)
		if since.Add(polling).After(until) {
			break // as those after it, this node among them
		}
		if since.Add(acting).After(until) && other.Consolidation().Goes() {
			continue
		}
		return other, true
	}
	return nil, false
}

// consolidatable are the nodes that consolidation looks at, those first that
// became it first.
func (c *Cluster) consolidatable() []*nodeCase {
	if c.candidates != nil {
		return *c.candidates
	}
	out := []*nodeCase{}
	for _, node := range c.Karpenter.Nodes {
		k := c.nodeOf(node)
		if !k.isCandidate() || k.Empty() {
			continue
		}
		if s, ok := k.pool.budgets.stateOf(karpenter.Underutilized); ok && RemainingOf(s) > 0 {
			out = append(out, k)
		}
	}
	slices.SortStableFunc(out, func(a, b *nodeCase) int {
		return cmp.Or(a.timer().Ends.Compare(b.timer().Ends), cmp.Compare(a.State.Name(), b.State.Name()))
	})
	c.candidates = &out
	return out
}
