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
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/internal/podfit"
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
}

// LimitHoldOf returns the pods that a NodePool's limits keep Pending, or nil. A pod counts only if it would fit an empty node like one
// that the pool has.
func LimitHoldOf(s *snapshot.Snapshot, pool *karpenter.NodePool, at time.Time) *LimitHold {
	if len(pool.Spec.Limits) == 0 {
		return nil
	}
	refused := refusedPods(s, at)
	if len(refused) == 0 {
		return nil
	}
	hold := &LimitHold{Pool: pool}
	models := emptyNodesOf(s, pool.Name)
	var added []*corev1.Node
	var newest podfit.Host
	for _, pending := range refused {
		fits := func(host podfit.Host) bool { return len(host.CheckAlone(pending.pod).Misfits) == 0 }
		i := slices.IndexFunc(models, fits)
		if i < 0 || !pending.isHeldBy(pool, models[i].Node) {
			continue
		}
		if len(added) == 0 || !fits(newest) {
			newest = models[i].Emptied()
			added = append(added, newest.Node)
		}
		newest.Add(pending.pod)
		hold.Pods = append(hold.Pods, pending.pod)
	}
	hold.Nodes = len(added)
	hold.Limits = exceededLimits(pool, totalCapacity(added...))
	if len(hold.Pods) == 0 {
		return nil
	}
	return hold
}

type limitHoldsKey struct{ at time.Time }

// LimitHoldOn returns the hold that a pod is part of, or nil.
func LimitHoldOn(s *snapshot.Snapshot, pod *corev1.Pod, at time.Time) *LimitHold {
	byPod := s.Derived(limitHoldsKey{at}, func() any {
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
	}).(map[string]*LimitHold)
	return byPod[PodName(pod)]
}

// refusedPod is an unschedulable pod for which no node is on its way. message is Karpenter's reason, if it gave one.
type refusedPod struct {
	pod     *corev1.Pod
	message string
}

func refusedPods(s *snapshot.Snapshot, at time.Time) (refused []refusedPod) {
	lastEvents := map[string]*corev1.Event{}
	for _, event := range s.EventsFor("FailedScheduling", "Nominated") {
		key := event.InvolvedObject.Namespace + "/" + event.InvolvedObject.Name
		byKarpenter := event.Reason == "Nominated" || cmp.Or(event.Source.Component, event.ReportingController) == "karpenter"
		if last := lastEvents[key]; byKarpenter && (last == nil || facts.LastSeen(*event).After(facts.LastSeen(*last))) {
			lastEvents[key] = event
		}
	}
	pods, _ := s.Pods()
	for i := range pods {
		pod := &pods[i]
		if !waitsForNewNode(pod) {
			continue
		}
		switch event := lastEvents[pod.Namespace+"/"+pod.Name]; {
		case event != nil && event.Reason != "Nominated":
			refused = append(refused, refusedPod{pod, event.Message})
		case event == nil && !passing.Within(passing.Join, pod.CreationTimestamp.Time, at):
			refused = append(refused, refusedPod{pod: pod})
		}
	}
	return refused
}

func waitsForNewNode(pod *corev1.Pod) bool {
	if pod.Spec.NodeName != "" || pod.DeletionTimestamp != nil || pod.Status.NominatedNodeName != "" || podfit.IsDaemon(pod) {
		return false
	}
	return slices.ContainsFunc(pod.Status.Conditions, func(condition corev1.PodCondition) bool {
		return condition.Type == corev1.PodScheduled && condition.Reason == corev1.PodReasonUnschedulable
	})
}

// limitMessage matches what Karpenter reports at a limit. It drops the instance types that exceed the rest of a limit first, and may then
// find the others too small (Karpenter 1.14, pkg/controllers/provisioning/scheduling/scheduler.go).
var limitMessage = lazyregexp.New(`exceed limits|limits have been exhausted|enough resources|required resources`)

// isHeldBy reports whether the pool's limits exclude a node for the pod. A smaller node than model might exist, so either the requests
// alone have to exceed a limit, or Karpenter has to confirm it.
func (r refusedPod) isHeldBy(pool *karpenter.NodePool, model *corev1.Node) bool {
	needed := totalCapacity(model)
	if !limitMessage().MatchString(r.message) {
		needed = podfit.Requests(r.pod)
		needed[nodesResource] = *resource.NewQuantity(1, resource.DecimalSI)
	}
	return len(exceededLimits(pool, needed)) > 0
}

const nodesResource corev1.ResourceName = "nodes"

// emptyNodesOf returns an emptied node of the pool for each instance type, capacity type and zone, the smallest first.
func emptyNodesOf(s *snapshot.Snapshot, pool string) (models []podfit.Host) {
	seen := map[string]bool{}
	for _, host := range facts.SchedulerView(s).Hosts {
		node := host.Node
		if node.Labels[karpenter.NodePoolLabel] != pool || node.Spec.Unschedulable || node.Status.Capacity.Cpu().IsZero() {
			continue
		}
		kind := fmt.Sprintln(node.Labels[corev1.LabelInstanceTypeStable], node.Labels[karpenter.CapacityTypeLabel], node.Labels[corev1.LabelTopologyZone], len(node.Spec.Taints))
		if !seen[kind] {
			seen[kind] = true
			models = append(models, host.Emptied())
		}
	}
	slices.SortStableFunc(models, func(left, right podfit.Host) int {
		return left.Node.Status.Capacity.Cpu().Cmp(*right.Node.Status.Capacity.Cpu())
	})
	return models
}

func totalCapacity(nodes ...*corev1.Node) corev1.ResourceList {
	total := corev1.ResourceList{nodesResource: *resource.NewQuantity(int64(len(nodes)), resource.DecimalSI)}
	for _, node := range nodes {
		for name, amount := range node.Status.Capacity {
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
		used, known := UsedByPool(pool, name)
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

// UsedByPool returns how much of a resource the NodePool uses according to its status, and whether the status has that value.
func UsedByPool(pool *karpenter.NodePool, name corev1.ResourceName) (resource.Quantity, bool) {
	if used, ok := pool.Status.Resources[name]; ok {
		return used.DeepCopy(), true
	}
	if name == nodesResource && pool.Status.Nodes != nil {
		return *resource.NewQuantity(*pool.Status.Nodes, resource.DecimalSI), true
	}
	return resource.Quantity{}, false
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
		used, _ := UsedByPool(h.Pool, corev1.ResourceName(name))
		limit := h.Pool.Spec.Limits[corev1.ResourceName(name)]
		parts = append(parts, fmt.Sprintf("%s of limits.%s: %s", FormatMilliRounded(corev1.ResourceName(name), used.MilliValue()), name, &limit))
		because = append(because, report.Evidence{Source: source, Field: "status.resources." + name, Value: used.String(), Means: "total capacity of the NodePool's nodes"},
			report.Evidence{Source: source, Field: "spec.limits." + name, Value: limit.String(), Means: "Karpenter launches no node that would exceed this limit"})
	}
	return "NodePool " + h.Pool.Name + " uses " + check.Join(parts), because
}

// Fix returns the fix that raises the limits enough for all of the pods.
func (h *LimitHold) Fix() check.Remedy {
	return check.Remedy{
		Summary:  fmt.Sprintf("Unless the cap is intended, raise spec.limits to allow %s for %s.", check.Plural(h.Nodes, "more node"), check.Plural(len(h.Pods), "Pending pod")),
		Short:    "raise the NodePool limits",
		Steps:    patchPoolSpec(h.Pool.Name, h.Limits, "limits"),
		Cautions: ImpliedWarning(report.CautionSideEffect, fmt.Sprintf("NodePool %s can then grow to the new limit.", h.Pool.Name)),
	}
}
