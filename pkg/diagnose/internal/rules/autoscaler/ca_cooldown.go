package autoscaler

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caCooldown, report.CACooldown) }

// cooldown is a period in which Cluster Autoscaler removes no node.
type cooldown struct {
	cause    string
	flag     string
	length   time.Duration
	start    time.Time
	evidence report.Evidence
	// message is the message of the event that started the cooldown, if there is one.
	message string
}

func (c cooldown) end() time.Time { return c.start.Add(c.length).UTC() }

// caCooldown reports a node that is unneeded, but not yet for long enough, or a cooldown after a scale-up or a failed scale-down (Cluster
// Autoscaler 1.36, core/static_autoscaler.go, core/scaledown/unneeded).
func caCooldown(node *Node) []check.Finding {
	var out []check.Finding
	if f, ok := node.unneededTimeFinding(); ok {
		out = append(out, f)
	}
	if f, ok := node.cooldownFinding(); ok {
		node.offerLocalCooldown(&f)
		f.Cap(node.Belongs)
		f.Because = append(f.Because, node.Tie)
		out = append(out, f)
	}
	return out
}

// unneededTimeFinding reports a node that has not been unneeded for long enough. Its DeletionCandidate taint has the start time.
func (n *Node) unneededTimeFinding() (check.Finding, bool) {
	taint, since, ok := autoscaler.TaintOf(n.State.Node, autoscaler.DeletionCandidateTaint)
	if !ok || since.IsZero() || since.After(n.At) {
		return check.Finding{}, false
	}
	flag, length := waitOf(n.State.Node, n.Settings)
	until := since.Add(length)
	if !until.After(n.At) || n.verdict.Kept() {
		return check.Finding{}, false
	}
	f := check.NewFinding(report.CACooldown, report.Likely, n.Subject(),
		fmt.Sprintf("%s has been unneeded since %s and is scaled down after %s, at %s (in %s), unless something else blocks it.", n.Title(), check.UTC(since), check.FormatDuration(length), n.Instant(until), check.FormatDuration(until.Sub(n.At))),
		n.Field("spec.taints", taint.ToString(), "when the Cluster Autoscaler found it unneeded, in seconds since 1970: "+check.UTC(since)),
		n.Setting(flag, check.FormatDuration(length), "how long a node must be unneeded; a node group can override this"))
	f.Headline = "scale-down is due at " + n.Clock(until) + " if the node remains unneeded"
	f.Reason = "NotUnneededLongEnough"
	f.Figures = n.taintOverrulesSettingsNote()
	f.Arithmetic = fmt.Sprintf("%s + %s = %s", check.UTC(since), check.FormatDuration(length), check.UTC(until))
	return f, true
}

// waitOf returns how long a node must be unneeded, and the flag that sets that.
func waitOf(node *corev1.Node, settings autoscaler.Settings) (flag string, length time.Duration) {
	if autoscaler.Unready(node) != "" {
		return autoscaler.FlagUnreadyTime, settings.UnreadyTime
	}
	return autoscaler.FlagUnneededTime, settings.UnneededTime
}

// EarliestRemovals returns a function that gives the time when the cooldowns and a node's unneeded time have elapsed. A node that is not
// marked yet counts as unneeded from now on.
func (c Cluster) EarliestRemovals() func(*scaledown.Node) time.Time {
	cooldownEnd := c.lastCooldown().end()
	return func(node *scaledown.Node) time.Time {
		if _, _, removing := autoscaler.TaintOf(node.State.Node, autoscaler.ToBeDeletedTaint); removing {
			return c.At
		}
		_, since, _ := autoscaler.TaintOf(node.State.Node, autoscaler.DeletionCandidateTaint)
		if since.IsZero() {
			since = c.At
		}
		_, length := waitOf(node.State.Node, c.Autoscaler().Settings)
		return slices.MaxFunc([]time.Time{since.Add(length), cooldownEnd}, time.Time.Compare)
	}
}

// lastCooldown returns the active cooldown that ends last, or the zero value.
func (c Cluster) lastCooldown() (last cooldown) {
	for _, period := range c.cooldowns() {
		if period.end().After(c.At) && period.end().After(last.end()) {
			last = period
		}
	}
	return last
}

// cooldownFinding reports the active cooldown that ends last.
func (c Cluster) cooldownFinding() (check.Finding, bool) {
	scaler := c.Autoscaler()
	last := c.lastCooldown()
	if last.cause == "" {
		return check.Finding{}, false
	}
	confidence := report.Likely
	if scaler.Settings.DelayTypeLocal {
		confidence = report.Possible // only the group that was changed pauses
	}
	f := check.NewFinding(report.CACooldown, confidence, report.Subject{Kind: "ClusterAutoscaler", Name: "cluster-autoscaler"},
		fmt.Sprintf("Scale-down is in cooldown until %s (%s more): %s at %s, and Cluster Autoscaler waits %s after that.", c.Instant(last.end()), check.FormatDuration(last.end().Sub(c.At)), last.cause, check.UTC(last.start), check.FormatDuration(last.length)),
		last.evidence, scaler.Setting(last.flag, check.FormatDuration(last.length), "length of the cooldown"))
	f.Headline = "scale-down is in cooldown until " + c.Clock(last.end()) + ", because " + last.cause
	f.Reason = "ScaleDownInCooldown"
	f.Key = last.flag
	if last.flag == autoscaler.FlagDelayAfterAdd {
		f.Figures = []report.Figure{report.FigureNote.Row("Each further scale-up restarts the cooldown.")}
		c.describeEndlessCooldown(&f)
	}
	f.Arithmetic = fmt.Sprintf("%s + %s = %s", check.UTC(last.start), check.FormatDuration(last.length), check.UTC(last.end()))
	return f, true
}

// cooldowns returns the cooldowns that events and the status show. The autoscaler keeps their start times in memory, but writes the events
// at the same moment.
func (c Cluster) cooldowns() []cooldown {
	scaler := c.Autoscaler()
	var out []cooldown
	for _, e := range c.Events {
		seen := facts.LastSeen(e)
		if !scaledown.IsAutoscalerEvent(e) || seen.IsZero() || seen.After(c.At) {
			continue
		}
		period := cooldown{start: seen, message: e.Message, evidence: c.EventEvidence(e, "by the Cluster Autoscaler ("+check.Truncate(e.Reason, 60)+")")}
		switch {
		case e.Reason == "TriggeredScaleUp" || strings.HasPrefix(e.Reason, "ScaledUp"):
			period.cause = "a scale-up occurred"
			period.flag = autoscaler.FlagDelayAfterAdd
			period.length = scaler.Settings.DelayAfterAdd
		case e.Reason == "ScaleDownFailed":
			period.cause = "a scale-down failed"
			period.flag = autoscaler.FlagDelayAfterFailure
			period.length = scaler.Settings.DelayAfterFailure
		case (e.Reason == "ScaleDown" && e.InvolvedObject.Kind == "Node") || e.Reason == "ScaleDownEmpty":
			period.cause = "a node was removed"
			period.flag = autoscaler.FlagDelayAfterDelete
			period.length = scaler.Settings.DelayAfterDelete
		default:
			continue
		}
		out = append(out, period)
	}
	if scaleUp := scaler.Status.ScaleUp; scaleUp.Status == autoscaler.InProgress && !scaleUp.Since.IsZero() && !scaleUp.Since.After(c.At) {
		out = append(out, cooldown{cause: "a scale-up started", flag: autoscaler.FlagDelayAfterAdd, length: scaler.Settings.DelayAfterAdd, start: scaleUp.Since,
			evidence: report.Evidence{Source: scaler.StatusSource(), Field: "status.clusterWide.scaleUp.status", Value: scaleUp.Status, Means: "since " + check.UTC(scaleUp.Since), At: metav1.NewTime(scaleUp.Since)}})
	}
	return out
}

// UnneededTime returns how long the node must be unneeded before it is removed, and the evidence for that setting.
func (n *Node) UnneededTime() (time.Duration, report.Evidence) {
	length := n.Settings.UnneededTime
	return length, n.Setting(autoscaler.FlagUnneededTime, check.FormatDuration(length), "how long a node must be unneeded; a node group can override this")
}
