package diagnose

import (
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/managed"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/review"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/top"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/prometheus/usage"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// ReviewOptions select the workloads of a review and its period.
type ReviewOptions = review.Options

// ReviewColumns are what a review can be sorted by, the default first.
func ReviewColumns() []string { return review.Columns() }

// Review compares the requests of workloads with their history, and offers edits. It is an error if a name matches no workload, but the
// report still has the others.
func Review(s *snapshot.Snapshot, of ReviewOptions, o Options) (report.Report, error) {
	gaps := &gap.Log{}
	deliver := func(findings []check.Finding, questions map[report.Subject]change.Steps) {
		router := managed.NewRouter(s, allSteps(findings))
		router.Questions = questions
		deliverFixes(s, scaledown.GuardOf(s), router, findings)
	}
	cluster := sync.OnceValue(func() *scaledown.Cluster { return o.scaleDownState(s, &gap.Log{}).Cluster })
	made := review.New(s, of, deliver, func(edits []change.Edit) (*report.ReviewSaving, check.Remedy, sizes.Loss) {
		return plan.SavingOf(cluster(), edits)
	})
	for _, fix := range made.Delivered {
		made.Fixes = append(made.Fixes, report.ReviewFix{Workloads: fix.Workloads, Remedy: fix.Output()})
	}
	if made.HistoryErr != nil {
		const (
			costs = "no request has a size"
			fix   = "a Prometheus that can be read: --prometheus URL"
		)
		gaps.AddError(usage.File, made.HistoryErr, costs, fix)
		gaps.AddFailure(usage.File, report.FailureNotFound, "", costs, fix) // AddError takes an absent file for no gap
	}
	// The review reports a name that is missing, and the table's other gaps are about its own columns.
	table, _ := top.Workloads(s, top.Options{Namespace: of.Namespace, Kind: of.Kind, Names: of.Names, Labels: of.Labels, Since: of.Since, Until: of.Until, Shrink: o.Shrink})
	made.AddCosts(table)
	for _, missing := range table.Gaps {
		if missing.Wanted == prometheus.RequestsIndexFile {
			gaps.Add(missing)
		}
	}
	made.Compose()
	at := o.At
	if at.IsZero() {
		at, _ = s.Now()
	}
	return withFailedReads(s, report.Report{
		APIVersion: report.APIVersion, Kind: report.ReviewReport, Metadata: report.Metadata{Namespace: of.Namespace}, ObservedAt: metav1.NewTime(at),
		Findings: []report.Finding{}, Review: made.Review, Gaps: gaps.List(),
	}), made.MissingNames()
}
