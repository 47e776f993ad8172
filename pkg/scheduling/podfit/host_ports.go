package podfit

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// PortConflict returns the pod's first host port that one of the other pods already uses, and that other pod. The pod is nil if none does.
func PortConflict(pod *corev1.Pod, others []*corev1.Pod) (string, *corev1.Pod) {
	for _, want := range hostPorts(pod) {
		for _, p := range others {
			if slices.ContainsFunc(hostPorts(p), want.conflictsWith) {
				return fmt.Sprintf("%s %s:%d", want.protocol, want.ip, want.port), p
			}
		}
	}
	return "", nil
}

type hostPort struct {
	ip, protocol string
	port         int32
}

const anyIP = "0.0.0.0"

// hostPorts returns the host ports of a pod's containers and sidecars, with the default IP and protocol filled in.
func hostPorts(pod *corev1.Pod) []hostPort {
	var out []hostPort
	containers := slices.Clone(pod.Spec.Containers)
	for i := range pod.Spec.InitContainers {
		if p := pod.Spec.InitContainers[i].RestartPolicy; p != nil && *p == corev1.ContainerRestartPolicyAlways {
			containers = append(containers, pod.Spec.InitContainers[i])
		}
	}
	for i := range containers {
		for _, p := range containers[i].Ports {
			port := p.HostPort
			if pod.Spec.HostNetwork && port == 0 {
				port = p.ContainerPort
			}
			if port <= 0 {
				continue
			}
			h := hostPort{p.HostIP, string(p.Protocol), port}
			if h.ip == "" {
				h.ip = anyIP
			}
			if h.protocol == "" {
				h.protocol = string(corev1.ProtocolTCP)
			}
			out = append(out, h)
		}
	}
	return out
}

func (p hostPort) conflictsWith(other hostPort) bool {
	overlappingIPs := p.ip == other.ip || p.ip == anyIP || other.ip == anyIP
	return p.port == other.port && p.protocol == other.protocol && overlappingIPs
}

// SameHostPorts reports whether two pods use the same host ports.
func SameHostPorts(left, right *corev1.Pod) bool {
	return slices.Equal(hostPorts(left), hostPorts(right))
}
