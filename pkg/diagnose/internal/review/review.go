// Package review compares the requests of some workloads with their history, for top workloads --since. Package sizes decides and checks each
// size. This package selects the workloads, joins the fixes of each release, and chooses what the screen shows.
package review

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Options select the workloads of a review and its period.
type Options struct {
	// Namespace and Kind are "" for all.
	Namespace, Kind string
	// Names are NAME, or KIND/NAME with the kind in lower case. None means all.
	Names []string
	// Labels must match the workload's pods. Nil matches all.
	Labels labels.Selector
	// SortBy is one of [Columns]; "" is the first.
	SortBy string
	Since  time.Duration
	Until  time.Time
	// LowerLimits lets memory limits fall together with the requests that equal them.
	LowerLimits bool
	// HistoryFlags ask another command about the same period.
	HistoryFlags []string
}

// Review is a review in the making.
type Review struct {
	*report.Review
	// HistoryErr is why there is no history, or nil.
	HistoryErr error
	// Delivered are the fixes, for the caller to put into the report.
	Delivered []Change

	options Options
	snap    *snapshot.Snapshot
	sizer   *sizes.Sizer
	offer   *sizes.Offer
	// workloads are those that have rows, in their order.
	workloads []*sizes.Workload
	// lacksPrices is set if Karpenter's prices could not be read.
	lacksPrices bool
}

// New sizes the selected workloads.
func New(s *snapshot.Snapshot, o Options, deliver Deliver, forecast sizes.Forecast) *Review {
	sizer := sizes.For(s, o.Since, o.Until)
	question := sizes.Question{Selects: o.selects, LowerLimits: o.LowerLimits, Forecast: forecast}
	r := &Review{Review: &report.Review{Rows: []report.ReviewRow{}, Fixes: []report.ReviewFix{}}, HistoryErr: sizer.Err, options: o, snap: s, sizer: sizer, offer: sizer.Offer(question)}
	if sizer.History != nil {
		r.From = metav1.NewTime(sizer.History.From)
		r.Until = metav1.NewTime(sizer.History.Until)
	}
	r.Delivered = r.deliveredFixes(deliver)
	r.setSaving()
	if len(r.Delivered) > 0 {
		r.Requests = totalsOf(r.offer)
	}
	if r.offer.Has((*sizes.Size).AwaitsLowerLimit) {
		question.LowerLimits = true
		r.LowerLimits = gainOf(r.offer, sizer.Offer(question))
	}
	r.workloads = slices.DeleteFunc(slices.Clone(r.offer.Workloads), o.hides)
	sortWorkloads(r.workloads, o.SortBy)
	for _, w := range r.workloads {
		r.Rows = append(r.Rows, r.rowsOf(w)...)
	}
	return r
}

// hides reports whether a selected workload gets no row, because it has nothing to show.
func (o Options) hides(w *sizes.Workload) bool {
	isIdle := len(w.Pods) == 0 && w.Kind != workload.CronJob.Kind && len(o.Names) == 0 && !wasMeasured(w)
	return len(w.Containers) == 0 || isIdle
}

// MissingNames returns an error for each name that has no row. A workload that is gone gets its row from [Review.AddCosts].
func (r *Review) MissingNames() error {
	var errs []error
	for _, name := range r.options.Names {
		hasName := func(row report.ReviewRow) bool { return name == row.Name || name == typedName(row.Kind, row.Name) }
		if !slices.ContainsFunc(r.Rows, hasName) {
			errs = append(errs, fmt.Errorf("workloads %q not found", name))
		}
	}
	return errors.Join(errs...)
}

func typedName(kind, name string) string { return strings.ToLower(kind) + "/" + name }

func (o Options) selects(w *sizes.Workload) bool {
	isNamed := len(o.Names) == 0 || slices.Contains(o.Names, w.Name) || slices.Contains(o.Names, typedName(w.Kind, w.Name))
	isOfKind := o.Kind == "" || o.Kind == w.Kind || (o.Kind == workload.Job.Kind && w.Kind == workload.CronJob.Kind)
	return isNamed && isOfKind && cmp.Or(o.Namespace, w.Namespace) == w.Namespace && o.matchesLabels(w)
}

func (o Options) matchesLabels(w *sizes.Workload) bool {
	if o.Labels == nil || (w.Stored != nil && o.Labels.Matches(labels.Set(w.Stored.Template.Labels))) {
		return true
	}
	return slices.ContainsFunc(w.Pods, func(pod *corev1.Pod) bool { return o.Labels.Matches(labels.Set(pod.Labels)) })
}

func wasMeasured(w *sizes.Workload) bool {
	return slices.ContainsFunc(w.Containers, func(c sizes.Container) bool { return c.CPU.Used != nil || c.Memory.Used != nil })
}
