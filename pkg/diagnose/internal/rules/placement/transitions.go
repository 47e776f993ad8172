package placement

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
)

// The pods, the checkpoint and the cgroups are read at different moments. This file tells which differences a leaving pod explains.

// staysOnNode reports whether a pod is active and not being deleted. The placement of any other pod gets no verdict.
func staysOnNode(pod *corev1.Pod) bool { return facts.IsActivePod(pod) && pod.DeletionTimestamp == nil }

// cpusOfLeavingPods returns the CPUs that the checkpoint still assigns to Terminating pods, and how many it has already released.
func (n *nodeView) cpusOfLeavingPods() (assigned cpuset.Set, released int) {
	for i := range n.Pods {
		pod := &n.Pods[i]
		if pod.DeletionTimestamp == nil {
			continue
		}
		for _, container := range n.pod(pod).RequestsOf(kubelet.KubeletPod(pod).Pod).Containers {
			if cpus, owns := n.AssignedCPUs(cgroup.PodUID(pod), container.Name); owns {
				assigned = assigned.Union(cpus)
			} else {
				released += container.CPUs
			}
		}
	}
	return assigned, released
}

// sharedPoolIsChanging reports whether a cgroup's CPUs differ from the checkpoint's shared pool only by those of Terminating pods.
func (n *nodeView) sharedPoolIsChanging(inCgroup, inCheckpoint cpuset.Set) bool {
	assigned, released := n.cpusOfLeavingPods()
	return inCgroup.Difference(inCheckpoint).Difference(assigned).IsEmpty() && inCheckpoint.Difference(inCgroup).Size() <= released
}
