package fix

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
)

// canProvisionNode reports whether Fargate, Autopilot or the NodePool of the pod's current node can launch a node that fits newPod.
// There is no catalog of instance types, so node sizes are estimated as multiples of the current node.
func canProvisionNode(pod *facts.Pod, newPod *corev1.Pod) bool {
	if sizedByRequests(pod) {
		return true
	}
	if pod.Node.Object == nil {
		return false
	}
	pool := nodePoolOf(pod)
	need := neededNodeShare(pod, newPod)
	if !growsOnDemand(pod, pool) || (pool != nil && !hasRoomForNode(pool, pod.Node.Object, need)) {
		return false
	}
	return allowsLargeEnoughNode(pod, newPod, pool, need)
}

// hostedPoolLabels mark the nodes of services that run Cluster Autoscaler outside the cluster.
var hostedPoolLabels = []string{"cloud.google.com/gke-nodepool", "kubernetes.azure.com/agentpool", "doks.digitalocean.com/node-pool"}

type runsAutoscalerKey struct{}

// mayBeAutoscaled reports whether Cluster Autoscaler, or a NodePool other than the pod's own, may add a node for the pod.
func mayBeAutoscaled(pod *facts.Pod) bool {
	own := cmp.Or(pod.Node.Object, &corev1.Node{}).Labels
	if slices.ContainsFunc(hostedPoolLabels, func(key string) bool { return own[key] != "" }) {
		return true
	}
	nodes, _ := pod.Snap.Nodes()
	for i := range nodes {
		pool := nodes[i].Labels[karpenter.NodePoolLabel]
		if pool != "" && pool != own[karpenter.NodePoolLabel] && podfit.IsNodeEligible(pod.Object, &nodes[i]) {
			return true
		}
	}
	return pod.Snap.Derived(runsAutoscalerKey{}, func() any {
		pods, _ := pod.Snap.Pods()
		_, err := pod.Snap.File("cluster/cluster-autoscaler-status.yaml")
		return err == nil || slices.ContainsFunc(pods, func(other corev1.Pod) bool { return strings.Contains(other.Name, "cluster-autoscaler") })
	}).(bool)
}

// allowsLargeEnoughNode reports whether the NodePool's requirements, and the node selector and required node affinity of newPod, all allow
// a node of the needed size. pool may be nil.
func allowsLargeEnoughNode(pod *facts.Pod, newPod *corev1.Pod, pool *karpenter.NodePool, need nodeShare) bool {
	allows := func(requirements []corev1.NodeSelectorRequirement) bool {
		return !slices.ContainsFunc(requirements, func(r corev1.NodeSelectorRequirement) bool { return allowsOnlySmallerNodes(pod, r, need) })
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
func neededNodeShare(podFacts *facts.Pod, newPod *corev1.Pod) nodeShare {
	pods := []*corev1.Pod{newPod}
	if fit, known := podFacts.FitOn(podFacts.Node.Object, podFacts.Object); known {
		pods = append(pods, fit.Emptied().Pods...) // Only the daemon pods remain on an emptied node.
	}
	var sum nodeShare
	for _, pod := range pods {
		s := shareOf(podfit.Requests(pod), podFacts.Node.Object)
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
	for name, added := range map[corev1.ResourceName]float64{
		corev1.ResourceCPU:    roundUpToPowerOfTwo(need.largest()) * amountOf(capacity, corev1.ResourceCPU),
		corev1.ResourceMemory: roundUpToPowerOfTwo(need.largest()) * amountOf(capacity, corev1.ResourceMemory),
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

// allowsOnlySmallerNodes reports whether a node selector requirement restricts the instance size, and allows no size that is known to
// be large enough. need is the required size as a multiple of the pod's current node.
func allowsOnlySmallerNodes(pod *facts.Pod, r corev1.NodeSelectorRequirement, need nodeShare) bool {
	node := pod.Node.Object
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
	nodes, _ := pod.Snap.Nodes()
	family, size, _ := strings.Cut(node.Labels[corev1.LabelInstanceTypeStable], ".")
	isLargeEnough := func(value string) bool {
		if value == node.Labels[r.Key] { // the size of the current node
			return need.largest() <= 1
		}
		// Another node of this type or size shows its allocatable.
		if i := slices.IndexFunc(nodes, func(n corev1.Node) bool { return n.Labels[r.Key] == value }); i >= 0 {
			available := shareOf(nodes[i].Status.Allocatable, node)
			return available.cpu >= need.cpu && available.memory >= need.memory
		}
		// Otherwise, compare the EC2 size names. That works only within one instance family.
		other, sameFamily := strings.CutPrefix(value, family+".")
		return (isSizeLabel || sameFamily) && ratio(xlargeMultiple(other), xlargeMultiple(size)) >= need.largest()
	}
	return !slices.ContainsFunc(r.Values, isLargeEnough)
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
