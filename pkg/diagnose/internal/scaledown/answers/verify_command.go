package answers

import (
	"time"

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
	case err != nil, len(fix.Check.Frees) == 0:
		return ""
	case about.Kind != "Node":
		return scaledown.VerifyPool(c.Cluster, trial.Effect(), about.Name, trial.Starts())
	case goal == forPool && trial.Effect().Known && !fix.Check.ShrinksAnyway:
		return scaledown.VerifyPool(c.Cluster, trial.Effect(), scaledown.PoolOf(c.Cluster, about.Name), trial.Starts())
	}
	return c.verifyFreedNode(about.Name, fix.Check, trial.Effect(), trial.Starts())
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
