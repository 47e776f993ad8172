package scaledown

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// loosenSpread returns the fix that relaxes the topology spread constraint that keeps a pod on its node: a higher maxSkew for Karpenter, or
// nodeTaintsPolicy: Honor for Cluster Autoscaler.
func (f *Fixer) loosenSpread(b Block) []FixOption {
	pod := b.Pods[0]
	name := WorkloadName(b.Pods[0])
	if b.Group != nil { // Cluster Autoscaler manages the node
		if !b.Group.EmptiedNodeCounts || f.origin.Autoscaler().EmptiedNode() == autoscaler.Stays {
			return nil
		}
		return f.placementFix(pod, "nodeTaintsPolicy Honor", SpreadPatch(pod, b.Key, "nodeTaintsPolicy", corev1.NodeInclusionPolicyHonor), check.Remedy{
			Summary: "Set nodeTaintsPolicy: Honor in the topology spread constraint of " + name + ".", Effect: "the drained node no longer counts as a topology domain"})
	}
	i := slices.IndexFunc(pod.Spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool { return c.TopologyKey == b.Key })
	if i < 0 {
		return nil
	}
	skew := maxSkewToEmptyNode(b, name, pod.Spec.TopologySpreadConstraints[i].MaxSkew)
	skew = max(skew, int64(SpreadCountsOf(f.origin, pod, b.Key).Skew())) // below that, no pod can even move within the fullest domain
	action := fmt.Sprint("raise maxSkew to ", skew)
	return f.placementFix(pod, action, SpreadPatch(pod, b.Key, "maxSkew", skew), check.Remedy{Short: action,
		Summary: fmt.Sprintf("If availability allows, raise maxSkew of the topology spread over %s to %d.", check.Truncate(b.Key, 100), skew),
		Effect:  "ScheduleAnyway alone may not help: by default Karpenter treats it as required if a new node could satisfy it"})
}

// maxSkewToEmptyNode returns the maxSkew that lets all pods of the named workload leave the block's node: one more for each of them.
func maxSkewToEmptyNode(b Block, workloadName string, current int32) int64 {
	skew := int64(current)
	for _, other := range b.Node.Pods {
		if WorkloadName(other) == workloadName {
			skew++
		}
	}
	if b.Key != corev1.LabelHostname {
		skew++ // the domain that the pods leave counts too
	}
	return skew
}

// removeNodeSelector returns the fix that removes the blocking label b.Key from the pod's nodeSelector, or nil if the selector lacks it.
func (f *Fixer) removeNodeSelector(b Block) []FixOption {
	pod := b.Pods[0]
	value, selected := pod.Spec.NodeSelector[b.Key]
	if _, isCrowdedOut := f.CrowdedOut(b.Node, pod); !selected || isCrowdedOut {
		return nil
	}
	return f.placementFix(pod, "remove nodeSelector "+check.Truncate(b.Key, 100), change.Field(nil, "nodeSelector", b.Key), check.Remedy{
		Summary: fmt.Sprintf("If %s can run elsewhere, remove its nodeSelector %s=%s.", WorkloadName(pod), check.Truncate(b.Key, 100), check.Truncate(value, 60))})
}

// CrowdedOut returns the fit of a node's own NodePool, if only the DaemonSets keep a pod off its new nodes. The pod's selector is then not
// the cause.
func (f *Fixer) CrowdedOut(node *disruption.Node, pod *corev1.Pod) (_ supply.Fit, isCrowdedOut bool) {
	pool := f.poolOf(node)
	if pool == nil {
		return supply.Fit{}, false
	}
	fit := supply.FitOf(f.origin.Snap, pool, pod).Without(supply.PoolStatic, supply.PoolLimit, supply.PodIgnored)
	return fit, !fit.OK() && len(fit.Obstacles[0].Daemons) > 0
}

// placementFix returns a fix that loosens a scheduling constraint by applying a pod spec patch to the template of the pod's workload.
func (f *Fixer) placementFix(pod *corev1.Pod, action string, podSpecPatch any, r check.Remedy) []FixOption {
	if IsPlaceholder(pod) {
		return nil
	}
	r.Risk = report.Scheduling
	return []FixOption{{Remedy: f.origin.PatchTemplate(pod, podSpecPatch, r), Target: WorkloadName(pod), Action: action}}
}

// hasLongConsolidateAfterWait reports whether any node is still waiting for a consolidateAfter longer than passing.Timer, or for
// one that keeps restarting. The result is cached.
func (f *Fixer) hasLongConsolidateAfterWait() bool {
	if f.longWaitCache == nil {
		f.longWaitCache = new(slices.ContainsFunc(f.Cluster.Nodes, func(n *disruption.Node) bool {
			pool := f.poolOf(n)
			if pool == nil || n.NodeClaim == nil {
				return false
			}
			after := pool.Disruption().ConsolidateAfter.Duration
			if f.ChurnOn(n) != nil {
				return true
			}
			return after > passing.Timer && f.Known.Now.Sub(disruption.TimerOf(pool, n.NodeClaim, f.Known.Now).Start) < after
		}))
	}
	return *f.longWaitCache
}

// shortenConsolidateAfter returns the fix for a destination of the blocked node's pods whose timer keeps restarting. Any other timer ends by
// itself, so a shorter one saves nothing.
func (f *Fixer) shortenConsolidateAfter(b Block) []FixOption {
	destinations, _ := f.simulator().AfterTimers(b.Node)
	for _, destination := range destinations {
		if f.ChurnOn(destination) != nil {
			return f.shortenRestartingTimer(f.RestartBlock(destination))
		}
	}
	return nil
}
