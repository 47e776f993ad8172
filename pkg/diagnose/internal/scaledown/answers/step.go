package answers

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// attachPlanFix searches for the steps that shrink a pool, and makes the first step the fix of the finding that it resolves. It records
// each step's saving in summary.Causes, and returns the updated findings.
func (c *Cluster) attachPlanFix(pool string, summary *report.PoolSummary, findings []check.Finding) []check.Finding {
	names := c.resolvePoolName(pool)
	if len(names) == 0 {
		return findings
	}
	steps, bounded := c.planner().StepsFor(names)
	if bounded && len(steps) == 0 {
		c.recordSearchLimit("run plan for the pool")
	}
	if len(steps) == 0 {
		return findings
	}
	addSavings(summary.Causes, steps)
	first := steps[0]
	findings = withFindingResolvedByStep(c, first, findings)
	i := findingIndexForStep(first, findings, -1)
	if i < 0 {
		return findings
	}
	// A plan starts with its least risky step, which may only make the nodes smaller. The fix of the cause leads if it saves more.
	if own := findings[i]; !stepResolves(first, own) && c.savesMore(own, first) {
		c.checkFix(report.Subject{Kind: "NodePool", Name: pool}, &own, true, forPool)
		if fixFreesNode(own) {
			findings[i] = own
			return findings
		}
	}
	fix := first.Remedy
	fix.Check = &report.Check{Outcome: report.Clears, Reason: scaledown.ReasonPlanStep}
	c.recordSaving(fix.Check, first.Effect)
	c.addAssumptions(fix.Check, first.Steps.Edits(), first.Timing)
	further := furtherStepsText(steps[1:])
	fix.Check.Effect = check.Sentences(fix.Check.Effect, further)
	fix.Check.Detail = check.Sentences(fix.Check.Detail, further)
	helped := slices.IndexFunc(names, func(name string) bool { return first.Effect.Helps(c.Cluster, []string{name}) })
	fix.Verify = scaledown.VerifyPool(c.Cluster, first.Effect, names[max(helped, 0)], first.Due)
	prependFixes(&findings[i], fix)
	return findings
}

// furtherStepsText says what the steps after a pool's fix would gain, or returns "".
func furtherStepsText(steps []plan.Step) string {
	nodes := 0
	cost := 0.0
	for _, step := range steps {
		nodes += step.Effect.Saves.Nodes
		cost += ptr.Deref(step.Effect.HourlySaving(), 0)
	}
	switch command := change.Plugin("plan").String(); {
	case nodes > 0:
		return fmt.Sprintf("To free %d more, see %s.", nodes, command)
	case cost > 0:
		return fmt.Sprintf("To save %s more, see %s.", check.FormatMonthlyCost(cost), command)
	}
	return ""
}

// savesMore reports whether the first fix of a finding saves more than a step of a plan.
func (c *Cluster) savesMore(f check.Finding, step plan.Step) bool {
	if len(f.Remedies) == 0 || !scaledown.CanSimulate(f, f.Remedies[0]) {
		return false
	}
	trial, err := c.planner().Try(f.Remedies[0].Steps.Edits())
	return err == nil && trial.Effect().Worthwhile && trial.Effect().Saving > step.Effect.Saving
}

// withFindingResolvedByStep returns findings with one that the step resolves. If there is none, because the findings of a pool's nodes are
// collapsed, it takes one from the nodes that the step frees.
func withFindingResolvedByStep(c *Cluster, step plan.Step, findings []check.Finding) []check.Finding {
	isResolved := func(f check.Finding) bool { return stepResolves(step, f) }
	for _, node := range step.Effect.Frees[:min(len(step.Effect.Frees), maxCandidates)] {
		if slices.ContainsFunc(findings, isResolved) {
			break
		}
		ofNode := c.DiagnoseNode(node)
		if i := slices.IndexFunc(ofNode, isResolved); i >= 0 {
			findings = append(findings, c.titleSetter(c.Managed(node))(ofNode)[i])
		}
	}
	return findings
}

// fixFromStep converts the plan step that frees a node into a remedy, with the simulated outcome as its check.
func (c *Cluster) fixFromStep(node string, step plan.Step) check.Remedy {
	fix := step.Remedy
	fix.Check = &report.Check{Outcome: report.Clears, Reason: scaledown.ReasonPlanStep}
	if len(step.Resolves) > 1 && !slices.ContainsFunc(step.Resolves, func(cause scaledown.Cause) bool { return !isBlocker(cause) }) {
		fix.Check.Reason = scaledown.ReasonAllBlockers
	}
	c.recordFreedNode(fix.Check, node, nil, step.Effect)
	c.addAssumptions(fix.Check, step.Steps.Edits(), step.Timing)
	fix.Check.Effect = check.Sentences(fix.Check.Effect, c.poolChangeAloneText(node, step))
	fix.Verify = c.verifyFreedNode(node, fix.Check, step.Effect, step.Starts)
	return fix
}

// poolChangeAloneText says what a step that also edits workloads would save without those edits, which need their owners' consent. It
// returns "" if that is nothing.
func (c *Cluster) poolChangeAloneText(node string, step plan.Step) string {
	all := step.Steps.Edits()
	ofPools := slices.DeleteFunc(slices.Clone(all), func(edit change.Edit) bool { return edit.Kind != "NodePool" })
	if len(ofPools) == 0 || len(ofPools) == len(all) || !c.planner().AllowsOptionalTrials() {
		return ""
	}
	trial, err := c.planner().Try(ofPools)
	if err != nil || !trial.Effect().Worthwhile || slices.Contains(trial.Effect().Frees, node) {
		return ""
	}
	return "The NodePool change alone keeps this node, but " + c.gainText(trial.Effect())
}

// recordSearchLimit adds to the report's missing data that the search for fixes stopped at its effort limit, with advice on what to run.
func (c *Cluster) recordSearchLimit(advice string) {
	c.Gaps.AddText("further fixes", "not searched", "the search stopped at its limit of effort, so a fix may be missing: "+advice, "")
}

// isBlocker reports whether cause prevents a node's removal for a reason other than that the node's capacity is needed.
func isBlocker(cause scaledown.Cause) bool {
	return cause.Code.Has(report.Blocker) && !cause.Code.Has(report.Need)
}

// stepResolves reports whether a plan step removes the blocker that a finding reports.
func stepResolves(step plan.Step, f check.Finding) bool {
	onFreedNode := f.Subject.Kind != "Node" || slices.Contains(step.Effect.Frees, f.Subject.Name)
	return scaledown.BlocksRemoval(f) && slices.ContainsFunc(step.Resolves, func(cause scaledown.Cause) bool {
		sameObject := cause.Key == "" || f.Key == cause.Key || (f.Code.Has(report.Budgeted) && slices.Contains(strings.Split(f.Key, ","), cause.Key))
		// A finding without a key, or one that covers several of a node's pods, matches any object if the step frees its node.
		anyObject := f.Key == "" || (f.Subject.Kind == "Node" && f.Code.Has(report.CoversAllPods|report.Need|report.BlocksEviction))
		return f.Code == cause.Code && (sameObject || (anyObject && onFreedNode))
	})
}

// findingIndexForStep returns the index of the finding to attach a plan step to. It prefers a finding that the step resolves, and otherwise
// takes one that keeps a node. If another finding is the root cause of that one, it returns the root cause. The index preferred, which may
// be -1, wins among equally good matches, and is returned if nothing matches.
func findingIndexForStep(step plan.Step, findings []check.Finding, preferred int) int {
	keepsFreedNode := func(f check.Finding) bool {
		return scaledown.BlocksRemoval(f) && slices.Contains(step.Effect.Frees, f.Subject.Name)
	}
	proposesStep := func(f check.Finding) bool { return len(f.Remedies) > 0 && f.Remedies[0].Steps.Equal(step.Steps) }
	for _, matches := range []func(check.Finding) bool{
		func(f check.Finding) bool { return stepResolves(step, f) && !isNodeNeededFinding(f) },
		func(f check.Finding) bool { return stepResolves(step, f) },
		func(f check.Finding) bool { return isNodeNeededFinding(f) && proposesStep(f) },
		func(f check.Finding) bool { return isNodeNeededFinding(f) && keepsFreedNode(f) },
		func(f check.Finding) bool { return isNodeNeededFinding(f) && scaledown.BlocksRemoval(f) },
		keepsFreedNode, scaledown.BlocksRemoval,
	} {
		i := slices.IndexFunc(findings, matches)
		if i < 0 {
			continue
		}
		if preferred >= 0 && matches(findings[preferred]) {
			i = preferred
		}
		if root := slices.IndexFunc(findings, func(f check.Finding) bool { return check.Explains(f, findings[i]) }); root >= 0 {
			return root
		}
		return i
	}
	return preferred
}

// addSavings sets the saving of each cause to that of the plan step that removes it. It skips steps that concern several objects.
func addSavings(causes []report.PoolCause, steps []plan.Step) {
	for _, step := range steps {
		lifted := step.Resolves[0]
		if slices.ContainsFunc(step.Resolves, func(cause scaledown.Cause) bool { return cause.Object != lifted.Object }) {
			continue
		}
		objectIsListed := slices.ContainsFunc(causes, func(c report.PoolCause) bool { return c.Object == lifted.Object })
		for i, c := range causes {
			// If no cause has the object, as for a setting of the autoscaler, the step applies to all causes with its code.
			if c.Code == lifted.Code && c.Saves == nil && (c.Object == lifted.Object || !objectIsListed) {
				causes[i].Object = lifted.Object
				causes[i].Saves = &step.Effect.Saves
			}
		}
	}
}

// prependFixes puts fixes at the front of the finding's list, and drops their duplicates. The advice to wait for a budget window to
// end stays first.
func prependFixes(f *check.Finding, first ...check.Remedy) {
	if isClosedWindow(*f) && len(f.Remedies) > 0 && f.Remedies[0].NoChange && !first[0].NoChange {
		first = slices.Concat(f.Remedies[:1], first)
		f.Remedies = f.Remedies[1:]
	}
	repeated := func(own check.Remedy) bool {
		return slices.ContainsFunc(first, func(r check.Remedy) bool { return len(r.Steps) > 0 && own.Steps.Equal(r.Steps) })
	}
	f.Remedies = slices.Concat(first, slices.DeleteFunc(slices.Clone(f.Remedies), repeated))
}

// hasPlannedFix reports whether the fix shown for f was found by the planner's search, and not proposed by the rule itself.
func hasPlannedFix(f check.Finding) bool {
	c := check.FirstFixCheck(f)
	return c != nil && (c.Reason == scaledown.ReasonPlanStep || c.Reason == scaledown.ReasonAllBlockers)
}
