// Package evictions explains why the kubelet evicted a pod, whether the eviction finished, and which pod is next.
package evictions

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
	podRule  = check.Registry(&PodRules)
	nodeRule = check.Registry(&NodeRules)
)
