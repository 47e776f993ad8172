// Package review compares the requests of some workloads with their history, for top workloads --since. Package sizes decides each size.
// This package selects the workloads, checks their edits against quotas and rollouts, and chooses what the screen shows.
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

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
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

	options   Options
	snap      *snapshot.Snapshot
	sizer     *sizes.Sizer
	workloads []*sizes.Workload
	checks    *checks
	// dataAtRisk names the workloads that would have lost data with the withdrawn edits.
	dataAtRisk []string
}

// New sizes the selected workloads. deliver gives the fixes of findings their final form, in place.
func New(s *snapshot.Snapshot, o Options, deliver func([]check.Finding), forecast Forecast) *Review {
	sizer := sizes.New(s, o.Since, o.Until)
	r := &Review{Review: &report.Review{Rows: []report.ReviewRow{}, Fixes: []report.ReviewFix{}}, HistoryErr: sizer.Err, options: o, snap: s, sizer: sizer}
	if sizer.History != nil {
		r.From = metav1.NewTime(sizer.History.From)
		r.Until = metav1.NewTime(sizer.History.Until)
	}
	r.selectWorkloads()
	r.chooseFixes(deliver, forecast)
	sortWorkloads(r.workloads, o.SortBy)
	for _, w := range r.workloads {
		r.Rows = append(r.Rows, r.rowsOf(w)...)
	}
	return r
}

// selectWorkloads sizes the workloads that the options select.
func (r *Review) selectWorkloads() {
	o := r.options
	for _, object := range r.sizer.Objects() {
		if !o.selects(object) {
			continue
		}
		w := r.sizer.Of(object)
		isIdle := len(w.Pods) == 0 && w.Kind != workload.CronJob.Kind && len(o.Names) == 0 && !wasMeasured(w)
		if len(w.Containers) == 0 || isIdle || !o.matchesLabels(w) {
			continue
		}
		r.workloads = append(r.workloads, w)
	}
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

func (o Options) selects(object change.Object) bool {
	isNamed := len(o.Names) == 0 || slices.Contains(o.Names, object.Name) || slices.Contains(o.Names, typedName(object.Kind, object.Name))
	isOfKind := o.Kind == "" || o.Kind == object.Kind || (o.Kind == workload.Job.Kind && object.Kind == workload.CronJob.Kind)
	return isNamed && isOfKind && cmp.Or(o.Namespace, object.Namespace) == object.Namespace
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
