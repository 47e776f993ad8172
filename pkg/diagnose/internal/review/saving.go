package review

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// RequestEdits returns the new requests as edits of the workloads, wherever their fixes are made.
func (r *Review) RequestEdits() (edits []change.Edit) {
	for _, w := range r.workloads {
		for _, resources := range w.Changes() {
			edits = append(edits, fix.SetRequests(w.Stored, nil, []change.Resources{resources}).Steps.Edits()...)
		}
	}
	return edits
}

// SetSaving adds the forecast of the edits, which may be nil. A blocker only matters if a request falls.
func (r *Review) SetSaving(saving *report.ReviewSaving) {
	if saving == nil {
		return
	}
	lowers := func(w *sizes.Workload) bool { return slices.ContainsFunc(w.Sizes(), (*sizes.Size).Lowers) }
	if !slices.ContainsFunc(r.workloads, lowers) {
		saving.KeptBy = nil
	}
	saving.Summary = describeSaving(saving)
	r.Saving = saving
}

func describeSaving(saving *report.ReviewSaving) string {
	if saving.AddsPending {
		return "That leaves pods without a node."
	}
	effect := effectOf(saving)
	kept := saving.KeptBy
	if kept == nil {
		return cmp.Or(effect, "That frees no node.")
	}
	return fmt.Sprintf("%s %s %s (%s: %s); see plan.", cmp.Or(effect, "That frees no node yet."), check.Plural(kept.Nodes, "node"),
		check.Verb(kept.Nodes, "is blocked", "are blocked"), kept.Summary, kept.Key)
}

// effectOf says how the nodes and their cost change, or returns "" if they do not.
func effectOf(saving *report.ReviewSaving) string {
	nodes := saving.Saves.Nodes
	hourly := ptr.Deref(saving.Saves.HourlyCost, 0)
	amount := scaledown.FormatMonthlyCost(hourly)
	switch {
	case hourly < 0 && nodes < 0:
		return fmt.Sprintf("That adds %s, %s.", check.Plural(-nodes, "node"), amount)
	case hourly < 0:
		return "That needs larger nodes, for another " + amount + "."
	case hourly > 0 && nodes > 0:
		return fmt.Sprintf("That frees %d of %s, %s.", nodes, check.Plural(saving.Now.Nodes, "node"), amount)
	case hourly > 0:
		return "That saves " + amount + " with smaller nodes."
	case nodes > 0:
		return fmt.Sprintf("That frees %d of %s.", nodes, check.Plural(saving.Now.Nodes, "node"))
	case nodes < 0:
		return "That adds " + check.Plural(-nodes, "node") + "."
	}
	return ""
}
