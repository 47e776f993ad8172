package answers

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// withPlan makes the first step of a pool's plan the fix of the finding that it lifts, and gives each cause the saving of its step.
func (c *Cluster) withPlan(pool string, summary *report.PoolSummary, findings []check.Finding) []check.Finding {
	names := c.resolvePoolName(pool)
	if len(names) == 0 {
		return findings
	}
	steps, bounded := c.planner().StepsFor(names)
	if bounded && len(steps) == 0 {
		c.noteSearchLimit("run plan for the pool")
	}
	if len(steps) == 0 {
		return findings
	}
	addSavings(summary.Causes, steps)
	first := steps[0]
	// The findings of a pool's nodes are folded, so that of the step's blocker may be missing.
	for _, node := range first.Effect.Frees[:min(len(first.Effect.Frees), maxCandidates)] {
		if slices.ContainsFunc(findings, func(f check.Finding) bool { return stepResolves(first, f) }) {
			break
		}
		own := c.OfNode(node)
		if i := slices.IndexFunc(own, func(f check.Finding) bool { return stepResolves(first, f) }); i >= 0 {
			findings = append(findings, titleSetter(c.Managed(node))(own)[i])
		}
	}
	i := findingIndexForStep(first, findings, -1)
	if i < 0 {
		return findings
	}
	if own := findings[i]; !stepResolves(first, own) { // an answer's fix should end what its headline names
		c.checkFix(report.Subject{Kind: "NodePool", Name: pool}, &own, true, forPool)
		if fixFreesNode(own) && !check.ShownCheck(own).ShrinksAnyway {
			findings[i] = own
			return findings
		}
	}
	fix := first.Remedy
	fix.Check = &report.Check{Outcome: report.Clears, Reason: scaledown.ReasonPlanStep}
	c.describeSaving(fix.Check, first.Effect)
	c.noteAssumptions(fix.Check, first.Steps.Edits(), first.Starts)
	prependRemedies(&findings[i], fix)
	return findings
}

// nodeFix converts the step that the search found for a node into a remedy with its check filled in.
func (c *Cluster) nodeFix(node string, step plan.Step) check.Remedy {
	fix := step.Remedy
	fix.Check = &report.Check{Outcome: report.Clears, Reason: scaledown.ReasonPlanStep}
	if len(step.Lifts) > 1 && !slices.ContainsFunc(step.Lifts, func(l scaledown.Cause) bool { return !isBlocker(l) }) {
		fix.Check.Reason = scaledown.ReasonAllBlockers
	}
	c.describeFreed(fix.Check, node, nil, step.Effect)
	c.noteAssumptions(fix.Check, step.Steps.Edits(), step.Starts)
	return fix
}

// noteSearchLimit records a gap that the search stopped at its effort limit, with advice on what to run instead.
func (c *Cluster) noteSearchLimit(advice string) {
	c.Gaps.AddText("further fixes", "not searched", "the search stopped at its limit of effort, so a fix may be missing: "+advice, "")
}

func isBlocker(cause scaledown.Cause) bool {
	return cause.Code.Has(report.Blocker) && !cause.Code.Has(report.Need)
}

// stepResolves reports whether a plan step removes the blocker that a finding reports.
func stepResolves(step plan.Step, f check.Finding) bool {
	onFreedNode := f.Subject.Kind != "Node" || slices.Contains(step.Effect.Frees, f.Subject.Name)
	return scaledown.Blocks(f) && slices.ContainsFunc(step.Lifts, func(l scaledown.Cause) bool {
		sameObject := l.Key == "" || f.Key == l.Key || f.Code.Has(report.Budgeted) && slices.Contains(strings.Split(f.Key, ","), l.Key)
		anyObject := f.Key == "" || f.Subject.Kind == "Node" && f.Code.Has(report.CoversAllPods|report.Need|report.BlocksEviction) && onFreedNode
		return f.Code == l.Code && (sameObject || anyObject && onFreedNode)
	})
}

// findingIndexForStep returns the index of the finding to attach a step to: a blocker that it removes, a need that it ends, or else what
// keeps the nodes that it frees. That finding's root cause takes its place, if it has one. tried is preferred among equals, and is the
// fallback.
func findingIndexForStep(step plan.Step, findings []check.Finding, tried int) int {
	keeps := func(f check.Finding) bool {
		return scaledown.Blocks(f) && slices.Contains(step.Effect.Frees, f.Subject.Name)
	}
	for _, is := range []func(check.Finding) bool{
		func(f check.Finding) bool { return stepResolves(step, f) && !isNeed(f) },
		func(f check.Finding) bool { return stepResolves(step, f) },
		func(f check.Finding) bool { return isNeed(f) && keeps(f) },
		func(f check.Finding) bool { return isNeed(f) && scaledown.Blocks(f) },
		keeps, scaledown.Blocks,
	} {
		i := slices.IndexFunc(findings, is)
		if i < 0 {
			continue
		}
		if tried >= 0 && is(findings[tried]) {
			i = tried
		}
		if root := slices.IndexFunc(findings, func(f check.Finding) bool { return check.Explains(f, findings[i]) }); root >= 0 {
			return root
		}
		return i
	}
	return tried
}

// addSavings gives a cause the saving of the step that lifts it, if that edits no other object.
func addSavings(causes []report.PoolCause, steps []plan.Step) {
	for _, step := range steps {
		lifted := step.Lifts[0]
		if slices.ContainsFunc(step.Lifts, func(l scaledown.Cause) bool { return l.Object != lifted.Object }) {
			continue
		}
		named := slices.ContainsFunc(causes, func(c report.PoolCause) bool { return c.Object == lifted.Object })
		for i, c := range causes {
			// A setting of the autoscaler is the one object to edit for all causes of its kind.
			if c.Code == lifted.Code && c.Saves == nil && (c.Object == lifted.Object || !named) {
				causes[i].Object, causes[i].Saves = lifted.Object, &step.Effect.Saves
			}
		}
	}
}

// prependRemedies puts remedies at the front of the finding's list, and drops their duplicates. The advice to wait for a budget window to
// end stays first.
func prependRemedies(f *check.Finding, first ...check.Remedy) {
	if f.Code == report.BudgetZeroNow && len(f.Remedies) > 0 && f.Remedies[0].NoChange && !first[0].NoChange {
		first, f.Remedies = slices.Concat(f.Remedies[:1], first), f.Remedies[1:]
	}
	repeated := func(own check.Remedy) bool {
		return slices.ContainsFunc(first, func(r check.Remedy) bool { return len(r.Steps) > 0 && own.Steps.Equal(r.Steps) })
	}
	f.Remedies = slices.Concat(first, slices.DeleteFunc(slices.Clone(f.Remedies), repeated))
}

// hasPlannedFix reports whether the fix of a finding comes from the search.
func hasPlannedFix(f check.Finding) bool {
	c := check.ShownCheck(f)
	return c != nil && (c.Reason == scaledown.ReasonPlanStep || c.Reason == scaledown.ReasonAllBlockers)
}
