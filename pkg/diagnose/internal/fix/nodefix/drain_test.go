package nodefix_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
)

// TestDrain has the flags without which kubectl would not begin, and says what they lose.
func TestDrain(t *testing.T) {
	bare := corev1.Pod{Spec: corev1.PodSpec{Volumes: []corev1.Volume{{Name: "tmp", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}}}
	for want, pods := range map[string][]corev1.Pod{
		"kubectl drain worker-1 --ignore-daemonsets; Why.": nil,
		"kubectl drain worker-1 --ignore-daemonsets --delete-emptydir-data --force; " +
			"--delete-emptydir-data deletes the emptyDir data of 1 pod. --force deletes 1 pod that no controller recreates. Why.": {bare},
	} {
		r := nodefix.Drain((&facts.Node{Name: "worker-1", Pods: pods}), "Empty it.", "Why.")
		if got := r.Steps.String() + "; " + r.Cautions.String(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
