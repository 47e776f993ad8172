package placement

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// PodRules are the rules about a pod.
var PodRules []check.Rule[*facts.Pod]

// NodeRules are the rules about a node.
var NodeRules []check.Rule[*facts.Node]

// The functions with which a rule's file registers it.
var (
	podRule  = check.RegistryOf(podOf, &PodRules)
	nodeRule = check.RegistryOf(nodeOf, &NodeRules)
)

// ReplaySummary sums up the replay of all pods of a node that hold CPUs or memory.
func ReplaySummary(n *facts.Node) []check.Finding { return replaySummary(nodeOf(n)) }
