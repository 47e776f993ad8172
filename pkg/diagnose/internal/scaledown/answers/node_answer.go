package answers

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// hideCoveredBlockers hides, by setting Repeats, the findings that the answer d about findings[lead] already covers, or whose fixes would
// free nothing. If the node is needed regardless of its blockers, it lists them in a note.
func hideCoveredBlockers(blockers []scaledown.Cause, findings []check.Finding, lead int, d *check.Draft) {
	if !scaledown.BlocksRemoval(findings[lead]) {
		return
	}
	fix := check.BestChange(d.Remedies)
	freed := fix != nil && freesNode(fix.Check)
	neededRegardless := d.Code.Has(report.Need) && scaledown.DependsOnConsolidation(findings) && !freed
	for i, f := range findings {
		// The answer lists several blockers together. It covers a single blocker only if its fix frees the node.
		listed := slices.ContainsFunc(blockers, func(c scaledown.Cause) bool { return c.Code == f.Code }) && (len(blockers) > 1 || freed)
		// A need is irrelevant if the fix frees the node, or if it only follows from another finding.
		irrelevantNeed := f.Code.Has(report.Need) && (freed || f.Consequence)
		covered := scaledown.BlocksRemoval(f) && (neededRegardless || listed || irrelevantNeed)
		isGate := f.Code.Has(report.Need) && f.Role == report.RoleContext && d.Code.Has(report.Need) // the answer has a row for it
		if i != lead && (scaledown.RepeatsLead(findings[lead], f) || covered || isGate) {
			findings[i].Repeats = true
		}
	}
	if neededRegardless && len(blockers) > 0 {
		note := report.FigureNote.Row("The node would be needed even without " + check.Verb(len(blockers), "this blocker: ", "these blockers: ") + blockerNames(blockers) + ".")
		note.Wide = mayFreeNodes(d.Remedies) // such a fix already says what it does about the blockers
		d.Figures = append(slices.Clip(d.Figures), note)
		d.Remedies = scaledown.AsPartialAdvice(d.Remedies)
	}
}

// blockerNames names the first two blockers, and counts the others.
func blockerNames(blockers []scaledown.Cause) string {
	const maxNamed = 2
	var names []string
	for _, cause := range blockers[:min(len(blockers), maxNamed)] {
		names = append(names, cause.Name)
	}
	if more := len(blockers) - maxNamed; more > 0 {
		names = append(names, check.Plural(more, "other"))
	}
	return check.Join(names)
}

// addNodeBlockers adds a table of blockers to the answer d if a node has several, starting with those that the answer is about. If the
// answer says that the node is needed, it adds a note instead that the fix also lifts them.
func (c *Cluster) addNodeBlockers(blockers []scaledown.Cause, d *check.Draft) {
	if len(blockers) < 2 {
		return
	}
	if isNodeNeededFinding(d.Finding) {
		addFigure(d, report.FigureNote.Row("The fix also lifts "+check.Plural(len(blockers), "blocker")+": "+blockerNames(blockers)+"."))
		return
	}
	d.Table = &screen.Table{Noun: "blocker", Columns: []screen.Column{{Head: "BLOCKED BY", Wraps: true}, {Head: "UNTIL"}}}
	ownFirst := slices.Concat(
		slices.DeleteFunc(slices.Clone(blockers), func(cause scaledown.Cause) bool { return cause.Code != d.Code }),
		slices.DeleteFunc(slices.Clone(blockers), func(cause scaledown.Cause) bool { return cause.Code == d.Code }))
	for _, cause := range ownFirst {
		until := "-"
		if !cause.Until.IsZero() {
			until = c.Clock(cause.Until)
		}
		d.Table.Add(cause.Name, until)
	}
	if !slices.ContainsFunc(blockers, func(cause scaledown.Cause) bool { return !cause.Until.IsZero() }) {
		d.Table.Drop("UNTIL")
	}
}

// describeWait rewords the answer d about a node that only has to wait until from, whatever blocker its finding names.
func (c *Cluster) describeWait(node string, from time.Time, d *check.Draft) {
	d.Headline = "blocked until " + c.Clock(from)
	if scaledown.HasDrifted(c.Cluster, node) {
		d.Headline = "its replacement is " + d.Headline
	}
	d.Remedies = d.Remedies[:1]
}

// addNoSavingRow adds a first row to the answer d if its fix saves nothing compared with doing nothing.
func addNoSavingRow(d *check.Draft) {
	fix := check.BestChange(d.Remedies)
	if fix == nil || fix.Check == nil || !fix.Check.ShrinksAnyway {
		return
	}
	text := "The fix saves nothing: the forecast is no smaller with it."
	if others := fix.Check.RemovedAnyway; len(others) > 0 {
		text = "The fix saves nothing: without it, " + screen.FirstNames(others) + check.Verb(len(others), " is", " are") + " removed instead."
	}
	d.PrependFigure(report.Figure{Kind: scaledown.FigureSaving, Name: "saving", Label: screen.Detail, Text: text})
}

// replaceIneffectiveFix replaces the fix of f with advice if the simulation shows that its edits leave the node blocked or
// needed, or was skipped at the limit of checks.
func replaceIneffectiveFix(node report.NodeVerdict, blockers []scaledown.Cause, f *check.Finding) {
	fix := check.BestChange(f.Remedies)
	if fix == nil || len(fix.Edits) == 0 {
		return
	}
	freesNothing := fix.Check != nil && !freesNode(fix.Check)
	if !freesNothing || !scaledown.HasSimulatedFixes(*f) || !scaledown.BlocksRemoval(*f) {
		return
	}
	if !mayStillFreeNode(fix.Check, node, len(blockers)) {
		f.Remedies = []check.Remedy{adviceForIneffectiveFix(fix.Check, node.Name, len(blockers), f)}
	}
}

// mayStillFreeNode reports whether a fix is worth showing although its check c lists no freed node. blockers counts the node's blockers.
func mayStillFreeNode(c *report.Check, node report.NodeVerdict, blockers int) bool {
	switch {
	case c.Outcome == report.Clears && len(c.Remaining) == 0 && c.Reason != scaledown.ReasonNodeNeeded:
		return true // nothing known keeps the node afterwards
	case c.Reason == scaledown.ReasonRolloutHeld:
		return true // its steps say what else the edit needs
	case c.Reason == report.NotSimulated && blockers == 1 && node.Unblocked == report.FateDeleted:
		return true // it deletes the only blocking pod
	}
	return false
}

// adviceForIneffectiveFix returns the advice that f gives instead of a fix whose check c does not free the node. It reuses
// advice that f already has, if the node has at most one blocker or is needed.
func adviceForIneffectiveFix(c *report.Check, node string, blockers int, f *check.Finding) check.Remedy {
	advice := check.Remedy{Action: report.ActionNext, Summary: "No tested change frees the node. -o wide shows the fix for each blocker."}
	adviceIndex := slices.IndexFunc(f.Remedies, func(r check.Remedy) bool { return len(r.Steps.Edits()) == 0 && r.Check == nil })
	switch {
	case c.Reason == scaledown.ReasonTooManyFixes:
		return check.Remedy{Summary: "Explain this node alone to get a tested fix.", Steps: change.ExplainNode(node)}
	case adviceIndex >= 0 && (blockers <= 1 || f.Code.Has(report.Need)):
		return f.Remedies[adviceIndex]
	case blockers > 1:
		advice.Summary = fmt.Sprintf("No tested change removes the %d blockers together. -o wide shows the fix for each.", blockers)
	}
	return advice
}

// describeScaleDown adds Karpenter's latest event and notes on a cordon or a queued disruption to the answer d about a node, and hides the
// findings that this makes redundant. lead is the index of the finding that the answer is about.
func (c *Cluster) describeScaleDown(name string, findings []check.Finding, lead int, d *check.Draft) {
	if d.Code.Group() == report.GroupShrinking {
		blocked := d.Role == report.RoleCause && !isRemovableFinding(d.Finding)
		hideInconclusiveFindings(findings, blocked)
		if blocked {
			d.Status = latestBlockedEventText(c.Snap, c.At, "Node", name, findings)
		}
	}
	describeCordon(findings, d)
	if d.Code.Has(report.PoolWide) || cannotLaunch(d.Finding) {
		d.SubjectText = "node " + name + " of " + d.SubjectText
	} else if d.Code == report.CACooldown { // a cooldown is the whole cluster's
		d.SubjectText = "node " + name
	}
	if i := slices.IndexFunc(findings, func(f check.Finding) bool { return f.Code.Has(report.Queued) }); i >= 0 && i != lead {
		d.PrependFigure(report.FigureNote.Row(findings[i].Headline))
		findings[i].Repeats = true
	}
}

// hideInconclusiveFindings hides the findings that only say that a check found nothing. If the node is blocked, it also hides the
// scale-down findings whose outcome is unknown.
func hideInconclusiveFindings(findings []check.Finding, blocked bool) {
	for i, f := range findings {
		allClear := f.Code.Has(report.Coverage) && f.Code.Role() == report.RoleHealthy
		undecided := f.Code.Group() == report.GroupShrinking && f.Code.Role() == report.RoleUnknown
		findings[i].Repeats = f.Repeats || allClear || (blocked && undecided)
	}
}
