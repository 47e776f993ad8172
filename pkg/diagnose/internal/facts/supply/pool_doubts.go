package supply

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// addPodNeeds adds what the pod needs beyond [FitOf]. Karpenter's message cannot replace this, because it stops at a limit or a taint.
func (p pendingPod) addPodNeeds(fit *Fit) {
	affinity := affinityVerdictOf(p.snap, fit.Pool, p.pod)
	if affinity.excludes() {
		fit.add(PoolObstacle{Kind: PoolAffinity, Misfit: affinity.misfit})
	}
	growth := Growth{Snap: p.snap}
	fit.Doubt = cmp.Or(affinity.doubt, growth.deviceDoubt(fit.Pool, p.pod), growth.selectorDoubt(p.pod), p.diskDoubt(fit.Pool))
	fit.SizeUnknown = growth.allowsOnlyUnknownTypes(fit.Pool, podfit.Requests(p.pod))
}

// deviceDoubt names a device of the pod that nothing shows a NodePool to have. Any instance with a GPU is taken to have one of NVIDIA.
func (g Growth) deviceDoubt(pool *karpenter.NodePool, pod *corev1.Pod) string {
	requests := podfit.Requests(pod)
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		if podfit.IsExtendedResource(name) && name != nvidiaGPU && amountOf(requests, name) > 0 && !showsDevice(g.Snap, pool, name) {
			return "nothing shows that the pool's nodes have " + string(name)
		}
	}
	return ""
}

// selectorDoubt names a label that the pod requires, and that only instances have which are too small for it.
func (g Growth) selectorDoubt(pod *corev1.Pod) string {
	for _, label := range podfit.RequiredLabels(pod) {
		if g.excludes(karpenter.Requirement{NodeSelectorRequirement: label.Requirement}, podfit.Requests(pod)) {
			return "the pod selects " + label.String() + ", which does not hold its requests"
		}
	}
	return ""
}

// allowsOnlyUnknownTypes reports whether a NodePool lists its instance types, and neither a node nor a name shows that one is large enough.
func (g Growth) allowsOnlyUnknownTypes(pool *karpenter.NodePool, requests corev1.ResourceList) bool {
	return slices.ContainsFunc(pool.Spec.Template.Spec.Requirements, func(r karpenter.Requirement) bool {
		isKnownToHold := func(name string) bool {
			return (nameShowsSize(name, requests) || g.nodeOfType(name) != nil) && !g.isTooSmallFor(r.Key, name, requests)
		}
		return r.Operator == corev1.NodeSelectorOpIn && slices.Contains(typeLabels, r.Key) && !slices.ContainsFunc(r.Values, isKnownToHold)
	})
}

// nameShowsSize reports whether the name of an EC2 type suffices to judge some requests. It shows the CPUs, but not the number of GPUs, and
// the memory only in some categories.
func nameShowsSize(name string, requests corev1.ResourceList) bool {
	const leastBytesPerCPU = 2 << 30
	parts := ec2Type().FindStringSubmatch(name)
	if parts == nil || gpusIn(requests) > 1 {
		return false
	}
	return gibPerCPU[name[0]] > 0 || amountOf(requests, corev1.ResourceMemory) < cpusOfSize(parts[2])*leastBytesPerCPU
}
