package managed

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Deliver finalizes a fix for a report or plan. It moves the fix's edits to where they will not be reverted, such as Helm values or an
// operator's resource, and derives the undo from the resulting steps. It also returns the values to change in each Helm release.
func (r *Router) Deliver(subject report.Subject, remedy check.Remedy, undoer fix.Undoer) (check.Remedy, []report.Values) {
	remedy, releaseValues := r.Route(subject, remedy)
	remedy.Warn(report.CautionReverted, r.unreadWorkloadWarning(remedy))
	if remedy.Steps.Runnable() && remedy.Steps.Effect() == change.Deletes && !remedy.Cautions.Risky() {
		remedy.Warn(report.CautionDataLoss, "This command deletes objects, with their status and logs.")
	}
	valuesUndo := remedy.Undo
	remedy.Undo, remedy.Cautions = undoer.Undo(remedy.Steps, remedy.Cautions, remedy.Settings...)
	if undo := remedy.Undo; undo != nil && valuesUndo != nil {
		undo.Values = valuesUndo.Values
		undo.Command = strings.TrimSpace(valuesUndo.Command + "\n" + undo.Command)
		undo.Condition = check.Sentences(undo.Condition, valuesUndo.Condition)
	}
	return remedy, releaseValues
}

// unreadWorkloadWarning is for a command that edits a workload which was not read. Its pods do not show that Flux or Argo CD applies it, but
// a PodDisruptionBudget of its namespace may.
func (r *Router) unreadWorkloadWarning(remedy check.Remedy) string {
	if r.snap == nil || !remedy.Steps.Runnable() || remedy.Cautions.Has(report.CautionReverted) {
		return ""
	}
	for _, edit := range remedy.Steps.Edits() {
		if edit.Kind != workload.Deployment.Kind && edit.Kind != workload.StatefulSet.Kind {
			continue
		}
		if _, err := r.snap.ObjectJSON(edit.Object); err == nil {
			continue
		}
		budgets, _ := r.snap.PodDisruptionBudgets() // without them, nothing points to a tool
		for i := range budgets {
			if manager := facts.ManagerOf(&budgets[i].ObjectMeta, nil); budgets[i].Namespace == edit.Namespace && manager.SyncsManifests() {
				return facts.KindAndName(edit.Kind, edit.Name) + " was not read. If " + manager.Release() + " applies it too, the next sync reverts this."
			}
		}
	}
	return ""
}
