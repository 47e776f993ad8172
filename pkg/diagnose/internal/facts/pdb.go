package facts

import (
	"cmp"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// PDBStatus returns the status that the disruption controller would write (Kubernetes 1.37, pkg/controller/disruption).
// maxUnavailable and percentages allow no disruption unless scalable is true, which means that the pods' controllers have a replica count.
func PDBStatus(pdb *policyv1.PodDisruptionBudget, expected, healthy int32, scalable bool) policyv1.PodDisruptionBudgetStatus {
	status := policyv1.PodDisruptionBudgetStatus{ObservedGeneration: max(1, pdb.Generation), ExpectedPods: expected, CurrentHealthy: healthy}
	value := cmp.Or(pdb.Spec.MaxUnavailable, pdb.Spec.MinAvailable)
	n, err := intstr.GetScaledValueFromIntOrPercent(value, int(expected), true)
	if err != nil || expected <= 0 {
		return status
	}
	if needsScale := pdb.Spec.MaxUnavailable != nil || value.Type == intstr.String; needsScale && !scalable {
		return status
	}
	pods := int32(min(max(n, 0), math.MaxInt32))
	if pdb.Spec.MaxUnavailable != nil {
		status.DesiredHealthy = max(0, expected-pods)
	} else {
		status.DesiredHealthy = pods
	}
	status.DisruptionsAllowed = max(0, healthy-status.DesiredHealthy)
	return status
}

// SyncFailedCondition returns the DisruptionAllowed=False condition with reason SyncFailed, or nil. The disruption controller sets it
// when it cannot compute the budget's status (Kubernetes 1.37, pkg/controller/disruption: failSafe).
func SyncFailedCondition(pdb *policyv1.PodDisruptionBudget) *metav1.Condition {
	i := slices.IndexFunc(pdb.Status.Conditions, func(c metav1.Condition) bool {
		return c.Type == policyv1.DisruptionAllowedCondition && c.Status == metav1.ConditionFalse && c.Reason == policyv1.SyncFailedReason
	})
	if i < 0 {
		return nil
	}
	return &pdb.Status.Conditions[i]
}

// HasScalableController reports whether the pod's controller can have a scale subresource.
func HasScalableController(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && !slices.Contains([]string{"DaemonSet", "Job", "Node"}, owner.Kind)
}

// HasFailingContainer reports whether a container of a pod has restarted, or waits because of an error.
func HasFailingContainer(pod *corev1.Pod) bool {
	return slices.ContainsFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), func(status corev1.ContainerStatus) bool {
		waiting := status.State.Waiting
		waitsOnFailure := waiting != nil && waiting.Reason != "ContainerCreating" && waiting.Reason != "PodInitializing"
		return status.RestartCount > 0 || waitsOnFailure
	})
}
