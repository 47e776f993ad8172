package facts

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// networkPlugins matches the DaemonSets of CNI plugins.
var networkPlugins = lazyregexp.New(`^(?:aws-node|calico-node|(?:rke2-)?canal|cilium$|anetd|netd|(?:kube-)?flannel|weave-net|kube-router|antrea-agent|ovnkube-node|ovs-ovn|kube-ovn-cni|sdn$|kindnet|azure-(?:cni|cns)|terway|(?:kube-)?multus|rke2-multus)`)

// IsNetworkPlugin reports whether a pod belongs to a CNI plugin.
func IsNetworkPlugin(p *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(p)
	return owner != nil && owner.Kind == "DaemonSet" && networkPlugins().MatchString(owner.Name)
}

// NetworkPod returns the node's CNI pod, preferring an unhealthy one, or nil. trouble describes its problem, and is "" if it is healthy.
func (n *Node) NetworkPod() (pod *corev1.Pod, trouble string) {
	pods, _ := n.Snap.PodsOf(n.Name)
	for i := range pods {
		if p := &pods[i]; IsNetworkPlugin(p) && IsActivePod(p) {
			if problem := DescribePodProblem(p); pod == nil || (trouble == "" && problem != "") {
				pod = p
				trouble = problem
			}
		}
	}
	return pod, trouble
}

// DescribePodProblem returns a phrase for what is wrong in a pod's status, such as "has not started yet", or "" if the pod is healthy.
func DescribePodProblem(p *corev1.Pod) string {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		w := s.State.Waiting
		end := s.State.Terminated
		switch {
		case w != nil && w.Reason != "" && w.Reason != "PodInitializing":
			return fmt.Sprintf("is not running: container %s is in %s", s.Name, w.Reason)
		case end != nil && end.ExitCode != 0:
			return fmt.Sprintf("is not running: container %s exited with code %d", s.Name, end.ExitCode)
		}
	}
	if p.Status.Phase == corev1.PodPending {
		return "has not started yet"
	}
	// The Ready condition is of no use: the node controller clears it on every pod of a NotReady node.
	if i := slices.IndexFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return !s.Ready }); i >= 0 {
		return fmt.Sprintf("is running, but its container %s is not ready", p.Status.ContainerStatuses[i].Name)
	}
	return ""
}
