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
func (c *Pod) Unrequested(name corev1.ResourceName) (int64, bool) {
	fit, known := c.FitOn(c.Node.Object)
	if !known || c.OnFargate() {
		return 0, false
	}
	return max(fit.Free(name), 0), true
}

// CandidateNodes returns the nodes that pod may be scheduled to, the current one first. If pinned is set, it returns only the current one.
func (c *Pod) CandidateNodes(pod *corev1.Pod, pinned bool) []*corev1.Node {
	var out []*corev1.Node
	if own := c.Node.Object; own != nil && (pinned || IsNodeEligible(pod, own)) {
		out = append(out, own)
	}
	if pinned {
		return out
	}
	nodes, _ := c.Snap.Nodes()
	for i := range nodes {
		if n := &nodes[i]; n.Name != c.Node.Name && IsNodeEligible(pod, n) {
			out = append(out, n)
		}
	}
	return out
}

// externalResources are the extended resources that the pod was scheduled with although its node does not advertise them.
// A scheduler extender or a DRA driver provides those.
var externalResources = MemoizePerPod(func(c *Pod) (out []corev1.ResourceName) {
	if c.Node.Object == nil {
		return nil
	}
	for name := range SchedulerRequests(c.Object) {
		if _, advertised := c.Node.Object.Status.Allocatable[name]; !advertised && IsExtendedResource(name) {
			out = append(out, name)
		}
	}
	return out
})

// FitOn returns the scheduler's view of a node: its allocatable resources and the requests of its active pods, except the
// excluded pods. known is false if the allocatable resources or the pods were not read.
func (c *Pod) FitOn(node *corev1.Node, excluded ...*corev1.Pod) (fit Fit, known bool) {
	if node == nil || node.Status.Allocatable.Memory().IsZero() || node.Status.Allocatable.Cpu().IsZero() {
		return Fit{}, false
	}
	pods, err := c.Pods, c.PodsErr
	if node.Name != c.Node.Name {
		pods, err = c.Snap.PodsOf(node.Name)
		err = cmp.Or(err, c.Snap.Partial("nodes/"+node.Name+"/pods.json"), c.Snap.Partial("cluster/pods.json"))
	}
	if err != nil {
		return Fit{}, false
	}
	fits := fitsOf(c.Node)
	all, cached := fits[node.Name]
	if !cached {
		var active []*corev1.Pod
		for i := range pods {
			if IsActivePod(&pods[i]) {
				active = append(active, &pods[i])
			}
		}
		all = SchedulerFit(node, active)
		fits[node.Name] = all
	}
	fit = all
	fit.Pods, fit.Used, fit.external = nil, maps.Clone(all.Used), externalResources(c)
	for _, p := range all.Pods {
		if !slices.ContainsFunc(excluded, func(g *corev1.Pod) bool { return g.Name == p.Name && g.Namespace == p.Namespace }) {
			fit.Pods = append(fit.Pods, p)
			continue
		}
		for name, q := range SchedulerRequests(p) {
			fit.Used[name] = max(0, fit.Used[name]-check.CountedAmount(name, q))
		}
	}
	return fit, true
}

// fitsOf caches the summed requests of each node, because every fix of every pod needs them.
var fitsOf = MemoizePerNode(func(*Node) map[string]Fit { return map[string]Fit{} })
