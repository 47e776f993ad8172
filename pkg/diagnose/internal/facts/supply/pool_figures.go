package supply

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
)

// This file compares the figures in Karpenter's error with a NodePool and its NodeClaims.

var (
	// resourcesInError captures the requests of the pod and the DaemonSets. If those vary with the instance type, it captures the least.
	resourcesInError = lazyregexp.New(`resources[= ](?:min=)?(\{[^}]{1,1000}\})`)
	// requirementInError captures a list of values. Karpenter cuts one of more than five.
	requirementInError = lazyregexp.New(`(?:requirements[= ]|, )([\w./-]{1,317}) In \[([^\]]{1,1000})\]`)
	// conflictInError captures the values that the pod or its volume needs, and that a new node cannot have.
	conflictInError = lazyregexp.New(`key ([\w./-]{1,317}), \S+ In \[([^\]]{1,1000})\] not in `)
	cutValues       = lazyregexp.New(` and \d+ others$`)
)

// Shortage is a resource of which Karpenter needs more than any known node of a NodePool has.
type Shortage struct {
	Kind ShortageKind
	// Needed has the requests of the pod and the DaemonSets, and Largest the most that is allocatable on one node. It is nil
	// for a pool without nodes, where only the resources together are known to be too much.
	Needed, Largest corev1.ResourceList
	// Unseen is how much of a disk the pool's Nodes have, if they hold the pod although Karpenter counts less.
	Unseen corev1.ResourceList
}

// ShortageKind says what sets the amount of a resource on a new node.
type ShortageKind int

// The kinds of a [Shortage].
const (
	OfInstanceType ShortageKind = iota
	OfNodeClassDisk
	// OfDevicePlugin is for a resource that only software on the node adds, and that Karpenter therefore does not expect.
	OfDevicePlugin
)

// instanceDevices are the extended resources that providers derive from an instance type (aws/karpenter-provider-aws, pkg/apis/v1/labels.go).
var instanceDevices = append([]corev1.ResourceName{"aws.amazon.com/neuron", "aws.amazon.com/neuroncore", "habana.ai/gaudi"}, gpus...)

// shortageIn returns the resources that a size error is about, or none if the pool's NodeClaims and nodes do not show that.
func (l *launches) shortageIn(message string, pool *karpenter.NodePool) ([]corev1.ResourceName, *Shortage) {
	if strings.Contains(message, "which met the scheduling requirements and had enough") || strings.Contains(message, "which had enough resources") {
		return nil, nil // an instance type is large enough, and lacks something else
	}
	var needed corev1.ResourceList
	if match := resourcesInError().FindStringSubmatch(message); match == nil || json.Unmarshal([]byte(match[1]), &needed) != nil {
		return nil, nil
	}
	sizes := l.sizesOf(pool)
	shortage := &Shortage{Needed: needed, Largest: sizes.largest}
	var lacking, unexpected []corev1.ResourceName
	for _, name := range slices.Sorted(maps.Keys(needed)) {
		_, isKnown := sizes.largest[name]
		isAdded := podfit.IsExtendedResource(name) || strings.HasPrefix(string(name), corev1.ResourceHugePagesPrefix)
		isOfInstance := slices.Contains(instanceDevices, name)
		switch {
		case amountOf(needed, name) <= amountOf(sizes.largest, name), strings.HasPrefix(string(name), "vpc.amazonaws.com/"):
			continue
		case isAdded && !isOfInstance && !isKnown:
			unexpected = append(unexpected, name)
		case isKnown || (isOfInstance && sizes.hasNodes):
			lacking = append(lacking, name)
		}
	}
	switch {
	case len(unexpected) > 0:
		shortage.Kind = OfDevicePlugin
		return unexpected, shortage
	case sizes.lacksDiskFor(needed):
		shortage.Kind = OfNodeClassDisk
		for _, model := range emptyNodesOf(l.snap, pool.Name) {
			if allocatable := model.Node.Status.Allocatable; allocatable.StorageEphemeral().Cmp(*needed.StorageEphemeral()) >= 0 {
				shortage.Unseen = allocatable
			}
		}
		return []corev1.ResourceName{corev1.ResourceEphemeralStorage}, shortage
	case len(lacking) > 0:
		return lacking, shortage
	case !sizes.hasNodes && needsOnlyCPUAndMemory(needed):
		return []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory}, &Shortage{Needed: needed}
	}
	return nil, nil
}

func needsOnlyCPUAndMemory(needed corev1.ResourceList) bool {
	others := maps.Clone(needed)
	delete(others, corev1.ResourcePods)
	return slices.Equal(slices.Sorted(maps.Keys(others)), []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory})
}

// poolSizes is what Karpenter counts on the nodes of a NodePool. A Node can have more, if its user data or a plugin adds it.
type poolSizes struct {
	largest  corev1.ResourceList
	hasNodes bool
	// diskVaries is set if the disk depends on the instance type, as it does with local disks.
	diskVaries bool
}

// sizesOf goes by the pool's NodeClaims, or by its Nodes if those were not read. Other pools of its node class show the disk too.
func (l *launches) sizesOf(pool *karpenter.NodePool) poolSizes {
	type key struct{ pool string }
	return l.snap.Derived(key{pool.Name}, func() poolSizes {
		sizes := poolSizes{largest: corev1.ResourceList{}}
		disks := map[int64]bool{}
		count := func(allocatable corev1.ResourceList, isOfPool bool) {
			sizes.hasNodes = sizes.hasNodes || (isOfPool && len(allocatable) > 0)
			for name, amount := range allocatable {
				if (isOfPool || name == corev1.ResourceEphemeralStorage) && amount.Cmp(sizes.largest[name]) > 0 {
					sizes.largest[name] = amount
				}
			}
			if disk := allocatable.StorageEphemeral(); !disk.IsZero() {
				disks[disk.Value()>>30] = true
			}
		}
		class := pool.Spec.Template.Spec.NodeClassRef
		for _, claim := range l.claims {
			if claim.Spec.NodeClassRef == class && !claim.IsTrue(karpenter.ConditionDrifted) {
				count(claim.Status.Allocatable, isOfPool(claim, pool))
			}
		}
		for _, model := range emptyNodesOf(l.snap, pool.Name) {
			if l.claims == nil {
				count(model.Node.Status.Allocatable, true)
			}
		}
		sizes.diskVaries = len(disks) > 1
		return sizes
	})
}

// lacksDiskFor reports whether the node class gives every node the same disk, and that is too small.
func (s poolSizes) lacksDiskFor(requests corev1.ResourceList) bool {
	disk := s.largest.StorageEphemeral()
	return !disk.IsZero() && !s.diskVaries && requests.StorageEphemeral().Cmp(*disk) > 0
}

// diskDoubt says that a pod needs a larger disk than the pool's nodes have.
func (p pendingPod) diskDoubt(pool *karpenter.NodePool) string {
	if sizes := p.sizesOf(pool); sizes.lacksDiskFor(podfit.Requests(p.pod)) {
		return "the pool's nodes have only " + sizes.largest.StorageEphemeral().String() + " of ephemeral-storage"
	}
	return ""
}

// Narrowed is a requirement in Karpenter's error that allows less than the NodePool does.
type Narrowed struct {
	podfit.RequiredLabel
	By NarrowedBy
	// HasNode is set if a node of the pool's node class has one of the values.
	HasNode bool
}

// NarrowedBy is the part of a pod from which Karpenter derives a requirement.
type NarrowedBy string

// The sources of a [Narrowed], in words that follow "the pod's".
const (
	BySelector NarrowedBy = "selector"
	BySpread   NarrowedBy = "topology spread"
	ByVolume   NarrowedBy = "volume"
	ByAffinity NarrowedBy = "affinity"
)

// narrowedIn returns what an error requires beyond the pool's own requirements.
func (p pendingPod) narrowedIn(message string, pool *karpenter.NodePool) (all []Narrowed) {
	offered := offeredLabels(p.snap, pool)
	for _, match := range requirementInError().FindAllStringSubmatch(message, -1) {
		label := labelIn(match)
		key := label.Requirement.Key
		own := offered.Get(key).Only()
		isOwn := len(own) > 0 && len(own) <= len(label.Requirement.Values)
		if by := p.sourceOf(key); by != "" && !isOwn && !cutValues().MatchString(match[2]) {
			all = append(all, Narrowed{RequiredLabel: label, By: by, HasNode: p.classHasNodeWith(pool, label)})
		}
	}
	return all
}

func labelIn(match []string) podfit.RequiredLabel {
	values := strings.Fields(cutValues().ReplaceAllString(match[2], ""))
	return podfit.RequiredLabel{Requirement: corev1.NodeSelectorRequirement{Key: requirement.NormalizeLabel(match[1]), Operator: corev1.NodeSelectorOpIn, Values: values}}
}

// sourceOf returns the part of the pod that can restrict a label, or "".
func (p pendingPod) sourceOf(key string) NarrowedBy {
	isKey := func(other string) bool { return requirement.NormalizeLabel(other) == key }
	selects := func(expression corev1.NodeSelectorRequirement) bool { return isKey(expression.Key) }
	spreads := func(spread corev1.TopologySpreadConstraint) bool { return isKey(spread.TopologyKey) }
	joins := func(term podfit.Term) bool { return isKey(term.TopologyKey) }
	switch {
	case slices.ContainsFunc(p.pod.Spec.TopologySpreadConstraints, spreads):
		return BySpread
	case slices.ContainsFunc(slices.Concat(requiredTerms(p.pod)...), selects):
		return BySelector
	case key == corev1.LabelTopologyZone && len(podfit.ClaimNames(p.pod)) > 0:
		return ByVolume
	case slices.ContainsFunc(slices.Concat(podfit.AffinityTerms(p.pod), podfit.AntiAffinityTerms(p.pod)), joins):
		return ByAffinity
	}
	return ""
}

func (l *launches) classHasNodeWith(pool *karpenter.NodePool, label podfit.RequiredLabel) bool {
	for _, claim := range l.claims {
		hasValue := slices.Contains(label.Requirement.Values, claim.Labels[label.Requirement.Key])
		if hasValue && claim.Spec.NodeClassRef == pool.Spec.Template.Spec.NodeClassRef && !claim.IsTrue(karpenter.ConditionDrifted) {
			return true
		}
	}
	return false
}

// volumeObstacleIn turns an error about a volume's topology into a PoolVolume. It is the only source for a PVC that is not bound, because
// StorageClasses are not read. Older versions of Karpenter word it as a requirement of the pod. There is no obstacle if the pool has allowed
// the value since.
func (p pendingPod) volumeObstacleIn(obstacle PoolObstacle, pool *karpenter.NodePool) (_ []PoolObstacle, isAboutVolume bool) {
	match := conflictInError().FindStringSubmatch(obstacle.Message)
	if match == nil {
		return nil, false
	}
	required := labelIn(match)
	key := required.Requirement.Key
	source := p.sourceOf(key)
	if source != ByVolume && !strings.Contains(obstacle.Message, "incompatible volume requirements") {
		return nil, false
	}
	offered := offeredLabels(p.snap, pool)
	if slices.ContainsFunc(required.Requirement.Values, offered.Get(key).Allows) {
		return nil, source != BySelector // the pod's own selector may be what conflicts
	}
	obstacle.Kind = PoolVolume
	obstacle.Required = required
	obstacle.Offered = offeredLabel(pool, offered, key)
	for _, name := range podfit.ClaimNames(p.pod) {
		if claim, _ := facts.SchedulerView(p.snap).Storage.Claim(p.pod.Namespace, name); claim != nil && claim.Spec.VolumeName == "" {
			obstacle.Unbound = append(obstacle.Unbound, claim)
		}
	}
	return []PoolObstacle{obstacle}, true
}
