package managed

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Deliver is the last step that changes a fix, in a report and in a plan. It routes the fix to the place where it is not reverted, and
// derives the undo from the resulting steps. It also returns the values of each release.
func (r *Router) Deliver(subject report.Subject, remedy check.Remedy, undoer fix.Undoer) (check.Remedy, []report.Values) {
	remedy, located := r.Route(subject, remedy)
	if remedy.Steps.Runnable() && remedy.Steps.Effect() == change.Deletes && !remedy.Cautions.Risky() {
		remedy.Warn(report.CautionDataLoss, "This command deletes objects, with their status and logs.")
	}
	remedy.Undo, remedy.Cautions = undoer.Undo(remedy.Steps, remedy.Cautions, remedy.Settings...)
	if undo, values := remedy.Undo, remedy.Values; undo != nil && values != nil {
		undo.Values, undo.Condition = values.Undo, check.Sentences(undo.Condition, values.UndoCondition)
	}
	return remedy, located
}
