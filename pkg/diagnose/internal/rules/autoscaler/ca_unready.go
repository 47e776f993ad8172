package autoscaler

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caUnready, report.CAUnready) }

// caUnready reports an unready node, which is removed later than others or never, and a cluster with so many unready nodes that the
// autoscaler stops (Cluster Autoscaler 1.36, core/scaledown/unneeded, clusterstate: IsClusterHealthy).
func caUnready(node *Node) []check.Finding {
	var out []check.Finding
	if f, ok := node.nodeUnreadyFinding(); ok {
		out = append(out, f)
	}
	if f, ok := node.clusterUnhealthyFinding(); ok {
		f.Cap(node.Belongs)
		f.Because = append(f.Because, node.Tie)
		out = append(out, f)
	}
	return out
}

// nodeUnreadyFinding reports a node that is not ready, which Cluster Autoscaler removes after a different delay than other nodes, or never.
func (n *Node) nodeUnreadyFinding() (check.Finding, bool) {
	why := check.Truncate(autoscaler.Unready(n.State.Node), 200)
	if why == "" || fragment.HasOnlyEvents(n.State.Node) {
		return check.Finding{}, false
	}
	flag := n.Setting(autoscaler.FlagUnreadyTime, check.FormatDuration(n.Settings.UnreadyTime), "how long an unready node must be unneeded; a node group can override this")
	text := fmt.Sprintf("is not ready (%s), and is scaled down only after being unneeded for %s, instead of %s", why, check.FormatDuration(n.Settings.UnreadyTime), check.FormatDuration(n.Settings.UnneededTime))
	confidence := n.FlagConfidence(autoscaler.FlagUnreadyTime)
	if !n.Settings.UnreadyEnabled {
		flag = n.Setting(autoscaler.FlagUnreadyEnabled, "true", "whether nodes that are not ready are removed")
		text = fmt.Sprintf("is not ready (%s), and the Cluster Autoscaler removes no such node: it runs with --%s=false", why, autoscaler.FlagUnreadyEnabled)
	}
	evidence := n.unreadyEvidence(why)
	f := check.NewFinding(report.CAUnready, check.MinConfidence(confidence, n.Belongs), n.Subject(), n.qualifiedTitle()+" "+text+".", evidence, flag, n.Tie)
	f.Headline = fmt.Sprintf("the node is not ready, so scale-down waits %s instead of %s", check.FormatDuration(n.Settings.UnreadyTime), check.FormatDuration(n.Settings.UnneededTime))
	f.Reason = "NodeUnready"
	if !n.Settings.UnreadyEnabled {
		f.Headline = "the node is not ready, and scale-down of unready nodes is disabled"
	}
	f.Remedies = []check.Remedy{{Summary: "Find out why the node is not ready.", Steps: change.Describe(change.Node(n.State.Name()))}}
	return f, true
}

// unreadyEvidence returns the field that makes the node count as not ready: an unhealthy condition, or else a missing Ready condition, or
// else the taint that why describes.
func (n *Node) unreadyEvidence(why string) report.Evidence {
	evidence := n.Field("status.conditions[Ready]", "(absent)", "without it a node counts as not ready")
	if n.State.ReadyStatus() != "" {
		evidence = n.Field("spec.taints", why, "Cluster Autoscaler counts such a node as not ready")
	}
	for _, c := range n.State.Node.Status.Conditions {
		if conditionMakesUnready(c) {
			evidence = n.Field("status.conditions["+string(c.Type)+"]", string(c.Status), check.Truncate(c.Reason, 100)+", "+n.Since(c.LastTransitionTime))
			evidence.At = c.LastTransitionTime
			break
		}
	}
	return evidence
}

// clusterUnhealthyFinding reports that the autoscaler has stopped all scaling, because too many nodes are unready.
func (c Cluster) clusterUnhealthyFinding() (check.Finding, bool) {
	scaler := c.Autoscaler()
	h := scaler.Status.Health
	if h.Status != autoscaler.Unhealthy {
		return check.Finding{}, false
	}
	confidence := report.Proven
	if scaler.Stale(c.At) {
		confidence = report.Likely
	}
	f := check.NewFinding(report.CAUnready, confidence, report.Subject{Kind: "ClusterAutoscaler", Name: "cluster-autoscaler"},
		fmt.Sprintf("Cluster Autoscaler has paused all scaling: it considers the cluster unhealthy, with %d of %d nodes ready.", h.Ready, h.Total),
		report.Evidence{Source: scaler.StatusSource(), Field: "status.clusterWide.health.status", Value: h.Status, Means: "since " + check.UTC(h.Since)},
		scaler.Setting(autoscaler.FlagMaxUnreadyPercentage, formatNumber(scaler.Settings.MaxUnreadyPercentage), "the percentage of unready nodes tolerated"),
		scaler.Setting(autoscaler.FlagOKUnreadyCount, fmt.Sprint(scaler.Settings.OKUnreadyCount), "the number of unready nodes always tolerated"))
	f.Headline = fmt.Sprintf("Cluster Autoscaler is paused while %d of %d nodes are not ready", h.Total-h.Ready, h.Total)
	f.Reason = "ClusterUnhealthy"
	f.Remedies = []check.Remedy{{Summary: "Find the nodes that are not ready.", Steps: change.Inspect("", "get", "nodes")}}
	f.Arithmetic = fmt.Sprintf("%d of %d nodes not ready, %d long unregistered", h.Unready, h.Total, h.LongUnregistered)
	return f, true
}

// conditionMakesUnready reports whether Cluster Autoscaler counts a node with this condition as not ready.
func conditionMakesUnready(c corev1.NodeCondition) bool {
	if c.Type == corev1.NodeReady {
		return c.Status != corev1.ConditionTrue
	}
	return c.Status == corev1.ConditionTrue && (c.Type == corev1.NodeDiskPressure || c.Type == corev1.NodeNetworkUnavailable)
}
