package lifecycle

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// PodRules are the rules about a pod.
var PodRules []check.Rule[*facts.Pod]

// podRule registers a rule, from its own file.
var podRule = check.Registry(&PodRules)

// forUnusualWaits returns a rule that applies rule to each wait with this code that lasts longer than a healthy pod's.
func forUnusualWaits(code report.Code, rule func(*facts.Pod, Wait) check.Finding) func(*facts.Pod) []check.Finding {
	return func(pod *facts.Pod) []check.Finding {
		var out []check.Finding
		for _, w := range WaitsOf(pod) {
			if w.Code == code && w.IsUnusual(pod) {
				out = append(out, rule(pod, w))
			}
		}
		return out
	}
}
