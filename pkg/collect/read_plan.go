package collect

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
)

// readPlan says what is read of each node. The question and the access decide it. A bundle only adds files that other questions need.
type readPlan struct {
	scope reader.Scope
	// interval is the time between two samples, or 0 for one sample.
	interval time.Duration
	// onlyIfRunning drops the second sample unless a container of the subject runs.
	onlyIfRunning bool
	// withCounters requests the kubelet's counters from the start. Otherwise they are requested only if no debug pod has read the node.
	withCounters bool
}

func newReadPlan(want Request) readPlan {
	aboutPods := len(want.Pods) > 0 || want.Select != nil
	isScan := want.Census != nil

	plan := readPlan{scope: reader.Whole, interval: want.NodePods.Sample}
	mayLackRates := want.Access == AccessExec || plan.interval == 0 || want.Placement
	plan.withCounters = aboutPods && mayLackRates
	if want.Bundle {
		return plan
	}
	switch {
	case aboutPods:
		plan.scope = reader.Pods
	case want.Placement:
		plan.scope = reader.Node
	}
	if !want.NodePods.AsNeeded {
		return plan
	}
	scansTotals := isScan && want.Access != AccessNode
	if want.Placement || scansTotals {
		plan.interval = 0
	}
	plan.onlyIfRunning = !isScan
	return plan
}

// intervalFor returns the time between the samples of a node, or 0 for one sample. pods are those of the subject on that node, and are
// empty if they are unknown.
func (p readPlan) intervalFor(pods []*corev1.Pod) time.Duration {
	nothingRuns := len(pods) > 0 && !slices.ContainsFunc(pods, hasRunningContainer)
	if p.onlyIfRunning && nothingRuns {
		return 0
	}
	return p.interval
}

func hasRunningContainer(pod *corev1.Pod) bool {
	statuses := slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
	return slices.ContainsFunc(statuses, func(status corev1.ContainerStatus) bool { return status.State.Running != nil })
}

// sampleInterval applies the plan to the selected pods on a node, or to all of its pods if the node is the subject.
func (c *collector) sampleInterval(node string) time.Duration {
	pods := c.selectedPodsOn(node)
	if len(pods) == 0 && c.nodes.plan.onlyIfRunning {
		pods = storedPodsOn(c.store, node)
	}
	return c.nodes.plan.intervalFor(pods)
}
