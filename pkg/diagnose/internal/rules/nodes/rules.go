// Package nodes has the rules for nodes that are NotReady, unreachable, impaired or cordoned.
package nodes

import (
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Node is a node with its kubelet, whose managers have their own reasons not to start.
type Node struct {
	*facts.Node

	// log is the parsed kubelet log.
	log func() kubeletLog
}

var nodeOf = facts.MemoizePerNode(newNode)

// newNode reads the kubelet's log only when it is first needed.
func newNode(n *facts.Node) *Node {
	out := &Node{Node: n}
	out.log = sync.OnceValue(out.readLog)
	return out
}

// NodeRules are the rules about a node.
var NodeRules []check.Rule[*facts.Node]

// nodeRule registers a rule, from its own file.
var nodeRule = check.RegistryOf(nodeOf, &NodeRules)
