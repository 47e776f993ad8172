package podfit

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	scheduling "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"
)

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
	return firstUntolerated(taints, pod, hard)
}

// firstUntolerated applies the operators Gt and Lt, because the API server admits them only while their feature gate is on. The empty
// logger drops the complaint about a value that is no number.
func firstUntolerated(taints []corev1.Taint, pod *corev1.Pod, counts func(*corev1.Taint) bool) (corev1.Taint, bool) {
	return scheduling.FindMatchingUntoleratedTaint(klog.Logger{}, taints, pod.Spec.Tolerations, counts, true)
}

// NamesNode reports whether a label identifies one node, as the host name and the topology keys of local CSI drivers do.
func NamesNode(node *corev1.Node, key string) bool {
	return key == corev1.LabelHostname || (node.Labels[key] == node.Name && strings.Contains(key, "/"))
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
	return firstUntolerated(node.Spec.Taints, pod, noExecute)
}

// RequiredLabel is a node label that a pod requires.
type RequiredLabel struct {
	Field       string
	Requirement corev1.NodeSelectorRequirement
}

func (r RequiredLabel) String() string {
	switch {
	case r.Requirement.Operator == corev1.NodeSelectorOpIn && len(r.Requirement.Values) == 1:
		return r.Requirement.Key + "=" + r.Requirement.Values[0]
	case r.Requirement.Operator == corev1.NodeSelectorOpExists:
		return r.Requirement.Key
	case r.Requirement.Operator == corev1.NodeSelectorOpDoesNotExist:
		return r.Requirement.Key + " DoesNotExist"
	}
	return fmt.Sprintf("%s %s (%s)", r.Requirement.Key, r.Requirement.Operator, strings.Join(r.Requirement.Values, ", "))
}

// MetBy reports whether a node has the label.
func (r RequiredLabel) MetBy(n *corev1.Node) bool {
	s, err := nodeaffinity.NewNodeSelector(&corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{MatchExpressions: []corev1.NodeSelectorRequirement{r.Requirement}}}})
	return err != nil || s.Match(n)
}

// RequiredLabels lists the node labels that a pod requires. A node affinity with alternative terms adds none.
func RequiredLabels(pod *corev1.Pod) []RequiredLabel {
	var out []RequiredLabel
	for _, key := range slices.Sorted(maps.Keys(pod.Spec.NodeSelector)) {
		out = append(out, RequiredLabel{"spec.nodeSelector[" + key + "]", corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{pod.Spec.NodeSelector[key]}}})
	}
	if a := pod.Spec.Affinity; a != nil && a.NodeAffinity != nil && a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		if terms := a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms; len(terms) == 1 {
			for _, requirement := range terms[0].MatchExpressions {
				out = append(out, RequiredLabel{"spec.affinity.nodeAffinity.required[" + requirement.Key + "]", requirement})
			}
		}
	}
	return out
}
