package karpenter

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() { budgetRule(disruptedInWindow, report.DisruptedInWindow) }

// recentDisruptions returns the pool's disruptions that events and NodeClaims still show, oldest first.
func (p *Pool) recentDisruptions() []turnover.Disruption {
	return scaledown.ActivityOf(p.Cluster.Cluster, p.Object.Name).Removals
}

// limitsReason reports whether budgets limit disruptions for a reason.
func (e *evaluatedBudgets) limitsReason(reason report.Reason) bool {
	_, limited := e.stateOf(karpenter.Reason(reason))
	return limited
}

// allowanceFor returns what the current budgets, at the current pool size, would have allowed at the time of a disruption. Its reason must
// be one that budgets limit.
func (e *evaluatedBudgets) allowanceFor(d turnover.Disruption) budget.Allowance {
	s, _ := e.stateOf(karpenter.Reason(d.Reason))
	return e.spec.Allowed(s.Reason, max(1, e.nodeCountFor(s.Usage)), d.At)
}

// maxDisruptionFacts bounds the disruptions that a report lists.
const maxDisruptionFacts = 50

func disruptionFacts(budgets *evaluatedBudgets, recent []turnover.Disruption) (out []report.BudgetDisruption) {
	for _, d := range recent[max(0, len(recent)-maxDisruptionFacts):] {
		fact := report.BudgetDisruption{NodeClaim: d.NodeClaim, At: metav1.NewTime(d.At), Reason: d.Reason, Budgeted: budgets.limitsReason(d.Reason)}
		if fact.Budgeted {
			fact.DecidedBy = budgets.allowanceFor(d).DecidedBy
		}
		out = append(out, fact)
	}
	return out
}

// whyAllowedText says what let a disruption happen.
func whyAllowedText(budgets *evaluatedBudgets, d turnover.Disruption) string {
	if !budgets.limitsReason(d.Reason) {
		return "which budgets do not apply to"
	}
	switch a := budgets.allowanceFor(d); {
	case a.Err != nil, a.Allowed <= 0:
		return "which the present budgets would not allow"
	case len(a.DecidedBy) == 0:
		return "with no budget in force"
	default:
		return fmt.Sprintf("allowed by budgets[%d]=%s", a.DecidedBy[0], check.Truncate(budgets.spec.Budgets[a.DecidedBy[0]].Nodes, 12))
	}
}

// disruptionsFigure returns a row that counts the disruptions by reason and by the budget that allowed them, with the latest time of each
// group. The row is empty if there are no disruptions.
func (p *Pool) disruptionsFigure(all []turnover.Disruption) report.Figure {
	if len(all) == 0 {
		return report.Figure{}
	}
	type kind struct {
		reason report.Reason
		why    string
	}
	var latest []turnover.Disruption
	counts := map[kind]int{}
	for _, d := range slices.Backward(all) {
		k := kind{d.Reason, whyAllowedText(p.budgets, d)}
		counts[k]++
		if counts[k] == 1 {
			latest = append(latest, d)
		}
	}
	var parts []string
	for _, d := range latest[:min(len(latest), scaledown.MaxNamed)] {
		why := whyAllowedText(p.budgets, d)
		nodes := counts[kind{d.Reason, why}]
		parts = append(parts, fmt.Sprintf("%d %s%s %s, %s", nodes, d.Reason, check.Verb(nodes, " at", ", last at"), p.Clock(d.At), why))
	}
	return report.Figure{Name: "removed", Label: screen.Nodes, Text: "removed " + strings.Join(parts, "; ")}
}

// blockingWindow returns the index of a scheduled budget of 0 that was active during a disruption but does not cover its reason. It
// returns -1 if there is none. A window that never closes does not count.
func (e *evaluatedBudgets) blockingWindow(d turnover.Disruption) int {
	if e.limitsReason(d.Reason) && e.allowanceFor(d).Allowed <= 0 {
		return -1 // the current budgets would have prevented this disruption, so they have changed since
	}
	for _, i := range e.scheduledBudgets() {
		b := &e.spec.Budgets[i]
		_, ends := b.NextChange(d.At)
		if active, _ := b.Active(d.At); active && ends && allowsNoNodes(b.Nodes) {
			return i
		}
	}
	return -1
}

// disruptedInWindow explains why nodes were removed during a window that allowed 0. Only the budgets command reports this, because a user
// of "explain nodepool" wants nodes to be removed.
func disruptedInWindow(p *Pool) []check.Finding {
	if !p.BudgetsOnly || p.budgets.hasInvalid() {
		return nil
	}
	// A deletion without a recorded reason may be an administrator's, which says nothing about the window.
	inside := slices.DeleteFunc(slices.Clone(p.recentDisruptions()), func(d turnover.Disruption) bool {
		return d.Reason == turnover.Deleted || p.budgets.blockingWindow(d) < 0
	})
	if len(inside) == 0 {
		return nil
	}
	// Report only the window of the most recent disruption.
	last := inside[len(inside)-1]
	i := p.budgets.blockingWindow(last)
	inside = slices.DeleteFunc(inside, func(d turnover.Disruption) bool { return p.budgets.blockingWindow(d) != i })
	removed := p.disruptionsFigure(inside)
	f := check.NewFinding(report.DisruptedInWindow, report.Likely, p.Subject(),
		fmt.Sprintf("NodePool %s removed %s while %s was active: %s.", p.Object.Name, check.Plural(len(inside), "node"), budgetText(p.Spec, i), removed.Text),
		append(p.BudgetEvidence([]int{i}, "was active"), last.Evidence)...)
	nodes := check.Plural(len(inside), "node")
	f.Key = budgetPath(i, "")
	window := fmt.Sprintf("budgets[%d]", i)
	if text := p.clock.windowText(&p.Spec.Budgets[i]); text != "" {
		window += " (" + text + ")"
	}
	// If budgets can limit the reason of a disruption, the window allowed it only because it does not list that reason.
	var unlisted []karpenter.Reason
	for _, d := range inside {
		if reason := karpenter.Reason(d.Reason); p.budgets.limitsReason(d.Reason) && !slices.Contains(unlisted, reason) {
			unlisted = append(unlisted, reason)
		}
	}
	if len(unlisted) == 0 {
		f.Reason = "NotBudgeted"
		f.Headline = nodes + " removed during a window, for a reason that no budget limits"
		f.Remedies = unbudgetedReasonFixes(last.Reason)
		f.Figures = []report.Figure{removed, report.FigureCause.Row(window + " cannot delay expiration, interruptions or repairs")}
		return []check.Finding{f}
	}
	f.Reason = "ReasonNotListed"
	f.Headline = nodes + " removed during a window that does not block " + joinReasons(unlisted)
	f.Remedies = p.addReasonsToWindowFixes(i, unlisted, inside)
	if onlyEmpty := !slices.ContainsFunc(inside, func(d turnover.Disruption) bool { return d.Reason != turnover.Empty }); onlyEmpty {
		f.Remedies[0].Alternative = true
		f.Remedies = slices.Insert(f.Remedies, 0, check.NoChange("The window works as written. It lets empty nodes go, which moves no pod."))
	}
	f.Figures = []report.Figure{removed, report.FigureCause.Row(fmt.Sprintf("%s does not list %s among its reasons", window, joinReasons(unlisted)))}
	return []check.Finding{f}
}

// unbudgetedReasonFixes returns the fixes for nodes that were removed for a reason that budgets do not limit, such as expiration.
func unbudgetedReasonFixes(reason report.Reason) []check.Remedy {
	switch reason {
	case turnover.Expired:
		return []check.Remedy{{Summary: "Set expireAfter: Never in the NodePool, and renew its nodes by drift, which the window does limit.", Short: "replace nodes by drift"}}
	case turnover.Interrupted:
		return []check.Remedy{{Summary: "Run the pods that must not move in the window on on-demand nodes.", Short: "use on-demand nodes"}}
	}
	return []check.Remedy{{Action: report.ActionNext, Summary: "Check the audit log and Karpenter's log for what deleted the nodes.", Short: "find what deletes nodes"}}
}

// addReasonsToWindowFixes returns the fix that adds reasons to budget i, a window of 0. That can only lower what the budgets allow. The
// fix states how many of the disruptions inside the window it would have blocked.
func (p *Pool) addReasonsToWindowFixes(i int, reasons []karpenter.Reason, inside []turnover.Disruption) []check.Remedy {
	e := p.Week().Entries[i]
	e.Reasons = slices.Concat(e.Reasons, reasons)
	r := p.editor.patchFix(weekEdit{p.Week().Edit(i, e), fmt.Sprintf("If no node may be removed in that window, add %s to the reasons of budgets[%d].", joinReasons(reasons), i)})
	r.Short = "add the reason"
	r.Warn(report.CautionSideEffect, "Such nodes are then kept, and billed, until the window ends.")
	after := p.editor.budgetsAfter(r)
	blocked := 0
	for _, d := range inside {
		if p.budgets.limitsReason(d.Reason) && after.Allowed(karpenter.Reason(d.Reason), assumedNodeCount, d.At).Allowed <= 0 {
			blocked++
		}
	}
	if blocked > 0 {
		r.Check = &report.Check{Outcome: report.Clears, Detail: fmt.Sprintf("Evaluated: the changed budgets block %d of these %s.", blocked, check.Plural(len(inside), "removal"))}
		r.Check.Effect = fmt.Sprintf("That blocks %d of these %s.", blocked, check.Plural(len(inside), "removal"))
	}
	return []check.Remedy{r}
}
