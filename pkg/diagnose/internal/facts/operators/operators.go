// Package operators is the table of the operators that guard their pods against eviction. A row says how to recognize the operator's
// PodDisruptionBudgets, when a drain makes the operator lift one, and what its manual advises otherwise.
//
// An autoscaler neither cordons a node nor tries an eviction while a PodDisruptionBudget allows no disruption, so it causes no lift.
package operators

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Operator creates PodDisruptionBudgets, and reverts any edit of them.
type Operator struct {
	Name string
	// Source is where the advice was read.
	Source string
	// pattern matches the budget's namespace/name, or its owner's apiVersion/kind.
	pattern lazyregexp.Regexp
	// selectorLabels, if set, restricts matches by name to budgets that select on one of these labels.
	selectorLabels []string
	// app is the label app or app.kubernetes.io/name of the operator's own pods.
	app string
	// lift is nil if the operator does not react to a drain.
	lift func(Guard) Lift
	// advice is tried in order, and the first that applies is given.
	advice []Advice
}

// Evictor is what would evict the pods of a node.
type Evictor int

// The evictors.
const (
	ByDrain Evictor = iota + 1
	ByAutoscaler
)

// Advice is what to do about a budget that blocks.
type Advice struct {
	Fix, Alternative string
	Settings         []Setting
	Caution          report.Caution
	// evictor, if not zero, limits the advice to that one. when is a further condition, and alreadyFollowed reports whether the user
	// has taken the advice.
	evictor               Evictor
	when, alreadyFollowed func(Guard) bool
}

// Setting has an old and a new value. An empty Location means the resource that owns the PodDisruptionBudget.
type Setting struct{ Location, Field, Old, Value string }

// Guard is an operator's PodDisruptionBudget with the pods that it blocks on one node.
type Guard struct {
	Snap    *snapshot.Snapshot
	PDB     *policyv1.PodDisruptionBudget
	Blocked []*corev1.Pod
	// Neighbors are the active pods of the namespace. In a simulation, they are in their simulated state.
	Neighbors []*corev1.Pod
	// IsPartial is set if there may be more of them.
	IsPartial bool
	// IsCordoned tells whether a node is. IsOverdue is set if the operator has had time to react to the cordon of the blocked pods' node.
	// Only [Operator.Lift] reads them.
	IsCordoned func(node string) bool
	IsOverdue  bool
}

// Of returns the known operator that manages the PodDisruptionBudget, or nil. It recognizes the operator by the budget's name and
// selector, or else by the budget's owners.
func Of(pdb *policyv1.PodDisruptionBudget) *Operator {
	i := slices.IndexFunc(table, func(o Operator) bool {
		return o.pattern().MatchString(pdb.Namespace+"/"+pdb.Name) && o.matchesSelector(pdb)
	})
	for _, owner := range pdb.OwnerReferences {
		if i < 0 {
			i = slices.IndexFunc(table, func(o Operator) bool { return o.pattern().MatchString(owner.APIVersion + "/" + owner.Kind) })
		}
	}
	if i < 0 {
		return nil
	}
	return &table[i]
}

// matchesSelector reports whether the PodDisruptionBudget selects by one of the operator's labels, or the operator requires none.
func (o *Operator) matchesSelector(pdb *policyv1.PodDisruptionBudget) bool {
	return o.selectorLabels == nil || slices.ContainsFunc(o.selectorLabels, func(label string) bool { return pdb.Spec.Selector != nil && pdb.Spec.Selector.MatchLabels[label] != "" })
}

// AdviceFor returns the first advice that fits a guard and its evictor, and that has not been followed already.
func (o *Operator) AdviceFor(g Guard, evictor Evictor) (Advice, bool) {
	for _, advice := range o.advice {
		fits := (advice.evictor == 0 || advice.evictor == evictor) && (advice.when == nil || advice.when(g))
		if fits && (advice.alreadyFollowed == nil || !advice.alreadyFollowed(g)) {
			return advice, true
		}
	}
	return Advice{}, false
}
