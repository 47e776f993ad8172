package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file decides which remedy leads. No rule, summary or format decides that again.

// maxAlternatives is how many alternatives an answer names.
const maxAlternatives = 2

// selection divides the remedies that have not failed their check.
type selection struct {
	lead Remedy
	// withheld is the fix that would lead but for its harm, or for safer advice. It is nil if there is none.
	withheld     *Remedy
	alternatives []Remedy
}

// selectRemedies returns false if there is no remedy, or all have failed their check.
func selectRemedies(remedies []Remedy) (selection, bool) {
	usable := withoutFailed(remedies)
	if len(usable) == 0 {
		return selection{}, false
	}
	primary, alternatives := splitAlternatives(usable)
	i, adviceFirst := firstActionable(primary)
	if adviceFirst {
		return selection{lead: primary[0], withheld: &primary[i], alternatives: alternatives}, true
	}
	if hasEdits(primary[i]) { // a fix that has to wait is no alternative to one that works now
		alternatives = slices.DeleteFunc(alternatives, Remedy.awaitsDecision)
	}
	chosen := selection{lead: primary[i], alternatives: alternatives}
	if k := slices.IndexFunc(alternatives, isHeldBack); k >= 0 {
		chosen.withheld = new(alternatives[k])
		chosen.alternatives = slices.Delete(alternatives, k, k+1)
	}
	return chosen, true
}

// splitAlternatives separates the fixes that may lead from the alternatives, which include every fix with a harm. At least one may lead.
func splitAlternatives(usable []Remedy) (primary, alternatives []Remedy) {
	if first := usable[0]; first.awaitsDecision() && !first.Alternative {
		primary = append(primary, decisionOn(first))
	}
	for _, r := range usable {
		if r.Alternative || r.AnyHarm() != "" {
			alternatives = append(alternatives, r)
		} else {
			primary = append(primary, r)
		}
	}
	i := slices.IndexFunc(alternatives, func(r Remedy) bool { return r.AnyHarm() == "" })
	if len(primary) > 0 {
		// A search for another node is the last resort, so a safe edit takes the place of a harmful fix.
		onlySearches := !slices.ContainsFunc(primary, func(r Remedy) bool { return !IsNodeSearch(r) })
		i = slices.IndexFunc(alternatives, func(r Remedy) bool { return r.AnyHarm() == "" && hasEdits(r) })
		if i < 0 || !onlySearches || !slices.ContainsFunc(alternatives, isHeldBack) {
			return primary, alternatives
		}
	}
	if i < 0 {
		return []Remedy{decisionOn(alternatives[0])}, alternatives
	}
	primary = slices.Insert(primary, 0, alternatives[i])
	return primary, slices.Delete(alternatives, i, i+1)
}

// isHeldBack reports whether an alternative is one only because of its harm.
func isHeldBack(alternative Remedy) bool { return !alternative.Alternative }

func hasEdits(r Remedy) bool { return len(r.Steps.Edits()) > 0 }

func (r Remedy) awaitsDecision() bool { return r.Decision != "" && r.AnyHarm() != "" }

// decisions say what the owner has to decide before a fix with that harm.
var decisions = map[report.FixHarm]string{
	report.HarmDeletesData:         "Save or move the data, or decide that it may be lost.",
	report.HarmDeletesPod:          "Save or move each pod that nothing recreates, or decide that it may be lost.",
	report.HarmReplacesWorkingPods: "Decide whether the working pods may be replaced by pods that may not run.",
	report.HarmRemovesProtection:   "Find out whether the protection is still needed.",
	report.HarmLowersOnShortData:   "Measure the usage at the highest load before you lower the size.",
}

// decisionOn returns the action of a finding whose fixes all have a harm. It has the command that confirms the cause, if there is one.
func decisionOn(harmful Remedy) Remedy {
	text := cmp.Or(harmful.Decision, Sentences(drainNotice(harmful.Steps), decisions[harmful.AnyHarm()]))
	decision := Next(text, harmful.Steps.Confirmation())
	decision.Short = "run explain on it"
	return decision
}

// drainNotice names the node that the steps drain, because the decision is about its pods. It is "" if they drain none.
func drainNotice(steps change.Steps) string {
	for _, step := range steps {
		if intent := NodeStepOf(step); intent.Does == Drains && intent.Node != "" {
			return "The fix needs a drain of " + intent.Node + "."
		}
	}
	return ""
}

// LeadingRemedy returns the remedy that [SelectFix] makes the fix, and false if there is none.
func LeadingRemedy(remedies []Remedy) (Remedy, bool) {
	chosen, ok := selectRemedies(remedies)
	return chosen.lead, ok
}

// SelectFix returns the fix that an answer shows, with the summaries of a few alternatives. A remedy with a harm is never that fix, and the
// advice to wait or to do nothing has no command. SelectFix returns nil if there is no remedy or all have failed their check.
func SelectFix(remedies []Remedy) *report.Fix {
	chosen, ok := selectRemedies(remedies)
	if !ok {
		return nil
	}
	fix := fixOf(chosen.lead)
	if lead := chosen.lead; isPassive(lead) {
		fix = fixOf(Remedy{Summary: lead.Summary, NoChange: lead.NoChange, Cautions: lead.Cautions, Check: lead.Check, Verify: lead.Verify, VerifyWhen: lead.VerifyWhen})
		if len(lead.Steps) > 0 {
			fix.Withheld = new(lead.Output())
		}
	}
	if withheld := chosen.withheld; withheld != nil {
		withheld.Alternative = true
		fix.Withheld = new(withheld.Output())
		fix.Instead = []string{summaryWithRisks(*withheld)}
	}
	for _, other := range chosen.alternatives[:min(len(chosen.alternatives), maxAlternatives)] {
		if other.Steps.Runs("kubectl", "noderes", "budgets") { // this alternative keeps its command, and the others only their summary
			fix.Readings = append(fix.Readings, report.Step{Manual: other.Summary, Command: other.Steps.String()})
			continue
		}
		fix.Instead = append(fix.Instead, other.Summary)
	}
	return fix
}

// BestChange returns the change that an answer offers: its fix, or the alternative that it withholds in favor of advice. It tells what a
// change would achieve, and is not a recommendation. It returns nil if [SelectFix] does.
func BestChange(remedies []Remedy) *report.Fix {
	chosen, ok := selectRemedies(remedies)
	if !ok {
		return nil
	}
	if chosen.withheld != nil && !hasEdits(chosen.lead) {
		return fixOf(*chosen.withheld)
	}
	return fixOf(chosen.lead)
}

func fixOf(r Remedy) *report.Fix {
	fix := new(r.Output().AsFix())
	fix.Cautions = r.Cautions.Essential()
	fix.YAML = r.Steps.Snippet()
	fix.Verify = r.Verify
	fix.Guessed = r.Guessed
	// A read-only command is marked as an investigation. The plugin's own commands are not, because their summary says what they are for.
	fix.Investigates = r.Steps.Runnable() && r.Steps.Effect() == change.Reads && !r.Steps.Runs("kubectl", "noderes")
	return fix
}

// summaryWithRisks returns the summary of a fix, followed by the warnings that the summary does not have. Beside a harm, it leaves out the
// restart that any fix would cause.
func summaryWithRisks(r Remedy) string {
	text := strings.TrimRight(r.Summary, ":.") + "."
	warnings := r.Cautions.Harmful()
	if r.AnyHarm() != "" {
		warnings = slices.DeleteFunc(warnings, func(c report.Caution) bool { return c.Kind.Rank() >= report.CautionRollout.Rank() })
	} else if i := slices.IndexFunc(r.Cautions, func(c report.Caution) bool { return c.Routine != "" }); i >= 0 {
		text = Sentences(text, r.Cautions[i].Routine)
	}
	for _, warning := range warnings.Texts() {
		if !strings.Contains(text, warning) {
			text = Sentences(text, warning)
		}
	}
	return text
}
