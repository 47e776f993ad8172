package answers

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// describePool rewords the answer out, which is about findings[lead], to cover the whole pool. It adds the pool's size, and hides the
// findings that the pool's summary already lists.
func describePool(poolTitle string, pool *report.PoolSummary, findings []check.Finding, lead int, out *check.Draft) {
	ofTotal := func(nodes int) string { return fmt.Sprintf("%d of %s", nodes, check.Plural(pool.Now.Nodes, "node")) }
	f := findings[lead]
	blocked := countBlockedNodes(pool, f.Code)
	headline := ""
	switch format := scaledown.HeadlineFor(f.Code); {
	case format != "" && blocked > 0:
		headline = fmt.Sprintf(format, ofTotal(blocked))
		out.Figures = nil
	case scaledown.AppliesToWholePool(f):
		headline = f.Headline
	case f.Code.Has(report.Need) && scaledown.CountNeededNodes(pool) > 0:
		needed := scaledown.CountNeededNodes(pool)
		headline = ofTotal(needed) + check.Verb(needed, " is", " are") + " needed with current requests and settings"
		out.Figures = nil
		if hasPlannedFix(f) && f.Subject.Kind == "Node" {
			headline = ofTotal(needed) + check.Verb(needed, " stays", " stay") + " because of current requests and settings"
		}
		if f.Subject.Kind == "Node" && mayFreeNodes(out.Remedies) {
			out.Figures = slices.DeleteFunc(slices.Clone(f.Figures), func(row report.Figure) bool { return !row.Essential() })
		}
		if !mayFreeNodes(out.Remedies) {
			out.Remedies = []check.Remedy{check.NoChange("The pool can only shrink if its pods run with lower requests or fewer scheduling constraints.")}
		}
	case scaledown.IsWidespreadDrift(pool, f) && f.Reason == "":
		headline = fmt.Sprintf("%s are drifted (%s) and waiting for replacement", ofTotal(pool.Drifted), f.Key)
	case isRemovableFinding(f):
		headline = "no known blocker on " + ofTotal(scaledown.CountNodes(pool, func(v report.NodeVerdict) bool {
			removed := v.Verdict == report.FateDeleted || v.Verdict == report.FateReplaced
			return removed && v.StaysAfter == "" && len(v.Blockers) == 0
		}))
		out.Figures = nil
		out.Title = ""
		out.Remedies = nil
	case f.Subject.Kind == "Node" && scaledown.IsAboutPoolSize(f):
		headline = "node " + f.Subject.Name + ": " + out.Headline
		if len(headline) > check.LongestHeadline { // a row has room for the name
			headline = out.Headline
			out.Figures = append(slices.Clip(out.Figures), report.Figure{Name: "example", Text: "node " + f.Subject.Name})
		}
	}
	if headline != "" {
		out.About = poolTitle
		out.Headline = headline
	}
	out.Figures = slices.Insert(slices.Clone(out.Figures), 0, report.Figure{Name: "nodes", Text: poolSizeText(pool)})
	if note := turnoverNote(pool.Turnover); note != "" {
		out.Figures = append(out.Figures, report.FigureNote.Row(note))
	}
	for i, other := range findings {
		listed := slices.ContainsFunc(pool.Causes, func(c report.PoolCause) bool { return c.Code == other.Code })
		moot := other.Code.Has(report.Liftable) && other.Role == report.RoleContext
		summarized := listed || moot || other.Code.Has(report.Need|report.InPoolSummary)
		if i != lead && (summarized || scaledown.RepeatsLead(f, other)) {
			findings[i].Repeats = true
		}
	}
}

// countBlockedNodes counts the pool's nodes that have a blocker with the code. It returns no more than pool.Causes lists for that code,
// where a node group's node that is both blocked and needed counts as needed.
func countBlockedNodes(pool *report.PoolSummary, code report.Code) int {
	blocked := scaledown.CountNodes(pool, func(v report.NodeVerdict) bool { return slices.Contains(v.Blockers, code) })
	listed := 0
	for _, cause := range pool.Causes {
		if cause.Code == code {
			listed += cause.Nodes
		}
	}
	return min(blocked, cmp.Or(listed, blocked))
}

// mayFreeNodes reports whether the remedy shown to the user has edits, and no simulation has shown that they free no node.
func mayFreeNodes(remedies []check.Remedy) bool {
	fix := check.SelectFix(remedies)
	if fix == nil || len(fix.Edits) == 0 {
		return false
	}
	return fix.Check == nil || fix.Check.Reason != scaledown.ReasonFreesNothing
}

// poolSizeText describes a pool's current node count and cost, and the size that the forecast expects.
func poolSizeText(pool *report.PoolSummary) string {
	size := func(s report.PlanSize) string {
		if cost := scaledown.CostText(s); cost != "" {
			return fmt.Sprintf("%d (%s)", s.Nodes, cost)
		}
		return fmt.Sprint(s.Nodes)
	}
	text := size(pool.Now)
	if pool.Drifted > 0 {
		text += fmt.Sprintf(", %d drifted", pool.Drifted)
	}
	switch {
	case pool.Bounded:
		return text + "; too large to forecast here, run plan"
	case pool.Settled == nil:
		return text
	case size(*pool.Settled) == size(pool.Now):
		return text + "; no removal expected now"
	case !isSmaller(*pool.Settled, pool.Now):
		return text + "; expected to settle at " + size(*pool.Settled)
	}
	return text + "; expected to scale down to " + size(*pool.Settled)
}

// isSmaller reports whether after has fewer nodes than now, or as many at a lower or unknown cost. It is false for a pool that launches
// nodes for pending pods.
func isSmaller(after, now report.PlanSize) bool {
	if priced := after.HourlyCost != nil && now.HourlyCost != nil; priced && after.Nodes == now.Nodes {
		return *after.HourlyCost < *now.HourlyCost
	}
	return after.Nodes <= now.Nodes
}

// turnoverNote returns a sentence that counts the pool's disrupted nodes by reason. It is empty if turnover is high, because a finding then
// has the counts.
func turnoverNote(t *report.Turnover) string {
	switch {
	case t == nil || t.High:
		return ""
	case t.Source == turnover.FromEvents:
		return "Nodes disrupted recently, by reason: " + scaledown.DisruptionsText(t.Nodes) + "."
	}
	uncounted := ""
	if t.Nodes[turnover.Empty] > 0 {
		uncounted = " Empty nodes count only if the last hour's events show launches after them."
	}
	if t.Nodes[turnover.ScaleDown] > 0 {
		uncounted = " A removal counts only if a scale-up follows within " + scaledown.FormatDuration(turnover.Soon) + "."
	}
	return fmt.Sprintf("Disrupted in %s: %s. Turnover is not high.%s", scaledown.FormatDuration(t.Until.Sub(t.From.Time)), cmp.Or(scaledown.DisruptionsText(t.Nodes), "no nodes"), uncounted)
}
