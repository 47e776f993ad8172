// Package termination explains why containers and pods terminate for causes other than an OOM kill: probes, signals
// and their own exit.
package termination

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// PodRules are the rules about a pod.
var PodRules []check.Rule[*facts.Pod]

// podRule registers a rule, from its own file.
var podRule = check.Registry(&PodRules)
