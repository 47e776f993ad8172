package scaledown

import (
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
)

// evictorOf returns what would evict some pods of one node.
func (o *Overlay) evictorOf(pods []*corev1.Pod) operators.Evictor {
	if len(pods) == 0 {
		return operators.ByDrain
	}
	switch n := o.origin.NodeNamed(pods[0].Spec.NodeName); {
	case n == nil, n.State.Node == nil, n.State.Node.Spec.Unschedulable, n.State.MarkedForDeletion():
		return operators.ByDrain
	case n.State.Managed(), n.Considered() != nil:
		return operators.ByAutoscaler
	}
	return operators.ByDrain
}

// operatorFixes returns an operator's advice for its PodDisruptionBudget, or nil if none applies.
func (o *Overlay) operatorFixes(operator *operators.Operator, pdb *policyv1.PodDisruptionBudget, blockedPods []*corev1.Pod) []FixOption {
	guard := operators.Guard{Snap: o.origin.Snap, PDB: pdb, Blocked: blockedPods, Neighbors: o.podsInNamespace(pdb.Namespace), IsPartial: o.origin.PodsErr != nil}
	advice, found := operator.AdviceFor(guard, o.evictorOf(blockedPods))
	if !found {
		return nil
	}
	r := check.Remedy{Summary: advice.Fix, Effect: "see " + operator.Source}
	owner := "the resource that owns the PodDisruptionBudget"
	if ref := facts.CustomResourceOwner(&pdb.ObjectMeta); ref != nil {
		owner = check.Truncate(ref.Kind+" "+pdb.Namespace+"/"+ref.Name, 200)
	}
	for _, setting := range advice.Settings {
		if setting.Location == "" {
			setting.Location = owner
		}
		r.Steps = r.Steps.Then(change.SetByHand(setting.Location, setting.Field, setting.Old, setting.Value))
	}
	if len(r.Steps) == 0 {
		r.Steps = change.Describe(PDBObject(pdb))
	}
	if advice.Caution.Text != "" {
		r.Warn(advice.Caution.Kind, advice.Caution.Text)
	}
	if advice.Alternative == "" {
		return []FixOption{{Remedy: r}}
	}
	return []FixOption{{Remedy: r}, {Remedy: check.Instead(advice.Alternative)}}
}
