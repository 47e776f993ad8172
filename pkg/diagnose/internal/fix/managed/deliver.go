package managed

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Deliver finalizes a fix for a report or plan. It moves the fix's edits to where they will not be reverted, such as Helm values or an
// operator's resource, and derives the undo from the resulting steps. It also returns the values to change in each Helm release.
func (r *Router) Deliver(subject report.Subject, remedy check.Remedy, undoer fix.Undoer) (check.Remedy, []report.Values) {
	remedy, releaseValues := r.Route(subject, remedy)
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
