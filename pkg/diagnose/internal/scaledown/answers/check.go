package answers

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// fixGoal is what a fix has to achieve in addition to resolving its finding.
type fixGoal int

const (
	// forSubject: to free the finding's node, if it has one.
	forSubject fixGoal = iota
	// forPool: to make the cluster smaller.
	forPool
)

// checkRemainingFixes simulates the unchecked fixes of findings that are more than a note, and adds the resulting disruption budgets to the
// fixes that edit them. about is the Node or NodePool that the user asked about.
func (c *Cluster) checkRemainingFixes(about report.Subject, findings []check.Finding) {
	for i := range findings {
		c.checkFix(about, &findings[i], findings[i].Matters(), forSubject)
		findings[i].Remedies = slices.Clone(findings[i].Remedies) // findings can share them
		for j, remedy := range findings[i].Remedies {
			findings[i].Remedies[j] = scaledown.WithBudgets(c.Cluster, remedy)
		}
	}
}

// checkFix tries the fixes of f in order and records each outcome, until one does not fail. The report shows that fix, so later fixes are
// marked as not checked. If isDisplayed is false, all are marked that way.
func (c *Cluster) checkFix(about report.Subject, f *check.Finding, isDisplayed bool, goal fixGoal) {
	if !scaledown.HasSimulatedFixes(*f) {
		return
	}
	// A pool's report also lists findings about its nodes, whose fixes do not decide its answer.
	optional := f.Subject.Kind == "Node" && about.Kind != "Node" && goal == forSubject
	if f.Subject.Kind == "Node" {
		about = f.Subject
	}
	f.Remedies = slices.Clone(f.Remedies) // findings can share them
	shouldTry := isDisplayed
	for i := range f.Remedies {
		remedy := &f.Remedies[i]
		if scaledown.CanSimulate(*f, *remedy) && remedy.Check == nil {
			switch {
			case !shouldTry:
				remedy.Check = &report.Check{Outcome: report.NotChecked, Reason: "NotShown", Detail: "Only the first fix of the answer and of each warning is checked."}
			case optional && !c.planner().AllowsOptionalTrials():
				remedy.Check = skippedForEffort(about)
			default:
				*remedy = c.triedFix(about, *f, *remedy, goal)
				remedy.Verify = c.verifyTriedFix(about, *f, *remedy, goal)
			}
		}
		if shouldTry && len(remedy.Steps) > 0 && !check.Failed(*remedy) {
			shouldTry = false // this is the fix that the report shows
		}
	}
}

// skippedForEffort returns the check of a fix that the planner's limits leave out, with the command that checks it.
func skippedForEffort(about report.Subject) *report.Check {
	command := change.Plugin("explain", strings.ToLower(about.Kind), about.Name)
	return &report.Check{Outcome: report.NotChecked, Reason: scaledown.ReasonTooManyFixes,
		Detail: "One command checks only a limited number of fixes. To check this one, run: " + command.String()}
}

// triedFix returns a fix with the outcome of its trial, and with the protection or the harm of the pods that it puts at risk.
func (c *Cluster) triedFix(about report.Subject, f check.Finding, fix check.Remedy, goal fixGoal) check.Remedy {
	edits := fix.Steps.Edits()
	fix.Check = c.tryFix(about, f, edits, goal)
	if check.Failed(fix) {
		return fix
	}
	subject := about
	if goal == forPool { // a node only stands for its pool, so a protection may keep it
		subject = report.Subject{}
	}
	var whenProtected *report.Check
	secured := scaledown.FixerOf(c.Cluster).Guard().Secure(subject, fix, c.freedBy(edits, fix.Check), func(protected change.Steps) ([]string, bool) {
		whenProtected = c.tryFix(about, f, protected.Edits(), goal)
		freesLess := len(whenProtected.Frees) == 0 && len(fix.Check.Frees) > 0 && whenProtected.Outcome == report.Clears
		return c.freedBy(protected.Edits(), whenProtected), whenProtected.Outcome != report.Fails && !freesLess
	})
	if len(secured.Steps) > len(fix.Steps) {
		secured.Check = whenProtected
	}
	return secured
}

// freedBy returns all nodes that a tried fix frees, because the fix of one node can free others too.
func (c *Cluster) freedBy(edits []change.Edit, outcome *report.Check) []string {
	if len(outcome.Frees) == 0 {
		return nil
	}
	trial, err := c.planner().Try(edits)
	if err != nil {
		return outcome.Frees
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(outcome.Frees, trial.Effect().Frees))))
}

// tryFix has the planner try the edits, and runs the rules on the result. The check says whether the edits resolve f and free nodes.
func (c *Cluster) tryFix(about report.Subject, f check.Finding, edits []change.Edit, goal fixGoal) *report.Check {
	if node := c.NodeNamed(about.Name); about.Kind == "Node" && node != nil && scaledown.HasUnreadClaim(c.Cluster, node.State) {
		return &report.Check{Outcome: report.NotChecked, Reason: "NodeClaimUnread", Detail: "Whether the fix frees the node cannot be simulated without its NodeClaim."}
	}
	trial, err := c.planner().Try(edits)
	switch {
	case errors.Is(err, plan.ErrTooManyTrials):
		return skippedForEffort(about)
	case err != nil:
		return &report.Check{Outcome: report.NotChecked, Reason: "EditDoesNotApply", Detail: "The change does not apply to the collected objects: " + check.Clip(err.Error()) + "."}
	}
	found := rerunRulesAfterFix(c.rulesAfter(trial), about, f.Code)

	out := checkResolved(f, found)
	if about.Kind == "Node" && out.Outcome == report.Clears && scaledown.BlocksRemoval(f) {
		c.recordNodeOutcome(trial, about.Name, f, found, out)
	}
	if goal == forPool && out.Outcome == report.Clears {
		c.recordPoolOutcome(trial, c.poolsOfSubject(about), out)
	}
	c.addAssumptions(out, edits, timingOfTrial(trial, about, out, goal))
	return out
}

// timingOfTrial returns when a tried fix takes effect. It simulates nothing for a fix whose outcome frees no node.
func timingOfTrial(trial *plan.Trial, about report.Subject, outcome *report.Check, goal fixGoal) plan.Timing {
	switch {
	case len(outcome.Frees) == 0:
		return trial.Opening()
	case about.Kind == "Node" && goal == forSubject:
		return trial.Timing(about.Name)
	}
	return trial.Timing("")
}

// rerunRulesAfterFix returns the ordered findings about a node or NodePool in the edited cluster. For a NodePool, it runs only the rules
// that can report code: those for budgets, or those for settings.
func rerunRulesAfterFix(after *Cluster, about report.Subject, code report.Code) (found []check.Finding) {
	switch {
	case about.Kind == "Node":
		found = after.DiagnoseNode(about.Name)
	case code.Has(report.Budgeted):
		result, _ := after.DiagnoseBudgets(about.Name)
		found = result.Findings
	default:
		found = after.karpenter.Settings(about.Name)
	}
	check.Order(found)
	return found
}

// rulesAfter returns the Cluster that runs the rules on a trial's edited cluster. It is cached, because nodes that share a fix also
// share the analysis of their pool.
func (c *Cluster) rulesAfter(trial *plan.Trial) *Cluster {
	if c.afterTrial[trial] == nil {
		c.afterTrial[trial] = NewCluster(trial.Cluster)
	}
	return c.afterTrial[trial]
}

// addAssumptions prefixes the check's detail with what the simulation assumed: a later time if the effect has to wait, and that the new
// replica is ready if the edits scale a workload.
func (c *Cluster) addAssumptions(out *report.Check, edits []change.Edit, timing plan.Timing) {
	text := "Simulated"
	if starts := timing.Starts; !starts.IsZero() {
		out.From = new(metav1.NewTime(starts))
		text += " from " + c.Clock(starts)
	}
	out.Effect = check.Sentences(out.Effect, c.timingText(timing))
	if slices.ContainsFunc(edits, scaledown.SetsReplicas) {
		text += " with the new replica ready"
	}
	out.Detail = text + ": " + out.Detail
}

// timingText returns the sentence that says when a fix takes effect, or "" if it does at once.
func (c *Cluster) timingText(timing plan.Timing) string {
	switch {
	case timing.Due.After(timing.Starts):
		return "It takes full effect at " + c.Clock(timing.Due) + ", after consolidateAfter."
	case timing.Starts.IsZero():
		return ""
	}
	return "It takes effect at " + c.Clock(timing.Starts) + "."
}

// checkResolved returns a check that says whether f is absent from the findings after a fix, and which other blockers remain.
func checkResolved(f check.Finding, afterFix []check.Finding) *report.Check {
	out := &report.Check{Outcome: report.Clears, Detail: "the change removes this blocker."}
	if !scaledown.BlocksRemoval(f) || f.Code.Has(report.Need) {
		out.Detail = "the change removes this cause."
	}
	var remaining []string
	drifted := scaledown.HasDriftFinding(afterFix)
	for _, other := range afterFix {
		if scaledown.IsSameFinding(f, other) {
			out.Outcome = report.Fails
			out.Reason = "StillBlocked"
			out.Detail = "the change does not resolve this."
		}
		// A drifted node is replaced without consolidation, so what blocks only consolidation does not keep it.
		bypassed := drifted && scaledown.BlocksOnlyConsolidation(other)
		if !scaledown.BlocksRemoval(other) || bypassed || slices.Contains(out.Remaining, other.Code) {
			continue
		}
		out.Remaining = append(out.Remaining, other.Code)
		switch {
		case out.Outcome == report.Fails, other.Code.Has(report.Need):
			continue
		case other.Code == f.Code && f.Code.Has(report.Budgeted) && other.Key != "":
			out.Detail = partlyUnblockedText(f, other)
		default:
			remaining = append(remaining, check.HeadlineOf(other))
		}
	}
	if out.Outcome != report.Fails && len(remaining) > 0 && scaledown.BlocksRemoval(f) {
		describeRemainingBlockers(out, remaining)
	}
	return out
}

// partlyUnblockedText describes which disruption reasons a fix unblocks, and which stay blocked. before and after are the findings about
// the budgets, whose keys list the blocked reasons.
func partlyUnblockedText(before, after check.Finding) string {
	closed := strings.Split(after.Key, ",")
	opened := slices.DeleteFunc(strings.Split(before.Key, ","), func(reason string) bool { return slices.Contains(closed, reason) })
	return fmt.Sprintf("the change unblocks %s; %s %s blocked.", check.Join(opened), check.Join(closed), check.Verb(len(closed), "stays", "stay"))
}

// describeRemainingBlockers adds to a check that its fix is not enough. remaining has the headlines of the blockers, and must not be empty.
func describeRemainingBlockers(out *report.Check, remaining []string) {
	out.Detail += " Still blocked: " + remaining[0]
	if len(remaining) > 1 {
		out.Detail += ", and " + check.Plural(len(remaining)-1, "more blocker")
	}
	out.Detail += "."
	out.Effect = "That is not enough: " + remaining[0] + "."
}
