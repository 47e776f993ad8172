package answers

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// describePool rewords the answer out, which is about f, to cover the whole pool. Its headline and table come from that finding.
func describePool(poolTitle string, result scaledown.PoolFindings, forecast poolForecast, f check.Finding, out *check.Draft) {
	pool := result.Summary
	if headline := rewordForPool(result, f, out); headline != "" {
		out.SubjectText = poolTitle
		out.Headline = headline
	}
	addPoolCauses(result, f, out)
	if outlastsTimer(f) {
		out.Headline = "nodes stay even once consolidateAfter has elapsed"
		out.Figures = slices.DeleteFunc(slices.Clone(out.Figures), report.Figure.Essential)
	}
	addPoolSize(pool, forecast, out)
}

// addPoolSize adds the pool's size as the first row of the answer out. If the answer is crowded and
// only advises waiting, the size appears only with -o wide.
func addPoolSize(pool *report.PoolSummary, forecast poolForecast, out *check.Draft) {
	onlyWaits := len(out.Remedies) > 0 && out.Remedies[0].Does() == report.ActionWait
	isCrowded := out.Table != nil && countShownRows(out.Figures) >= screen.MaxFactsBesideTable
	size := report.Figure{Name: "nodes", Label: screen.Nodes, Text: poolSizeText(pool, forecast), Wide: onlyWaits && isCrowded}
	out.Figures = slices.Insert(slices.Clone(out.Figures), 0, size)
}

// addRecentLosses makes the answer out count the nodes that the pool lost in the last hour, with the setting that slows that. A finding
// about high turnover already has both, and so does an answer about replacements that offers a change.
func (c *Cluster) addRecentLosses(pool string, out *check.Draft) {
	past := scaledown.TurnoverOf(c.Cluster, pool)
	isAboutReplacements := scaledown.IsDrift(out.Finding) || scaledown.IsFinishedWave(out.Finding) || out.Code == report.AlreadyDisrupting
	offersChange := slices.ContainsFunc(out.Remedies, func(r check.Remedy) bool { return r.Does() == report.ActionFix })
	if past == nil || past.High || (isAboutReplacements && offersChange) {
		return
	}
	losses, advice := scaledown.RecentLosses(c.Cluster, pool)
	out.SlowDown = losses
	if advice != "" && !editsNodePool(check.BestChange(out.Remedies)) { // the advice could undo such a fix
		out.SlowDown += "; " + scaledown.ToSlowThat(advice)
	}
}

func editsNodePool(fix *report.Fix) bool {
	return fix != nil && slices.ContainsFunc(fix.Edits, func(edit change.Edit) bool { return edit.Kind == "NodePool" })
}

// addPastDepartures adds notes on the nodes that have left the pool to the answer out.
func addPastDepartures(pool *report.PoolSummary, out *check.Draft) {
	isTheAnswer := out.Reason == scaledown.ReasonManyLeaving || scaledown.IsFinishedWave(out.Finding)
	note := report.FigureNote.Row(turnoverNote(pool.Turnover))
	isCounted := out.SlowDown != "" && pool.Turnover != nil && pool.Turnover.Source == turnover.FromEvents
	note.Wide = isTheAnswer || isCounted || mayFreeNodes(out.Remedies)
	if note.Text != "" {
		out.Figures = append(out.Figures, note)
	}
	if pool.Turnover != nil && len(pool.Turnover.Surges) > 0 {
		out.Figures = slices.Insert(out.Figures, 1, report.Figure{Kind: report.FigureNote, Name: "surge", Label: screen.Detail, Text: surgeNote(pool.Turnover.Surges)})
	}
}

// hideFindingsInPoolSummary hides the findings that add nothing to the pool's summary or to findings[lead].
func hideFindingsInPoolSummary(pool *report.PoolSummary, findings []check.Finding, lead int) {
	leadFinding := findings[lead]
	for i, f := range findings {
		listed := slices.ContainsFunc(pool.Causes, func(c report.PoolCause) bool { return c.Code == f.Code })
		irrelevant := f.Code.Has(report.Liftable) && f.Role == report.RoleContext
		distantExpiry := f.Code == report.ExpiryIgnoresBudget && f.Severity == report.Info && len(f.Remedies) == 0
		summarized := listed || irrelevant || distantExpiry || (f.Code.Has(report.Need|report.InPoolSummary) && f.Episode == nil)
		if i != lead && (summarized || scaledown.RepeatsLead(leadFinding, f)) {
			findings[i].Repeats = true
		}
	}
}

func countShownRows(figures []report.Figure) int {
	return len(slices.DeleteFunc(slices.Clone(figures), func(f report.Figure) bool { return f.Wide || compose.IsPicture(f) }))
}

// rewordForPool returns the headline that f has for the whole pool, and drops from the answer what concerns only one node. It returns ""
// if the answer stays about f's own subject.
func rewordForPool(result scaledown.PoolFindings, f check.Finding, out *check.Draft) (headline string) {
	pool := result.Summary
	blocked := countBlockedNodes(pool, f.Code)
	switch format := scaledown.HeadlineFor(f.Code); {
	case f.Reason == scaledown.ReasonTimerRestarts:
		return f.Headline + " on " + shareOfPool(pool, countRestartingNodes(result.Blocking))
	case format != "" && blocked > 0:
		out.Figures = nil
		return fmt.Sprintf(format, shareOfPool(pool, blocked))
	case scaledown.AppliesToWholePool(f):
		return f.Headline
	case f.Code.Has(report.Need) && scaledown.CountNeededNodes(pool) > 0:
		return rewordNeed(result, f, out)
	case scaledown.IsWidespreadDrift(pool, f) && f.Reason == "":
		return driftedText(pool, f) + " and waiting for replacement"
	case f.Subject.Kind != "Node" || !scaledown.IsAboutPoolSize(f):
		return ""
	}
	// The finding is about one node. Name that node in the headline if it fits, and otherwise in a row.
	if headline := "node " + f.Subject.Name + ": " + out.Headline; len(headline) <= check.LongestHeadline {
		return headline
	}
	out.Figures = append(slices.Clip(out.Figures), report.Figure{Name: "example", Label: screen.Node, Text: "such as " + f.Subject.Name})
	return out.Headline
}

// rewordNeed rewords the answer for a pool whose nodes are needed, and returns its headline. The headline gives the reason that f reports,
// and the number of nodes that stay for it. The cause and the advice remain those of f.
func rewordNeed(result scaledown.PoolFindings, f check.Finding, out *check.Draft) (headline string) {
	out.Figures = slices.DeleteFunc(slices.Clone(f.Figures), func(row report.Figure) bool { return !row.Essential() })
	need, known := needOf(result, f)
	nodes := len(need.Nodes)
	if !known {
		nodes = scaledown.CountNeededNodes(result.Summary)
		return shareOfPool(result.Summary, nodes) + check.Verb(nodes, " is", " are") + " needed: " + check.HeadlineOf(f)
	}
	return shareOfPool(result.Summary, nodes) + check.Verb(nodes, " stays: ", " stay: ") + need.Reason
}

// needOf returns the need that a finding reports: that of its node, or else the most common one with its code.
func needOf(result scaledown.PoolFindings, f check.Finding) (need scaledown.Need, known bool) {
	i := slices.IndexFunc(result.Needs, func(need scaledown.Need) bool { return slices.Contains(need.Nodes, f.Subject.Name) })
	if i < 0 {
		i = slices.IndexFunc(result.Needs, func(need scaledown.Need) bool { return need.Code == f.Code })
	}
	if i < 0 {
		return scaledown.Need{}, false
	}
	return result.Needs[i], true
}

// driftedText counts the drifted nodes of a pool, with the reason in the finding about them.
func driftedText(pool *report.PoolSummary, drift check.Finding) string {
	return fmt.Sprintf("%s %s drifted (%s)", shareOfPool(pool, pool.Drifted), check.Verb(pool.Drifted, "is", "are"), drift.Key)
}

func shareOfPool(pool *report.PoolSummary, nodes int) string {
	return fmt.Sprintf("%d of %s", nodes, check.Plural(pool.Now.Nodes, "node"))
}

func isRemovableNode(v report.NodeVerdict) bool {
	removed := v.Verdict == report.FateDeleted || v.Verdict == report.FateReplaced
	return removed && v.StaysAfter == "" && len(v.Blockers) == 0
}

// countBlockedNodes counts the pool's nodes that have a blocker with the code. If pool.Causes lists that code, the result is capped at the
// number there, because that list counts a node group's node that is both blocked and needed only as needed.
func countBlockedNodes(pool *report.PoolSummary, code report.Code) int {
	blocked := scaledown.CountNodes(pool, func(v report.NodeVerdict) bool { return slices.Contains(v.Blockers, code) })
	listed := 0
	for _, cause := range pool.Causes {
		if cause.Code == code {
			listed += cause.Nodes
		}
	}
	if listed == 0 {
		return blocked
	}
	return min(blocked, listed)
}

// mayFreeNodes reports whether the remedy shown to the user has edits, and no simulation has shown that they free no node.
func mayFreeNodes(remedies []check.Remedy) bool {
	fix := check.BestChange(remedies)
	if fix == nil || len(fix.Edits) == 0 {
		return false
	}
	return fix.Check == nil || fix.Check.Reason != scaledown.ReasonFreesNothing
}

// poolSizeText describes a pool's current node count and cost, and the size that the forecast expects.
func poolSizeText(pool *report.PoolSummary, forecast poolForecast) string {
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
	case pool.Settled == nil, forecast.unforeseen:
		return text
	case forecast.later != nil && pool.Settled.Nodes == pool.Now.Nodes:
		return fmt.Sprintf("%s; expected: %s %s", text, size(*forecast.later), forecast.laterText())
	case forecast.later != nil:
		return fmt.Sprintf("%s; expected: %d now, %s %s", text, pool.Settled.Nodes, size(*forecast.later), forecast.laterText())
	case size(*pool.Settled) == size(pool.Now) && len(forecast.steps) == 0:
		return text + "; no removal expected now"
	case pool.Settled.Nodes >= pool.Now.Nodes, scaledown.Replaces(forecast.steps):
		return text + "; expected to settle at " + size(*pool.Settled)
	}
	return text + "; expected to scale down to " + size(*pool.Settled)
}

// surgeNote names the workloads whose rollouts launched a node for a few minutes.
func surgeNote(workloads []report.Subject) string {
	var names []string
	for _, workload := range workloads {
		names = append(names, workload.Namespace+"/"+workload.Name)
	}
	return "The surge of a rollout of " + screen.FirstNames(names) + " launched a node, which consolidation then removed. A longer consolidateAfter or maxSurge: 0 avoids that."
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
		uncounted = " A removal counts only if a scale-up follows within " + check.FormatDuration(turnover.Soon) + "."
	}
	return fmt.Sprintf("Disrupted in %s: %s. Turnover is not high.%s", check.FormatDuration(t.Until.Sub(t.From.Time)), cmp.Or(scaledown.DisruptionsText(t.Nodes), "no nodes"), uncounted)
}

// countRestartingNodes counts the nodes whose consolidateAfter has no end.
func countRestartingNodes(blocking []scaledown.Blocking) (nodes int) {
	for _, b := range blocking {
		if b.Code == report.ConsolidateAfterRunning && b.Until.IsZero() {
			nodes += b.Nodes
		}
	}
	return nodes
}
