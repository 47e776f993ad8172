package supply

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
)

// This file rules out a NodePool by what its requirements say about its instances. What they do not show is taken to fit.

const nvidiaGPU corev1.ResourceName = "nvidia.com/gpu"

var (
	familyLabels = []string{
		"karpenter.k8s.aws/instance-category", "eks.amazonaws.com/instance-category", "karpenter.k8s.aws/instance-family", "eks.amazonaws.com/instance-family",
		"karpenter.azure.com/sku-family",
	}
	gpuCountLabels = []string{"karpenter.k8s.aws/instance-gpu-count", "eks.amazonaws.com/instance-gpu-count", "karpenter.azure.com/sku-gpu-count"}
	gpuMakerLabels = []string{
		"karpenter.k8s.aws/instance-gpu-manufacturer", "eks.amazonaws.com/instance-gpu-manufacturer", "karpenter.azure.com/sku-gpu-manufacturer",
	}
	// gpuMakers has the value of those labels for each resource.
	gpuMakers = map[corev1.ResourceName]string{nvidiaGPU: "nvidia", "amd.com/gpu": "amd"}
	gpus      = slices.Sorted(maps.Keys(gpuMakers))
	// withoutGPU matches the categories, families and types of EC2, and the families and sizes of Azure, that have no GPU.
	withoutGPU = lazyregexp.New(`^(?:[acdhimrtxz](?:\d[a-z0-9-]*(?:\.[a-z0-9-]+)?)?|[ABDEFLM]|Standard_[ABDEFLM]\d\w*)$`)
	// withGPU matches those that have one.
	withGPU = lazyregexp.New(`^(?:(?:g|gr|p)(?:\d[a-z0-9-]*(?:\.[a-z0-9-]+)?)?|N|Standard_N\w*)$`)
	// gibPerCPU is the most that any EC2 family of a category has.
	gibPerCPU = map[byte]float64{'c': 3, 'm': 4, 't': 4, 'r': 8}
	ec2Type   = lazyregexp.New(`^([a-z][3-9][a-z-]*)\.(\w+)$`)
)

// instanceObstacles returns the requirement of a NodePool that allows only instances without the requested kind of GPU, and the one that
// allows only those with too few CPUs or GPUs, or too little memory.
func (g Growth) instanceObstacles(pool *karpenter.NodePool, requests corev1.ResourceList) (obstacles []PoolObstacle) {
	find := func(kind PoolObstacleKind, names ...corev1.ResourceName) {
		wanted := corev1.ResourceList{}
		for _, name := range names {
			if amountOf(requests, name) == 0 {
				continue
			}
			wanted[name] = requests[name]
			if kind == PoolLacksDevice { // the number is a matter of size
				wanted[name] = *resource.NewQuantity(1, resource.DecimalSI)
			}
		}
		own := pool.Spec.Template.Spec.Requirements
		i := slices.IndexFunc(own, func(r karpenter.Requirement) bool { return len(wanted) > 0 && g.excludes(r, wanted) })
		if i < 0 {
			return
		}
		lacking := slices.Sorted(maps.Keys(wanted))
		suffices := func(name corev1.ResourceName) bool {
			return !g.excludes(own[i], corev1.ResourceList{name: wanted[name]})
		}
		if alone := slices.DeleteFunc(slices.Clone(lacking), suffices); len(alone) > 0 {
			lacking = alone
		}
		obstacles = append(obstacles, PoolObstacle{Kind: kind, Resources: lacking, Offered: podfit.RequiredLabel{Field: RequirementsField, Requirement: own[i].NodeSelectorRequirement}})
	}
	find(PoolLacksDevice, gpus...)
	if len(obstacles) == 0 {
		find(PoolTooSmall, append([]corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory}, gpus...)...)
	}
	return obstacles
}

// excludes reports whether a requirement allows only instances that lack the CPUs, memory or GPUs for some requests.
func (g Growth) excludes(r karpenter.Requirement, requests corev1.ResourceList) bool {
	if slices.Contains(gpuMakerLabels, r.Key) {
		allowed := requirement.Of(r.NodeSelectorRequirement)
		return slices.ContainsFunc(gpus, func(name corev1.ResourceName) bool {
			return amountOf(requests, name) > 0 && !allowed.Allows(gpuMakers[name])
		})
	}
	values := r.Values
	if r.Operator == corev1.NodeSelectorOpDoesNotExist {
		return slices.Contains(gpuCountLabels, r.Key) && needsGPU(requests)
	}
	if r.Operator == corev1.NodeSelectorOpLt {
		values = []string{strconv.FormatInt(largestNumber(values)-1, 10)}
	}
	mayHold := func(value string) bool { return !g.isTooSmallFor(r.Key, value, requests) }
	return boundsAbove(r.Operator) && !slices.ContainsFunc(values, mayHold)
}

// smallestNodeFor returns the least that a node of a NodePool for some requests counts against the pool's limits.
func (g Growth) smallestNodeFor(pool *karpenter.NodePool, requests corev1.ResourceList) corev1.ResourceList {
	if _, limitsCPU := pool.Spec.Limits[corev1.ResourceCPU]; !limitsCPU {
		return requests
	}
	least := requests
	for _, r := range pool.Spec.Template.Spec.Requirements {
		var counts []int64
		for _, value := range r.Values {
			if r.Operator == corev1.NodeSelectorOpIn && !g.isTooSmallFor(r.Key, value, requests) {
				counts = append(counts, g.cpusOf(r.Key, value))
			}
		}
		if len(counts) > 0 && slices.Min(counts) > least.Cpu().Value() {
			least = facts.MergeResourceLists(least, corev1.ResourceList{corev1.ResourceCPU: *resource.NewQuantity(slices.Min(counts), resource.DecimalSI)})
		}
	}
	return least
}

// cpusOf returns how many CPUs an instance with a label has, or 0 if neither the label nor a node shows that.
func (g Growth) cpusOf(key, value string) int64 {
	if slices.Contains(cpuLabels, key) {
		return largestNumber([]string{value})
	}
	if !slices.Contains(typeLabels, key) {
		return 0
	}
	if node := g.nodeOfType(value); node != nil {
		return node.Status.Capacity.Cpu().Value()
	}
	if parts := ec2Type().FindStringSubmatch(value); parts != nil {
		return int64(4 * xlargeMultiple(parts[2]))
	}
	return 0
}

// allowsOnlyGPUs reports whether a requirement of a NodePool allows only instances with a GPU.
func allowsOnlyGPUs(pool *karpenter.NodePool) bool {
	return slices.ContainsFunc(pool.Spec.Template.Spec.Requirements, func(r karpenter.Requirement) bool {
		if wanted := requirement.Of(r.NodeSelectorRequirement); strings.Contains(r.Key, "-gpu-") {
			return !wanted.AllowsAbsence() && (!slices.Contains(gpuCountLabels, r.Key) || r.Operator == corev1.NodeSelectorOpExists || !wanted.Allows("0"))
		}
		isOther := func(value string) bool { return !withGPU().MatchString(value) }
		namesInstances := slices.Contains(familyLabels, r.Key) || slices.Contains(typeLabels, r.Key)
		return namesInstances && r.Operator == corev1.NodeSelectorOpIn && len(r.Values) > 0 && !slices.ContainsFunc(r.Values, isOther)
	})
}

func needsGPU(requests corev1.ResourceList) bool { return gpusIn(requests) > 0 }

func gpusIn(amounts corev1.ResourceList) (count float64) {
	for _, name := range gpus {
		count += amountOf(amounts, name)
	}
	return count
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
	case slices.Contains(gpuCountLabels, key): // a node that shares its GPUs advertises more than it has
		node := g.nodeWith(key, value)
		isShared := node != nil && gpusIn(node.Status.Capacity) >= gpusIn(requests)
		return err == nil && number < gpusIn(requests) && !isShared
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
		capacity := node.Status.Capacity
		exceedsCapacity := func(gpu corev1.ResourceName) bool { return amountOf(requests, gpu) > amountOf(capacity, gpu) }
		// A node advertises no GPU until its device plugin runs.
		return shareOf(requests, node).largest() > 1 || (gpusIn(capacity) > 0 && slices.ContainsFunc(gpus, exceedsCapacity))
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

func (g Growth) nodeOfType(name string) *corev1.Node {
	return g.nodeWith(corev1.LabelInstanceTypeStable, name)
}

type nodeWithKey struct{ key, value string }

// nodeWith returns the first node with a label, or nil.
func (g Growth) nodeWith(key, value string) *corev1.Node {
	if g.Snap == nil {
		return nil
	}
	node := g.Snap.Derived(nodeWithKey{key, value}, func() *corev1.Node {
		nodes, _ := g.Snap.Nodes()
		for i := range nodes {
			if nodes[i].Labels[key] == value {
				return &nodes[i]
			}
		}
		return nil
	})
	return node
}
