package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// action returns the action of the plan, and the rows that tell the user what to do.
func (s summary) action() (report.Action, []screen.Row) {
	plan := s.plan
	next := func(text string, command change.Steps) (report.Action, []screen.Row) {
		return report.ActionNext, []screen.Row{{Label: screen.Next, Text: text, Command: command.String()}}
	}
	activity, hasFix := s.mainActivity()
	firstHarmful := slices.IndexFunc(plan.Steps, func(step report.PlanStep) bool { return step.Harm != "" })
	switch {
	case plan.Settled == nil:
		if advice := scaledown.SaveAdvice(s.cluster, len(s.cluster.Karpenter.Pools) > 0); advice != nil {
			return next(advice[0].Summary, advice[0].Steps)
		}
		return next("The simulation needs these permissions, or a bundle with their data: "+check.Join(neededReads(s.gaps))+".", nil)
	case firstHarmful == 0:
		return next("Ask the owner whether the pod and its local data can be lost. -o wide says how to continue.", nil)
	case firstHarmful > 0:
		return report.ActionFix, []screen.Row{screen.Fix.Row(harmlessStepsText(firstHarmful))}
	case len(plan.Steps) == 1:
		return report.ActionFix, []screen.Row{screen.Fix.Row("Apply the step. -o wide has its command and all warnings.")}
	case len(plan.Steps) > 1:
		return report.ActionFix, []screen.Row{screen.Fix.Row("Apply the steps in order. -o wide has their commands and warnings.")}
	case s.leadsWithTurnover():
		return next("Fix the turnover first. Until then, the plan adds no evictions there.", change.Plugin("explain", "nodepool", plan.Turnover[0].NodePool))
	case hasFix:
		return next("See the cause, and a fix that a plan leaves out:", change.Plugin("explain", "nodepool", activity.Subject.Name))
	case s.onlyWaits():
		at := check.UTC(plan.Later[len(plan.Later)-1].At.Time)
		return report.ActionWait, []screen.Row{screen.Wait.Row(s.laterText() + " To plan for that time, add --at " + at + ".")}
	case s.leadsWithForecast():
		return report.ActionWait, []screen.Row{screen.Wait.Row("Nothing has to be changed. No change was found that frees more.")}
	case s.needsAllNodes():
		return s.neededAction()
	}
	return next("See what keeps the nodes, and the fixes that a plan leaves out:", change.Plugin(slices.Concat([]string{"explain", "nodepool"}, s.poolsToExplain())...))
}

// harmlessStepsText asks for the steps that come before the first harmful one.
func harmlessStepsText(count int) string {
	steps := "step 1. -o wide has its command."
	if count > 1 {
		steps = fmt.Sprintf("steps 1-%d in order. -o wide has their commands.", count)
	}
	return fmt.Sprintf("Apply %s Ask the owner before step %d.", steps, count+1)
}

// needsAllNodes reports whether the action of the plan is about nodes that all stay for their pods, or for a minimum size.
func (s summary) needsAllNodes() bool {
	_, hasFix := s.mainActivity()
	hasOtherAction := len(s.plan.Steps) > 0 || s.leadsWithTurnover() || hasFix || s.onlyWaits() || s.leadsWithForecast()
	return !hasOtherAction && !slices.ContainsFunc(s.plan.Kept, isWorthExplaining) && !s.onlyOthersShrink
}

// neededAction returns the action of a plan whose nodes all stay for their pods, or for a minimum size.
func (s summary) neededAction() (report.Action, []screen.Row) {
	if advice, found := unsizedAdvice(s.plan.Requests, s.cluster.Snap); found {
		return report.ActionNext, []screen.Row{{Label: screen.Next, Text: advice.Summary, Command: advice.Steps.String()}}
	}
	for _, cause := range s.plan.Kept {
		if kind := placement.ConstraintKind(cause.Constraint); scaledown.ConstraintField(kind) != "" {
			return report.ActionOK, []screen.Row{screen.OK.Row("Nothing is needed if the scheduling constraints are intended."),
				screen.Instead.Row(scaledown.RelaxConstraintText(kind, cause.Key))}
		}
	}
	return report.ActionOK, []screen.Row{screen.OK.Row("The nodes are needed with the current requests and minimum sizes.")}
}

// mainActivity returns the first finding about the pools' activity that has a fix, or else the first of them, or nil.
func (s summary) mainActivity() (f *check.Finding, hasFix bool) {
	if len(s.activity) == 0 {
		return nil, false
	}
	i := slices.IndexFunc(s.activity, func(f check.Finding) bool { return len(f.Remedies) > 0 && f.Remedies[0].Does() == report.ActionFix })
	return &s.activity[max(i, 0)], i >= 0
}

// leadsWithTurnover reports whether the plan has no step, and skipped a pool because of its high turnover.
func (s summary) leadsWithTurnover() bool {
	return len(s.plan.Steps) == 0 && len(s.plan.Turnover) > 0
}

// leadsWithForecast reports whether the autoscaler removes nodes by itself, and the plan has nothing to add.
func (s summary) leadsWithForecast() bool {
	return len(s.plan.Steps) == 0 && len(s.plan.Turnover) == 0 && len(s.plan.Forecast) > 0 && !s.onlyOthersShrink
}

// onlyWaits reports whether nodes are removed at a later time, and no step frees one sooner.
func (s summary) onlyWaits() bool {
	return len(s.plan.Steps) == 0 && len(s.plan.Turnover) == 0 && len(s.plan.Later) > 0 && !s.onlyOthersShrink
}

// isWorthExplaining reports whether explain may offer a fix for the cause. It does not for nodes that pods or a minimum size require.
func isWorthExplaining(cause report.PlanKept) bool {
	return !isNeed(scaledown.BlockerOf(cause.Reason).Code)
}

// poolsToExplain returns the names for explain nodepool. Without any, it explains all pools.
func (s summary) poolsToExplain() []string {
	if len(s.pools) == 0 && len(s.plan.Pools) == 1 {
		return []string{s.plan.Pools[0].Name}
	}
	return s.pools
}

// neededReads returns the sorted, distinct permissions or flags that would close the gaps.
func neededReads(gaps []report.Gap) (reads []string) {
	for _, gap := range gaps {
		if gap.Fix != "" {
			reads = append(reads, gap.Fix)
		}
	}
	slices.Sort(reads)
	return slices.Compact(reads)
}

func turnoverPools(all []report.Turnover) string {
	var names []string
	for _, turnover := range all {
		names = append(names, fmt.Sprintf("%s (%s)", turnover.NodePool, turnover.Reason))
	}
	if all[0].NodeGroup {
		return "node group " + check.JoinFirstFew(names)
	}
	return "NodePool " + check.JoinFirstFew(names)
}

// stepWarning returns a row with the first two serious warnings of the steps, each after the number of its step. -o wide shows all warnings
// beside the commands.
func stepWarning(steps []report.PlanStep) screen.Row {
	const maxCautions = 2
	var all report.Cautions
	for _, step := range steps {
		all = all.And(slices.DeleteFunc(slices.Clone(step.Warnings), isEvidentFromStep))
	}
	// Each warning is shown once, with the first step that has it.
	unshown := all[:min(len(all), maxCautions)]
	var sentences []string
	for i, step := range steps {
		own := slices.DeleteFunc(slices.Clone(unshown), func(caution report.Caution) bool { return !slices.Contains(step.Warnings, caution) })
		unshown = slices.DeleteFunc(unshown, func(caution report.Caution) bool { return slices.Contains(own, caution) })
		if len(own) > 0 {
			sentences = append(sentences, fmt.Sprintf("Step %d: %s", i+1, own))
		}
	}
	return screen.Warning.Row(strings.Join(sentences, " "))
}

// isEvidentFromStep reports whether a caution says no more than the step's row, or matters only once the step is applied.
func isEvidentFromStep(caution report.Caution) bool {
	return caution.Implied || !slices.Contains([]report.CautionKind{report.CautionDataLoss, report.CautionOverwrite, report.CautionAvailability, report.CautionPrecondition,
		report.CautionSideEffect}, caution.Kind)
}

// notes returns the limits of the plan that could change its action, the most important first.
func (s summary) notes() []screen.Row {
	if s.plan.Settled == nil {
		return nil // the action names what is missing
	}
	var remarks, missing []screen.Row
	if doubt := scaledown.DoubtText(s.plan.Forecast); doubt != "" && s.leadsWithForecast() {
		remarks = append(remarks, screen.Note.Row(doubt))
	}
	restarts := slices.IndexFunc(s.plan.Kept, func(cause report.PlanKept) bool { return cause.Reason == scaledown.ReasonTimerRestarts })
	if hasOtherTable := len(s.plan.Steps) > 0 || s.leadsWithForecast(); hasOtherTable && restarts >= 0 {
		cause := s.plan.Kept[restarts]
		remarks = append(remarks, screen.Note.Row(cause.Key+" keeps restarting consolidateAfter on "+check.Plural(cause.Nodes, "node")+": see explain nodepool."))
	}
	if s.plan.Bounded {
		remarks = append(remarks, screen.Note.Row(compose.SearchStopped))
	}
	for _, gap := range s.gaps {
		text := check.Capitalize(gap.Costs) + "."
		readFailed := gap.Failure == report.FailureUnreadable || gap.Failure == report.FailureTimeout
		switch {
		case gap.Wanted == daemonSetsFile:
			continue
		case gap.Fix == "":
			remarks = append(remarks, screen.Note.Row(text))
		case readFailed:
			missing = append(missing, screen.Missing.Row(text))
		default:
			missing = append(missing, screen.Missing.Row(text+" Needs: "+gap.Fix+"."))
		}
	}
	if len(s.plan.Steps) == 0 && len(s.plan.NoSaving) > 0 {
		remarks = append(remarks, screen.Note.Row("Removing the protection of "+firstAndCount(s.plan.NoSaving)+" would not free another node."))
	}
	notes := append(remarks, missing...)
	if advice, found := unsizedAdvice(s.plan.Requests, s.cluster.Snap); found && !s.needsAllNodes() {
		notes = slices.Insert(notes, min(len(notes), 1), screen.Note.Row(advice.Summary))
	}
	if onlyReplaces := len(s.plan.Steps) > 0 && s.plan.Saves.Nodes == 0; onlyReplaces && len(s.plan.Kept) > 0 {
		notes = append(notes, screen.Note.Row(stayText(s.plan)))
	}
	return notes
}

func firstAndCount(names []string) string {
	if len(names) <= 2 {
		return check.Join(names)
	}
	return names[0] + " and " + check.Plural(len(names)-1, "other")
}

// otherProblems returns the rows of a plan with steps about the pools that it skipped because of their high turnover, and about a
// pool's activity that has a fix.
func (s summary) otherProblems() (rows []screen.Row) {
	if len(s.plan.Steps) == 0 {
		return nil
	}
	if len(s.plan.Turnover) > 0 {
		rows = append(rows, screen.Also.Row("High turnover in "+turnoverPools(s.plan.Turnover)+", so it has no step: see explain nodepool."))
	}
	if activity, hasFix := s.mainActivity(); hasFix {
		rows = append(rows, screen.Also.Row("In NodePool "+activity.Subject.Name+", "+activity.Headline+": see explain nodepool."))
	}
	return rows
}
