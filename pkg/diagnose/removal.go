package diagnose

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/answers"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// RemovalOptions are the assumptions about Karpenter and the Cluster Autoscaler.
type RemovalOptions = scaledown.Options

// Removal is the autoscaler state that [ReadRemoval] reads: the nodes that an autoscaler or a person could remove.
// It can be queried any number of times, but not concurrently.
type Removal struct {
	*scaledown.Cluster
	explainer *answers.Cluster
}

// ReadRemoval reads the autoscaler state of a snapshot. The result can be reused as Options.Removal if the other options stay the same.
func ReadRemoval(s *snapshot.Snapshot, o Options) *Removal {
	c := scaledown.Read(s, moment(s, o), &gap.Log{}, o.Shrink)
	return &Removal{Cluster: c, explainer: answers.NewCluster(c)}
}

// scaleDownState returns the autoscaler state in o.Removal, or reads it if that is nil. The state records missing data in gaps.
func (o Options) scaleDownState(s *snapshot.Snapshot, gaps *gap.Log) *Removal {
	r := o.Removal
	if r == nil {
		r = ReadRemoval(s, o)
	}
	r.NoteIn(gaps)
	return r
}

// Restarts reports whether Karpenter is rebooting the node's instance, so that the node cannot be ready.
func (r *Removal) Restarts(node string) bool { return r.explainer.IsRebooting(node) }

// Removed reports whether the Cluster Autoscaler has removed the node's machine, so that the node cannot be ready.
func (r *Removal) Removed(node string) bool { return r.explainer.IsMachineRemoved(node) }

// PoolResult is what the rules found of one NodePool or node group.
type PoolResult = scaledown.PoolResult

// Node applies the scale-down rules to one node. It finds nothing for a node that is not in the snapshot.
func (r *Removal) Node(name string) []report.Finding {
	return check.Output(r.explainer.DiagnoseNode(name))
}

// NodePool applies the rules to one NodePool and its nodes. ok is false if there is no such pool.
func (r *Removal) NodePool(name string) (result PoolResult, ok bool) {
	return toPoolResult(r.explainer.DiagnoseNodePool(name))
}

// Budgets applies the rules of disruption budgets to one NodePool. ok is false if there is no such pool.
func (r *Removal) Budgets(name string) (result PoolResult, ok bool) {
	return toPoolResult(r.explainer.DiagnoseBudgets(name))
}

// NodeGroup applies the scale-down rules to a Cluster Autoscaler node group and its nodes. name is the group's name in the autoscaler's
// status or in the node label. ok is false if there is no such group.
func (r *Removal) NodeGroup(name string) (result PoolResult, ok bool) {
	return toPoolResult(r.explainer.DiagnoseNodeGroup(name))
}

// GroupBudgets returns the findings on what limits the removal of a node group's nodes. It is the counterpart of [Removal.Budgets] for
// Cluster Autoscaler, which has no disruption budgets. ok is false if there is no such group.
func (r *Removal) GroupBudgets(name string) (result PoolResult, ok bool) {
	return toPoolResult(r.explainer.DiagnoseGroupLimits(name))
}

// toPoolResult converts a pool's findings to their form in a report, and passes ok through.
func toPoolResult(found scaledown.PoolFindings, ok bool) (PoolResult, bool) {
	found.PoolResult.Findings = check.Output(found.Findings)
	return found.PoolResult, ok
}
