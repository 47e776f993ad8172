package podfit_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// constrainedPods returns two pods for each of some specs with affinities and spread constraints.
func constrainedPods(t *testing.T) (pods []*corev1.Pod, specs []string) {
	t.Helper()
	const (
		spread = `topologySpreadConstraints: [{maxSkew: 1, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: web}}, `
		term   = `{requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone, labelSelector: {matchExpressions: [{key: app, `
	)
	specs = []string{
		``, antiAffinity, spread + `topologyKey: zone}]`, spread + `topologyKey: zone, minDomains: 3}]`,
		spread + `topologyKey: zone}], nodeSelector: {zone: a}`,
		spread + `topologyKey: zone, nodeTaintsPolicy: Honor}]`,
		spread + `topologyKey: zone, nodeTaintsPolicy: Honor}], tolerations: [{operator: Exists}]`,
		spread + `topologyKey: kubernetes.io/hostname, nodeTaintsPolicy: Honor, minDomains: 3}]`,
		`affinity: {podAffinity: ` + term + `operator: In, values: [cache, db]}]}}]}}`,
		`affinity: {podAntiAffinity: ` + term + `operator: NotIn, values: [web]}]}}]}}`,
	}
	for _, spec := range specs {
		for _, app := range []string{"web", "db"} {
			pods = append(pods, decoded[corev1.Pod](t, `{metadata: {name: next, labels: {app: `+app+`}}, spec: {`+spec+`}}`))
		}
	}
	return pods, specs
}

// A clone answers as one without a shared index does, before and after it changes.
func TestSharedIndexChangesNoVerdict(t *testing.T) {
	pods, specs := constrainedPods(t)
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		original := twoZones(t)
		original.Hosts[0].Add(pods[random.IntN(len(pods))])
		original.ShareIndex()
		changed := podfit.NewIndex(original).Fork()
		for step := range 4 {
			indexed := original.Clone()
			indexed.Hosts = slices.Clone(changed.Cluster.Hosts)
			for i, pod := range pods {
				want := verdictsOf(changed.Cluster, changed.Cluster.FilterFor(pod))
				if got := verdictsOf(indexed, indexed.FilterFor(pod)); got != want {
					t.Fatalf("seed %d, after %d changes, %s: got %s, want %s", seed, step, specs[i/2], got, want)
				}
			}
			added := *pods[random.IntN(len(pods))]
			added.Name = fmt.Sprint("new-", step)
			changeAtRandom(t, random, &added, changed)
		}
	}
}

// The filters of a fork that is told of each change answer as new ones do, and leave their originals alone.
func TestForkFollowsItsCluster(t *testing.T) {
	pods, specs := constrainedPods(t)
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 0))
		anyPod := func(name string) *corev1.Pod {
			pod := *pods[random.IntN(len(pods))]
			pod.Name = name
			return &pod
		}
		compare := func(cluster *podfit.Cluster, filters []*podfit.Filter) {
			t.Helper()
			for i, filter := range filters {
				want := verdictsOf(cluster, cluster.FilterFor(pods[i]))
				if got := verdictsOf(cluster, filter); got != want {
					t.Fatalf("seed %d, %s: got %s, want %s", seed, specs[i/2], got, want)
				}
			}
		}
		original := twoZones(t)
		original.Hosts[0].Add(anyPod("other"))
		index := podfit.NewIndex(original)
		fork := index.Fork()
		var originals, copies []*podfit.Filter
		for i, pod := range pods {
			originals = append(originals, index.FilterFor(pod))
			copies = append(copies, fork.Copy(originals[i]))
		}
		for step := range 8 {
			changeAtRandom(t, random, anyPod(fmt.Sprint("new-", step)), fork)
			compare(fork.Cluster, copies)
			late := random.IntN(len(pods))
			copies[late] = fork.FilterFor(pods[late])
		}
		compare(original, originals)
	}
}

// changeAtRandom cordons, uncordons or adds a node, or removes a pod, or adds this one.
func changeAtRandom(t *testing.T, random *rand.Rand, pod *corev1.Pod, fork *podfit.Fork) {
	t.Helper()
	host := &fork.Cluster.Hosts[random.IntN(len(fork.Cluster.Hosts))]
	count := func(moved *corev1.Pod, delta int) {
		for _, filter := range fork.Counting(moved, podfit.AntiAffinityTerms(moved)) {
			filter.CountPod(moved, host.Node, delta)
		}
	}
	switch choice := random.IntN(5); {
	case choice == 0:
		host.Node = host.Node.DeepCopy()
		host.Node.Spec.Unschedulable = !host.Node.Spec.Unschedulable
		fork.CountNode(host.Node, host.Pods)
	case choice == 1:
		zone := []string{"a", "b", "c"}[random.IntN(3)]
		node := decoded[corev1.Node](t, fmt.Sprintf(`{metadata: {name: %s, labels: {kubernetes.io/hostname: %[1]s, zone: %s}}}`, pod.Name, zone))
		fork.Cluster.AddHost(podfit.SchedulerHost(node, nil))
		fork.CountNode(node, nil)
	case choice == 2 && len(host.Pods) > 0:
		count(host.Pods[0], -1)
		host.Remove(host.Pods[0])
	default:
		host.Add(pod)
		count(pod, 1)
	}
}
