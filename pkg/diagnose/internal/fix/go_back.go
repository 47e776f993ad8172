package fix

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file has the one fix that takes back a change of a template, for explain and for verify.

// Regression is a change of a workload's template that a failure followed.
type Regression struct {
	Workload *facts.Workload
	// Revision is the number of the revision that worked, 0 if kubectl cannot roll back to it.
	Revision int64
	// Fields are the changes to take back. HasOtherChanges is set if the revisions also differ in other fields, which must stay.
	Fields          []facts.Difference
	HasOtherChanges bool
	// Older are the revisions before the one that Fields come from, newest first.
	Older []facts.Revision
	// Writer, Configs and Chart are those of [changed.Change].
	Writer  string
	Configs []changed.Config
	Chart   *changed.Chart
	// change is set if only timing points to the revision, and no field is known to be at fault.
	change *changed.Change
}

// RegressionOf returns the regression whose way back leads to the baseline of a change. It returns false if that cannot help.
func RegressionOf(c changed.Change) (Regression, bool) {
	return Regression{Workload: c.Workload, Revision: c.From.Number, Fields: c.ToPresent, Writer: c.Writer, Configs: c.Configs, Chart: c.Chart, change: &c},
		c.Reversible || c.MayBeReversible || c.LeavesConfig()
}

// GoBack returns the fix that takes back a regression, with the tool that made it. It has edits if all of the fields have known values.
// pod is a pod of the latest revision, or nil. If there is no way back, it returns false and a remedy that says why.
func GoBack(s *snapshot.Snapshot, regression Regression, pod *facts.Pod) (check.Remedy, bool) {
	if want, ok := oldResources(regression.Fields); ok && pod != nil && !regression.isWhole() {
		return intent{pod: pod, want: want, summary: regression.restoreSummary(), restoresRevision: true}.buildFix(), true
	}
	if pod != nil && pod.Manager().Provider {
		return check.Next(ownerAdvice(pod, pod.Manager()), nil), false
	}
	rejection := ""
	if denied := regression.rollbackViolation(s); denied != nil {
		older, ok := regression.newestAdmissibleRollback(s)
		if !ok {
			return check.Remedy{Summary: fmt.Sprintf("No earlier revision has requests and limits that would be admitted: %s. Choose new values.", denied)}, false
		}
		regression = older
		rejection = fmt.Sprintf("The previous revision would be rejected: %s.", denied)
	}
	r := regression.byItsTool(pod)
	r.Summary = check.Sentences(r.Summary, rejection)
	r.Short = "roll back"
	r.Action = report.ActionFix
	r.GoesBack = true
	if pod == nil {
		return r, true
	}
	return regression.withRollout(r, pod), true
}

// isWhole reports whether the workload returns to a whole revision. If requests and limits are at fault, only they are restored, because
// the revision may also differ in a value that was not read.
func (regression Regression) isWhole() bool {
	hasOtherFields := slices.ContainsFunc(regression.Fields, func(d facts.Difference) bool { return !isResourceDifference(d) })
	return regression.change != nil || (hasOtherFields && !regression.HasOtherChanges)
}

// isOnlyReload reports whether the template differs in nothing but Reloader's markers, which Reloader itself sets back.
func (regression Regression) isOnlyReload() bool {
	return len(regression.Fields) > 0 && !slices.ContainsFunc(regression.Fields, func(d facts.Difference) bool {
		return !slices.ContainsFunc(regression.Configs, func(config changed.Config) bool { return config.Marker == d && config.ByReloader() })
	})
}

// withRollout adds what brings the restored template to the pods, and checks that its rollout can finish.
func (regression Regression) withRollout(r check.Remedy, pod *facts.Pod) check.Remedy {
	w := regression.Workload
	c := regression.change
	switch {
	case c != nil:
		r = withStuckPodsDeleted(r, pod, *c)
	case r.Steps.Runnable():
		followUp := followUpOf(pod, w)
		r.Summary = check.Sentences(r.Summary, followUp.explanation)
		r.Steps = r.Steps.Then(followUp.steps)
		r.Warn(report.CautionRollout, "It replaces the pods.")
		r.Cautions = r.Cautions.And(followUp.cautions)
	}
	if hasJobs := c != nil && len(c.From.Jobs) > 0; hasJobs || w.IsArgoRollout() || !r.Steps.Runnable() {
		r.RolloutChecked = true
		return r
	}
	patch, _ := restoringPatch(w, regression.Fields)
	return checkRollback(pod, w, patch.Edits(), r)
}

func (regression Regression) restoreSummary() string {
	return "Restore " + describeRestoredFields(regression.Fields) + "."
}

// returnSummary says why the workload should return to target, which names the revision.
func (regression Regression) returnSummary(target string) string {
	c := regression.change
	if c == nil {
		return fmt.Sprintf("Roll back to %s, which reverts: %s.", target, changed.Describe(regression.Fields, false))
	}
	without := cmp.Or(map[corev1.ResourceName]string{corev1.ResourceMemory: "a kill", corev1.ResourceCPU: "throttling"}[c.Failure.Resource], "a failure")
	pods := check.Verb(c.Older.Well, "pod", check.Plural(c.Older.Well, "pod"))
	var summary string
	switch {
	case c.MayBeReversible && !c.LeavesConfig():
		summary = fmt.Sprintf("If the failures began with that change, roll back to %s.", target)
	case len(c.From.Jobs) > 0:
		summary = fmt.Sprintf("Go back to the earlier template, with which %s completed.", check.Plural(c.Older.Well, "Job"))
	case c.Older.Well == 0 && c.RaiseFailed:
		summary = fmt.Sprintf("Roll back to %s. The failures began with the change, and a higher limit did not stop them.", target)
	case c.Older.Well == 0:
		summary = fmt.Sprintf("Roll back to %s, because the failures began with the change.", target)
	case c.Older.Running == 0:
		summary = fmt.Sprintf("Roll back to %s, whose %s ran without %s.", target, pods, without)
	default:
		summary = fmt.Sprintf("Roll back to %s, whose %s %s run %s without %s.", target, pods, check.Verb(c.Older.Well, "has", "have"), check.Duration(c.Older.Running), without)
	}
	if slices.ContainsFunc(regression.Fields, func(d facts.Difference) bool { return d.Kind == facts.ImageDifference }) {
		return summary + " That undoes no data migration."
	}
	return summary
}

// restoredValues lists the resources and images that a return to the baseline changes. Other fields have no values that may be shown.
func restoredValues(c changed.Change) []change.FieldChange {
	restored := []change.FieldChange{}
	for _, d := range changed.WithPodAmounts(c.ToPresent, c.From.Spec, c.Workload.Spec) {
		if d.HasValues() {
			restored = append(restored, change.FieldChange{Object: c.Workload.Object, Container: d.Container, Field: d.Field,
				Old: cmp.Or(d.New, change.None), New: cmp.Or(d.Old, change.None)})
		}
	}
	return restored
}

// withStuckPodsDeleted adds the deletion of the failing pods, if the controller would not replace them after the rollback. That includes a
// pod that is Ready between two kills.
func withStuckPodsDeleted(r check.Remedy, pod *facts.Pod, c changed.Change) check.Remedy {
	why := "A StatefulSet does not replace a failing pod."
	if manualRolloutCause(c.Workload) != "" {
		why = "With updateStrategy OnDelete only a deleted pod is replaced."
	} else if c.Workload.StatefulSet == nil {
		return r
	}
	stuck := slices.DeleteFunc(slices.Clone(facts.ReplicasOf(pod)), func(replica *corev1.Pod) bool {
		fails := !facts.PodReady(replica) || (c.Failure.Resource == corev1.ResourceMemory && slices.Contains(replicasWithSameFailure(pod), replica))
		return !fails || c.From.HasPod(replica) || replica.DeletionTimestamp != nil
	})
	if len(stuck) == 0 || pod.Manager().IsOperator() {
		return r
	}
	slices.SortFunc(stuck, func(left, right *corev1.Pod) int { return strings.Compare(left.Name, right.Name) })
	deletion := deletePodsFollowUp(why, stuck...)
	if r.Steps.HasManual() {
		r.Steps = r.Steps.Then(change.ByHand(why + " Delete after the template has changed:").Showing(deletion.steps))
		r.Cautions = r.Cautions.And(deletion.manualCautions)
		return r
	}
	r.Summary = check.Sentences(r.Summary, deletion.explanation)
	r.Steps = r.Steps.Then(deletion.steps)
	r.Cautions = r.Cautions.And(deletion.cautions)
	return r
}

// CompareRevisions returns the next step if older pods work, and no way back to them is known. isShared says that their revision has the
// kill too.
func CompareRevisions(pod *facts.Pod, isShared bool) check.Remedy {
	summary := "Pods of an older revision still run without a kill. Find what has changed since they started, and revert that."
	if isShared {
		summary = "The older revision is OOMKilled too, so a rollback is no cure. Compare the revisions, and decide whether a raise may replace the pods that work."
	}
	r := check.Next(summary, nil)
	if w := facts.RevisedWorkloadOf(pod); w.IsArgoRollout() {
		r.Steps = change.ArgoRollouts(change.Reads, w.Object, "get", "rollout")
	} else {
		r.Steps = change.Rollout("history", w.Object)
	}
	r.Short = "run explain on it"
	return r
}

// FinishRollback returns the fixes for a pod whose workload has already gone back to a revision that works. They only replace the pod,
// because a change of the template would restart the pods that are well. Fixes that found their values in the template stay.
func FinishRollback(pod *facts.Pod, present facts.Revision, remedies []check.Remedy) []check.Remedy {
	if slices.ContainsFunc(remedies, isInTemplate) {
		return remedies
	}
	w := pod.Workload()
	target := "the earlier template"
	if present.Number > 0 {
		target = "a revision whose pods are well"
	}
	p := planReplacement(pod, w, fmt.Sprintf("%s is already back at %s.", w.Title(), target))
	r := p.toRemedy()
	r.Short = p.short
	if len(r.Steps) == 0 {
		r.Action = report.ActionWait
	}
	return []check.Remedy{r}
}

// WithUndoTo adds to r the rollback to the revision of one of the pod's replicas. It adds no command if that revision is not known.
func WithUndoTo(r check.Remedy, pod *facts.Pod, replica *corev1.Pod) check.Remedy {
	revision, _ := changed.RevisionOf(pod, replica)
	if revision.Number == 0 {
		return r
	}
	return Regression{Workload: pod.Workload(), Revision: revision.Number}.withUndo(r)
}

// WithUndoPermission returns a finalized rollback with the permission that the user lacks for its command, which has no edit to show that.
func WithUndoPermission(pod *facts.Pod, r check.Remedy) check.Remedy {
	if !r.Steps.Runnable() || pod.Workload() == nil {
		return r
	}
	outcome := *cmp.Or(r.Check, notChecked(report.NotSimulated, "A rollback is not simulated."))
	for _, permission := range MissingPermissions(facts.ReadAccess(pod.Snap), change.Resume(pod.Workload().Object)) { // any patch of the workload
		if !slices.Contains(outcome.Forbidden, permission) {
			outcome.Forbidden = append(slices.Clip(outcome.Forbidden), permission)
		}
	}
	r.Check = &outcome
	return r
}
