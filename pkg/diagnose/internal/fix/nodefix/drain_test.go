package nodefix_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
)

// TestDrainCommand has the flags without which kubectl would not begin.
func TestDrainCommand(t *testing.T) {
	bare := corev1.Pod{Spec: corev1.PodSpec{Volumes: []corev1.Volume{{Name: "tmp", EmptyDir: &corev1.EmptyDirVolumeSource{}}}}}
	for want, pods := range map[string][]corev1.Pod{
		"kubectl drain worker-1 --ignore-daemonsets":                                nil,
		"kubectl drain worker-1 --ignore-daemonsets --delete-emptydir-data --force": {bare},
	} {
		if got := nodefix.DrainCommand(&facts.Node{Name: "worker-1", Pods: pods}).String(); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestFixRestoresTheCordonAsItWas(t *testing.T) {
	for _, wasCordoned := range []bool{false, true} {
		node := &facts.Node{Name: "worker-1", Object: &corev1.Node{Spec: corev1.NodeSpec{Unschedulable: wasCordoned}}}
		steps := nodefix.WhileDrained(node, change.ByHand("Replace the disk."))
		if uncordons := strings.Contains(steps[len(steps)-1:].String(), "kubectl uncordon"); uncordons == wasCordoned {
			t.Errorf("the node was cordoned: %t; the steps are %s", wasCordoned, steps)
		}
	}
}
