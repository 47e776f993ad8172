package scaledown

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// RespectOwner adapts advice in words about the scheduling constraints of a pod's workload to what manages that workload. An operator or a
// provider decides which fields can be set at all, so the advice is then to look there. Fixes with steps have their own route.
func (c *Cluster) RespectOwner(pod *corev1.Pod, remedies []check.Remedy) []check.Remedy {
	w, _ := c.workloadOf(pod)
	manager := c.managerOf(w.Object)
	if len(remedies) == 0 || len(remedies[0].Steps) > 0 || remedies[0].Does() != report.ActionFix {
		return remedies
	}
	switch {
	case manager.IsAddon():
		return addonAdvice(manager, w.Object)
	case manager.Generates():
		return []check.Remedy{{Short: "see the operator's settings", Action: report.ActionNext, Summary: fmt.Sprintf(
			"Look in %s for a setting that lifts this constraint, or that keeps the pods on nodes that stay anyway. Its operator generates %s and reverts any edit of it.",
			manager.EditedIn(w.String()), w.String())}}
	}
	remedies = slices.Clone(remedies)
	remedies[0].Cautions = remedies[0].Cautions.And(manager.Redirect(w.String()))
	return remedies
}
