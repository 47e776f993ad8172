package scaledowntest

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A pod that has to be beside one of a DaemonSet fits on no node that Karpenter thinks up.
func TestBesideDaemon(t *testing.T) {
	beside := func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{
			{TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "agent"}}}}}}
	}
	agent := func(kind string) func(*corev1.Pod) {
		return func(p *corev1.Pod) { ownedBy(kind, "agent")(p); p.Labels = map[string]string{"app": "agent"} }
	}
	of := func(kind string) *world {
		return newWorld().pool("a").node("a", "x").node("a", "y").pod("x", "p", cpus("3"), beside).pod("x", "q", agent(kind)).pod("y", "r", cpus("3")).
			event("Node", "x", "DisruptionBlocked", "Not all pods would schedule, shop/p => unsatisfiable topology constraint for pod affinity, key=kubernetes.io/hostname (x", time.Minute)
	}
	checkRules(t, []ruleCase{
		{name: "of a DaemonSet", world: of("DaemonSet"), want: []string{"pods-fit-nowhere@x likely"},
			has: details{Reasons: []report.Reason{"UnsatisfiableTopology"}, Values: []string{"hostname", "DaemonSet"}}},
		{name: "of another kind", world: of("ReplicaSet"), want: []string{"pods-fit-nowhere@x likely"},
			has: details{Reasons: []report.Reason{"UnsatisfiableTopology"}, Values: []string{"hostname shop/web-1"}}, hasNot: details{Parts: []string{"DaemonSet"}}},
	}, report.PodsFitNowhere)
}

// Without Karpenter's objects its event decides. Only a pod that has no node makes it a matter of pending pods.
func TestEventNamesPendingPod(t *testing.T) {
	reported := func(node string) *world {
		w := edited().pod(node, "p").event("Node", "x", "DisruptionBlocked", "Not all pods would schedule, shop/p => did not tolerate a=b:NoSchedule", time.Minute)
		w.Pools = nil
		w.Claims = nil
		return w
	}
	pending := details{Reasons: []report.Reason{"PendingPod"}}
	checkRules(t, []ruleCase{
		{name: "a pending pod", world: reported(""), want: []string{"pods-fit-nowhere@x likely"}, has: pending},
		{name: "a pod of the node", world: reported("x"), want: []string{"pods-fit-nowhere@x likely"}, hasNot: pending},
	}, report.PodsFitNowhere)
}
