package karpenter

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// poolEditor writes the commands that change one NodePool.
type poolEditor struct {
	pool     *karpenter.NodePool
	spec     budget.Pool
	rules    karpenter.Rules
	fromFile bool
}

// patchSpec patches one field of the pool's spec.
func (editor poolEditor) patchSpec(value any, path ...string) change.Steps {
	return change.MergePatch(change.NodePool(editor.pool.Name), change.Field(change.Field(value, path...), "spec"))
}

// openEditor returns the kubectl edit step, for a change that the user must write by hand. It returns nil for a pool from a file.
func (editor poolEditor) openEditor() change.Steps {
	if editor.fromFile {
		return nil
	}
	return change.OpenEditor(change.NodePool(editor.pool.Name))
}

// patchFix returns the fix with the patch for an edit. If there is no patch, the fix opens an editor.
func (editor poolEditor) patchFix(e weekEdit) check.Remedy {
	r := check.Remedy{Summary: e.summary}
	var err error
	r.Steps, err = scaledown.BudgetPatch(editor.pool, editor.rules, e.week)
	if err != nil {
		r.Warn(report.CautionPrecondition, "No patch is given: "+err.Error()+".")
	}
	if len(r.Steps) == 0 {
		r.Steps = editor.openEditor()
	}
	return r
}

// alternativeFix is an edit that is offered as an alternative.
func (editor poolEditor) alternativeFix(e weekEdit) check.Remedy {
	r := editor.patchFix(e)
	r.Alternative = true
	return r
}

// budgetsAfter returns the budgets after a fix's patch, or the present ones if it has no patch.
func (editor poolEditor) budgetsAfter(r check.Remedy) budget.Pool {
	if edits := r.Steps.Edits(); len(edits) > 0 {
		if patched, err := scaledown.PatchedNodePool(editor.pool, editor.rules, edits[0]); err == nil {
			return budget.NewPool(patched.Disruption())
		}
	}
	return editor.spec
}
