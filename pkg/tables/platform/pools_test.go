package platform

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestPoolSelector(t *testing.T) {
	for want, nodeLabels := range map[string]map[string]string{
		"karpenter.sh/nodepool=numa":          {"karpenter.sh/nodepool": "numa", "agentpool": "other"},
		"cloud.google.com/gke-nodepool=large": {"cloud.google.com/gke-nodepool": "large"},
		"kubernetes.io/os=linux":              {"agentpool": "a,b"},
		"beta.kubernetes.io/os=linux":         {"beta.kubernetes.io/os": "linux"},
	} {
		got := PoolSelector(&corev1.Node{Labels: nodeLabels})
		if got != want || !IsPoolSelector(got) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if IsPoolSelector("agentpool=a,disk=ssd") {
		t.Error("a part of a pool counts as the pool")
	}
}
