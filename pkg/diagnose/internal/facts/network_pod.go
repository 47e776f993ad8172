package facts

import (
	"fmt"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// networkPlugins are the DaemonSets that bring nodes their pod network.
var networkPlugins = regexp.MustCompile(`^(?:aws-node|calico-node|(?:rke2-)?canal|cilium$|anetd|netd|(?:kube-)?flannel|weave-net|kube-router|antrea-agent|ovnkube-node|ovs-ovn|kube-ovn-cni|sdn$|kindnet|azure-(?:cni|cns)|terway|(?:kube-)?multus|rke2-multus)`)

// IsNetworkPlugin says whether the pod is one that brings its node the pod network.
func IsNetworkPlugin(p *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(p)
	return owner != nil && owner.Kind == "DaemonSet" && networkPlugins.MatchString(owner.Name)
}

// NetworkPod is the pod of the node's network plugin, one that is in trouble before the others; nil where none is known.
func (n *Node) NetworkPod() (pod *corev1.Pod, trouble string) {
	pods, _ := n.Snap.PodsOf(n.Name)
	for i := range pods {
		if p := &pods[i]; IsNetworkPlugin(p) && Active(p) {
			if says := PodTrouble(p); pod == nil || trouble == "" && says != "" {
				pod, trouble = p, says
			}
		}
	}
	return pod, trouble
}

// PodTrouble says of a pod what its status says is wrong with it, "" for one that is ready.
func PodTrouble(p *corev1.Pod) string {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		switch w, end := s.State.Waiting, s.State.Terminated; {
		case w != nil && w.Reason != "" && w.Reason != "PodInitializing":
			return fmt.Sprintf("is not running: container %s is in %s", s.Name, w.Reason)
		case end != nil && end.ExitCode != 0:
			return fmt.Sprintf("is not running: container %s exited with code %d", s.Name, end.ExitCode)
		}
	}
	if p.Status.Phase == corev1.PodPending {
		return "has not started yet"
	}
	// The condition Ready tells nothing: the control plane takes it from all pods of a node that is not ready.
	if i := slices.IndexFunc(p.Status.ContainerStatuses, func(s corev1.ContainerStatus) bool { return !s.Ready }); i >= 0 {
		return fmt.Sprintf("is running, but its container %s is not ready", p.Status.ContainerStatuses[i].Name)
	}
	return ""
}
