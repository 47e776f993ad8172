package answers

import (
	"cmp"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// verifyTriedFix returns the verify command for a fix of f that [Cluster.tryFix] has checked, or "" if the fix frees no node.
func (c *Cluster) verifyTriedFix(about report.Subject, f check.Finding, fix check.Remedy, goal fixGoal) string {
	if fix.Check.Outcome != report.Clears {
		return ""
	}
	if scaledown.IsStuckDrain(f) && scaledown.IsLeaving(c.Cluster, about.Name) && len(fix.Check.Remaining) == 0 {
		return scaledown.VerifyNode(c.Cluster, about.Name, time.Time{})
	}
	trial, err := c.planner().Try(fix.Steps.Edits()) // from the cache
	switch {
	case err != nil:
		return ""
	case len(fix.Check.Frees) == 0 && goal == forPool && c.planner().AllowsOptionalTrials():
		return c.verifyLaterGain(cmp.Or(scaledown.PoolOf(c.Cluster, about.Name), about.Name), c.rulesAfter(trial))
	case len(fix.Check.Frees) == 0:
		return ""
	}
	due := timingOfTrial(trial, about, fix.Check, goal).Due
	switch {
	case about.Kind != "Node":
		return scaledown.VerifyPool(c.Cluster, trial.Effect(), about.Name, due)
	case goal == forPool && trial.Effect().Known && !fix.Check.ShrinksAnyway:
		return scaledown.VerifyPool(c.Cluster, trial.Effect(), scaledown.PoolOf(c.Cluster, about.Name), due)
	}
	return c.verifyFreedNode(about.Name, fix.Check, trial.Effect(), due)
}

// verifyLaterGain returns the verify command for a fix whose gain is not in the forecast, or "". It may wait for a budget window, or
// release drifted nodes whose replacements cannot be simulated without prices.
func (c *Cluster) verifyLaterGain(pool string, after *Cluster) string {
	defer c.NoteIn(c.Gaps)
	c.NoteIn(&gap.Log{}) // gaps about other nodes do not belong in this report
	if !slices.Contains(c.NodePools(), pool) || !c.Settlement().Complete() || !after.Settlement().Complete() {
		return ""
	}
	target, gains := scaledown.TargetBetween(c.lastingState(pool), after.lastingState(pool))
	if !gains {
		return ""
	}
	return scaledown.VerifyCommand("nodepool", pool, target, 20*time.Minute).String()
}

// lastingState returns the final state of a NodePool, in which only the nodes that a blocker holds are still drifted.
func (c *Cluster) lastingState(pool string) scaledown.PoolState {
	state := scaledown.PoolState{Size: c.finalState([]string{pool}).Size}
	for _, node := range c.Nodes {
		name := node.Name()
		drifted := scaledown.HasDrifted(c.Cluster, name) && scaledown.PoolOf(c.Cluster, name) == pool
		if drifted && slices.ContainsFunc(blockersOfDrift(c.blockers(name, nil)), needsAFix) {
			state.Drifted++
		}
	}
	return state
}

// verifyFreedNode returns the verify command for a fix that makes a node removable. It watches the pool if other nodes go instead.
func (c *Cluster) verifyFreedNode(node string, outcome *report.Check, effect scaledown.Effect, starts time.Time) string {
	switch {
	case len(outcome.Frees) == 0:
		return ""
	case outcome.MayStay:
		return scaledown.VerifyPool(c.Cluster, effect, scaledown.PoolOf(c.Cluster, node), starts)
	}
	return scaledown.VerifyNode(c.Cluster, node, starts)
}
