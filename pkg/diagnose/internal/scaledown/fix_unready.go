package scaledown

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// markUnreadySafeToEvict returns the fix that sets safe-to-evict=true on unready pods that the Eviction API would accept. Without it,
// Cluster Autoscaler reads only disruptionsAllowed. The template is not changed, so the nodes of ready replicas stay protected.
func (o *Overlay) markUnreadySafeToEvict(pdb *policyv1.PodDisruptionBudget, blockedPods []*corev1.Pod) []FixOption {
	satisfied := pdb.Status.DesiredHealthy > 0 && pdb.Status.CurrentHealthy >= pdb.Status.DesiredHealthy
	evictsUnready := AlwaysAllowsUnhealthyEviction(pdb) || satisfied
	if len(blockedPods) == 0 || !evictsUnready {
		return nil
	}
	var names, qualified []string
	for _, pod := range blockedPods {
		if !HasReadyStatus(pod, corev1.ConditionFalse) || !o.isReplaceable(pod) || pod.Annotations[autoscaler.SafeToEvict] != "" {
			return nil
		}
		names = append(names, pod.Name)
		qualified = append(qualified, PodName(pod))
	}
	return []FixOption{{Target: "Pod " + strings.Join(qualified, ","), Action: "safe-to-evict=true", Remedy: check.Remedy{Summary: "Let Cluster Autoscaler evict " + JoinFirstFew(qualified) + " (not ready).",
		Steps: change.AnnotatePods(pdb.Namespace, names, autoscaler.SafeToEvict, "true"), Risk: report.PodsMove, Effect: "the PodDisruptionBudget still protects ready pods",
		Cautions: report.Warn(report.CautionSideEffect, "An evicted pod loses its local data, and its replacement blocks scale-down of another node until it is ready.")}}}
}
