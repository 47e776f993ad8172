// Package units finds resource quantities that were written with the wrong unit.
package units

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// PodRules are the rules about a pod.
var PodRules []check.Rule[*facts.Pod]

// podRule registers a rule, from its own file.
var podRule = check.Registry(&PodRules)
