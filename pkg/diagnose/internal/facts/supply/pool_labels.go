package supply

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
)

// labelObstacles returns the label for which a NodePool cannot launch a node for a pod, or else the volume that its nodes cannot reach.
func labelObstacles(s *snapshot.Snapshot, pool *karpenter.NodePool, pod *corev1.Pod) []PoolObstacle {
	return labelConflicts(s, pool, offeredLabels(s, pool), pod)
}

// labelConflicts is [labelObstacles] for a node of the pool with some labels.
func labelConflicts(s *snapshot.Snapshot, pool *karpenter.NodePool, offered requirement.Set, pod *corev1.Pod) []PoolObstacle {
	terms := requiredTerms(pod)
	_, conflict := firstSatisfiableTerm(offered, terms, classOf(pool).IsWellKnownLabel)
	if conflict.Key != "" {
		obstacle := PoolObstacle{Kind: PoolLabel, Required: podfit.RequiredLabel{Requirement: conflict}, Offered: offeredLabel(pool, offered, conflict.Key)}
		if obstacle.Offered.Field == "" {
			obstacle.Similar = similarLabel(pool, conflict)
		}
		return []PoolObstacle{obstacle}
	}
	if len(terms) == 0 { // only matchFields, which name a node
		byName := corev1.NodeSelectorRequirement{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpExists}
		return []PoolObstacle{{Kind: PoolLabel, Required: podfit.RequiredLabel{Requirement: byName}}}
	}
	// A disk driver may set any label on a new node, but none has the name of an old one.
	mayBeSet := func(key string) bool { return key != corev1.LabelHostname }
	for _, volume := range boundVolumes(s, pod) {
		if _, conflict := firstSatisfiableTerm(offered, volumeTerms(volume), mayBeSet); conflict.Key != "" {
			return []PoolObstacle{{Kind: PoolVolume, Volume: volume.Name, Required: podfit.RequiredLabel{Requirement: conflict}, Offered: offeredLabel(pool, offered, conflict.Key)}}
		}
	}
	return nil
}

func classOf(pool *karpenter.NodePool) platform.NodeClass {
	return platform.NodeClass(pool.Spec.Template.Spec.NodeClassRef)
}

// offeredLabels returns the labels that a new node of a NodePool can have.
func offeredLabels(s *snapshot.Snapshot, pool *karpenter.NodePool) requirement.Set {
	template := &pool.Spec.Template
	offered := requirement.Set{}.AddLabels(template.Metadata.Labels).AddLabels(classOf(pool).FixedLabels(pool.Name))
	for _, own := range template.Spec.Requirements {
		offered.Add(own.Key, requirement.Of(own.NodeSelectorRequirement))
	}
	if os := operatingSystemOf(s, pool.Name); offered.Get(corev1.LabelOSStable).Allows(os) {
		offered.Add(corev1.LabelOSStable, requirement.In(os))
	}
	return offered
}

// Fields of a NodePool that decide the labels of its nodes.
const (
	RequirementsField = "spec.template.spec.requirements"
	LabelsField       = "spec.template.metadata.labels"
	nodeClassField    = "spec.template.spec.nodeClassRef"
	nameField         = "metadata.name"
)

// offeredLabel returns where a NodePool defines a label, and how.
func offeredLabel(pool *karpenter.NodePool, offered requirement.Set, key string) podfit.RequiredLabel {
	key = requirement.NormalizeLabel(key)
	values, isDefined := offered[key]
	if !isDefined {
		return podfit.RequiredLabel{}
	}
	label := podfit.RequiredLabel{Field: nodeClassField, Requirement: corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpIn, Values: values.Only()}}
	if _, isLabel := pool.Spec.Template.Metadata.Labels[key]; isLabel {
		label.Field = LabelsField
	} else if key == karpenter.NodePoolLabel {
		label.Field = nameField
	}
	for _, own := range pool.Spec.Template.Spec.Requirements {
		if requirement.NormalizeLabel(own.Key) == key {
			return podfit.RequiredLabel{Field: RequirementsField, Requirement: own.NodeSelectorRequirement}
		}
	}
	return label
}

// firstSatisfiableTerm returns the first of some alternative requirements that a node with the offered labels can meet. If there is none,
// conflict is the expression on which the first alternative fails. mayBeSet says which undefined labels the node can get.
func firstSatisfiableTerm(offered requirement.Set, terms [][]corev1.NodeSelectorRequirement, mayBeSet func(string) bool) (_ []corev1.NodeSelectorRequirement, conflict corev1.NodeSelectorRequirement) {
	for _, term := range terms {
		_, _, key := offered.Narrow(requirement.Set{}.AddAll(term), mayBeSet)
		if key == "" {
			return term, corev1.NodeSelectorRequirement{}
		}
		isConflict := func(expression corev1.NodeSelectorRequirement) bool {
			return requirement.NormalizeLabel(expression.Key) == key
		}
		if conflict.Key == "" {
			conflict = term[slices.IndexFunc(term, isConflict)]
		}
	}
	return nil, conflict
}

func volumeTerms(volume *corev1.PersistentVolume) (terms [][]corev1.NodeSelectorRequirement) {
	if affinity := volume.Spec.NodeAffinity; affinity != nil && affinity.Required != nil {
		for _, term := range affinity.Required.NodeSelectorTerms {
			terms = append(terms, term.MatchExpressions)
		}
	}
	return terms
}

// requiredTerms returns the alternatives of a pod's required node affinity, each with its nodeSelector.
func requiredTerms(pod *corev1.Pod) (terms [][]corev1.NodeSelectorRequirement) {
	var selector []corev1.NodeSelectorRequirement
	for _, key := range slices.Sorted(maps.Keys(pod.Spec.NodeSelector)) {
		value := pod.Spec.NodeSelector[key]
		selector = append(selector, corev1.NodeSelectorRequirement{Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{value}})
	}
	alternatives := nodeSelectorTerms(pod)
	if len(alternatives) == 0 {
		return append(terms, selector)
	}
	for _, term := range alternatives {
		// Karpenter launches no node for matchFields. In a DaemonSet's pod, they only name its present node.
		if len(term.MatchFields) == 0 || podfit.IsDaemon(pod) {
			terms = append(terms, slices.Concat(selector, term.MatchExpressions))
		}
	}
	return terms
}

type operatingSystemsKey struct{}

// operatingSystemOf goes by the nodes of a NodePool, because its NodeClass decides the operating system.
func operatingSystemOf(s *snapshot.Snapshot, pool string) string {
	if s == nil {
		return string(corev1.Linux)
	}
	byPool := s.Derived(operatingSystemsKey{}, func() map[string]string {
		systems := map[string]string{}
		nodes, _ := s.Nodes()
		for i := range nodes {
			systems[nodes[i].Labels[karpenter.NodePoolLabel]] = nodes[i].Labels[corev1.LabelOSStable]
		}
		return systems
	})
	return cmp.Or(byPool[pool], string(corev1.Linux))
}
