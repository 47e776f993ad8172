// Package coverage reports how much of a pod or node was checked, and gives the all-clear only where everything was.
package coverage

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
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

// Rules that read other findings. The driver applies them in its own order.
var (
	WeighCgroupV1   = check.Combiner[*facts.Pod]{Combine: adjustForCgroupV1}
	EvidenceMissing = check.Combiner[*facts.Pod]{Codes: []report.Code{report.EvidenceMissing}, Combine: evidenceMissing}
	PodUsage        = check.Combiner[*facts.Pod]{Combine: podUsage}
	NodePressure    = check.Combiner[*facts.Pod]{Combine: nodePressure}
	NodeUsage       = check.Combiner[*facts.Node]{Combine: nodeUsage}
)
