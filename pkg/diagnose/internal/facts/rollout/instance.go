package rollout

import (
	"math"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
)

// This file rules out a NodePool by what its requirements say about its instances. What they do not show is taken to fit.

var (
	familyLabels = []string{
		"karpenter.k8s.aws/instance-category", "eks.amazonaws.com/instance-category", "karpenter.k8s.aws/instance-family", "eks.amazonaws.com/instance-family",
		"karpenter.azure.com/sku-family",
	}
	gpuCountLabels = []string{"karpenter.k8s.aws/instance-gpu-count", "eks.amazonaws.com/instance-gpu-count", "karpenter.azure.com/sku-gpu-count"}
	gpus           = []corev1.ResourceName{"nvidia.com/gpu", "amd.com/gpu"}
	// withoutGPU matches the categories, families and types of EC2, and the families and sizes of Azure, that have no GPU.
	withoutGPU = lazyregexp.New(`^(?:[acdhimrtxz](?:\d[a-z0-9-]*(?:\.[a-z0-9-]+)?)?|[ABDEFLM]|Standard_[ABDEFLM]\d\w*)$`)
	// gibPerCPU is the most that any EC2 family of a category has.
	gibPerCPU = map[byte]float64{'c': 3, 'm': 4, 't': 4, 'r': 8}
	ec2Type   = lazyregexp.New(`^([a-z][3-9][a-z-]*)\.(\w+)$`)
)

// cannotHold reports whether a requirement of a NodePool allows only instances that lack the CPUs, memory or GPUs for a pod.
func (g Growth) cannotHold(pool *karpenter.NodePool, pod *corev1.Pod) bool {
	requests := podfit.Requests(pod)
	return slices.ContainsFunc(pool.Spec.Template.Spec.Requirements, func(r karpenter.Requirement) bool {
		values := r.Values
		if r.Operator == corev1.NodeSelectorOpDoesNotExist {
			return slices.Contains(gpuCountLabels, r.Key) && needsGPU(requests)
		}
		if r.Operator == corev1.NodeSelectorOpLt {
			values = []string{strconv.FormatInt(largestNumber(values)-1, 10)}
		}
		mayHold := func(value string) bool { return !g.isTooSmallFor(r.Key, value, requests) }
		return boundsAbove(r.Operator) && !slices.ContainsFunc(values, mayHold)
	})
}

func needsGPU(requests corev1.ResourceList) bool {
	return slices.ContainsFunc(gpus, func(name corev1.ResourceName) bool { return amountOf(requests, name) > 0 })
}

// isTooSmallFor reports whether no instance with a label holds some requests. The kubelet reserves a part of every instance, so one of
// exactly their size does not.
func (g Growth) isTooSmallFor(key, value string, requests corev1.ResourceList) bool {
	cpus := amountOf(requests, corev1.ResourceCPU)
	number, err := strconv.ParseFloat(value, 64)
	switch {
	case slices.Contains(cpuLabels, key):
		return err == nil && cpus >= number
	case slices.Contains(memoryLabels, key):
		return err == nil && amountOf(requests, corev1.ResourceMemory) >= number*(1<<20)
	case slices.Contains(gpuCountLabels, key): // a GPU can be shared, so only its absence decides
		return err == nil && number < 1 && needsGPU(requests)
	case slices.Contains(familyLabels, key):
		return needsGPU(requests) && withoutGPU().MatchString(value)
	case slices.Contains(sizeLabels, key):
		return cpus >= cpusOfSize(value)
	case slices.Contains(typeLabels, key):
		return (needsGPU(requests) && withoutGPU().MatchString(value)) || g.isTypeTooSmall(value, requests)
	}
	return false
}

// isTypeTooSmall goes by a node of an instance type, or else by its name on EC2.
func (g Growth) isTypeTooSmall(name string, requests corev1.ResourceList) bool {
	if node := g.nodeOfType(name); node != nil {
		return shareOf(requests, node).largest() > 1
	}
	parts := ec2Type().FindStringSubmatch(name)
	if parts == nil {
		return false
	}
	cpus := cpusOfSize(parts[2])
	perCPU, isKnown := gibPerCPU[name[0]]
	return amountOf(requests, corev1.ResourceCPU) >= cpus || (isKnown && amountOf(requests, corev1.ResourceMemory) >= cpus*perCPU*(1<<30))
}

// cpusOfSize returns the most CPUs that an EC2 instance of a size has. It is infinite for an unknown size, such as metal.
func cpusOfSize(size string) float64 {
	if multiple := xlargeMultiple(size); multiple > 0 {
		return max(4*multiple, 2)
	}
	return math.Inf(1)
}

type nodeOfTypeKey struct{ name string }

func (g Growth) nodeOfType(name string) *corev1.Node {
	if g.Snap == nil {
		return nil
	}
	node, _ := g.Snap.Derived(nodeOfTypeKey{name}, func() any {
		nodes, _ := g.Snap.Nodes()
		for i := range nodes {
			if nodes[i].Labels[corev1.LabelInstanceTypeStable] == name {
				return &nodes[i]
			}
		}
		return nil
	}).(*corev1.Node)
	return node
}
