package fix

import (
	"math"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
)

// canProvisionNode reports whether Fargate, Autopilot or the NodePool of the present node can launch a node for the next pod. There
// is no catalog of instance types, so sizes are multiples of the present node.
func canProvisionNode(c *facts.Pod, next *corev1.Pod) bool {
	if sizedByRequests(c) {
		return true
	}
	if c.Node.Object == nil {
		return false
	}
	pool, need := nodePoolOf(c), neededNodeShare(c, next)
	if !growsOnDemand(c, pool) || (pool != nil && !hasRoomForNode(pool, c.Node.Object, need)) {
		return false
	}
	allows := func(requirements []corev1.NodeSelectorRequirement) bool {
		return !slices.ContainsFunc(requirements, func(r corev1.NodeSelectorRequirement) bool { return allowsOnlySmallerNodes(c, r, need) })
	}
	var required []corev1.NodeSelectorRequirement
	if pool != nil {
		for _, r := range pool.Spec.Template.Spec.Requirements {
			required = append(required, r.NodeSelectorRequirement)
		}
	}
	for key, value := range next.Spec.NodeSelector {
		required = append(required, corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{value}})
	}
	a := next.Spec.Affinity
	if a == nil || a.NodeAffinity == nil || a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return allows(required)
	}
	terms := a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
	return allows(required) && slices.ContainsFunc(terms, func(t corev1.NodeSelectorTerm) bool { return allows(t.MatchExpressions) })
}

// nodeShare is an amount of CPU and memory as multiples of what the present node has.
type nodeShare struct{ cpu, memory float64 }

func (s nodeShare) most() float64 { return max(s.cpu, s.memory) }

// neededNodeShare is the requests of a pod plus a node's daemons, as multiples of the present node's allocatable.
func neededNodeShare(c *facts.Pod, next *corev1.Pod) nodeShare {
	pods := []*corev1.Pod{next}
	if fit, known := c.FitOn(c.Node.Object, c.Object); known {
		pods = append(pods, fit.Emptied().Pods...)
	}
	var sum nodeShare
	for _, pod := range pods {
		s := shareOf(facts.SchedulerRequests(pod), c.Node.Object)
		sum = nodeShare{sum.cpu + s.cpu, sum.memory + s.memory}
	}
	return sum
}

// shareOf returns the CPU and memory in amounts as multiples of the node's allocatable.
func shareOf(amounts corev1.ResourceList, node *corev1.Node) nodeShare {
	of := func(name corev1.ResourceName) float64 {
		return ratio(amountOf(amounts, name), amountOf(node.Status.Allocatable, name))
	}
	return nodeShare{of(corev1.ResourceCPU), of(corev1.ResourceMemory)}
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
func hasRoomForNode(pool *karpenter.NodePool, present *corev1.Node, need nodeShare) bool {
	capacity := facts.Merged(present.Status.Allocatable, present.Status.Capacity)
	for name, added := range map[corev1.ResourceName]float64{
		corev1.ResourceCPU:    roundUpToPowerOfTwo(need.most()) * amountOf(capacity, corev1.ResourceCPU),
		corev1.ResourceMemory: roundUpToPowerOfTwo(need.most()) * amountOf(capacity, corev1.ResourceMemory),
		"nodes":               1,
	} {
		if _, limited := pool.Spec.Limits[name]; limited && amountOf(pool.Status.Resources, name)+added > amountOf(pool.Spec.Limits, name) {
			return false
		}
	}
	return true
}

var (
	cpuLabels  = []string{"karpenter.k8s.aws/instance-cpu", "eks.amazonaws.com/instance-cpu", "karpenter.azure.com/sku-cpu"}
	sizeLabels = []string{"karpenter.k8s.aws/instance-size", "eks.amazonaws.com/instance-size"}
	typeLabels = []string{corev1.LabelInstanceTypeStable, corev1.LabelInstanceType, "karpenter.azure.com/sku-name"}
)

// allowsOnlySmallerNodes reports whether a requirement bounds the size of a node, and allows none that is known to be large enough.
func allowsOnlySmallerNodes(c *facts.Pod, r corev1.NodeSelectorRequirement, need nodeShare) bool {
	node := c.Node.Object
	if slices.Contains(memoryLabels, r.Key) {
		return exceedsRequirement(r, node, amountOf(node.Status.Allocatable, corev1.ResourceMemory)/(1<<20), need.memory)
	}
	if slices.Contains(cpuLabels, r.Key) {
		return exceedsRequirement(r, node, amountOf(node.Status.Allocatable, corev1.ResourceCPU), need.most())
	}
	ofSize := slices.Contains(sizeLabels, r.Key)
	if r.Operator != corev1.NodeSelectorOpIn || (!ofSize && !slices.Contains(typeLabels, r.Key)) {
		return false
	}
	nodes, _ := c.Snap.Nodes()
	family, size, _ := strings.Cut(node.Labels[corev1.LabelInstanceTypeStable], ".")
	return !slices.ContainsFunc(r.Values, func(value string) bool {
		if value == node.Labels[r.Key] {
			return need.most() <= 1
		}
		if i := slices.IndexFunc(nodes, func(n corev1.Node) bool { return n.Labels[r.Key] == value }); i >= 0 {
			has := shareOf(nodes[i].Status.Allocatable, node)
			return has.cpu >= need.cpu && has.memory >= need.memory
		}
		other, sameFamily := strings.CutPrefix(value, family+".")
		return (ofSize || sameFamily) && ratio(sizeUnits(other), sizeUnits(size)) >= need.most()
	})
}

// exceedsRequirement reports whether a node that is multiple times as large violates a requirement on a numeric label. unlabelled is the
// value to use if the node lacks the label.
func exceedsRequirement(r corev1.NodeSelectorRequirement, node *corev1.Node, unlabelled, multiple float64) bool {
	present, err := strconv.ParseFloat(node.Labels[r.Key], 64)
	if err != nil {
		present = unlabelled
	}
	bound := float64(largestNumber(r.Values))
	switch r.Operator {
	case corev1.NodeSelectorOpIn:
		return present*multiple > bound
	case corev1.NodeSelectorOpLt:
		return present*roundUpToPowerOfTwo(multiple) >= bound
	case "Lte":
		return present*roundUpToPowerOfTwo(multiple) > bound
	default:
		return false
	}
}

// sizeUnits is an EC2 instance size as a multiple of xlarge, 0 if its name does not say.
func sizeUnits(size string) float64 {
	doubling := []string{"nano", "micro", "small", "medium", "large", "xlarge"}
	if i := slices.Index(doubling, size); i >= 0 {
		return math.Exp2(float64(i + 1 - len(doubling)))
	}
	return float64(largestNumber([]string{strings.TrimSuffix(size, "xlarge")}))
}
