package scaledown

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// ReasonPodsPending marks a NodePool limit that keeps pods Pending.
const ReasonPodsPending report.Reason = "PodsPending"

// LimitHold is a set of pods that stay Pending, because the rest of a NodePool's limits cannot hold a node for them.
type LimitHold struct {
	Pool *karpenter.NodePool
	Pods []*corev1.Pod
	// Nodes is how many nodes of the pool's present sizes they need, and Limits are the raised values that allow those.
	Nodes  int
	Limits corev1.ResourceList

	// doubt says why one of the pods may stay Pending under those limits too.
	doubt string
}

// LimitHoldOf returns the pods that a NodePool's limits keep Pending, or nil. A pod counts only if it would fit an empty node like one
// that the pool has.
func LimitHoldOf(s *snapshot.Snapshot, pool *karpenter.NodePool, at time.Time) *LimitHold {
	if len(pool.Spec.Limits) == 0 {
		return nil
	}
	hold := &LimitHold{Pool: pool}
	lacksClaims := areClaimsUnread(s)
	for _, pod := range supply.PodsWaitingFor(s, pool.Name, at) {
		wait := supply.WaitOf(s, pod, at)
		fit, _ := wait.FitOf(pool.Name)
		// The events of other pods may not have been read, so the NodeClaims decide whether a node is on its way.
		mayGetNode := lacksClaims && wait.Event == nil && passing.Within(passing.Join, pod.CreationTimestamp.Time, at)
		if mayGetNode || fit.OK() || fit.Obstacles[0].Kind != supply.PoolLimit {
			continue
		}
		if len(supply.SmallestModelsFor(s, pool.Name, pod)) == 0 {
			continue
		}
		hold.Pods = append(hold.Pods, pod)
		hold.doubt = cmp.Or(hold.doubt, fit.Doubt)
	}
	added := nodesFor(s, pool.Name, hold.Pods)
	hold.Nodes = len(added)
	hold.Limits = exceededLimits(pool, totalCapacity(added...))
	if len(hold.Pods) == 0 || len(hold.Limits) == 0 {
		return nil
	}
	return hold
}

// nodesFor returns new nodes of a pool that hold the pods, each of which fits one. Karpenter adds pods to a node while any type can hold
// them, so of the types with as many CPUs, each node has the one that takes the most pods.
func nodesFor(s *snapshot.Snapshot, pool string, pods []*corev1.Pod) (nodes []*corev1.Node) {
	for len(pods) > 0 {
		var best *corev1.Node
		most := 0
		for _, model := range supply.SmallestModelsFor(s, pool, pods[0]) {
			held := 0
			for ; held < len(pods) && len(model.CheckAlone(pods[held]).Misfits) == 0; held++ {
				model.Add(pods[held])
			}
			if held > most {
				best = model.Node
				most = held
			}
		}
		nodes = append(nodes, best)
		pods = pods[most:]
	}
	return nodes
}

// areClaimsUnread reads the list of NodeClaims once, and not for each NodePool.
func areClaimsUnread(s *snapshot.Snapshot) bool {
	type key struct{}
	return s.Derived(key{}, func() bool {
		_, err := s.CustomList("nodeclaims.karpenter.sh")
		return err != nil
	})
}

type limitHoldsKey struct{ at time.Time }

// LimitHoldOn returns the hold that a pod is part of, or nil.
func LimitHoldOn(s *snapshot.Snapshot, pod *corev1.Pod, at time.Time) *LimitHold {
	byPod := s.Derived(limitHoldsKey{at}, func() map[string]*LimitHold {
		holds := map[string]*LimitHold{}
		pools, _ := DecodeCustomList(s, "nodepools.karpenter.sh", karpenter.DecodeNodePools) // without them, Karpenter's event is quoted
		for i := range slices.Backward(pools) {
			if hold := LimitHoldOf(s, &pools[i], at); hold != nil {
				for _, held := range hold.Pods {
					holds[PodName(held)] = hold
				}
			}
		}
		return holds
	})
	return byPod[PodName(pod)]
}

func totalCapacity(nodes ...*corev1.Node) corev1.ResourceList {
	total := corev1.ResourceList{}
	for _, node := range nodes {
		for name, amount := range supply.CapacityOf(node) {
			sum := total[name]
			sum.Add(amount)
			total[name] = sum
		}
	}
	return total
}

// exceededLimits returns the pool's usage with more capacity, for each limit that it would exceed. Memory is rounded up to whole Gi.
func exceededLimits(pool *karpenter.NodePool, more corev1.ResourceList) corev1.ResourceList {
	const gibibyte = 1 << 30
	exceeded := corev1.ResourceList{}
	for name, limit := range pool.Spec.Limits {
		used, known := supply.UsedByPool(pool, name)
		used.Add(more[name])
		if !known || used.Cmp(limit) <= 0 {
			continue
		}
		if name == corev1.ResourceMemory {
			used = *resource.NewQuantity((used.Value()+gibibyte-1)/gibibyte*gibibyte, resource.BinarySI)
		}
		exceeded[name] = used
	}
	return exceeded
}

// Resources returns the names of the limits that are too low.
func (h *LimitHold) Resources() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(h.Limits)) {
		names = append(names, string(name))
	}
	return names
}

// Usage describes how much of those limits is used, and quotes the fields.
func (h *LimitHold) Usage() (text string, because []report.Evidence) {
	var parts []string
	source := "api:nodepools.karpenter.sh/" + h.Pool.Name
	for _, name := range h.Resources() {
		used, _ := supply.UsedByPool(h.Pool, corev1.ResourceName(name))
		limit := h.Pool.Spec.Limits[corev1.ResourceName(name)]
		parts = append(parts, fmt.Sprintf("%s of limits.%s: %s", FormatMilliRounded(corev1.ResourceName(name), used.MilliValue()), name, &limit))
		because = append(because, report.Evidence{Source: source, Field: "status.resources." + name, Value: used.String(), Means: "total capacity of the NodePool's nodes"},
			report.Evidence{Source: source, Field: "spec.limits." + name, Value: limit.String(), Means: "Karpenter launches no node that would exceed this limit"})
	}
	return "NodePool " + h.Pool.Name + " uses " + check.Join(parts), because
}

// Fix returns the fix that raises the limits enough for all of the pods. It has no command for a pool that is turned off.
func (h *LimitHold) Fix() check.Remedy {
	if supply.HasZeroLimit(h.Pool, slices.Collect(maps.Keys(h.Limits))) {
		return TurnedOffPoolFix(h.Pool.Name)
	}
	remedy := check.Remedy{
		Summary:  fmt.Sprintf("Unless the cap is intended, raise spec.limits of %s to allow %s for %s.", h.Pool.Name, check.Plural(h.Nodes, "more node"), check.Plural(len(h.Pods), "Pending pod")),
		Short:    "raise the NodePool limits",
		Steps:    patchPoolSpec(h.Pool.Name, h.Limits, "limits"),
		Cautions: ImpliedWarning(report.CautionSideEffect, fmt.Sprintf("NodePool %s can then grow to the new limit.", h.Pool.Name)),
	}
	if h.doubt != "" {
		remedy.Cautions = report.Warn(report.CautionPrecondition, "That may not be enough: "+h.doubt+".").And(remedy.Cautions)
	}
	return remedy
}

// TurnedOffPoolFix is the advice for a NodePool with a limit of 0. It has no command, because such a limit is usually intended.
func TurnedOffPoolFix(pool string) check.Remedy {
	return check.Remedy{
		Summary: fmt.Sprintf("A limit of 0 turns NodePool %s off. Move the pods to another pool, or raise spec.limits if that is not intended.", pool),
		Short:   "use another NodePool",
	}
}
