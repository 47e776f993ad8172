package rollout

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/policy"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// TemplateFails is the reason of [FailingTemplate].
const TemplateFails report.Reason = "TemplateFails"

// FailingTemplate returns an obstacle if a replica of the present template fails in a way that a fix for pod does not address, while another
// replica is Ready. Only the surge then keeps the Ready one running, so the strategy must stay.
func FailingTemplate(pod *facts.Pod) *Obstacle {
	replicas := facts.ReplicasOf(pod)
	if !slices.ContainsFunc(replicas, facts.PodReady) {
		return nil
	}
	isOutdated := func(replica *corev1.Pod) bool {
		return pod.RevisionOf(replica, facts.WorkloadOf(pod)) == facts.OutdatedRevision
	}
	fails := func(status corev1.ContainerStatus) bool {
		return cannotStart(status) || (crashesWithoutOOM(status) && isOutdated(pod.Object))
	}
	for _, replica := range replicas {
		statuses := slices.Concat(replica.Status.InitContainerStatuses, replica.Status.ContainerStatuses)
		if facts.IsActivePod(replica) && slices.ContainsFunc(statuses, fails) && !isOutdated(replica) {
			violation := policy.Violation{Reason: TemplateFails, RejectedBy: "pod " + replica.Name, Detail: "of the present template fails to start"}
			return &Obstacle{Violation: violation, Known: true}
		}
	}
	return nil
}

// cannotStart reports whether a container waits for its image or its configuration.
func cannotStart(status corev1.ContainerStatus) bool {
	waiting := status.State.Waiting
	return waiting != nil && !slices.Contains([]string{"", "ContainerCreating", "PodInitializing", "CrashLoopBackOff"}, waiting.Reason)
}

func crashesWithoutOOM(status corev1.ContainerStatus) bool {
	last := status.LastTerminationState.Terminated
	return !status.Ready && last != nil && last.ExitCode != 0 && last.Reason != "OOMKilled"
}
