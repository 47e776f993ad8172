package scaledown

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// TitleWaiting is the title of a blocker that is part of a rollout or a disruption, and ends with it.
const TitleWaiting = "Waiting"

// IsPassing reports whether a state is probably transient: it began at since, and has not yet lasted longer than usual. If the snapshot has
// no capture time, an age is only a lower bound, so the result is false.
func (c *Cluster) IsPassing(usual time.Duration, since time.Time) bool {
	now, recorded := c.Snap.Now()
	hasExplicitTime := !c.At.Equal(now)
	return (recorded || hasExplicitTime) && passing.Within(usual, since, c.At)
}

// Launching reports whether a Karpenter node is still starting: it is not initialized yet, and the usual launch time has not passed.
func (c *Cluster) Launching(n *disruption.Node) bool {
	if n.NodeClaim == nil || n.NodeClaim.DeletionTimestamp != nil {
		return false
	}
	if n.Node != nil {
		return !n.Initialized() && c.IsPassing(passing.NodeStart, n.Node.CreationTimestamp.Time)
	}
	// A NodeClaim that was initialized in the last minute also counts, because its Node may have registered after the Nodes were listed.
	initialized := meta.FindStatusCondition(n.NodeClaim.Status.Conditions, karpenter.ConditionInitialized)
	starting := !n.NodeClaim.IsTrue(karpenter.ConditionInitialized) || c.IsPassing(time.Minute, initialized.LastTransitionTime.Time)
	return starting && c.IsPassing(passing.Join, n.NodeClaim.CreationTimestamp.Time)
}

// Recovering reports whether a PodDisruptionBudget allows no eviction only because pods are being replaced, as in a rollout or a drain. The
// result is cached.
func (c *Cluster) Recovering(pdb *policyv1.PodDisruptionBudget) bool {
	recovering, ok := c.recovering[pdb]
	if !ok {
		recovering = c.computeRecovering(pdb)
		c.recovering[pdb] = recovering
	}
	return recovering
}

// computeRecovering reports whether a PodDisruptionBudget began to block recently, and only because its pods are being replaced.
// [Cluster.Recovering] caches the result.
func (c *Cluster) computeRecovering(pdb *policyv1.PodDisruptionBudget) bool {
	s := pdb.Status
	blocked := meta.FindStatusCondition(s.Conditions, policyv1.DisruptionAllowedCondition)
	blocksEvenIfAllHealthy := s.DesiredHealthy >= s.ExpectedPods
	if s.DisruptionsAllowed > 0 || blocksEvenIfAllHealthy || facts.SyncFailedCondition(pdb) != nil {
		return false
	}
	if blocked == nil || !c.IsPassing(passing.Rollout, blocked.LastTransitionTime.Time) {
		return false
	}
	for i := range c.Pods {
		pod := &c.Pods[i]
		if pod.Namespace == pdb.Namespace && c.failsToStart(pod) && slices.Contains(c.Matching.Matching(pod), pdb) {
			return false
		}
	}
	return true
}

// failsToStart reports whether a pod is not Ready because of a fault: a container has restarted or is waiting on an error, or the pod is
// older than a normal start takes.
func (c *Cluster) failsToStart(pod *corev1.Pod) bool {
	if !facts.IsActivePod(pod) || pod.DeletionTimestamp != nil || HasReadyStatus(pod, corev1.ConditionTrue) {
		return false
	}
	return facts.HasFailingContainer(pod) || !c.IsPassing(passing.PodStart, pod.CreationTimestamp.Time)
}

// IsNewJob reports whether a pod belongs to a Job, and is younger than a Job usually takes.
func (c *Cluster) IsNewJob(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && owner.Kind == "Job" && c.IsPassing(passing.NewJob, pod.CreationTimestamp.Time)
}

// TimerFollowsConsolidation reports whether a node's consolidateAfter started while Karpenter moved the pods of another node of its pool.
func TimerFollowsConsolidation(c *Cluster, node *disruption.Node) bool {
	pool, _ := node.NodePool()
	started := timerOf(&c.Karpenter, node, c.At).Start
	return slices.ContainsFunc(ActivityOf(c, pool).Departures, func(departure Departure) bool {
		movesPods := departure.Reason == turnover.Underutilized && departure.Stage != report.StageQueued
		return movesPods && passing.Within(passing.Scheduling, departure.At.Time, started)
	})
}

// transientStates returns the launching nodes and recovering PodDisruptionBudgets, which the simulation does not treat as blockers.
func (c *Cluster) transientStates() placement.Passing {
	out := placement.Passing{Nodes: map[string]bool{}, PDBs: map[types.NamespacedName]bool{}}
	for _, n := range c.Nodes {
		if c.Launching(n) {
			out.Nodes[n.Name()] = true
		}
	}
	for i := range c.PDBs {
		if pdb := &c.PDBs[i]; c.Recovering(pdb) {
			out.PDBs[types.NamespacedName{Namespace: pdb.Namespace, Name: pdb.Name}] = true
		}
	}
	return out
}
