package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Reasons of checks about one node.
const (
	reasonNodeNeeded  report.Reason = "NodeNeeded"  // the node stays without any blocker too
	reasonAllBlockers report.Reason = "AllBlockers" // the fix joins those of several blockers
)

// liftable are the blockers that a change or time removes. They do not lead the answer about a node that is needed anyway.
var liftable = []report.Code{
	report.ConsolidationNever, report.PolicyWhenEmpty, report.NodeDoNotDisrupt, report.PodDoNotDisrupt, report.PDBBlocks, report.SeveralPDBs,
	report.BudgetZeroNow, report.BudgetZeroAlways, report.ConsolidateAfterRunning,
}

// verifyNode checks the fixes of what keeps a node, adjusts them in place, and returns the finding that leads now. The findings are
// ranked. A blocker leads with the changes that free the node together, and gives way where the node is needed regardless.
func (r *Removal) verifyNode(about report.Subject, findings []report.Finding, lead int) int {
	defer r.verifyRest(about, findings)
	v := r.verdictOf(about.Name, findings)
	isNeed := func(f report.Finding) bool { return scaledown.IsNeed(f.Code) }
	// Drift and drains remove a node whether or not that saves anything.
	consolidates := v != nil && !has(findings, report.DriftQueued, report.NodeCordoned)
	if i := slices.IndexFunc(findings, func(f report.Finding) bool { return blocks(f) && !isNeed(f) }); v != nil && i >= 0 && isNeed(findings[lead]) && v.Verdict == report.FateBlocked &&
		(consolidates || findings[i].Severity != report.Info) {
		lead = i
	}

	first := r.verify(about, &findings[lead], true, nil)
	if v == nil || v.Verdict != report.FateBlocked || !blocks(findings[lead]) || first != nil && len(first.Frees) > 0 {
		return lead
	}
	if r.liftAll(about, findings, lead) || !consolidates || v.Unblocked != report.FateNeeded || !slices.Contains(liftable, findings[lead].Code) {
		return lead
	}
	if slices.ContainsFunc(findings, isNeed) {
		lead = check.Lead(findings, func(f report.Finding) int {
			if isNeed(f) {
				return tierCause
			}
			return tierRest
		})
		r.verify(about, &findings[lead], true, nil)
	}
	return lead
}

// verdictOf is nil unless the node is Karpenter's.
func (r *Removal) verdictOf(name string, found []report.Finding) *report.NodeVerdict {
	if n := r.NodeNamed(name); n != nil {
		return r.karpenter.Summary(n, found)
	}
	return nil
}

// nodeEffect says what becomes of the node after a fix for f.
func (r *Removal) nodeEffect(after *Removal, name string, f report.Finding, found []report.Finding, out *report.Check) {
	v := after.verdictOf(name, found)
	if v == nil || out.Outcome != report.Clears || !blocks(f) || v.Verdict == report.FateLeaving {
		return
	}
	open := v.Verdict != report.FateBlocked
	switch {
	case v.Verdict == report.FateDeleted:
		out.Detail = "Karpenter then deletes the node"
	case v.Verdict == report.FateReplaced:
		out.Detail = "Karpenter then replaces the node with " + v.Replacement
	case open && after.removes(name) && !(scaledown.IsNeed(f.Code) && r.removes(name)):
		out.Detail = "Karpenter then consolidates the node along with others"
	case has(found, report.DriftQueued):
		return
	case v.Verdict == report.FateNeeded, v.Unblocked == report.FateNeeded:
		if out.Reason = reasonNodeNeeded; scaledown.IsNeed(f.Code) {
			out.Outcome, out.Detail = report.Fails, "the node is still needed after the change."
		} else if open {
			out.Detail = "the change lifts this blocker but frees nothing: the node is needed."
		}
		return
	default:
		if open {
			out.Detail += " Whether the node is then removed is not known."
		}
		return
	}
	out.Frees, out.HourlySaving, out.Remaining = []string{name}, v.HourlySaving, nil
	if v.HourlySaving != nil {
		out.Detail += ", saving " + scaledown.Monthly(*v.HourlySaving)
	}
	out.Detail += "."
}

func (r *Removal) removes(node string) bool {
	_, removed := r.Settlement().Removes[node]
	return removed
}

// mostRounds bounds how often a fix uncovers another blocker, such as the PodDisruptionBudget that is left of two.
const mostRounds = 3

// liftAll puts a remedy first in findings[lead] that lifts every blocker of the node, if that frees the node.
func (r *Removal) liftAll(about report.Subject, findings []report.Finding, lead int) bool {
	remedy, ok := r.joined(about, findings, lead, false)
	if !ok && slices.ContainsFunc(remedy.Steps.Edits(), func(e change.Edit) bool { return e.Subresource == "scale" }) {
		remedy, ok = r.joined(about, findings, lead, true) // another replica can take the capacity that the node's pods need
	}
	if ok {
		findings[lead].Remedies = slices.Insert(slices.DeleteFunc(findings[lead].Remedies, func(own report.Remedy) bool { return own.Steps.Equal(remedy.Steps) }), 0, remedy)
	}
	return ok
}

// joined takes the first fix of each blocker. ok is false unless they free the node.
func (r *Removal) joined(about report.Subject, found []report.Finding, lead int, noScaling bool) (all report.Remedy, ok bool) {
	blocker := found[lead]
	var names []string
	var parts []report.Remedy
	for round, in := 0, r; round < mostRounds; round++ {
		before := len(parts)
		for _, f := range found {
			if !blocks(f) || scaledown.IsNeed(f.Code) {
				continue
			}
			i := slices.IndexFunc(f.Remedies, func(fix report.Remedy) bool {
				return simulable(f, fix) && !check.Failed(fix) && !(noScaling && fix.Steps.Edits()[0].Subresource == "scale")
			})
			if i < 0 || !slices.Contains(configured, f.Code) && !slices.Contains(budgetCodes, f.Code) {
				return all, false
			}
			if fix := f.Remedies[i]; !slices.ContainsFunc(parts, func(part report.Remedy) bool { return part.Steps.Equal(fix.Steps) }) {
				parts, all.Steps, all.Cautions = append(parts, fix), all.Steps.Then(fix.Steps), all.Cautions.And(fix.Cautions)
			}
		}
		if len(parts) == before {
			return all, false
		}
		for _, cause := range in.karpenter.Blockers(in.NodeNamed(about.Name), found) {
			if !slices.Contains(names, cause.Name) {
				names = append(names, cause.Name)
			}
		}
		if all.Check = r.simulate(about, blocker, all.Steps.Edits(), nil); all.Check.Outcome != report.Clears || len(all.Check.Frees) > 0 {
			break
		}
		in, _ = r.variant(all.Steps.Edits()) // it has just been made
		found = in.Node(about.Name)
	}
	all.Summary = parts[0].Summary
	if len(parts) > 1 {
		all.Summary = fmt.Sprintf("Lift all blockers together: %s.", strings.Join(names, "; "))
		all.Check.Reason = reasonAllBlockers
	}
	return all, len(all.Check.Frees) > 0
}

// covered reports whether a finding about the NodePool adds nothing to the need that leads.
func covered(lead, f report.Finding) bool {
	return f.Code == report.NodePoolLimitReached && lead.Code == report.PodsFitNowhere && lead.Reason == "LimitsExceeded" ||
		f.Code == report.BudgetOneBarsMultiNode && f.Severity == report.Info && scaledown.IsNeed(lead.Code)
}

// foldBlockers keeps the screen from repeating what the answer about a node covers, and from offering fixes that free nothing.
func (r *Removal) foldBlockers(name string, out *report.Answer, findings []report.Finding, lead int) {
	n := r.NodeNamed(name)
	if n == nil || !n.State.Managed() || !blocks(findings[lead]) {
		return
	}
	needed := scaledown.IsNeed(out.Code) && !has(findings, report.DriftQueued, report.NodeCordoned)
	joined := out.Fix != nil && out.Fix.Check != nil && out.Fix.Check.Reason == reasonAllBlockers
	freed := out.Fix != nil && out.Fix.Check != nil && len(out.Fix.Check.Frees) > 0
	for i, f := range findings {
		if i != lead && (covered(findings[lead], f) || blocks(f) && (needed || joined || scaledown.IsNeed(f.Code) && (freed || f.Consequence))) {
			findings[i].Repeats = true
		}
	}
	var names []string
	for _, cause := range r.karpenter.Blockers(n, findings) {
		names = append(names, cause.Name)
	}
	if needed && len(names) > 0 {
		out.Figures = append(slices.Clip(out.Figures), report.Figure{Name: "note", Text: "Also blocked by " + scaledown.Some(names) + ". The node is needed regardless."})
	}
}
