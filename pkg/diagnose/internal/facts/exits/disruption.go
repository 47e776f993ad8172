package exits

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// DisruptionTarget returns the reason of the pod's DisruptionTarget condition, or the one that its events imply.
func DisruptionTarget(pod *facts.Pod) (reason string, evidence []report.Evidence) {
	for _, cond := range pod.Object.Status.Conditions {
		if cond.Type == corev1.DisruptionTarget && cond.Status == corev1.ConditionTrue {
			reason = cond.Reason
			e := pod.PodField("status.conditions[DisruptionTarget]", cond.Reason, cond.Message)
			e.At = cond.LastTransitionTime
			evidence = append(evidence, e)
		}
	}
	for _, e := range pod.PodEvents("TaintManagerEviction") {
		if Stops.Is(e.Message, "DeletionByTaintManager") {
			reason = cmp.Or(reason, "DeletionByTaintManager")
			evidence = append(evidence, facts.EventEvidence(e, "caused by a node taint"))
		}
	}
	return reason, evidence
}

// DeletedByControlPlane reports whether the pod is terminated by a taint, preemption, the Eviction API or pod garbage collection. Its
// containers' exit codes then do not indicate a failure.
func DeletedByControlPlane(pod *facts.Pod) bool {
	reason, _ := DisruptionTarget(pod)
	return (pod.Object.DeletionTimestamp != nil || pod.Ended()) &&
		slices.Contains([]string{"DeletionByTaintManager", "PreemptionByScheduler", "EvictionByEvictionAPI", "DeletionByPodGC"}, reason)
}
