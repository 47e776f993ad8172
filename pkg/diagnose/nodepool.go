package diagnose

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// NodePool explains what keeps one of Karpenter's NodePools from shrinking, or
// a node group of the Cluster Autoscaler where there is no NodePool of the name.
// Errors: *NotFoundError, or NodePools that the snapshot cannot give.
// Of differing manifests with that name, it reports the one with the worst problem.
func NodePool(s *snapshot.Snapshot, name string, o Options) (report.Report, error) {
	reports, err := nodePoolReports(s, name, o)
	if err != nil {
		return report.Report{}, err
	}
	return withBlockersOfEvents(s, reports[0]), nil
}

func nodePoolReport(s *snapshot.Snapshot, name string, o Options) (report.Report, error) {
	return poolReport(s, report.NodePoolReport, name, o)
}

// Budgets tells what the budgets of one NodePool allow, or what bounds a node
// group of the Cluster Autoscaler, which has none. Errors as of NodePool.
func Budgets(s *snapshot.Snapshot, name string, o Options) (report.Report, error) {
	if wish := o.Shrink.Budgets.Wish; wish != nil {
		if o.Removal == nil {
			o.Removal = ReadRemoval(s, o)
		}
		if err := o.Removal.explainer.ValidateRequestedSchedule(name, wish); err != nil {
			return report.Report{}, err
		}
	}
	return poolReport(s, report.BudgetReport, name, o)
}

// NodePools are the names of all NodePools, sorted, and then those of the
// Cluster Autoscaler's node groups.
func NodePools(s *snapshot.Snapshot, o Options) ([]string, error) {
	return o.scaleDownState(s, &gap.Log{}).explainer.PoolNames()
}

func poolReport(s *snapshot.Snapshot, kind report.Kind, name string, o Options) (report.Report, error) {
	state := o.scaleDownState(s, &gap.Log{})
	q, err := state.explainer.AskPool(kind, name)
	if err != nil {
		return report.Report{}, err
	}
	return withFailedReads(s, q.Report(withFinalizedFixes(state, q.Question).Answer())), nil
}
