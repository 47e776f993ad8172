package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// freesNode reports whether a checked fix makes a node removable, whether or not that saves anything. c may be nil.
func freesNode(c *report.Check) bool { return c != nil && (len(c.Frees) > 0 || c.ShrinksAnyway) }

// fixFreesNode reports whether the finding's displayed fix was checked and makes a node removable.
func fixFreesNode(f check.Finding) bool { return freesNode(check.ShownCheck(f)) }

// effectOf returns what the forecast of the edited cluster saves and frees, compared with that of c.
func (c *Cluster) effectOf(after *Cluster) scaledown.Effect {
	return scaledown.Judge(c.Cluster, c.Settlement(), after.Settlement())
}

// checkNode records in out whether a node is removed or still needed after a fix that resolves f. found are the node's findings after the
// fix.
func (c *Cluster) checkNode(after *Cluster, name string, f check.Finding, found []check.Finding, out *report.Check) {
	v := after.verdictOf(name, found)
	if v == nil || v.Verdict == report.FateLeaving {
		return
	}
	open, drifted := v.Verdict != report.FateBlocked, scaledown.Drifted(found)
	alone := v.Verdict == report.FateDeleted || v.Verdict == report.FateReplaced
	var effect scaledown.Effect
	if open || drifted {
		effect = c.effectOf(after)
	}
	removed := slices.Contains(effect.Frees, name) || slices.Contains(effect.Anyway, name) && !isNeed(f)
	switch {
	case open && v.StaysAfter != "" && !removed:
		out.Reason, out.Detail = scaledown.ReasonNodeNeeded, "the change frees nothing: the pods fit only by using "+v.StaysAfter+", which is empty and is removed first."
	case alone || removed:
		c.describeFreed(out, name, v, effect)
	case drifted:
	case v.Verdict == report.FateNeeded, v.Unblocked == report.FateNeeded:
		if out.Reason = scaledown.ReasonNodeNeeded; isNeed(f) {
			out.Outcome, out.Detail = report.Fails, "the node is still needed after the change."
		} else if open {
			out.Detail = "the change removes this blocker but frees nothing: the node is needed."
		}
	case open:
		out.Detail += " Whether the node is then removed is unknown: there is too little data to place its pods."
	}
}

// describeFreed completes the check of a fix after which the autoscaler can remove a node. after is the node's verdict then, or nil.
func (c *Cluster) describeFreed(out *report.Check, name string, after *report.NodeVerdict, e scaledown.Effect) {
	out.Frees, out.Remaining = []string{name}, nil
	drifted, byKarpenter := scaledown.HasDrifted(c.Cluster, name), c.Managed(name)
	out.MayStay = e.Known && !drifted && !slices.Contains(e.Frees, name) && !slices.Contains(e.Anyway, name)
	futile := e.Known && !drifted && !e.Worthwhile && !slices.Contains(e.Anyway, name)
	switch {
	case out.MayStay || futile:
		out.Detail = "the node can then be removed."
	case !byKarpenter:
		out.Detail = "Cluster Autoscaler then removes node " + name + "."
	case after != nil && after.Verdict == report.FateDeleted:
		out.Detail = "Karpenter then deletes the node."
	case drifted:
		out.Detail = "Karpenter then replaces the drifted node."
	case after != nil && after.Verdict == report.FateReplaced:
		out.Detail = "Karpenter then replaces the node with " + after.Replacement + "."
	default:
		out.Detail = "Karpenter then consolidates the node."
	}
	if out.MayStay && !futile {
		out.Detail += " It may stay, because other nodes go first."
	}
	switch {
	case futile:
		if out.ShrinksAnyway, out.RemovedAnyway = true, e.Anyway; !e.EndsSmaller() {
			out.Frees, out.RemovedAnyway = nil, nil
		}
	case !e.Worthwhile:
	case len(e.Frees) > 1 || out.MayStay:
		out.HourlySaving, out.Detail = e.HourlySaving(), out.Detail+" In all, the change "+c.savingText(e)
	case e.HourlySaving() != nil:
		out.HourlySaving, out.Detail = e.HourlySaving(), out.Detail+" That saves about "+scaledown.Monthly(*e.HourlySaving())+"."
	}
}

// checkPool records in out how many nodes a fix frees and what it saves. Pods move between pools, so all pools count.
func (c *Cluster) checkPool(after *Cluster, out *report.Check) {
	e := c.effectOf(after)
	switch {
	case !e.Known:
	case len(e.Frees) > 0 && (e.Worthwhile || c.allDrifted(e.Frees)):
		c.describeSaving(out, e)
	case len(e.Frees)+len(after.Settlement().Doubts) == 0 && !freesNode(out):
		out.Reason = scaledown.ReasonFreesNothing
		if !slices.ContainsFunc(out.Remaining, scaledown.IsNeed) {
			out.Detail += " That alone removes no node now."
		}
	}
}

func (c *Cluster) allDrifted(nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(name string) bool { return !scaledown.HasDrifted(c.Cluster, name) })
}

// describeSaving completes the check of a fix that removes or replaces nodes.
func (c *Cluster) describeSaving(out *report.Check, e scaledown.Effect) {
	out.Frees, out.HourlySaving, out.Detail = e.Frees, e.HourlySaving(), c.savingText(e)
	out.MayStay, out.ShrinksAnyway, out.RemovedAnyway = false, false, nil
}

func (c *Cluster) savingText(e scaledown.Effect) string {
	text := "replaces " + check.Plural(max(len(e.Frees), 1), "node")
	switch {
	case e.Saves.Nodes > 0:
		text = "removes " + check.Plural(e.Saves.Nodes, "node")
	case !e.Worthwhile && c.allDrifted(e.Frees):
		text = "replaces " + check.Plural(len(e.Frees), "drifted node")
	}
	if saving := e.HourlySaving(); saving != nil {
		text += ", saves about " + scaledown.Monthly(*saving)
	}
	return text + "."
}
