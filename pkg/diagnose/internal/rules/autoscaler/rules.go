// Package autoscaler holds the rules that say why the Cluster Autoscaler keeps a
// node or a node group. It puts what pkg/disruption/autoscaler computes side by
// side with what the snapshot holds.
//
// Start at Cluster, then rules: each has a file named after its code.
package autoscaler

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// rules apply to nodes that Cluster Autoscaler manages and is not removing.
var rules []check.Rule[*Node]

// removalRules apply to nodes that it is removing.
var removalRules []check.Rule[*Node]

// The functions with which a rule's file registers it.
var (
	nodeRule    = check.Registry(&rules)
	removalRule = check.Registry(&removalRules)
)

// Codes returns the finding codes of all rules.
func Codes() []report.Code {
	var out []report.Code
	for _, r := range slices.Concat(rules, removalRules) {
		out = append(out, r.Codes...)
	}
	return out
}

// Find applies the rules to the node. For a node that is already being removed, it applies only the removal rules.
func (n *Node) Find() []check.Finding {
	if n.IsBeingRemoved() {
		return check.Apply(removalRules, n)
	}
	return check.Apply(rules, n)
}
