package scaledown

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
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
	return []FixOption{{Target: "Pod " + strings.Join(qualified, ","), Action: "safe-to-evict=true", Summary: "Let Cluster Autoscaler evict " + check.JoinFirstFew(qualified) + " (not ready).",
		Steps: change.AnnotatePods(pdb.Namespace, names, autoscaler.SafeToEvict, "true"), Risk: report.PodsMove, Effect: "the PodDisruptionBudget still protects ready pods",
		Cautions: report.Warn(report.CautionSideEffect, "An evicted pod loses its local data, and its replacement blocks scale-down of another node until it is ready.")}}
}

// recreateUnready returns the alternative to delete an unready pod, if its ReplicaSet has a Ready one. That shows that the template works.
func (c *Cluster) recreateUnready(pod *corev1.Pod) []FixOption {
	owner := metav1.GetControllerOfNoCopy(pod)
	if owner == nil || owner.Kind != "ReplicaSet" || !c.failsToStart(pod) || drains.HarmOfRemoving(pod) != "" {
		return nil
	}
	for i := range c.Pods {
		sibling := &c.Pods[i]
		other := metav1.GetControllerOfNoCopy(sibling)
		isSibling := other != nil && other.Kind == owner.Kind && other.Name == owner.Name && sibling.Namespace == pod.Namespace
		if isSibling && sibling.DeletionTimestamp == nil && HasReadyStatus(sibling, corev1.ConditionTrue) {
			summary := "Delete pod " + PodName(pod) + ", which loses its logs. Another replica with the same template is Ready, so a new one may be too."
			return []FixOption{{Remedy: check.Instead(summary).With(nodefix.RemovePod(pod))}}
		}
	}
	return nil
}
