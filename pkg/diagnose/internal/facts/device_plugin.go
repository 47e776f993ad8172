package facts

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// isDevicePlugin reports whether a pod looks like a device plugin, by its name or its mount of the kubelet's device-plugins directory.
func isDevicePlugin(pod *corev1.Pod) bool {
	return strings.Contains(strings.ReplaceAll(pod.Name, "-", ""), "deviceplugin") || slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return v.HostPath != nil && strings.HasSuffix(strings.TrimSuffix(v.HostPath.Path, "/"), "/device-plugins")
	})
}

// DevicePlugin returns the active device plugin pod whose name contains the resource's vendor, such as "nvidia" for nvidia.com/gpu.
// Otherwise it returns the only device plugin among pods, or nil.
func DevicePlugin(pods []corev1.Pod, resource corev1.ResourceName) *corev1.Pod {
	var found []*corev1.Pod
	for i := range pods {
		if p := &pods[i]; isDevicePlugin(p) && IsActivePod(p) {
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
