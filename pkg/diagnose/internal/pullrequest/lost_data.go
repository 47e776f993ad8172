package pullrequest

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// reportLostData adds a consequence that names the workloads with data on a node that is removed only with the change.
func (a *assessment) reportLostData(outlook *plan.Outlook) {
	owners := scaledown.LocalDataOwners(slices.Concat(a.deletedPods, outlook.Evicted))
	if len(owners) == 0 {
		return
	}
	a.addConsequence(report.PlanConsequence{
		Kind: report.ConsequenceData, Severity: report.Warning, Title: "Data loss",
		Headline: "this change deletes the local data of " + a.list(owners),
		Cause:    "It lets the autoscaler remove a node on which a pod keeps data in an emptyDir or a hostPath.",
		Fix:      "First move that data to a PersistentVolume",
	})
}
