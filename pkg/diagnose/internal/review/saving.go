package review

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Forecast returns what edits of requests save, or nil. protection has the steps that have to come first, and losesData the
// workloads that no protection saves.
type Forecast func([]change.Edit) (saving *report.ReviewSaving, protection check.Remedy, losesData []string)

// chooseFixes sets the fixes and their saving. While they would free a node with local data, it withdraws sizes: first the lower ones, and
// then the rest, because a node that a raise adds can take the pods of others too.
func (r *Review) chooseFixes(deliver func([]check.Finding), forecast Forecast) {
	for {
		r.checks = newChecks(r.snap, r.sizer)
		r.Delivered = r.deliveredFixes(deliver)
		edits := r.requestEdits()
		if len(edits) == 0 {
			return
		}
		saving, protection, losesData := forecast(edits)
		if len(losesData) == 0 {
			r.protectFirst(protection, deliver)
			r.setSaving(saving)
			return
		}
		r.dataAtRisk = losesData
		keepsRaises := r.lowersAny()
		for _, w := range r.workloads {
			for _, size := range w.Sizes() {
				if size.Lowers() || !keepsRaises {
					size.Keep(sizes.FreesLocalData)
				}
			}
		}
	}
}

// protectFirst puts a protection, if there is one, before the fixes.
func (r *Review) protectFirst(protection check.Remedy, deliver func([]check.Finding)) {
	if len(protection.Steps) == 0 || len(r.Delivered) == 0 {
		return
	}
	findings := []check.Finding{{Remedies: []check.Remedy{protection}}}
	deliver(findings)
	r.Delivered = slices.Insert(r.Delivered, 0, Change{Workloads: r.Delivered[0].Workloads, Remedy: findings[0].Remedies[0]})
}

func (r *Review) lowersAny() bool {
	return slices.ContainsFunc(r.workloads, func(w *sizes.Workload) bool { return slices.ContainsFunc(w.Sizes(), (*sizes.Size).Lowers) })
}

// requestEdits returns the new requests as edits of the workloads, wherever their fixes are made.
func (r *Review) requestEdits() (edits []change.Edit) {
	for _, w := range r.workloads {
		for _, resources := range w.Changes() {
			edits = append(edits, fix.SetRequests(w.Stored, nil, []change.Resources{resources}).Steps.Edits()...)
		}
	}
	return edits
}

// setSaving adds the forecast of the edits, which may be nil. A blocker only matters if a request falls.
func (r *Review) setSaving(saving *report.ReviewSaving) {
	if saving == nil {
		return
	}
	if !r.lowersAny() {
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
	amount := check.FormatMonthlyCost(hourly)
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
