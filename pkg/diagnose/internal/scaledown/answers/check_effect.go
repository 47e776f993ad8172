package answers

import (
	"cmp"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// freesNode reports whether a checked fix makes a node removable, whether or not that saves anything. c may be nil.
func freesNode(c *report.Check) bool { return c != nil && (len(c.Frees) > 0 || c.ShrinksAnyway) }

// fixFreesNode reports whether the finding's displayed fix was checked and makes a node removable.
func fixFreesNode(f check.Finding) bool { return freesNode(check.FirstFixCheck(f)) }

// recordNodeOutcome records in out whether the named node is removed or still needed after the trial of a fix that resolves f. found
// are the node's findings with the fix applied.
func (c *Cluster) recordNodeOutcome(trial *plan.Trial, name string, f check.Finding, found []check.Finding, out *report.Check) {
	verdict := c.rulesAfter(trial).verdictOf(name, found)
	if verdict == nil || verdict.Verdict == report.FateLeaving {
		return
	}
	unblocked := verdict.Verdict != report.FateBlocked
	drifted := scaledown.HasDriftFinding(found)
	removableAlone := verdict.Verdict == report.FateDeleted || verdict.Verdict == report.FateReplaced
	var effect scaledown.Effect
	if unblocked || drifted || awaitsDestinations(c.rulesAfter(trial).blockers(name, found)) {
		effect = trial.Effect()
	}
	// A node that the forecast removes even without the fix counts too, unless f says that the node is needed.
	removedInForecast := slices.Contains(effect.Frees, name) || (slices.Contains(effect.Anyway, name) && !isNodeNeededFinding(f))
	switch {
	case unblocked && verdict.StaysAfter != "" && !removedInForecast:
		out.Reason = scaledown.ReasonNodeNeeded
		out.Detail = "the change frees nothing: the pods fit only by using " + verdict.StaysAfter + ", which is empty and is removed first."
		out.Effect = "That frees nothing, because the pods would need " + verdict.StaysAfter + "."
	case removableAlone || removedInForecast:
		c.recordFreedNode(out, name, verdict, effect)
	case drifted:
		return // a drifted node is replaced even if it is needed
	case verdict.Verdict == report.FateNeeded, verdict.Unblocked == report.FateNeeded:
		out.Reason = scaledown.ReasonNodeNeeded
		if isNodeNeededFinding(f) {
			out.Outcome = report.Fails
			out.Detail = "the node is still needed after the change."
		} else if unblocked {
			out.Detail = "the change removes this blocker but frees nothing: the node is needed."
			out.Effect = "That frees nothing, because the node is needed."
		}
	case unblocked:
		out.Detail += " Whether the node is then removed is unknown: there is too little data to place its pods."
		out.Effect = "Whether the node is then removed is unknown."
	}
}

// awaitsDestinations reports whether a node's only blockers are the timers of other nodes, which the effect of a fix looks beyond.
func awaitsDestinations(blockers []scaledown.Cause) bool {
	return !slices.ContainsFunc(blockers, func(cause scaledown.Cause) bool { return !isTimerOfOthers(cause) })
}

// recordFreedNode records in out that a fix lets the autoscaler remove the named node, and what that saves. after is the node's verdict
// once the fix is applied, or nil.
func (c *Cluster) recordFreedNode(out *report.Check, name string, after *report.NodeVerdict, effect scaledown.Effect) {
	out.Frees = []string{name}
	out.Remaining = nil
	drifted := scaledown.HasDrifted(c.Cluster, name)
	byKarpenter := c.Managed(name)
	// The forecast decides the outcome, unless the node is drifted or is removed even without the fix.
	forecastDecides := effect.Known && !drifted && !slices.Contains(effect.Anyway, name)
	out.MayStay = forecastDecides && !slices.Contains(effect.Frees, name)
	savesNothing := forecastDecides && !effect.Worthwhile
	switch {
	case out.MayStay || savesNothing:
		out.Detail = "the node can then be removed."
	case !byKarpenter:
		out.Detail = "Cluster Autoscaler then removes node " + name + "."
	default:
		out.Detail = karpenterRemovalText(after, drifted)
	}
	if out.MayStay && !savesNothing {
		out.Detail += " It may stay, because other nodes go first."
	}
	out.Effect = c.freedNodeText(name, effect, out.MayStay, savesNothing)
	if savesNothing {
		recordFixWithoutSaving(out, effect)
	} else if effect.Worthwhile {
		addFreedNodeSaving(c, out, effect)
	}
}

// recordFixWithoutSaving records in out that the forecast is no smaller with a fix, and which nodes are removed without it. If the cluster
// does not shrink at all, out lists no nodes.
func recordFixWithoutSaving(out *report.Check, effect scaledown.Effect) {
	out.ShrinksAnyway = true
	out.RemovedAnyway = effect.Anyway
	if !effect.EndsSmaller() {
		out.Frees = nil
		out.RemovedAnyway = nil
	}
}

// addFreedNodeSaving adds to out what a fix for one node saves. If the fix frees other nodes too, or instead, the text gives the total.
func addFreedNodeSaving(c *Cluster, out *report.Check, effect scaledown.Effect) {
	switch {
	case len(effect.Frees) > 1 || out.MayStay:
		out.HourlySaving = effect.HourlySaving()
		out.Detail += " In all, the change " + c.savingText(effect)
	case effect.HourlySaving() != nil:
		out.HourlySaving = effect.HourlySaving()
		out.Detail += " That saves about " + check.FormatMonthlyCost(*effect.HourlySaving()) + "."
	}
}

// karpenterRemovalText returns the sentence that says how Karpenter removes a node after a fix. after is the node's verdict once the fix
// is applied, or nil.
func karpenterRemovalText(after *report.NodeVerdict, drifted bool) string {
	switch {
	case after != nil && after.Verdict == report.FateDeleted:
		return "Karpenter then deletes the node."
	case drifted:
		return "Karpenter then replaces the drifted node."
	case after != nil && after.Verdict == report.FateReplaced:
		return "Karpenter then replaces the node with " + after.Replacement + "."
	}
	return "Karpenter then consolidates the node."
}

// freedNodeText returns the sentence that describes the effect of a fix that makes the named node removable. savesNothing means that the
// cluster ends no smaller with the fix.
func (c *Cluster) freedNodeText(name string, effect scaledown.Effect, mayStay, savesNothing bool) string {
	switch {
	case savesNothing:
		return "Do that only if you need this very node removed."
	case mayStay && effect.Worthwhile:
		return c.effectText(effect) + " This node may stay, because others go first."
	case mayStay:
		return "The node can then be removed, but others go first."
	case effect.Worthwhile:
		return c.effectText(effect)
	case scaledown.HasDrifted(c.Cluster, name):
		return "Karpenter then replaces the drifted node."
	}
	return "That frees the node."
}

// recordPoolOutcome records in out how many nodes the fix of a trial frees, and what it saves. All pools count, because pods move
// between them, but one of the given pools has to gain.
func (c *Cluster) recordPoolOutcome(trial *plan.Trial, pools []string, out *report.Check) {
	e := trial.Effect()
	if !e.Helps(c.Cluster, pools) && e.Worthwhile {
		e.Frees = nil
	}
	switch {
	case !e.Known:
		return
	case len(e.Frees) > 0 && (e.Worthwhile || c.allDrifted(e.Frees)):
		c.recordSaving(out, e)
	case len(e.Frees) == 0 && !trial.HasDoubts() && !freesNode(out):
		out.Reason = scaledown.ReasonFreesNothing
		if !slices.ContainsFunc(out.Remaining, scaledown.IsNeed) {
			out.Detail += " That alone removes no node now."
		}
		out.Effect = cmp.Or(out.Effect, "That alone frees no node now.")
	}
}

// poolsOfSubject returns the pool of a node, or those that the name of a pool refers to.
func (c *Cluster) poolsOfSubject(about report.Subject) []string {
	if about.Kind == "Node" {
		return []string{scaledown.PoolOf(c.Cluster, about.Name)}
	}
	return c.resolvePoolName(about.Name)
}

func (c *Cluster) allDrifted(nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(name string) bool { return !scaledown.HasDrifted(c.Cluster, name) })
}

// recordSaving records in out the nodes that a fix removes or replaces, and the cost that it saves.
func (c *Cluster) recordSaving(out *report.Check, e scaledown.Effect) {
	out.Frees = e.Frees
	out.HourlySaving = e.HourlySaving()
	out.Detail = c.savingText(e)
	out.Effect = c.effectText(e)
	out.MayStay = false
	out.ShrinksAnyway = false
	out.RemovedAnyway = nil
}

// savingText describes the effect of a fix, such as "removes 2 nodes, saves about $140/month."
func (c *Cluster) savingText(e scaledown.Effect) string {
	text := c.nodesText(e, "removes ")
	if saving := e.HourlySaving(); saving != nil {
		text += ", saves about " + check.FormatMonthlyCost(*saving)
	}
	return text + "."
}

// effectText describes the effect of a fix as a sentence, such as "That frees 2 nodes and saves $140/month."
func (c *Cluster) effectText(e scaledown.Effect) string { return "That " + c.gainText(e) }

// gainText is [Cluster.effectText] without its subject.
func (c *Cluster) gainText(e scaledown.Effect) string {
	text := c.nodesText(e, "frees ")
	if saving := e.HourlySaving(); saving != nil {
		text += " and saves " + check.FormatMonthlyCost(*saving)
	}
	return text + "."
}

// nodesText returns a phrase such as "frees 2 nodes" or "replaces 1 node". removalVerb is the verb for nodes that are removed without a
// replacement.
func (c *Cluster) nodesText(e scaledown.Effect, removalVerb string) string {
	switch {
	case e.Saves.Nodes > 0:
		return removalVerb + check.Plural(e.Saves.Nodes, "node")
	case !e.Worthwhile && c.allDrifted(e.Frees):
		return "replaces " + check.Plural(len(e.Frees), "drifted node")
	}
	return "replaces " + check.Plural(max(len(e.Frees), 1), "node")
}
