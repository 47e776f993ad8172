package scaledown

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
)

// This file has the advice for a pod that runs to completion, if waiting for it does not help.

// UnstartedAdvice returns the advice for a pod that has long failed to start on its node. ok is false for any other pod.
func UnstartedAdvice(c *Cluster, pod *corev1.Pod) (advice check.Remedy, ok bool) {
	statuses := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	i := slices.IndexFunc(statuses, func(status corev1.ContainerStatus) bool {
		waiting := status.State.Waiting
		return waiting != nil && waiting.Reason != "" && waiting.Reason != "PodInitializing" // an init container may be at work
	})
	since := BoundAt(pod)
	if i < 0 || pod.Status.Phase != corev1.PodPending || since.IsZero() || c.At.Sub(since) < passing.NewJob {
		return advice, false
	}
	summary := fmt.Sprintf("Pod %s has not started in %s: %s. Fix that, or delete %s.",
		PodName(pod), check.Duration(c.At.Sub(since)), check.Truncate(statuses[i].State.Waiting.Reason, 60), WorkloadName(pod))
	advice = check.Next(summary, change.ExplainPod(pod.Namespace, pod.Name))
	advice.Short = "fix or delete it"
	return advice, true
}

// deadlineAdvice returns the advice for a pod that Karpenter is going to delete despite do-not-disrupt. ok is false for any other pod.
func (o *Overlay) deadlineAdvice(pod *corev1.Pod) (advice check.Remedy, ok bool) {
	node := o.origin.NodeNamed(pod.Spec.NodeName)
	if node == nil || !node.State.Managed() {
		return advice, false
	}
	when := ""
	if period := node.State.NodeClaim.Spec.TerminationGracePeriod; period != nil && HasDrifted(o.origin, pod.Spec.NodeName) {
		when = "within " + check.FormatDuration(period.Duration) + " once it drains the drifted node"
	}
	drain, _ := o.Cluster.DrainOf(node.State, o.origin.At)
	for _, waiting := range drain.Waiting {
		if PodName(waiting.Pod) == PodName(pod) && !waiting.DeletedAt.IsZero() {
			when = "at " + o.origin.Clock(waiting.DeletedAt)
		}
	}
	advice = check.Next(fmt.Sprintf("Save the work of pod %s, or plan to run it again. Karpenter deletes it %s, finished or not (terminationGracePeriod).", PodName(pod), when), nil)
	advice.Short = "save its work"
	return advice, when != ""
}
