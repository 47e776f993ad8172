package facts

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Predicate is one filter of the scheduler or the kubelet, named as in their messages.
type Predicate string

// Predicates, in the kubelet's order.
const (
	PodOS            Predicate = "PodOSNotSupported" // kubelet only
	NodeResources    Predicate = "NodeResourcesFit"
	NodeAffinity     Predicate = "NodeAffinity"
	NodeName         Predicate = "NodeName" // kubelet only
	NodePorts        Predicate = "NodePorts"
	TaintToleration  Predicate = "TaintToleration"
	InterPodAffinity Predicate = "InterPodAffinity" // scheduler only
)

// Reasons of a pod that never fits a machine type, as opposed to one that does not fit a node now.
const (
	// ExceedsAllocatable: it requests more than the node has left after its daemons.
	ExceedsAllocatable report.Reason = "ExceedsAllocatable"
	// ExceedsNUMANode: no NUMA node has what it needs, even on an empty node.
	ExceedsNUMANode report.Reason = "ExceedsNUMANode"
)

// Misfit is one reason why a pod does not fit on a node.
type Misfit struct {
	Predicate Predicate
	// Insufficient is set for NodeResources, Taint for TaintToleration, and Port for NodePorts.
	Insufficient
	Taint corev1.Taint
	Port  string
	// ConflictingPod is the pod that has the port, or that anti-affinity separates from this one.
	ConflictingPod *corev1.Pod
}

// ExcludesNode reports whether the node's own labels, taints or name rule it out, whatever runs on it.
func (m Misfit) ExcludesNode() bool { return m.Predicate != NodeResources && m.ConflictingPod == nil }

// Filter returns every reason why a pod does not fit on a node, by the checks of the scheduler ([SchedulerFit]) or the kubelet
// ([KubeletFit]). It sees one node, so it leaves out pod affinity, topology spread, volumes, and anti-affinity with pods on other nodes.
func Filter(pod *corev1.Pod, node Fit) []Misfit {
	kubelet := node.profile == kubeletProfile
	if os := pod.Spec.OS; kubelet && os != nil && os.Name != corev1.Linux {
		return []Misfit{{Predicate: PodOS}}
	}
	var out []Misfit
	for _, shortage := range node.Insufficient(pod) {
		out = append(out, Misfit{Predicate: NodeResources, Insufficient: shortage})
	}
	if !MatchesNodeAffinity(pod, node.Node) {
		out = append(out, Misfit{Predicate: NodeAffinity})
	}
	if name := pod.Spec.NodeName; kubelet && name != "" && name != node.Node.Name {
		out = append(out, Misfit{Predicate: NodeName})
	}
	if port, holder := PortConflict(pod, node.Pods); holder != nil {
		out = append(out, Misfit{Predicate: NodePorts, Port: port, ConflictingPod: holder})
	}
	if taint, found := node.profile.untoleratedTaint(pod, node.Node); found {
		out = append(out, Misfit{Predicate: TaintToleration, Taint: taint})
	}
	if kubelet {
		return out
	}
	separated := func(other *corev1.Pod) bool {
		return hasAntiAffinityTo(pod, other, node.Node) || hasAntiAffinityTo(other, pod, node.Node)
	}
	if i := slices.IndexFunc(node.Pods, separated); i >= 0 {
		out = append(out, Misfit{Predicate: InterPodAffinity, ConflictingPod: node.Pods[i]})
	}
	return out
}

// ReplicasThatFit returns how many copies of a pod fit on the node, and why one more does not.
func ReplicasThatFit(pod *corev1.Pod, node Fit) (int64, Misfit) {
	misfits := Filter(pod, node)
	if i := slices.IndexFunc(misfits, func(m Misfit) bool { return m.Predicate != NodeResources }); i >= 0 {
		return 0, misfits[i] // a smaller request would not help
	}
	count, shortage := node.CapacityFor(pod)
	if count > 1 { // the copies may conflict with each other
		if port, holder := PortConflict(pod, []*corev1.Pod{pod}); holder != nil {
			return 1, Misfit{Predicate: NodePorts, Port: port, ConflictingPod: pod}
		}
		if node.profile == schedulerProfile && hasAntiAffinityTo(pod, pod, node.Node) {
			return 1, Misfit{Predicate: InterPodAffinity, ConflictingPod: pod}
		}
	}
	return count, Misfit{Predicate: NodeResources, Insufficient: shortage}
}

// MatchesNodeAffinity reports whether a node matches the pod's nodeSelector and required node affinity.
func MatchesNodeAffinity(pod *corev1.Pod, node *corev1.Node) bool {
	match, err := nodeaffinity.GetRequiredNodeAffinity(pod).Match(node)
	return err == nil && match
}

// UntoleratedTaint returns a taint for which the scheduler keeps the pod off the node, if any. A node that is cordoned or NotReady is
// treated as having the matching taint, because that taint is added with a delay, and was not added before Kubernetes 1.12.
func UntoleratedTaint(pod *corev1.Pod, node *corev1.Node) (corev1.Taint, bool) {
	taints := slices.Clone(node.Spec.Taints)
	if node.Spec.Unschedulable {
		taints = append(taints, corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule})
	}
	for _, cond := range node.Status.Conditions {
		if cond.Type == corev1.NodeReady && cond.Status != corev1.ConditionTrue {
			taints = append(taints, corev1.Taint{Key: corev1.TaintNodeNotReady, Effect: corev1.TaintEffectNoSchedule})
		}
	}
	hard := func(t *corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule }
	return scheduling.FindMatchingUntoleratedTaint(klog.Background(), taints, pod.Spec.Tolerations, hard, false)
}

// IsNodeEligible reports whether a pod tolerates a node's taints and selects its labels. Unlike [Filter], it ignores the node's other pods.
func IsNodeEligible(pod *corev1.Pod, node *corev1.Node) bool {
	_, tainted := UntoleratedTaint(pod, node)
	return !tainted && MatchesNodeAffinity(pod, node)
}

// untoleratedTaint returns a taint that keeps the pod off the node. The kubelet considers only NoExecute taints.
func (p filterProfile) untoleratedTaint(pod *corev1.Pod, node *corev1.Node) (corev1.Taint, bool) {
	if p == schedulerProfile {
		return UntoleratedTaint(pod, node)
	}
	noExecute := func(t *corev1.Taint) bool { return t.Effect == corev1.TaintEffectNoExecute }
	return scheduling.FindMatchingUntoleratedTaint(klog.Background(), node.Spec.Taints, pod.Spec.Tolerations, noExecute, false)
}

// hasAntiAffinityTo reports whether pod's required anti-affinity keeps it off a node that runs other. It ignores terms with matchLabelKeys
// or mismatchLabelKeys, because they select by labels such as the revision hash, which a replacement pod does not share.
func hasAntiAffinityTo(pod, other *corev1.Pod, node *corev1.Node) bool {
	return slices.ContainsFunc(AntiAffinity(pod), func(term corev1.PodAffinityTerm) bool {
		_, inDomain := node.Labels[term.TopologyKey]
		return inDomain && len(term.MatchLabelKeys)+len(term.MismatchLabelKeys) == 0 && TermMatches(&term, pod, other)
	})
}

// AntiAffinity returns a pod's required anti-affinity terms.
func AntiAffinity(pod *corev1.Pod) []corev1.PodAffinityTerm {
	if a := pod.Spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		return a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	}
	return nil
}

// TermMatches reports whether an affinity term of pod selects other. Namespace labels are not read, so a namespaceSelector matches only if
// it is empty.
func TermMatches(term *corev1.PodAffinityTerm, pod, other *corev1.Pod) bool {
	selector, err := metav1.LabelSelectorAsSelector(term.LabelSelector)
	if err != nil || !selector.Matches(labels.Set(other.Labels)) {
		return false
	}
	switch {
	case slices.Contains(term.Namespaces, other.Namespace):
		return true
	case term.NamespaceSelector != nil:
		return len(term.NamespaceSelector.MatchLabels)+len(term.NamespaceSelector.MatchExpressions) == 0
	}
	return len(term.Namespaces) == 0 && other.Namespace == pod.Namespace
}

// CloserToFitThan reports whether m is easier to resolve than other: only m is a resource shortage, or both lack the same resource and m
// has more of it free.
func (m Misfit) CloserToFitThan(other Misfit) bool {
	if m.Predicate != other.Predicate {
		return m.Predicate == NodeResources
	}
	return m.Resource == other.Resource && m.Free() > other.Free()
}
