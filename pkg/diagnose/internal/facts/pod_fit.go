package facts

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// Unrequested returns the allocatable amount of a resource that no pod on this node requests, in millicores for CPU. A surge replica
// of that size fits on the node during a rollout. It returns false if the amount is unknown, and on Fargate.
func (p *Pod) Unrequested(name corev1.ResourceName) (int64, bool) {
	fit, known := p.FitOn(p.Node.Object)
	if !known || p.OnFargate() {
		return 0, false
	}
	return max(fit.Free(name), 0), true
}

// CandidateNodes returns the nodes that pod may be scheduled to, the current one first. If pinned is set, it returns only the current one.
func (p *Pod) CandidateNodes(pod *corev1.Pod, pinned bool) []*corev1.Node {
	var out []*corev1.Node
	if own := p.Node.Object; own != nil && (pinned || IsNodeEligible(pod, own)) {
		out = append(out, own)
	}
	if pinned {
		return out
	}
	nodes, _ := p.Snap.Nodes()
	for i := range nodes {
		if n := &nodes[i]; n.Name != p.Node.Name && IsNodeEligible(pod, n) {
			out = append(out, n)
		}
	}
	return out
}

// externalResources are the extended resources that the pod was scheduled with although its node does not advertise them.
// A scheduler extender or a DRA driver provides those.
var externalResources = MemoizePerPod(func(pod *Pod) (out []corev1.ResourceName) {
	if pod.Node.Object == nil {
		return nil
	}
	for name := range SchedulerRequests(pod.Object) {
		if _, advertised := pod.Node.Object.Status.Allocatable[name]; !advertised && IsExtendedResource(name) {
			out = append(out, name)
		}
	}
	return out
})

// FitOn returns the scheduler's view of a node: its allocatable resources and the requests of its active pods, except the
// excluded pods. known is false if the allocatable resources or the pods were not read.
func (p *Pod) FitOn(node *corev1.Node, excluded ...*corev1.Pod) (fit Fit, known bool) {
	if node == nil || node.Status.Allocatable.Memory().IsZero() || node.Status.Allocatable.Cpu().IsZero() {
		return Fit{}, false
	}
	pods := p.Pods
	err := p.PodsErr
	if node.Name != p.Node.Name {
		pods, err = p.Snap.PodsOf(node.Name)
		err = cmp.Or(err, p.Snap.Partial("nodes/"+node.Name+"/pods.json"), p.Snap.Partial("cluster/pods.json"))
	}
	if err != nil {
		return Fit{}, false
	}
	withAllPods := cachedSchedulerFit(fitsOf(p.Node), node, pods)
	// Copy the cached fit, and subtract the requests of the excluded pods.
	fit = withAllPods
	fit.Pods = nil
	fit.Used = maps.Clone(withAllPods.Used)
	fit.external = externalResources(p)
	for _, pod := range withAllPods.Pods {
		if !slices.ContainsFunc(excluded, func(apiPod *corev1.Pod) bool { return apiPod.Name == pod.Name && apiPod.Namespace == pod.Namespace }) {
			fit.Pods = append(fit.Pods, pod)
			continue
		}
		for name, q := range SchedulerRequests(pod) {
			fit.Used[name] = max(0, fit.Used[name]-check.CountedAmount(name, q))
		}
	}
	return fit, true
}

// cachedSchedulerFit returns the scheduler's view of a node with those of pods that are active, and stores it in cache on first use.
func cachedSchedulerFit(cache map[string]Fit, node *corev1.Node, pods []corev1.Pod) Fit {
	if fit, cached := cache[node.Name]; cached {
		return fit
	}
	var active []*corev1.Pod
	for i := range pods {
		if IsActivePod(&pods[i]) {
			active = append(active, &pods[i])
		}
	}
	fit := SchedulerFit(node, active)
	cache[node.Name] = fit
	return fit
}

// fitsOf caches the summed requests of each node, because every fix of every pod needs them.
var fitsOf = MemoizePerNode(func(*Node) map[string]Fit { return map[string]Fit{} })
