package kubelet

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// PodRules are the rules about a pod.
var PodRules []check.Rule[*facts.Pod]

// StartRules report why the kubelet's next start fails.
var StartRules []check.Rule[*facts.Node]

// CoreRules report CPUs that the kubelet assigns twice.
var CoreRules []check.Rule[*facts.Node]

// NodeRules are the rules about a node.
var NodeRules []check.Rule[*facts.Node]

// The functions with which a rule's file registers it.
var (
	podRule   = check.RegistryOf(podOf, &PodRules)
	startRule = check.RegistryOf(nodeOf, &StartRules, &NodeRules)
	coreRule  = check.RegistryOf(nodeOf, &CoreRules, &NodeRules)
	nodeRule  = check.RegistryOf(nodeOf, &NodeRules)
)
