package scaledowntest

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/answers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// removal applies the scale-down rules to one node or pool, and returns their findings before an answer ranks them.
type removal struct {
	*diagnose.Removal
	rules *answers.Cluster
}

// poolResult is what the rules found of one NodePool or node group.
type poolResult struct {
	scaledown.PoolResult
	Findings []report.Finding
}

func (r *removal) Node(name string) []report.Finding {
	return check.Output(r.rules.DiagnoseNode(name))
}

func (r *removal) NodePool(name string) (poolResult, bool) {
	return toPoolResult(r.rules.DiagnoseNodePool(name))
}

func (r *removal) Budgets(name string) (poolResult, bool) {
	return toPoolResult(r.rules.DiagnoseBudgets(name))
}

func (r *removal) NodeGroup(name string) (poolResult, bool) {
	return toPoolResult(r.rules.DiagnoseNodeGroup(name))
}

func (r *removal) GroupBudgets(name string) (poolResult, bool) {
	return toPoolResult(r.rules.DiagnoseGroupLimits(name))
}

func toPoolResult(found scaledown.PoolFindings, ok bool) (poolResult, bool) {
	return poolResult{found.PoolResult, check.Output(found.Findings)}, ok
}
