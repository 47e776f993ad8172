package supply

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Daemons are DaemonSet pods that leave too little of a new node for a pod, the largest first.
type Daemons []*corev1.Pod

// DaemonsUsing returns the DaemonSet pods, among some others, that request a resource.
func DaemonsUsing(name corev1.ResourceName, pods []*corev1.Pod) Daemons {
	amount := func(pod *corev1.Pod) float64 { return amountOf(podfit.Requests(pod), name) }
	takesNone := func(pod *corev1.Pod) bool {
		return daemonSetOf(pod).Name == "" || (amount(pod) == 0 && name != corev1.ResourcePods)
	}
	using := slices.DeleteFunc(slices.Clone(pods), takesNone)
	slices.SortStableFunc(using, func(left, right *corev1.Pod) int { return cmp.Compare(amount(right), amount(left)) })
	return using
}

// String names the first DaemonSets, as in "DaemonSet kube-system/agent".
func (d Daemons) String() string {
	var names []string
	for _, pod := range d {
		names = append(names, daemonSetOf(pod).String())
	}
	return check.Noun(len(d), "DaemonSet") + " " + screen.FirstNames(names)
}

// Requests returns what the pods request together.
func (d Daemons) Requests() corev1.ResourceList { return totalRequests(d) }

func totalRequests(pods []*corev1.Pod) corev1.ResourceList {
	total := corev1.ResourceList{}
	for _, pod := range pods {
		total = plus(total, podfit.Requests(pod))
	}
	return total
}

func plus(left, right corev1.ResourceList) corev1.ResourceList {
	sum := corev1.ResourceList{}
	for _, amounts := range []corev1.ResourceList{left, right} {
		for name, amount := range amounts {
			total := sum[name]
			total.Add(amount)
			sum[name] = total
		}
	}
	return sum
}

// daemonObstacles returns the requirement of a NodePool whose instances hold a pod alone, but not beside the DaemonSets.
func (g Growth) daemonObstacles(pool *karpenter.NodePool, requests corev1.ResourceList) []PoolObstacle {
	if g.Snap == nil {
		return nil
	}
	// The pool's own nodes decide first, because those of another pool may reserve more of the same instance type.
	holdsPod := func(model podfit.Host) bool {
		return amountOf(requests, corev1.ResourceCPU)*1000 <= float64(model.Free(corev1.ResourceCPU)) &&
			amountOf(requests, corev1.ResourceMemory) <= float64(model.Free(corev1.ResourceMemory)) &&
			AllowsLabel(pool, corev1.LabelInstanceTypeStable, model.Node.Labels[corev1.LabelInstanceTypeStable])
	}
	if slices.ContainsFunc(emptyNodesOf(g.Snap, pool.Name), holdsPod) {
		return nil
	}
	overhead := overheadOf(g.Snap, pool)
	obstacles := g.instanceObstacles(pool, plus(requests, overhead.requests))
	for i := range obstacles {
		obstacles[i].Daemons = DaemonsUsing(obstacles[i].Resources[0], overhead.pods)
	}
	return obstacles
}

// overhead has the DaemonSet pods that every new node of a NodePool gets, and the CPU and memory that they request.
type overhead struct {
	pods     []*corev1.Pod
	requests corev1.ResourceList
}

type overheadKey struct{ pool *karpenter.NodePool }

func overheadOf(s *snapshot.Snapshot, pool *karpenter.NodePool) overhead {
	return s.Derived(overheadKey{pool}, func() overhead {
		models := emptyNodesOf(s, pool.Name)
		if len(models) == 0 {
			models = []podfit.Host{newHostOfEmptyPool(s, pool, usualMachineOf(s, pool))}
		}
		pods := slices.DeleteFunc(slices.Clone(models[0].Pods), func(pod *corev1.Pod) bool {
			lacksPod := func(model podfit.Host) bool { return !slices.Contains(model.Pods, pod) }
			return daemonSetOf(pod).Name == "" || slices.ContainsFunc(models, lacksPod)
		})
		total := totalRequests(pods)
		return overhead{pods, corev1.ResourceList{corev1.ResourceCPU: total[corev1.ResourceCPU], corev1.ResourceMemory: total[corev1.ResourceMemory]}}
	})
}

// usualMachineOf returns a node with the operating system and an architecture of a NodePool, by which most DaemonSets select.
func usualMachineOf(s *snapshot.Snapshot, pool *karpenter.NodePool) *corev1.Node {
	architecture := "amd64"
	if !AllowsLabel(pool, corev1.LabelArchStable, architecture) {
		architecture = "arm64"
	}
	node := &corev1.Node{}
	node.Labels = map[string]string{corev1.LabelOSStable: operatingSystemOf(s, pool.Name), corev1.LabelArchStable: architecture}
	return node
}
