package revert

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/diagnosis"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/verify"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// RespectRollback replaces, in place, the fixes of a failure whose change has already been rolled back.
func RespectRollback(pod *facts.Pod, findings []check.Finding) {
	for i, f := range findings {
		failure, isFailure := failureOf(pod, f)
		if !isFailure || f.Code.Has(report.SharedByNode) {
			continue
		}
		if present, isUndone := changed.Undone(pod, failure); isUndone {
			findings[i].Remedies = fix.FinishRollback(pod, present, f.Remedies)
		}
	}
}

// WayBack weighs the fixes of a pod's failures against the return to an earlier revision.
type WayBack struct {
	Pod *facts.Pod
	// SeenWell is that of [changed.Failure], if a watch knows pods that are gone.
	SeenWell map[string]int
	// Deliver gives a new fix the final form that the others have.
	Deliver func(report.Subject, check.Remedy) check.Remedy
}

func (w WayBack) failureOf(f check.Finding) (changed.Failure, bool) {
	failure, isFailure := failureOf(w.Pod, f)
	if failure.InStatus { // a watch has no counters of the old pods
		failure.SeenWell = w.SeenWell
	}
	return failure, isFailure
}

// Offer adds the way back to the ranked fixes of each failure, in place. While a kill has no certain cure, any other rollout would also
// replace the older pods that work, and so gets that harm.
func (w WayBack) Offer(findings []check.Finding) {
	var others []int
	for i, f := range findings {
		failure, isFailure := w.failureOf(f)
		if _, hasFix := check.LeadingRemedy(f.Remedies); !isFailure || !hasFix {
			findings[i].Remedies = w.withCutTakenBack(f)
			others = append(others, i)
			continue
		}
		c, _ := changed.Before(w.Pod, failure)
		// Pods are Ready until they are killed, which is enough for a rollout to proceed.
		endangersPods := failure.Resource == corev1.ResourceMemory && (c.LeavesConfig() || changed.OlderPodsWork(w.Pod, failure))
		findings[i].Remedies = w.fixesFor(f, failure, c, endangersPods)
		if !endangersPods || !isUncertain(f) {
			others = append(others, i)
		}
	}
	if len(others) < len(findings) {
		for _, i := range others {
			findings[i].Remedies = w.withRolloutsMarked(findings[i].Remedies)
		}
	}
}

// fixesFor returns the fixes of a failure with the way back, which is the first fix or the first alternative. c is the zero value if no
// change preceded the failure.
func (w WayBack) fixesFor(f check.Finding, failure changed.Failure, c changed.Change, endangersPods bool) []check.Remedy {
	remedies := slices.Clone(f.Remedies) // findings can share them
	if endangersPods {
		w.markGuesses(remedies, c.Older.Well)
	}
	leadIsHarmful := remedies[0].Guessed && remedies[0].Harm == report.HarmReplacesWorkingPods
	leads := leadIsHarmful || goingBackLeads(c, f)
	var back check.Remedy
	var possible bool
	if c.Reversible || c.LeavesConfig() {
		if leads || !c.OnlyOfAmounts() { // the usual fix covers the amounts
			back, possible = w.goBack(f.Subject, c)
		}
	} else if old, _ := changed.Last(w.Pod, failure); old.Old && old.RaiseFailed && !old.OnlyOfAmounts() && !leads {
		back, possible = w.goBack(f.Subject, old)
	}
	switch {
	case possible && leads:
		remedies[0] = reworded(remedies[0], "To keep the change, try")
		return ledBy(back, remedies)
	case possible:
		back.Alternative = true
		return slices.Insert(remedies, firstAlternative(remedies), back)
	case leadIsHarmful:
		remedies[0] = reworded(remedies[0], "Try")
		return ledBy(fix.CompareRevisions(w.Pod, changed.OlderPodsShare(w.Pod, failure)), remedies)
	}
	return remedies
}

func (w WayBack) goBack(subject report.Subject, c changed.Change) (check.Remedy, bool) {
	regression, helps := fix.RegressionOf(c)
	if !helps {
		return check.Remedy{}, false
	}
	back, possible := fix.GoBack(w.Pod.Snap, regression, w.Pod)
	if !possible {
		return back, false
	}
	back = fix.WithUndoPermission(w.Pod, w.Deliver(subject, back))
	back.Verify = verify.CommandAfterRollback(w.Pod, c.Failure.Container, back)
	return back, true
}

// goingBackLeads reports whether the way back is better than the first fix for a lack of memory. Without older pods, a raise gets one try:
// it cures a larger version, and more load after an innocent change. A CronJob loses no working pod to a wrong guess.
func goingBackLeads(c changed.Change, f check.Finding) bool {
	if c.Failure.Resource != corev1.ResourceMemory || len(c.From.Jobs) > 0 {
		return false
	}
	return (isMeasuredLeak(f) && !c.OnlyOfAmounts()) || (isUncertain(f) && (c.Older.Well > 0 || c.RaiseFailed || c.LeavesConfig()))
}

// isMeasuredLeak reports whether a finding has measured growth that no limit holds. If its fix is still a guessed raise, the growth may be
// that of a start.
func isMeasuredLeak(f check.Finding) bool {
	return f.Reason == verify.MemoryLeak || (f.Reason == diagnosis.UnboundedGrowth && !f.Remedies[0].Guessed)
}

// isUncertain reports whether the first fix of a finding is a guess, or only advice about the pod.
func isUncertain(f check.Finding) bool {
	first := f.Remedies[0]
	isAdvice := !changesValues(first) && !first.NoChange
	return first.Guessed || (isAdvice && !f.Code.Has(report.SharedByNode))
}

func changesValues(r check.Remedy) bool {
	return len(r.Steps.Edits())+len(r.Settings)+len(r.Changes) > 0
}

// markGuesses gives each guessed size its harm, in place. well is the number of pods at stake, or 0 if that is not known.
func (w WayBack) markGuesses(remedies []check.Remedy, well int) {
	working := "older ones that still run"
	if well > 0 {
		working = check.Verb(well, "one that works", strconv.Itoa(well)+" that work")
	}
	for i, r := range remedies {
		if r.Guessed && changesValues(r) && !fix.Resizes(r) && fix.ReachesPods(w.Pod.Workload(), r.Steps.Edits()) {
			remedies[i].Harm = cmp.Or(r.Harm, report.HarmReplacesWorkingPods)
			remedies[i].Alternative = true
			remedies[i].Warn(report.CautionAvailability, "If that is too little, its pods replace the "+working+".")
		}
	}
}

// withRolloutsMarked returns the fixes of another problem, with a harm on those that roll out the failing template.
func (w WayBack) withRolloutsMarked(remedies []check.Remedy) []check.Remedy {
	owner := facts.RevisedWorkloadOf(w.Pod)
	rollsOut := func(e change.Edit) bool { return e.Object == owner.Object && e.RollsOut() }
	remedies = slices.Clone(remedies)
	for i, r := range remedies {
		if edits := r.Steps.Edits(); slices.ContainsFunc(edits, rollsOut) && fix.ReachesPods(owner, edits) && !r.GoesBack {
			remedies[i].Harm = cmp.Or(r.Harm, report.HarmReplacesWorkingPods)
			remedies[i].Warn(report.CautionAvailability, "Its pods would still be OOMKilled, and replace the older ones that work.")
		}
	}
	return remedies
}

// reworded returns a guessed raise with a summary that is short enough for an alternative, and that begins with start.
func reworded(r check.Remedy, start string) check.Remedy {
	isLimit := func(c change.FieldChange) bool {
		return c.Field == "limits.memory" || c.Field == "resources.limits.memory"
	}
	if i := slices.IndexFunc(r.Changes, isLimit); i >= 0 && r.Guessed && len(r.Settings) == 0 {
		r.Summary = fmt.Sprintf("%s limits.memory %s, which is a guess.", start, r.Changes[i].New)
	}
	return r
}

// ledBy returns first, followed by the other fixes as its alternatives.
func ledBy(first check.Remedy, others []check.Remedy) []check.Remedy {
	remedies := []check.Remedy{first}
	for _, r := range others {
		r.Alternative = !check.Failed(r)
		remedies = append(remedies, r)
	}
	return remedies
}

// firstAlternative returns the index at which the alternatives of ranked fixes begin.
func firstAlternative(remedies []check.Remedy) int {
	if i := slices.IndexFunc(remedies, func(r check.Remedy) bool { return r.Alternative || r.AnyHarm() != "" || check.Failed(r) }); i > 0 {
		return i
	}
	return len(remedies)
}
