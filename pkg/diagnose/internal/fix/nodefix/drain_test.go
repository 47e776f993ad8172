package nodefix_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
)

// TestDrainCommand has the flags without which kubectl would not begin.
func TestDrainCommand(t *testing.T) {
	bare := corev1.Pod{Spec: corev1.PodSpec{Volumes: []corev1.Volume{{Name: "tmp", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}}}
	for want, pods := range map[string][]corev1.Pod{
		"kubectl drain worker-1 --ignore-daemonsets":                                nil,
		"kubectl drain worker-1 --ignore-daemonsets --delete-emptydir-data --force": {bare},
	} {
		if got := nodefix.DrainCommand(&facts.Node{Name: "worker-1", Pods: pods}).String(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
