package autoscaler

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

func init() {
	removalRule((*Node).stuckRemovalFindings, report.DrainStuck)
	removalRule(func(node *Node) []check.Finding { return []check.Finding{beingRemovedFinding(node)} }, report.AlreadyDisrupting)
}

// stuckRemovalFindings reports a node that has had the taint ToBeDeletedByClusterAutoscaler for far longer than a removal takes.
func (n *Node) stuckRemovalFindings() []check.Finding {
	taint, since, ok := autoscaler.TaintOf(n.State.Node, autoscaler.ToBeDeletedTaint)
	age := n.At.Sub(since)
	if !ok || since.IsZero() || age < placement.LateRemoval {
		return nil
	}
	if unreachableSince(n.State.Node, since) {
		return []check.Finding{n.machineGoneFinding(taint, since)}
	}
	left := drains.RemainingOn(n.Snap, n.State.Node, n.At)
	if len(left.Stuck)+len(left.Returned) > 0 && n.State.ReadyStatus() != corev1.ConditionUnknown { // package drain reports those
		return nil
	}
	remaining := n.remainingRemovalWork()
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("Cluster Autoscaler has been removing %s %s, which normally takes minutes; remaining: %s.", "node "+n.State.Name(), n.Since(metav1.NewTime(since)), remaining),
		n.Field("spec.taints", check.Truncate(taint.ToString(), 200), "set when scale-down began, and removed if it fails"))
	f.Headline = "scale-down began " + check.FormatDuration(age) + " ago, but the node still exists"
	f.Reason = "RemovalOverdue"
	f.ShortFix = "read the autoscaler's log"
	f.Figures = []report.Figure{{Name: "remaining", Label: screen.Detail, Prefix: "remaining: ", Text: remaining}}
	readLog := check.Remedy{Action: report.ActionNext, Summary: "Check " + n.logName() + " and the cloud provider to see why the instance is not terminated.", Steps: n.Logs()}
	f.Remedies = []check.Remedy{readLog}
	if n.Writes() { // the autoscaler still writes its status, so it is running
		return []check.Finding{f}
	}
	f.Remedies = []check.Remedy{readLog, {Summary: "If Cluster Autoscaler is no longer running, remove its taint yourself.",
		Steps: change.RemoveTaint(n.State.Node, autoscaler.ToBeDeletedTaint, "")}}
	return []check.Finding{f}
}

// remainingRemovalWork returns a phrase that says what is left before the node is removed, such as "2 pods to evict".
func (n *Node) remainingRemovalWork() string {
	podsLeft := 0
	for _, p := range n.State.Pods {
		if !autoscaler.IsDaemonSet(p) && !autoscaler.IsMirror(p) {
			podsLeft++
		}
	}
	remaining := "the instance to terminate; no pods are left to evict"
	switch {
	case n.OwnPodsErr() != nil:
		remaining = "unknown work (the pods were not read)"
	case podsLeft > 0:
		remaining = check.Plural(podsLeft, "pod") + " to evict"
	}
	return remaining
}

// machineGoneFinding reports a Node object that remains although Cluster Autoscaler appears to have removed its instance. since is the time
// of the scale-down taint.
func (n *Node) machineGoneFinding(taint corev1.Taint, since time.Time) check.Finding {
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("Cluster Autoscaler has been removing %s %s, and its kubelet has stopped reporting, but the Node object remains: the cloud controller manager should delete it.", "node "+n.State.Name(), n.Since(metav1.NewTime(since))),
		n.Field("spec.taints", check.Truncate(taint.ToString(), 200), "set when scale-down began"), n.Field("status.conditions[Ready]", "Unknown", "the kubelet stopped reporting"))
	f.Headline = "Cluster Autoscaler removed the instance, but the Node object remains"
	f.Reason = "MachineGone"
	f.ShortFix = "delete the Node object"
	f.Remedies = []check.Remedy{{Summary: "Confirm that the instance is terminated, then delete the Node. If this happens to every node, no cloud controller manager is running.",
		Steps:    change.Delete(change.Node(n.State.Name())),
		Cautions: report.Warn(report.CautionDataLoss, "If the instance is still running, its pods are deleted from the API but keep running there.")}}
	return f
}

// unreachableSince reports whether the node's Ready condition became Unknown at or after a time.
func unreachableSince(node *corev1.Node, since time.Time) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown && !c.LastTransitionTime.Time.Before(since)
	})
}

// IsMachineRemoved reports whether Cluster Autoscaler appears to have removed the node's machine, so that the node cannot be ready.
func (c Cluster) IsMachineRemoved(node string) bool {
	for _, n := range c.Nodes {
		if n.Node == nil || n.Node.Name != node {
			continue
		}
		_, since, ok := autoscaler.TaintOf(n.Node, autoscaler.ToBeDeletedTaint)
		overdue := ok && !since.IsZero() && c.At.Sub(since) >= placement.LateRemoval
		return overdue && unreachableSince(n.Node, since)
	}
	return false
}

// beingRemovedFinding reports a node that Cluster Autoscaler is removing. It taints a node before the drain, and removes the taint if the
// drain fails (Cluster Autoscaler 1.36, core/scaledown/actuation).
func beingRemovedFinding(node *Node) check.Finding {
	taint, since, _ := autoscaler.TaintOf(node.State.Node, autoscaler.ToBeDeletedTaint)
	when := ""
	if !since.IsZero() {
		when = " " + node.Since(metav1.NewTime(since))
	}
	f := check.NewFinding(report.AlreadyDisrupting, report.Proven, node.Subject(),
		fmt.Sprintf("%s is being removed by the Cluster Autoscaler%s: it evicts the pods and then deletes the instance, or removes the taint if that fails.", node.Title(), when),
		node.Field("spec.taints", check.Truncate(taint.ToString(), 200), "set when the Cluster Autoscaler begins to remove the node"))
	f.Headline = "Cluster Autoscaler is scaling down the node"
	f.Passing = passing.Within(placement.LateRemoval, since, node.At)
	if !since.IsZero() && !since.After(node.At) {
		f.Headline += ", started " + check.FormatDuration(node.At.Sub(since)) + " ago"
	}
	return f
}
