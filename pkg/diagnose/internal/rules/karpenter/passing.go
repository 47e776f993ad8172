package karpenter

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// markTransient marks the findings of a node that describe a state which ends by itself.
func (n *nodeCase) markTransient(found []check.Finding) []check.Finding {
	for i := range found {
		f := &found[i]
		switch f.Code {
		case report.NodeClaimNotInitialized:
			if n.justRebooted() {
				f.Title = "Starting"
				f.Headline = "rebooted by Karpenter, and still starting"
				passing.Wait(f, "A rebooted node takes a few minutes to initialize. If it takes longer than "+check.FormatDuration(passing.Join)+", run this again.")
			} else if n.Launching(n.State) {
				f.Title = "Starting"
				f.Headline = fmt.Sprintf("launched %s ago, and still starting", check.FormatDuration(max(0, n.At.Sub(n.State.NodeClaim.CreationTimestamp.Time))))
				passing.Wait(f, "A new node takes a few minutes to join and initialize. If it takes longer than "+check.FormatDuration(passing.Join)+", run this again.")
			}
		case report.PodDoNotDisrupt:
			if n.onlyNewJobs() {
				passing.Mark(f)
				f.Remedies = slices.Insert(f.Remedies, 0, check.Wait("The annotation protects a new Job, and stops blocking when the Job completes."))
			}
		case report.ConsolidateAfterRunning:
			// The rule suggests a change only for a timer that keeps being reset.
			f.Passing = len(f.Remedies) == 0 || f.Reason == "DebugPod"
			if f.Passing && n.timerOnlyPauses() {
				f.Title = scaledown.TitleWaiting
			}
			if len(f.Remedies) == 0 {
				f.Remedies = []check.Remedy{check.Wait("The timer elapses at " + n.Clock(n.timer().Ends) + ", unless a pod is added or removed first.")}
			}
		case report.DestinationConsolidateAfter:
			n.waitForDestinations(f)
		case report.NodeNominated:
			f.Passing = f.Reason == "" // only a lasting or repeated nomination has a reason
			if f.Passing {
				f.Title = scaledown.TitleWaiting
			}
		case report.AlreadyDisrupting:
			f.Passing = true // the finding drain-stuck reports a disruption that takes too long
		}
	}
	return found
}

// justRebooted reports whether the node is back from a reboot, and still has time to initialize.
func (n *nodeCase) justRebooted() bool {
	return n.State.Reinitializing() && n.At.Sub(n.State.NodeClaim.Condition(karpenter.ConditionRebooting).LastTransitionTime.Time) <= passing.Join
}

// timerOnlyPauses reports whether the node's consolidateAfter is a pause to wait for: it ends soon, or one rollout or
// consolidation has started it.
func (n *nodeCase) timerOnlyPauses() bool {
	if n.timerChurn() != nil {
		return false
	}
	endsSoon := hasShortTimer(n.pool.Object) || n.timer().Remaining(n.At) <= passing.Timer
	return endsSoon || n.pool.rolloutResetTimers() || scaledown.TimerFollowsConsolidation(n.Cluster.Cluster, n.State)
}

func hasShortTimer(pool *karpenter.NodePool) bool {
	return pool.Disruption().ConsolidateAfter.Duration <= passing.Timer
}

// onlyNewJobs reports whether annotated pods block the node, and all of them belong to new Jobs.
func (n *nodeCase) onlyNewJobs() bool {
	var pods []*corev1.Pod
	for _, b := range n.blockersOf(disruption.CheckPodDoNotDisrupt) {
		pods = append(pods, n.PodNamed(b.Pod.Namespace, b.Pod.Name))
	}
	if n.Unmanaged() { // the node of a Provisioner has no replayed blockers
		pods = n.doNotEvictPods()
	}
	return len(pods) > 0 && !slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return pod == nil || !n.IsNewJob(pod) })
}

// failedForStartingNode reports whether Karpenter's message is about a simulation that failed only because a destination node was still
// starting, and that node is not stuck.
func (c *Cluster) failedForStartingNode(message string) bool {
	stuck := func(n *disruption.Node) bool {
		if !n.Managed() || n.Initialized() || c.Launching(n) {
			return false
		}
		// Its Node may be gone, or may have been listed before it was initialized.
		if n.NodeClaim.DeletionTimestamp != nil || n.NodeClaim.IsTrue(karpenter.ConditionInitialized) {
			return false
		}
		return containsFold(message, n.NodeClaim.Name) || containsFold(message, n.Name())
	}
	_, nodesErr := c.Snap.Nodes() // a partial list is enough, because scan keeps the nodes that have a problem
	return containsFold(message, "would schedule against") && nodesErr == nil && !slices.ContainsFunc(c.Nodes, stuck)
}
