package lifecycle

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// This file tells a node that is in the wrong place for a volume from one that only lacks the volume's label.

// requiredByVolume returns the requirements of all terms of a volume's node affinity.
func requiredByVolume(volume *corev1.PersistentVolume) (all []corev1.NodeSelectorRequirement) {
	if affinity := volume.Spec.NodeAffinity; affinity != nil && affinity.Required != nil {
		for _, term := range affinity.Required.NodeSelectorTerms {
			all = append(all, term.MatchExpressions...)
		}
	}
	return all
}

// nodeWithoutVolumeLabel explains a node that lacks a volume's label, unless the pod could also use a node that reaches the volume.
func nodeWithoutVolumeLabel(pod *facts.Pod, claim zonalClaim, nodes []corev1.Node) (explanation, bool) {
	eligible := slices.DeleteFunc(slices.Clone(nodes), func(node corev1.Node) bool { return !podfit.IsNodeEligible(pod.Object, &node) })
	if slices.ContainsFunc(eligible, func(node corev1.Node) bool { return podfit.Reaches(&node, claim.volume) }) {
		return explanation{}, false
	}
	for i := range eligible {
		if e, lacksLabel := explainMissingVolumeLabel(claim, &eligible[i]); lacksLabel {
			return e, true
		}
	}
	return explanation{}, false
}

// explainMissingVolumeLabel explains a node that is where a volume is, but does not have the key that its node affinity requires.
func explainMissingVolumeLabel(claim zonalClaim, node *corev1.Node) (explanation, bool) {
	required := requiredByVolume(claim.volume)
	i := slices.IndexFunc(required, func(label corev1.NodeSelectorRequirement) bool {
		return label.Operator == corev1.NodeSelectorOpIn && !hasLabel(node, label.Key)
	})
	if i < 0 || !claim.isInLocation(*node) || podfit.Reaches(node, claim.volume) {
		return explanation{}, false
	}
	e := explanation{because: claim.evidence(), shortFix: "check the CSI driver",
		headline: fmt.Sprintf("node %s lacks its volume's label %s", node.Name, required[i].Key)}
	driver := "the CSI driver"
	if csi := claim.volume.Spec.CSI; csi != nil {
		driver += " " + csi.Driver
	}
	summary := fmt.Sprintf("Check that %s runs on %s. It adds that label.", driver, node.Name)
	if taints := node.Spec.Taints; len(taints) > 0 {
		summary += fmt.Sprintf(" Its DaemonSet has to tolerate the taint %s.", taints[0].ToString())
	}
	e.remedy = check.Next(summary, change.Inspect("", "get", "pods", "-A", "--field-selector", "spec.nodeName="+node.Name))
	return e, true
}

func hasLabel(node *corev1.Node, key string) bool {
	_, has := node.Labels[key]
	return has
}

// selectorExcludesLocation reports whether the pod rules out the place of its volume, and not only the nodes that are there now. reachable
// are those nodes, of which the pod selects none.
func selectorExcludesLocation(pod *facts.Pod, claim zonalClaim, reachable []corev1.Node) bool {
	if claim.key == corev1.LabelHostname {
		return true
	}
	return slices.ContainsFunc(podfit.RequiredLabels(pod.Object), func(label podfit.RequiredLabel) bool {
		key := label.Requirement.Key
		isLocation := key == claim.key || strings.Contains(key, "zone") || key == corev1.LabelTopologyRegion
		return isLocation && !slices.ContainsFunc(reachable, func(node corev1.Node) bool { return label.MetBy(&node) })
	})
}
