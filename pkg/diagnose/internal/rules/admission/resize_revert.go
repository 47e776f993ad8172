package admission

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// withRevert adds the fix that takes back an infeasible resize. If the node is too small for the new size, its command replaces the advice
// to request less. Otherwise it is the alternative to getting that size.
func withRevert(remedies []check.Remedy, steps change.Steps, nodeTooSmall bool) []check.Remedy {
	revert := check.Remedy{Summary: "Revert the resize. The pod keeps running with its allocated resources.", Short: "revert the resize", Steps: steps}
	if nodeTooSmall && len(steps) > 0 {
		return append([]check.Remedy{revert}, remedies[1:]...)
	}
	revert.Alternative = true
	return append(remedies, revert)
}
