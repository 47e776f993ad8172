package sizes

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Question says which sizes are wanted.
type Question struct {
	// Selects sees each workload before it has containers. Nil selects all.
	Selects func(*Workload) bool
	// LowerLimits lets memory limits fall together with the requests that equal them.
	LowerLimits bool
	// Forecast is nil if no edit could cause a [Loss].
	Forecast Forecast
}

// Forecast returns what edits of requests save, or nil. protection has the steps that have to come first, and loss is what no
// protection saves.
type Forecast func([]change.Edit) (saving *report.ReviewSaving, protection check.Remedy, loss Loss)

// Offer has sizes that have passed every check, and that can be applied together.
type Offer struct {
	// Workloads are in the order of their namespaces and names.
	Workloads []*Workload
	// Saving and Protection are those of the forecast with all fixes.
	Saving     *report.ReviewSaving
	Protection check.Remedy
	// Averted is what the withdrawn sizes could have lost.
	Averted Loss

	bySubject map[workload.Subject]*Workload
}

// Offer returns the checked sizes of the selected workloads. While their edits could cause a [Loss], it withdraws sizes:
// first the lower ones, and then the rest, because a node that a raise adds can take the pods of others too.
func (sizer *Sizer) Offer(q Question) *Offer {
	offer := &Offer{bySubject: map[workload.Subject]*Workload{}}
	for _, target := range sizer.targets() {
		if w := sizer.unsized(target); q.Selects == nil || q.Selects(w) {
			sizer.size(w, q.LowerLimits)
			offer.Workloads = append(offer.Workloads, w)
			offer.bySubject[subjectOf(w.Object)] = w
		}
	}
	for {
		edits := offer.check(newChecks(sizer))
		if len(edits) == 0 || q.Forecast == nil {
			return offer
		}
		saving, protection, loss := q.Forecast(edits)
		if loss.IsEmpty() {
			offer.Saving = saving
			offer.Protection = protection
			return offer
		}
		offer.Averted = loss
		keepsRaises := offer.Has((*Size).Lowers)
		for _, w := range offer.Workloads {
			for _, size := range w.Sizes() {
				if size.Lowers() || !keepsRaises {
					size.keep(loss.Reason())
				}
			}
		}
	}
}

// check gives each workload its fix, and returns the edits of their amounts.
func (o *Offer) check(c *checks) (edits []change.Edit) {
	for _, w := range o.Workloads {
		w.Fix = c.fixOf(w)
		edits = append(edits, w.Resizing().Edits()...)
	}
	return edits
}

// Of returns the sizes of a workload, or nil if it was not selected.
func (o *Offer) Of(object change.Object) *Workload { return o.bySubject[subjectOf(object)] }

// Has reports whether any size matches.
func (o *Offer) Has(matches func(*Size) bool) bool {
	return slices.ContainsFunc(o.Workloads, func(w *Workload) bool { return w.Has(matches) })
}
