package supply

import (
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
)

// SimilarLabel is a label of a NodePool that a pod may have meant with one that the pool lacks.
type SimilarLabel struct {
	// Text is KEY=VALUE, or "" if there is none.
	Text string
	// HasValue is set if it also has the value that the pod asks for, and not only the name.
	HasValue bool
}

// capacityTypes has Karpenter's capacity type for the labels with which node groups and their tools mark one.
var capacityTypes = map[string]string{
	"eks.amazonaws.com/capacityType=SPOT": "spot", "eks.amazonaws.com/capacityType=ON_DEMAND": "on-demand",
	"eks.amazonaws.com/capacityType=CAPACITY_BLOCK": "reserved",
	"node.kubernetes.io/lifecycle=normal":           "on-demand",
	"lifecycle=Ec2Spot":                             "spot", "lifecycle=OnDemand": "on-demand",
	"cloud.google.com/gke-spot=true": "spot", "cloud.google.com/gke-provisioning=standard": "on-demand",
}

// similarLabel returns the label of a pool that means what the pod selects, has that value, or has that name in another domain.
func similarLabel(pool *karpenter.NodePool, wanted corev1.NodeSelectorRequirement) SimilarLabel {
	own := requirement.Set{}.AddLabels(pool.Spec.Template.Metadata.Labels)
	for _, r := range pool.Spec.Template.Spec.Requirements {
		own.Add(r.Key, requirement.Of(r.NodeSelectorRequirement))
	}
	if equivalent := equivalentLabel(pool, own, wanted); equivalent != "" {
		return SimilarLabel{Text: equivalent, HasValue: true}
	}
	// The pool's name often repeats the value of another label, which is then the better guess.
	keys := append(slices.Sorted(maps.Keys(own)), karpenter.NodePoolLabel)
	own.Add(karpenter.NodePoolLabel, requirement.In(pool.Name))
	var sameName SimilarLabel
	for _, key := range keys {
		values := own[key].Only()
		hasName := path.Base(key) == path.Base(wanted.Key)
		isWanted := func(value string) bool {
			saysNothing := value == "" || value == "true" || value == "false"
			return wanted.Operator == corev1.NodeSelectorOpIn && (hasName || !saysNothing) &&
				slices.ContainsFunc(wanted.Values, func(other string) bool { return strings.EqualFold(value, other) })
		}
		if i := slices.IndexFunc(values, isWanted); i >= 0 {
			return SimilarLabel{Text: key + "=" + values[i], HasValue: true}
		}
		if hasName && len(values) > 0 && sameName.Text == "" {
			sameName.Text = key + "=" + values[0]
		}
	}
	return sameName
}

// equivalentLabel translates a label of a node group, or of another provider of Karpenter, into one that the pool's nodes can have.
func equivalentLabel(pool *karpenter.NodePool, own requirement.Set, wanted corev1.NodeSelectorRequirement) string {
	if wanted.Operator != corev1.NodeSelectorOpIn {
		return ""
	}
	class := classOf(pool)
	ofProvider := class.Group + "/" + path.Base(wanted.Key)
	for _, value := range wanted.Values {
		capacityType := capacityTypes[wanted.Key+"="+value]
		if lower := strings.ToLower(value); lower == "spot" || lower == "on-demand" {
			capacityType = lower
		}
		isInTemplate := slices.Contains(slices.Collect(maps.Values(pool.Spec.Template.Metadata.Labels)), value)
		if capacityType != "" && !isInTemplate && own.Get(karpenter.CapacityTypeLabel).Allows(capacityType) {
			return karpenter.CapacityTypeLabel + "=" + capacityType
		}
		describesInstance := strings.HasPrefix(path.Base(wanted.Key), "instance-") && path.Base(wanted.Key) != "instance-type"
		if describesInstance && class.IsWellKnownLabel(ofProvider) && own.Get(ofProvider).Allows(value) {
			return ofProvider + "=" + value
		}
	}
	return ""
}
