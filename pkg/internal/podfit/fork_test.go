package podfit_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
)

// A fork that is told of each change answers as a new filter does, and leaves its original alone.
func TestForkFollowsItsCluster(t *testing.T) {
	const spread = `topologySpreadConstraints: [{maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}, `
	specs := []string{
		antiAffinity, spread + `topologyKey: zone}]`, spread + `topologyKey: zone, nodeTaintsPolicy: Honor}]`,
		spread + `topologyKey: kubernetes.io/hostname, nodeTaintsPolicy: Honor, minDomains: 3}]`,
	}
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		spec := specs[random.IntN(len(specs))]
		pod := decoded[corev1.Pod](t, `{metadata: {name: next, labels: {app: web}}, spec: {`+spec+`}}`)
		original := twoZones(t)
		filter := original.FilterFor(pod)
		before := verdictsOf(original, filter)
		clone := original.Clone()
		fork := filter.Fork(clone)
		for step := range 8 {
			changeAtRandom(t, random, fmt.Sprint("new-", step), clone, fork)
			want := verdictsOf(clone, clone.FilterFor(pod))
			if got := verdictsOf(clone, fork); got != want {
				t.Fatalf("seed %d, step %d, %s: got %s, want %s", seed, step, spec, got, want)
			}
		}
		if after := verdictsOf(original, filter); after != before {
			t.Fatalf("seed %d: the original changed from %s to %s", seed, before, after)
		}
	}
}

// changeAtRandom cordons or adds a node, or removes or adds a pod.
func changeAtRandom(t *testing.T, random *rand.Rand, name string, cluster *podfit.Cluster, fork *podfit.Filter) {
	t.Helper()
	host := &cluster.Hosts[random.IntN(len(cluster.Hosts))]
	switch choice := random.IntN(5); {
	case choice == 0:
		host.Node = host.Node.DeepCopy()
		host.Node.Spec.Unschedulable = true
		fork.CountNode(host.Node, host.Pods)
	case choice == 1:
		zone := []string{"a", "b", "c"}[random.IntN(3)]
		node := decoded[corev1.Node](t, fmt.Sprintf(`{metadata: {name: %s, labels: {kubernetes.io/hostname: %[1]s, zone: %s}}}`, name, zone))
		cluster.AddHost(podfit.SchedulerHost(node, nil))
		fork.CountNode(node, nil)
	case choice == 2 && len(host.Pods) > 0:
		fork.CountPod(host.Pods[0], host.Node, -1)
		host.Remove(host.Pods[0])
	default:
		pod := decoded[corev1.Pod](t, `{metadata: {name: `+name+`, labels: {app: web}}}`)
		host.Add(pod)
		fork.CountPod(pod, host.Node, 1)
	}
}
