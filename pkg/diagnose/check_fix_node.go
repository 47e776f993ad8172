package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// tryForNode checks the fixes of findings[i]. If they leave the node blocked, it adds the fix that lifts all blockers together, or else
// the plan's path to the node.
func (r *Removal) tryForNode(about report.Subject, v *report.NodeVerdict, findings []check.Finding, i int) {
	r.checkFix(about, &findings[i], true, nil)
	if v != nil && removable(findings[i]) && r.Managed(about.Name) {
		r.addPathIfKept(about.Name, &findings[i])
	}
	if v == nil || !scaledown.Blocks(findings[i]) {
		return
	}
	if !frees(findings[i]) && v.Verdict == report.FateBlocked && !isNeed(findings[i]) {
		if all, parts := r.liftAll(about, findings, i); parts != nil {
			putFirst(&findings[i], all)
		}
	}
	switch stays := v.Verdict == report.FateBlocked || v.Verdict == report.FateNeeded; {
	case scaledown.Drifted(findings), draining(findings): // either removes it, whatever that saves
	case frees(findings[i]):
		r.noteShrinksAnyway(&findings[i])
	case v.Unblocked == report.FateNeeded && !r.Managed(about.Name) && !isNeed(findings[i]): // Cluster Autoscaler checks the need first
	case stays:
		putFirst(&findings[i], r.pathTo(about.Name)...)
	}
}

// noteShrinksAnyway withdraws the saving of a fix that only changes which node goes.
func (r *Removal) noteShrinksAnyway(f *check.Finding) {
	i := shownRemedy(*f)
	edits := f.Remedies[i].Steps.Edits()
	others := r.advisor.Instead(edits)
	if len(others) == 0 {
		return
	}
	c := *f.Remedies[i].Check
	c.ShrinksAnyway, c.HourlySaving = true, nil
	c.Detail = r.simulated(edits, time.Time{}) + "the node can then be removed, but the pool shrinks as much without this change, by removing " + scaledown.Some(others) + "."
	f.Remedies = slices.Clone(f.Remedies)
	f.Remedies[i].Check = &c
}

// frees reports whether the fix of a finding frees a node in the simulation.
func frees(f check.Finding) bool {
	c := check.ShownCheck(f)
	return c != nil && len(c.Frees) > 0
}

// verdictOf is nil unless an autoscaler manages the node.
func (r *Removal) verdictOf(name string, found []check.Finding) *report.NodeVerdict {
	n := r.NodeNamed(name)
	if n == nil {
		return nil
	}
	if a := r.autoscaler.NodeOf(n); a != nil {
		return a.Summary(found)
	}
	return r.karpenter.Summary(n)
}

// blockers names what blocks a node that has a verdict.
func (r *Removal) blockers(name string, found []check.Finding) []scaledown.Cause {
	n := r.NodeNamed(name)
	if a := r.autoscaler.NodeOf(n); a != nil {
		return a.Blockers(found)
	}
	return r.karpenter.Blockers(n)
}

// withholdFutileFix keeps a fix that does not free a node out of the answer. That of a cordoned node is for its drain.
func (r *Removal) withholdFutileFix(name string, found []check.Finding, d *check.Draft) {
	if v := r.verdictOf(name, found); v != nil && v.Verdict != report.FateLeaving && !r.cordoned(name) {
		withholdFutileFix(*v, r.blockers(name, found), d)
	}
}

func (r *Removal) cordoned(name string) bool {
	node := r.NodeNamed(name).State.Node
	return node != nil && node.Spec.Unschedulable
}

// nodeEffect says what becomes of the node after a fix for f.
func (r *Removal) nodeEffect(after *Removal, name string, f check.Finding, found []check.Finding, out *report.Check) {
	v := after.verdictOf(name, found)
	if v == nil || v.Verdict == report.FateLeaving {
		return
	}
	if out.Outcome != report.Clears || !scaledown.Blocks(f) {
		return
	}
	open := v.Verdict != report.FateBlocked
	inGroup := r.NodeNamed(name).NotKarpenters()
	removedByFix := func() bool { return after.removes(name) && !(f.Code.Has(report.Need) && r.removes(name)) }
	switch {
	case open && v.StaysAfter != "" && !after.removes(name):
		out.Reason, out.Detail = scaledown.ReasonNodeNeeded, "the change frees nothing: the pods fit only by using "+v.StaysAfter+", which is empty and is removed first."
		return
	case v.Verdict == report.FateDeleted && inGroup:
		out.Detail = "Cluster Autoscaler then removes node " + name
	case v.Verdict == report.FateDeleted:
		out.Detail = "Karpenter then deletes the node"
	case scaledown.Drifted(found) && (v.Verdict == report.FateReplaced || after.removes(name)):
		out.Detail = "Karpenter then replaces the drifted node"
	case v.Verdict == report.FateReplaced:
		out.Detail = "Karpenter then replaces the node with " + v.Replacement
	case open && !inGroup && removedByFix():
		out.Detail = "Karpenter then consolidates the node along with others"
	case scaledown.Drifted(found):
		return
	case v.Verdict == report.FateNeeded, v.Unblocked == report.FateNeeded:
		if out.Reason = scaledown.ReasonNodeNeeded; f.Code.Has(report.Need) {
			out.Outcome, out.Detail = report.Fails, "the node is still needed after the change."
		} else if open {
			out.Detail = "the change removes this blocker but frees nothing: the node is needed."
		}
		return
	default:
		if open {
			out.Detail += " The data are not enough to simulate where the node's pods would go."
		}
		return
	}
	out.Frees, out.HourlySaving, out.Remaining = []string{name}, v.HourlySaving, nil
	if !inGroup && !scaledown.Drifted(found) && after.keeps(name) {
		out.MayStay, out.Detail = true, "the node can then be removed"
	}
	if v.HourlySaving != nil {
		out.Detail += ", saving " + scaledown.Monthly(*v.HourlySaving)
	}
	out.Detail += "."
	if out.MayStay {
		out.Detail += " It may stay, because other nodes go first in the forecast."
	}
}

// keeps reports whether Karpenter's forecast removes other nodes, and not this one.
func (r *Removal) keeps(node string) bool {
	s := r.Settlement()
	return s.Complete() && len(s.Removes) > 0 && !s.Removed(node)
}

func (r *Removal) removes(node string) bool { return r.Settlement().Removed(node) }

// maxRounds bounds how often a fix uncovers another blocker, such as the PodDisruptionBudget that is left of two.
const maxRounds = 3

// unblock returns the fixes that free a blocked node together, or nil.
func (r *Removal) unblock(node string) []check.Remedy {
	found := r.ofNode(node)
	lead := slices.IndexFunc(found, func(f check.Finding) bool { return scaledown.Blocks(f) && !isNeed(f) })
	if lead < 0 {
		return nil
	}
	_, parts := r.liftAll(report.Subject{Kind: "Node", Name: node}, found, lead)
	return parts
}

// liftAll returns a remedy that lifts every blocker of the node. Its parts are nil unless it frees the node.
func (r *Removal) liftAll(about report.Subject, findings []check.Finding, lead int) (all check.Remedy, parts []check.Remedy) {
	all, parts = r.joined(about, findings, lead, false)
	if parts == nil && scaledown.AddsReplica(all.Steps) {
		return r.joined(about, findings, lead, true) // another replica can take the capacity that the node's pods need
	}
	return all, parts
}

// joined takes the first fix of each blocker. parts is nil unless they free the node.
func (r *Removal) joined(about report.Subject, found []check.Finding, lead int, noScaling bool) (all check.Remedy, parts []check.Remedy) {
	blocker := found[lead]
	var names []string
	for round, in := 0, r; round < maxRounds; round++ {
		before := len(parts)
		for _, f := range found {
			if !scaledown.Blocks(f) || f.Code.Has(report.Need) {
				continue
			}
			i := slices.IndexFunc(f.Remedies, func(fix check.Remedy) bool {
				excluded := noScaling && scaledown.AddsReplica(fix.Steps)
				return scaledown.Simulable(f, fix) && !check.Failed(fix) && !excluded
			})
			if i < 0 || !f.Code.Has(report.Simulated|report.Budgeted) {
				return all, nil
			}
			if fix := f.Remedies[i]; !slices.ContainsFunc(parts, func(part check.Remedy) bool { return part.Steps.Equal(fix.Steps) }) {
				parts, all.Steps, all.Cautions = append(parts, fix), all.Steps.Then(fix.Steps), all.Cautions.And(fix.Cautions)
				all.Risk = scaledown.Riskier(all.Risk, fix.Risk)
			}
		}
		if len(parts) == before {
			return all, nil
		}
		for _, cause := range in.blockers(about.Name, found) {
			if !slices.Contains(names, cause.Name) {
				names = append(names, cause.Name)
			}
		}
		if all.Check = r.simulate(about, blocker, all.Steps.Edits(), nil); all.Check.Outcome != report.Clears || len(all.Check.Frees) > 0 {
			break
		}
		in, _ = r.variant(all.Steps.Edits()) // it has just been made
		found = in.ofNode(about.Name)
	}
	if len(all.Check.Frees) == 0 {
		return all, nil
	}
	all.Summary = parts[0].Summary
	if len(parts) > 1 {
		all.Summary = fmt.Sprintf("Remove all blockers together: %s.", strings.Join(names, "; "))
		all.Check.Reason = scaledown.ReasonAllBlockers
	}
	return all, parts
}
