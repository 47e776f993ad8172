package supply

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/requirement"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Choice is why a pod is meant for a NodePool.
type Choice struct {
	// Label is a label of the pool's template, or its name, that the pod selects, as KEY=VALUE.
	Label string
	// Device is one that the pod requests, and that the pool's nodes are known to have.
	Device corev1.ResourceName
	// IsAskedFor is set if the pod's selector or device leaves only the chosen pools. A pod that merely fits has not asked for a pool.
	IsAskedFor bool
	// SingledOut is set if, besides, the pod needs a toleration for this pool's taints whichever of them it is meant for.
	SingledOut bool
	// IsGuessed is set if only a label that resembles the pod's selector tells the pool from others.
	IsGuessed bool
}

// PoolsFor chooses the NodePools that a pod is meant for, the likeliest first. To learn whether any pool can launch a node, ask [FitOf]
// about each, because a pod may also run in a pool that it is not meant for.
func PoolsFor(s *snapshot.Snapshot, pools map[string]*karpenter.NodePool, pod *corev1.Pod) []Fit {
	fits := choose(s, fitsOf(s, pools, pod), pod)
	sortByCloseness(fits)
	return fits
}

func fitsOf(s *snapshot.Snapshot, pools map[string]*karpenter.NodePool, pod *corev1.Pod) (fits []Fit) {
	for _, pool := range pools {
		fits = append(fits, FitOf(s, pool, pod))
	}
	slices.SortFunc(fits, func(left, right Fit) int { return strings.Compare(left.Pool.Name, right.Pool.Name) })
	return fits
}

// choose narrows the pools by their labels and devices, by a label that the pod may have meant, and then by their taints. Size does not count.
func choose(s *snapshot.Snapshot, all []Fit, pod *corev1.Pod) []Fit {
	fits := slices.Clone(all)
	for i := range fits {
		fits[i].Choice = Choice{Label: selectedLabelOf(fits[i].Pool, pod), Device: knownDeviceOf(s, fits[i].Pool, pod)}
	}
	hasLabel := func(fit Fit) bool { return fit.Choice.Label != "" }
	hasDevice := func(fit Fit) bool { return fit.Choice.Device != "" }
	fits = narrow(fits, Fit.Suits, hasLabel, hasDevice)
	// A selector such as an architecture does not ask for an expensive device.
	excludesOthers := len(fits) < len(all) && !selectsOnlyDefaults(pod)
	for i, fit := range fits {
		isWorthIt := needsGPU(podfit.Requests(pod)) || !allowsOnlyGPUs(fit.Pool)
		fits[i].Choice.IsAskedFor = fit.Suits() && (hasLabel(fit) || hasDevice(fit) || (excludesOthers && isWorthIt))
	}
	isTolerated := func(fit Fit) bool { return !fit.Has(PoolTaint) }
	namesTaint := func(fit Fit) bool { return namesTaintOf(fit.Pool, pod) }
	byTaints := narrow(fits, isTolerated, namesTaint)
	fits = narrow(fits, Fit.hasSimilarLabel, isTolerated, namesTaint)
	isGuessed := !slices.EqualFunc(fits, byTaints, func(left, right Fit) bool { return left.Pool == right.Pool })
	for i, fit := range fits {
		fits[i].Choice.IsGuessed = isGuessed
		fits[i].Choice.SingledOut = fit.Choice.IsAskedFor && !slices.ContainsFunc(fits, fit.hasTaintBeyond)
	}
	return fits
}

func (f Fit) hasSimilarLabel() bool {
	return slices.ContainsFunc(f.Obstacles, func(obstacle PoolObstacle) bool { return obstacle.Similar.HasValue })
}

// Untolerated returns the pool's taints that the pod does not tolerate.
func (f Fit) Untolerated() (taints []corev1.Taint) {
	for _, obstacle := range f.Obstacles {
		taints = append(taints, obstacle.Taints...)
	}
	return taints
}

// hasTaintBeyond reports whether the pod needs a toleration for this pool that it does not need for another.
func (f Fit) hasTaintBeyond(other Fit) bool {
	return slices.ContainsFunc(f.Untolerated(), func(taint corev1.Taint) bool {
		return !slices.ContainsFunc(other.Untolerated(), func(shared corev1.Taint) bool { return shared.MatchTaint(&taint) && shared.Value == taint.Value })
	})
}

// narrow keeps the fits that pass each step, and skips a step that would leave none.
func narrow(fits []Fit, steps ...func(Fit) bool) []Fit {
	for _, keep := range steps {
		if left := slices.DeleteFunc(slices.Clone(fits), func(fit Fit) bool { return !keep(fit) }); len(left) > 0 {
			fits = left
		}
	}
	return fits
}

// sortByCloseness starts with the pool that has the fewest obstacles. Among equals, one that launches for no pod comes last, and the
// number of taints and the weight decide the rest.
func sortByCloseness(fits []Fit) {
	slices.SortStableFunc(fits, func(left, right Fit) int {
		return cmp.Or(
			cmp.Compare(left.distance(), right.distance()),
			cmp.Compare(len(OwnObstacles(left.Pool)), len(OwnObstacles(right.Pool))),
			cmp.Compare(len(left.Untolerated()), len(right.Untolerated())),
			cmp.Compare(ptr.Deref(right.Pool.Spec.Weight, 0), ptr.Deref(left.Pool.Spec.Weight, 0)),
		)
	})
}

// distance counts the obstacles. Karpenter's message counts only alone, because it usually repeats another.
func (f Fit) distance() int {
	return max(len(f.Without(PoolRejects).Obstacles), min(len(f.Obstacles), 1))
}

func selectedLabelOf(pool *karpenter.NodePool, pod *corev1.Pod) string {
	for _, expression := range slices.Concat(requiredTerms(pod)...) {
		value, isOwn := pool.Spec.Template.Metadata.Labels[expression.Key]
		if expression.Key == karpenter.NodePoolLabel {
			value = pool.Name
			isOwn = true
		}
		if wanted := requirement.Of(expression); isOwn && wanted.Allows(value) && !wanted.AllowsAbsence() {
			return expression.Key + "=" + value
		}
	}
	return ""
}

// knownDeviceOf goes by a pool's requirements, its taints and its nodes.
func knownDeviceOf(s *snapshot.Snapshot, pool *karpenter.NodePool, pod *corev1.Pod) corev1.ResourceName {
	requests := podfit.Requests(pod)
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		if !podfit.IsExtendedResource(name) || amountOf(requests, name) == 0 {
			continue
		}
		if showsDevice(s, pool, name) || (slices.Contains(gpus, name) && allowsOnlyGPUs(pool)) {
			return name
		}
	}
	return ""
}

// showsDevice reports whether a taint or a requirement of a pool names a device or its manufacturer, or one of its nodes has it.
func showsDevice(s *snapshot.Snapshot, pool *karpenter.NodePool, name corev1.ResourceName) bool {
	isNamedAfter := func(taint corev1.Taint) bool { return taint.Key == string(name) }
	namesMaker := func(r karpenter.Requirement) bool {
		return slices.Contains(gpuMakerLabels, r.Key) && r.Operator == corev1.NodeSelectorOpIn && slices.Contains(r.Values, gpuMakers[name])
	}
	hasDevice := func(model podfit.Host) bool { return amountOf(model.Node.Status.Capacity, name) > 0 }
	spec := &pool.Spec.Template.Spec
	isInSpec := slices.ContainsFunc(spec.Taints, isNamedAfter) || slices.ContainsFunc(spec.Requirements, namesMaker)
	return isInSpec || (s != nil && slices.ContainsFunc(emptyNodesOf(s, pool.Name), hasDevice))
}

// selectsOnlyDefaults reports whether a pod needs no GPU, and requires no label beyond those that charts set to exclude unusual nodes.
func selectsOnlyDefaults(pod *corev1.Pod) bool {
	isSpecific := func(expression corev1.NodeSelectorRequirement) bool {
		wanted := requirement.Of(expression)
		key := requirement.NormalizeLabel(expression.Key)
		isDefault := (key == corev1.LabelOSStable && wanted.Allows(string(corev1.Linux))) || (key == corev1.LabelArchStable && wanted.Allows("amd64"))
		return !isDefault && !wanted.AllowsAbsence()
	}
	return !needsGPU(podfit.Requests(pod)) && !slices.ContainsFunc(slices.Concat(requiredTerms(pod)...), isSpecific)
}

// namesTaintOf reports whether a pod has a toleration for a taint of the pool. One that tolerates everything asks for no pool. One whose
// value is wrong does, if the pod tolerates no pool.
func namesTaintOf(pool *karpenter.NodePool, pod *corev1.Pod) bool {
	return slices.ContainsFunc(pool.Spec.Template.Spec.Taints, func(taint corev1.Taint) bool {
		return slices.ContainsFunc(pod.Spec.Tolerations, func(toleration corev1.Toleration) bool { return toleration.Key == taint.Key })
	})
}
