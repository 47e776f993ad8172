package collect

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestTrimmedPodKeepsTheMountsThatCanLoseData(t *testing.T) {
	spec := corev1.PodSpec{Volumes: []corev1.Volume{
		{Name: "emptydir", EmptyDir: &corev1.EmptyDirVolumeSource{}},
		{Name: "hostpath", HostPath: &corev1.HostPathVolumeSource{}},
		{Name: "ephemeral", Ephemeral: &corev1.EphemeralVolumeSource{}},
		{Name: "secret", Secret: &corev1.SecretVolumeSource{}},
	}, Containers: make([]corev1.Container, 1)}
	for _, volume := range spec.Volumes {
		spec.Containers[0].VolumeMounts = append(spec.Containers[0].VolumeMounts, corev1.VolumeMount{Name: volume.Name, MountPath: "/" + volume.Name})
	}
	var kept []string
	for _, mount := range trimSpec(&spec).Containers[0].VolumeMounts {
		kept = append(kept, mount.MountPath)
	}
	if want := []string{"/emptydir", "/hostpath", "/ephemeral"}; !slices.Equal(kept, want) {
		t.Errorf("got %q, want %q", kept, want)
	}
}
