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

// Removal is what [ReadRemoval] knows about the nodes that an autoscaler or a person could remove.
// It answers any number of questions, one after the other.
type Removal struct {
	*scaledown.Cluster
	explainer *answers.Cluster
}

// ReadRemoval reads the autoscaler state of a snapshot. The result can be reused as Options.Removal if the other options stay the same.
func ReadRemoval(s *snapshot.Snapshot, o Options) *Removal {
	c := scaledown.Read(s, moment(s, o), &gap.Log{}, o.Shrink)
	return &Removal{Cluster: c, explainer: answers.Of(c)}
}

// scaleDownState returns the autoscaler state in o.Removal, or reads it if that is nil, and makes it record its gaps in the given log.
func (o Options) scaleDownState(s *snapshot.Snapshot, gaps *gap.Log) *Removal {
	r := o.Removal
	if r == nil {
		r = ReadRemoval(s, o)
	}
	r.NoteIn(gaps)
	return r
}

// Restarts reports whether Karpenter is rebooting the node's instance, so that the node cannot be ready.
func (r *Removal) Restarts(node string) bool { return r.explainer.Restarts(node) }

// Removed reports whether the Cluster Autoscaler has removed the node's machine, so that the node cannot be ready.
func (r *Removal) Removed(node string) bool { return r.explainer.Removed(node) }

// PoolResult is what the rules found of one NodePool or node group.
type PoolResult = scaledown.PoolResult

// Node applies the scale-down rules to one node. It finds nothing for a node that is not in the snapshot.
func (r *Removal) Node(name string) []report.Finding { return check.Output(r.explainer.OfNode(name)) }

// NodePool applies the rules to one NodePool and its nodes. ok is false if there is no such pool.
func (r *Removal) NodePool(name string) (result PoolResult, ok bool) {
	return toPoolResult(r.explainer.OfNodePool(name))
}

// Budgets applies the rules of disruption budgets to one NodePool. ok is false if there is no such pool.
func (r *Removal) Budgets(name string) (result PoolResult, ok bool) {
	return toPoolResult(r.explainer.OfBudgets(name))
}

// NodeGroup applies the rules to a node group of Cluster Autoscaler and its nodes. The name is that in its status, or in the label of
// the nodes. ok is false if there is no such group.
func (r *Removal) NodeGroup(name string) (result PoolResult, ok bool) {
	return toPoolResult(r.explainer.OfNodeGroup(name))
}

// GroupBudgets reports what limits the removal of a group's nodes, because Cluster Autoscaler has no budgets.
func (r *Removal) GroupBudgets(name string) (result PoolResult, ok bool) {
	return toPoolResult(r.explainer.OfGroupBudgets(name))
}

// toPoolResult converts a pool's findings to their form in a report, and passes ok through.
func toPoolResult(found scaledown.PoolFindings, ok bool) (PoolResult, bool) {
	found.PoolResult.Findings = check.Output(found.Findings)
	return found.PoolResult, ok
}
