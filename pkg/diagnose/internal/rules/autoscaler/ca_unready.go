package autoscaler

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caUnready, report.CAUnready) }

// caUnready: a node that is not ready goes later than others, or never, and too
// many of them stop the autoscaler for the whole cluster (Cluster Autoscaler
// 1.36, core/scaledown/unneeded, clusterstate: IsClusterHealthy).
func caUnready(a *Node) []check.Finding {
	var out []check.Finding
	if f, ok := a.nodeUnready(); ok {
		out = append(out, f)
	}
	if f, ok := a.clusterUnhealthy(); ok {
		f.Cap(a.Belongs)
		f.Because = append(f.Because, a.Tie)
		out = append(out, f)
	}
	return out
}

func (a *Node) nodeUnready() (check.Finding, bool) {
	why := check.Truncate(autoscaler.Unready(a.State.Node), 200)
	if why == "" {
		return check.Finding{}, false
	}
	flag := a.Setting(autoscaler.FlagUnreadyTime, scaledown.FormatDuration(a.Settings.UnreadyTime), "how long an unready node must be unneeded; a node group can override this")
	text := fmt.Sprintf("is not ready (%s), and is scaled down only after being unneeded for %s, instead of %s", why, scaledown.FormatDuration(a.Settings.UnreadyTime), scaledown.FormatDuration(a.Settings.UnneededTime))
	confidence := a.FlagConfidence(autoscaler.FlagUnreadyTime)
	if !a.Settings.UnreadyEnabled {
		flag = a.Setting(autoscaler.FlagUnreadyEnabled, "true", "whether nodes that are not ready are removed")
		text = fmt.Sprintf("is not ready (%s), and the Cluster Autoscaler removes no such node: it runs with --%s=false", why, autoscaler.FlagUnreadyEnabled)
	}
	proof := a.Field("status.conditions[Ready]", "(absent)", "without it a node counts as not ready")
	if a.State.ReadyStatus() != "" {
		proof = a.Field("spec.taints", why, "Cluster Autoscaler counts such a node as not ready")
	}
	for _, c := range a.State.Node.Status.Conditions {
		ill := c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue || c.Type != corev1.NodeReady && c.Status == corev1.ConditionTrue
		if ill && (c.Type == corev1.NodeReady || c.Type == corev1.NodeDiskPressure || c.Type == corev1.NodeNetworkUnavailable) {
			proof = a.Field("status.conditions["+string(c.Type)+"]", string(c.Status), check.Truncate(c.Reason, 100)+", "+a.Since(c.LastTransitionTime))
			proof.At = c.LastTransitionTime
			break
		}
	}
	f := check.NewFinding(report.CAUnready, check.MinConfidence(confidence, a.Belongs), a.Subject(), a.kept()+" "+text+".", proof, flag, a.Tie)
	f.Headline = fmt.Sprintf("the node is not ready, so scale-down waits %s instead of %s", scaledown.FormatDuration(a.Settings.UnreadyTime), scaledown.FormatDuration(a.Settings.UnneededTime))
	f.Reason = "NodeUnready"
	if !a.Settings.UnreadyEnabled {
		f.Headline = "the node is not ready, and scale-down of unready nodes is disabled"
	}
	f.Remedies = []check.Remedy{{Summary: "Find out why the node is not ready.", Steps: change.Describe(change.Node(a.State.Name()))}}
	return f, true
}

// clusterUnhealthy: the autoscaler does nothing at all.
func (c Cluster) clusterUnhealthy() (check.Finding, bool) {
	s := c.Autoscaler()
	h := s.Status.Health
	if h.Status != autoscaler.Unhealthy {
		return check.Finding{}, false
	}
	confidence := report.Proven
	if s.Stale(c.At) {
		confidence = report.Likely
	}
	f := check.NewFinding(report.CAUnready, confidence, report.Subject{Kind: "ClusterAutoscaler", Name: "cluster-autoscaler"},
		fmt.Sprintf("Cluster Autoscaler has paused all scaling: it considers the cluster unhealthy, with %d of %d nodes ready.", h.Ready, h.Total),
		report.Evidence{Source: s.StatusSource(), Field: "status.clusterWide.health.status", Value: h.Status, Means: "since " + check.UTC(h.Since)},
		s.Setting(autoscaler.FlagMaxUnreadyPercentage, number(s.Settings.MaxUnreadyPercentage), "the percentage of unready nodes tolerated"),
		s.Setting(autoscaler.FlagOKUnreadyCount, fmt.Sprint(s.Settings.OKUnreadyCount), "the number of unready nodes always tolerated"))
	f.Headline = fmt.Sprintf("Cluster Autoscaler is paused while %d of %d nodes are not ready", h.Total-h.Ready, h.Total)
	f.Reason = "ClusterUnhealthy"
	f.Remedies = []check.Remedy{{Summary: "Find the nodes that are not ready.", Steps: change.Inspect("", "get", "nodes")}}
	f.Arithmetic = fmt.Sprintf("%d of %d nodes not ready, %d long unregistered", h.Unready, h.Total, h.LongUnregistered)
	return f, true
}
