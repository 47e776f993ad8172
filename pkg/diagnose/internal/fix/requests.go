package fix

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// SetRequests returns a fix that sets the requests of a healthy workload's containers, and limits that equal them, in one edit of its template. pod is any of its pods,
// or nil.
func SetRequests(w *facts.Workload, pod *corev1.Pod, containers []change.Resources) check.Remedy {
	r := check.Remedy{Steps: change.SetResources(w.Object, joinContainers(containers)), Cautions: rolloutWarning(w, nil)}
	return RedirectToManager(facts.ManagerOf(w.Meta, pod), w.Object, r)
}
