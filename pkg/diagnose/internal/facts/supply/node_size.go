package supply

import (
	"math"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// There is no catalog of instance types, so node sizes are estimated as multiples of the present node.

// allowsLargeEnoughNode reports whether the NodePool's requirements, and the node selector and required node affinity of newPod, all allow
// a node of the needed size. pool may be nil.
func (g Growth) allowsLargeEnoughNode(newPod *corev1.Pod, pool *karpenter.NodePool, need nodeShare) bool {
	allows := func(requirements []corev1.NodeSelectorRequirement) bool {
		return !slices.ContainsFunc(requirements, func(r corev1.NodeSelectorRequirement) bool { return g.allowsOnlySmallerNodes(r, need) })
	}
	var required []corev1.NodeSelectorRequirement
	if pool != nil {
		for _, r := range pool.Spec.Template.Spec.Requirements {
			required = append(required, r.NodeSelectorRequirement)
		}
	}
	for key, value := range newPod.Spec.NodeSelector {
		required = append(required, corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{value}})
	}
	affinity := newPod.Spec.Affinity
	if affinity == nil || affinity.NodeAffinity == nil || affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return allows(required)
	}
	terms := affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
	return allows(required) && slices.ContainsFunc(terms, func(t corev1.NodeSelectorTerm) bool { return allows(t.MatchExpressions) })
}

// nodeShare is an amount of CPU and memory as multiples of what the present node has.
type nodeShare struct{ cpu, memory float64 }

func (s nodeShare) largest() float64 { return max(s.cpu, s.memory) }

// neededNodeShare returns the requests of newPod plus the daemon pods of the current node, as multiples of that node's allocatable.
func (g Growth) neededNodeShare(newPod *corev1.Pod) nodeShare {
	pods := append(g.Host.Emptied().Pods, newPod)
	var sum nodeShare
	for _, pod := range pods {
		s := shareOf(podfit.Requests(pod), g.Host.Node)
		sum = nodeShare{sum.cpu + s.cpu, sum.memory + s.memory}
	}
	return sum
}

// shareOf returns the CPU and memory in amounts as multiples of the node's allocatable.
func shareOf(amounts corev1.ResourceList, node *corev1.Node) nodeShare {
	multipleOf := func(name corev1.ResourceName) float64 {
		return ratio(amountOf(amounts, name), amountOf(node.Status.Allocatable, name))
	}
	return nodeShare{multipleOf(corev1.ResourceCPU), multipleOf(corev1.ResourceMemory)}
}

func amountOf(list corev1.ResourceList, name corev1.ResourceName) float64 {
	q := list[name]
	return q.AsApproximateFloat64()
}

// ratio returns part / whole, or 0 if whole is not positive, which means unknown.
func ratio(part, whole float64) float64 {
	if whole <= 0 {
		return 0
	}
	return part / whole
}

// roundUpToPowerOfTwo rounds a multiple up to a power of two, because instance sizes double.
func roundUpToPowerOfTwo(multiple float64) float64 { return math.Exp2(math.Ceil(math.Log2(multiple))) }

// hasRoomForNode reports whether a pool's limits leave room for one more node of the needed size.
func hasRoomForNode(pool *karpenter.NodePool, current *corev1.Node, need nodeShare) bool {
	capacity := facts.MergeResourceLists(current.Status.Allocatable, current.Status.Capacity)
	added := corev1.ResourceList{}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		const largest = 1 << 62
		millis := 1000 * roundUpToPowerOfTwo(need.largest()) * amountOf(capacity, name)
		added[name] = *resource.NewMilliQuantity(int64(min(millis, largest)), resource.DecimalSI)
	}
	return hasRoomFor(pool, added)
}

var (
	cpuLabels  = []string{"karpenter.k8s.aws/instance-cpu", "eks.amazonaws.com/instance-cpu", "karpenter.azure.com/sku-cpu"}
	sizeLabels = []string{"karpenter.k8s.aws/instance-size", "eks.amazonaws.com/instance-size"}
	typeLabels = []string{corev1.LabelInstanceTypeStable, corev1.LabelInstanceType, "karpenter.azure.com/sku-name"}
)

// allowsOnlySmallerNodes reports whether a node selector requirement restricts the instance size, and allows no size that is known to
// be large enough. need is the required size as a multiple of the pod's current node.
func (g Growth) allowsOnlySmallerNodes(r corev1.NodeSelectorRequirement, need nodeShare) bool {
	node := g.Host.Node
	if slices.Contains(memoryLabels, r.Key) {
		return exceedsRequirement(r, node, amountOf(node.Status.Allocatable, corev1.ResourceMemory)/(1<<20), need.memory)
	}
	if slices.Contains(cpuLabels, r.Key) {
		return exceedsRequirement(r, node, amountOf(node.Status.Allocatable, corev1.ResourceCPU), need.largest())
	}
	isSizeLabel := slices.Contains(sizeLabels, r.Key)
	if r.Operator != corev1.NodeSelectorOpIn || (!isSizeLabel && !slices.Contains(typeLabels, r.Key)) {
		return false
	}
	family, size, _ := strings.Cut(node.Labels[corev1.LabelInstanceTypeStable], ".")
	isLargeEnough := func(value string) bool {
		if value == node.Labels[r.Key] { // the size of the current node
			return need.largest() <= 1
		}
		// Another node of this type or size shows its allocatable.
		if example := g.nodeWith(r.Key, value); example != nil {
			available := shareOf(example.Status.Allocatable, node)
			return available.cpu >= need.cpu && available.memory >= need.memory
		}
		// Otherwise, compare the EC2 size names. That works only within one instance family.
		other, sameFamily := strings.CutPrefix(value, family+".")
		return (isSizeLabel || sameFamily) && ratio(xlargeMultiple(other), xlargeMultiple(size)) >= need.largest()
	}
	return !slices.ContainsFunc(r.Values, isLargeEnough)
}

func boundsAbove(operator corev1.NodeSelectorOperator) bool {
	return operator == corev1.NodeSelectorOpIn || operator == corev1.NodeSelectorOpLt || operator == "Lte"
}

// exceedsRequirement reports whether a node that is larger than node by the factor multiple would exceed a requirement on a numeric label,
// such as the instance's CPU count. fallback is the label value to assume if node lacks the label.
func exceedsRequirement(r corev1.NodeSelectorRequirement, node *corev1.Node, fallback, multiple float64) bool {
	current, err := strconv.ParseFloat(node.Labels[r.Key], 64)
	if err != nil {
		current = fallback
	}
	bound := float64(largestNumber(r.Values))
	switch r.Operator {
	case corev1.NodeSelectorOpIn:
		return current*multiple > bound
	case corev1.NodeSelectorOpLt: // Unlike In, this names no sizes, so assume that they double.
		return current*roundUpToPowerOfTwo(multiple) >= bound
	case "Lte":
		return current*roundUpToPowerOfTwo(multiple) > bound
	default:
		return false
	}
}

// xlargeMultiple converts an EC2 instance size to a multiple of xlarge: "large" is 0.5 and "4xlarge" is 4. It returns 0 if unknown.
func xlargeMultiple(size string) float64 {
	doubling := []string{"nano", "micro", "small", "medium", "large", "xlarge"}
	if i := slices.Index(doubling, size); i >= 0 {
		return math.Exp2(float64(i + 1 - len(doubling)))
	}
	return float64(largestNumber([]string{strings.TrimSuffix(size, "xlarge")}))
}

// memoryLabels hold an instance's memory in MiB.
var memoryLabels = []string{"karpenter.k8s.aws/instance-memory", "eks.amazonaws.com/instance-memory", "karpenter.azure.com/sku-memory"}

// MaxNodeMemory estimates the allocatable memory, in bytes, of the largest node that a NodePool's requirements and limits allow.
// It returns 0 if they set no known bound.
func (g Growth) MaxNodeMemory(pool *karpenter.NodePool) int64 {
	if pool == nil {
		return 0
	}
	// A larger instance is taken to reserve the same share of its memory as the present one.
	status := g.Host.Node.Status
	usable := 1.0
	if capacity := status.Capacity.Memory().AsApproximateFloat64(); capacity > 0 {
		usable = min(status.Allocatable.Memory().AsApproximateFloat64()/capacity, 1)
	}
	bounds := []int64{int64(pool.Spec.Limits.Memory().AsApproximateFloat64() * usable)}
	for _, r := range pool.Spec.Template.Spec.Requirements {
		if slices.Contains(memoryLabels, r.Key) && boundsAbove(r.Operator) {
			bounds = append(bounds, int64(float64(largestNumber(r.Values)<<20)*usable))
		} else if r.Key == corev1.LabelInstanceTypeStable && r.Operator == corev1.NodeSelectorOpIn {
			bounds = append(bounds, g.maxMemoryOfInstanceTypes(r.Values))
		}
	}
	bounds = slices.DeleteFunc(bounds, func(bytes int64) bool { return bytes <= 0 })
	if len(bounds) == 0 {
		return 0
	}
	return slices.Min(bounds)
}

// largestNumber returns the largest of the values that parse as integers, or 0 if none is positive.
func largestNumber(values []string) (largest int64) {
	for _, value := range values {
		if n, err := strconv.ParseInt(value, 10, 32); err == nil {
			largest = max(largest, n)
		}
	}
	return largest
}

// maxMemoryOfInstanceTypes returns the largest allocatable memory among the instance types, or 0 unless a node of each type was read.
func (g Growth) maxMemoryOfInstanceTypes(types []string) (largest int64) {
	for _, name := range types {
		node := g.nodeWith(corev1.LabelInstanceTypeStable, name)
		if node == nil {
			return 0
		}
		largest = max(largest, node.Status.Allocatable.Memory().Value())
	}
	return largest
}
