// Package drain holds what whoever empties a node meets, be it a person, an
// autoscaler or an upgrade: PodDisruptionBudgets that allow no eviction, and pods
// that are lost with the node.
//
// Start at rules.
package drain

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Node is a node with the cluster data that a drain depends on.
type Node struct {
	*scaledown.Cluster
	*scaledown.Node
}

var rules []check.Rule[*Node]

// nodeRule registers a rule, from its own file.
var nodeRule = check.Registry(&rules)

// Find applies the rules to one node.
func Find(c *scaledown.Cluster, n *scaledown.Node) []check.Finding {
	return check.Apply(rules, &Node{c, n})
}

// Codes returns the finding codes of all rules.
func Codes() []report.Code {
	out := []report.Code{report.DrainSimulated}
	for _, r := range rules {
		out = append(out, r.Codes...)
	}
	return out
}
