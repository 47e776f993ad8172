package answers

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/turnover"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Outlook says whether an autoscaler will bring a pool or a node to a target by itself.
type Outlook struct {
	// Reaches is set if the forecast gets there. Without a target, any removal does.
	Reaches bool
	// Undecided is set if the data or the forecast leave open whether some node goes.
	Undecided bool
	// Moves is set if the forecast removes any of the nodes, from the time Next. Due is the earliest time of the target. Both are zero for now.
	Moves     bool
	Next, Due time.Time
	// Held is set if a lasting blocker keeps a node that is not known to be needed, and Stuck if it stops a removal that is due.
	Held, Stuck bool
}

// PoolsNamed returns the NodePool or the node groups that a name from the user refers to.
func (c *Cluster) PoolsNamed(name string) ([]string, error) {
	if names := c.resolvePoolName(name); len(names) > 0 {
		return names, nil
	}
	return nil, c.poolNotFoundError(name)
}

// Churn is the state of a pool's high turnover.
type Churn = turnover.Churn

// ChurnOf returns the state of a pool's high turnover, or nil if it has none.
func (c *Cluster) ChurnOf(pool string) *Churn { return c.turnover.ChurnOf(pool) }

// NodeOutlook returns the outlook for the removal of a node.
func (c *Cluster) NodeOutlook(name string) Outlook {
	findings := c.DiagnoseNode(name)
	verdict := c.verdictOf(name, findings)
	if stuck := slices.ContainsFunc(findings, stopsRemovals); stuck || verdict == nil {
		return Outlook{Held: true, Stuck: stuck}
	}
	if verdict.Verdict == report.FateLeaving {
		return Outlook{Reaches: true, Moves: true}
	}
	out := c.outlookOfSteps(1, func(node report.ForecastRemoval) bool { return node.Name == name })
	out.Reaches = out.Moves
	c.weighNode(&out, *verdict, c.blockers(name, findings))
	return out
}

// PoolOutlook returns the outlook for a pool that is in the state now.
func (c *Cluster) PoolOutlook(name string, now scaledown.PoolState, target scaledown.Target) Outlook {
	pool, found := c.DiagnoseNodePool(name)
	if !found {
		pool, _ = c.DiagnoseNodeGroup(name)
	}
	if slices.ContainsFunc(pool.Findings, stopsRemovals) {
		return Outlook{Held: true, Stuck: true}
	}
	if pool.Summary == nil {
		return Outlook{Undecided: true}
	}
	names := c.resolvePoolName(name)
	counts := func(node string) bool {
		return target.Measure != scaledown.ByDrifted || scaledown.HasDrifted(c.Cluster, node)
	}
	removals := 1
	if value, _ := target.Measure.Of(now); target.Measure == scaledown.ByNodes || target.Measure == scaledown.ByDrifted {
		removals = max(value-target.Accepted, 1)
	}
	out := c.outlookOfSteps(removals, func(node report.ForecastRemoval) bool { return slices.Contains(names, node.Pool) && counts(node.Name) })
	out.Reaches = out.Moves && (target.Measure == "" || c.mayEndWithin(names, target))
	out.Moves = out.Moves || len(c.motionOf(name).begun) > 0
	for _, verdict := range pool.Summary.Nodes {
		if counts(verdict.Name) && c.NodeNamed(verdict.Name) != nil {
			c.weighNode(&out, verdict, c.blockers(verdict.Name, nil))
		}
	}
	if target.Measure == "" {
		return c.withProblemOfPool(out, name, pool)
	}
	return out
}

// withProblemOfPool adds what explain would still fix, because without a target that may be what the user tried to fix.
func (c *Cluster) withProblemOfPool(out Outlook, name string, pool scaledown.PoolFindings) Outlook {
	findings, lead := c.poolQuestion(report.NodePoolReport, name, pool).Ranked()
	if lead < 0 || actionOf(findings[lead]) != report.ActionFix {
		return out
	}
	out.Held = out.Held || findings[lead].Matters() || fixFreesNode(findings[lead])
	return out
}

// stopsRemovals reports whether a finding holds up removals that the forecast takes for granted.
func stopsRemovals(f check.Finding) bool {
	return scaledown.IsStuckDrain(f) || scaledown.StopsScaleDown(f) || (scaledown.BlocksRemoval(f) && f.Severity == report.Critical)
}

// outlookOfSteps returns when the forecast removes the first of some nodes, and when it has removed the given number of them.
func (c *Cluster) outlookOfSteps(removals int, counts func(report.ForecastRemoval) bool) (out Outlook) {
	var from time.Time
	for _, step := range c.forecast(true) {
		if step.From.After(from) {
			from = step.From.Time
		}
		for _, node := range step.Nodes {
			if !counts(node) || removals == 0 {
				continue
			}
			if !out.Moves {
				out.Next = from
			}
			out.Moves = true
			out.Due = from
			removals--
		}
	}
	return out
}

// finalState returns the combined state of some pools once the next timers and budget windows have ended.
func (c *Cluster) finalState(names []string) scaledown.PoolState {
	return c.stateIn(c.laterSettlement(), names)
}

// mayEndWithin reports whether some pools reach a target. The order in which timers end can cost a node, so the forecast from which
// targets are taken counts too.
func (c *Cluster) mayEndWithin(names []string, target scaledown.Target) bool {
	if target.Measure.IsWithin(c.finalState(names), target.Accepted) {
		return true
	}
	afterTimers := c.SettlementAfterTimers()
	return afterTimers.Complete() && target.Measure.IsWithin(c.stateIn(afterTimers.Settlement, names), target.Accepted)
}

func (c *Cluster) stateIn(forecast *placement.Settlement, names []string) (sum scaledown.PoolState) {
	states := scaledown.SettledStates(c.Cluster, forecast)
	for _, name := range names {
		sum.Size = sum.Plus(states[name].Size)
		sum.Drifted += states[name].Drifted
	}
	return sum
}

func needsAFix(cause scaledown.Cause) bool {
	return !endsByItself(cause) && cause.Code != report.NodeNominated
}

// weighNode records whether a lasting blocker holds a node, or whether it might be removed although the forecast cannot show that.
func (c *Cluster) weighNode(out *Outlook, verdict report.NodeVerdict, blockers []scaledown.Cause) {
	if scaledown.HasDrifted(c.Cluster, verdict.Name) {
		blockers = blockersOfDrift(blockers)
	}
	has := func(fate report.Fate) bool { return verdict.Verdict == fate || verdict.Unblocked == fate }
	needed := has(report.FateNeeded) && !scaledown.HasDrifted(c.Cluster, verdict.Name)
	if slices.ContainsFunc(blockers, needsAFix) {
		out.Held = out.Held || !needed
		return
	}
	forecastDecides := c.Settlement().Complete() && !has(report.FateUnknown)
	if needed || forecastDecides || out.Reaches {
		return
	}
	var free time.Time
	for _, cause := range blockers {
		if cause.Until.After(free) {
			free = cause.Until
		}
	}
	if !out.Undecided || free.Before(out.Due) {
		out.Due = free
	}
	out.Undecided = true
}
