package past

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// PodRules are the rules about a pod.
var PodRules []check.Rule[*Pod]

// podRule registers a rule, from its own file.
var podRule = check.Registry(&PodRules)
