package facts

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// offersDevices says whether a pod speaks with the kubelet's device manager: it mounts the
// folder of its sockets, or is named so.
func offersDevices(pod *corev1.Pod) bool {
	return strings.Contains(strings.ReplaceAll(pod.Name, "-", ""), "deviceplugin") || slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return v.HostPath != nil && strings.HasSuffix(strings.TrimSuffix(v.HostPath.Path, "/"), "/device-plugins")
	})
}

// DevicePlugin is the one of a node's pods that offers devices: the one whose name has a
// word of the resource's, else the only one.
func DevicePlugin(pods []corev1.Pod, resource corev1.ResourceName) *corev1.Pod {
	var found []*corev1.Pod
	for i := range pods {
		if p := &pods[i]; offersDevices(p) && Active(p) {
			found = append(found, p)
		}
	}
	vendor, _, _ := strings.Cut(string(resource), ".")
	if i := slices.IndexFunc(found, func(p *corev1.Pod) bool { return vendor != "" && strings.Contains(p.Name, vendor) }); i >= 0 {
		return found[i]
	}
	if len(found) == 1 {
		return found[0]
	}
	return nil
}
