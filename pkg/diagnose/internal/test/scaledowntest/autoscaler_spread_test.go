package scaledowntest

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestAutoscalerSpread(t *testing.T) {
	spread := func(policy corev1.NodeInclusionPolicy) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			small(p)
			p.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{TopologyKey: corev1.LabelHostname, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule,
				NodeTaintsPolicy: &policy, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}}
		}
	}
	on := func(policy corev1.NodeInclusionPolicy) *world {
		return withAutoscaler().node("", "n2", inGroup("workers")).pod("n1", "p", spread(policy)).pod("n2", "q", spread(policy))
	}
	with := func(tag string, policy corev1.NodeInclusionPolicy) *world {
		w := on(policy)
		w.Pods[0].Spec.Containers[0].Image = "example/cluster-autoscaler:" + tag
		return w
	}
	for _, c := range []struct {
		name  string
		world *world
		want  []string
	}{
		{"one on each node", on(corev1.NodeInclusionPolicyIgnore), []string{"topology-spread-floor@n1 likely"}},
		{"taints are honored", on(corev1.NodeInclusionPolicyHonor), []string{}},
		{"a release that takes the node out", with("v1.34.2", corev1.NodeInclusionPolicyIgnore), []string{}},
		{"a release without a taint", with("v1.31.0", corev1.NodeInclusionPolicyHonor), []string{"topology-spread-floor@n1 likely"}},
		{"a node without one", on(corev1.NodeInclusionPolicyIgnore).node("", "n3", inGroup("workers")), []string{}},
	} {
		if got := spelled(codesOf(c.world.read(t).Node("n1"), report.TopologySpreadFloor)); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
