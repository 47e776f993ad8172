package sizes

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// takeRoom reports whether the larger pods of a workload can start beside those of the raises before it, and then gives them their places.
// oldPodsGoFirst is set if its fix has changed the strategy.
func (c *checks) takeRoom(w *Workload, oldPodsGoFirst bool) bool {
	node, next := c.nextReplica(w)
	question := rollout.Rollout{
		Strategy: rollout.StrategyOf(w.Stored), Old: w.Pods, New: next, NewRevision: true,
		Pinned: podfit.IsDaemon(next), Growth: supply.GrowthFor(facts.NewPodWithoutCgroups(&facts.Node{Snap: c.snap, Object: node}, next)),
	}
	if !question.Pinned && question.Growth.TakesAny(next) {
		return true
	}
	if c.nodes == nil {
		c.nodes = facts.SchedulerView(c.snap)
	}
	question.Cluster = c.nodes
	question.Strategy.Surges = question.Strategy.Surges && !oldPodsGoFirst
	if rollout.FirstKnown(question.Check().Room) != nil {
		return false
	}
	if w.Kind != workload.CronJob.Kind { // its runs end
		c.nodes = question.After()
	}
	return true
}

// nextReplica returns a pod with the new requests, and the node of the pod that it replaces. The node is nil if the workload has no such pod.
func (c *checks) nextReplica(w *Workload) (*corev1.Node, *corev1.Pod) {
	resized := c.sizer.ResizedPod(w)
	i := slices.IndexFunc(w.Pods, func(pod *corev1.Pod) bool { return pod.Spec.NodeName != "" })
	if i < 0 {
		resized.Namespace = w.Namespace
		resized.Labels = w.Stored.Template.Labels
		return nil, resized
	}
	next := &corev1.Pod{ObjectMeta: w.Pods[i].ObjectMeta, Spec: w.Pods[i].Spec}
	next.Spec.Containers = resized.Spec.Containers
	next.Spec.InitContainers = resized.Spec.InitContainers
	node, _ := c.snap.NodeNamed(next.Spec.NodeName) // one that was not read is no known obstacle
	return node, next
}
