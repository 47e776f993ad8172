package autoscaler

import (
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caCooldown, report.CACooldown) }

// pause is a time in which the autoscaler removes nothing.
type pause struct {
	what   string
	flag   string
	length time.Duration
	from   time.Time
	proof  report.Evidence
	// message is that of the event, if there is one.
	message string
}

func (p pause) until() time.Time { return p.from.Add(p.length).UTC() }

// caCooldown: the node is unneeded, but not for long enough yet, or the
// autoscaler pauses after it has added or failed to remove one (Cluster
// Autoscaler 1.36, core/static_autoscaler.go, core/scaledown/unneeded).
func caCooldown(node *Node) []check.Finding {
	var out []check.Finding
	if f, ok := node.unneeded(); ok {
		out = append(out, f)
	}
	if f, ok := node.pausing(); ok {
		f.Cap(node.Belongs)
		f.Because = append(f.Because, node.Tie)
		out = append(out, f)
	}
	return out
}

// unneeded: the taint on a candidate says since when.
func (n *Node) unneeded() (check.Finding, bool) {
	taint, since, ok := autoscaler.TaintOf(n.State.Node, autoscaler.DeletionCandidateTaint)
	if !ok || since.IsZero() || since.After(n.At) {
		return check.Finding{}, false
	}
	flag := autoscaler.FlagUnneededTime
	length := n.Settings.UnneededTime
	if autoscaler.Unready(n.State.Node) != "" {
		flag = autoscaler.FlagUnreadyTime
		length = n.Settings.UnreadyTime
	}
	until := since.Add(length)
	if !until.After(n.At) || n.verdict.Kept() {
		return check.Finding{}, false
	}
	f := check.NewFinding(report.CACooldown, report.Likely, n.Subject(),
		fmt.Sprintf("%s has been unneeded since %s and is scaled down after %s, at %s (in %s), unless something else blocks it.", n.Title(), check.UTC(since), scaledown.FormatDuration(length), n.Instant(until), scaledown.FormatDuration(until.Sub(n.At))),
		n.Field("spec.taints", taint.ToString(), "when the Cluster Autoscaler found it unneeded, in seconds since 1970: "+check.UTC(since)),
		n.Setting(flag, scaledown.FormatDuration(length), "how long a node must be unneeded; a node group can override this"))
	f.Headline = "scale-down is due at " + n.Clock(until) + " if the node remains unneeded"
	f.Reason = "NotUnneededLongEnough"
	f.Figures = n.overruled()
	f.Arithmetic = fmt.Sprintf("%s + %s = %s", check.UTC(since), scaledown.FormatDuration(length), check.UTC(until))
	return f, true
}

// pausing is the pause that ends last.
func (c Cluster) pausing() (check.Finding, bool) {
	scaler := c.Autoscaler()
	var last pause
	for _, p := range c.pauses() {
		if p.until().After(c.At) && p.until().After(last.until()) {
			last = p
		}
	}
	if last.what == "" {
		return check.Finding{}, false
	}
	confidence := report.Likely
	if scaler.Settings.DelayTypeLocal {
		confidence = report.Possible // only the group that was changed pauses
	}
	f := check.NewFinding(report.CACooldown, confidence, report.Subject{Kind: "ClusterAutoscaler", Name: "cluster-autoscaler"},
		fmt.Sprintf("Scale-down is in cooldown until %s (%s more): %s at %s, and Cluster Autoscaler waits %s after that.", c.Instant(last.until()), scaledown.FormatDuration(last.until().Sub(c.At)), last.what, check.UTC(last.from), scaledown.FormatDuration(last.length)),
		last.proof, scaler.Setting(last.flag, scaledown.FormatDuration(last.length), "length of the cooldown"))
	f.Headline = "scale-down is in cooldown until " + c.Clock(last.until()) + ", because " + last.what
	f.Reason = "ScaleDownInCooldown"
	f.Key = last.flag
	if last.flag == autoscaler.FlagDelayAfterAdd {
		f.Figures = []report.Figure{report.FigureNote.Row("Each further scale-up restarts the cooldown.")}
		c.describeEndless(&f)
	}
	f.Arithmetic = fmt.Sprintf("%s + %s = %s", check.UTC(last.from), scaledown.FormatDuration(last.length), check.UTC(last.until()))
	return f, true
}

// pauses are those that events and the status tell of. What the autoscaler
// counts from is in its memory; it writes the events at that moment.
func (c Cluster) pauses() []pause {
	scaler := c.Autoscaler()
	var out []pause
	for _, e := range c.Events {
		seen := facts.LastSeen(e)
		if !scaledown.IsAutoscalerEvent(e) || seen.After(c.At) {
			continue
		}
		p := pause{from: seen, message: e.Message, proof: c.EventEvidence(e, "by the Cluster Autoscaler ("+check.Truncate(e.Reason, 60)+")")}
		switch {
		case e.Reason == "TriggeredScaleUp" || strings.HasPrefix(e.Reason, "ScaledUp"):
			p.what = "a scale-up occurred"
			p.flag = autoscaler.FlagDelayAfterAdd
			p.length = scaler.Settings.DelayAfterAdd
		case e.Reason == "ScaleDownFailed":
			p.what = "a scale-down failed"
			p.flag = autoscaler.FlagDelayAfterFailure
			p.length = scaler.Settings.DelayAfterFailure
		case (e.Reason == "ScaleDown" && e.InvolvedObject.Kind == "Node") || e.Reason == "ScaleDownEmpty":
			p.what = "a node was removed"
			p.flag = autoscaler.FlagDelayAfterDelete
			p.length = scaler.Settings.DelayAfterDelete
		default:
			continue
		}
		out = append(out, p)
	}
	if up := scaler.Status.ScaleUp; up.Status == autoscaler.InProgress && !up.Since.IsZero() && !up.Since.After(c.At) {
		out = append(out, pause{what: "a scale-up started", flag: autoscaler.FlagDelayAfterAdd, length: scaler.Settings.DelayAfterAdd, from: up.Since,
			proof: report.Evidence{Source: scaler.StatusSource(), Field: "status.clusterWide.scaleUp.status", Value: up.Status, Means: "since " + check.UTC(up.Since), At: metav1.NewTime(up.Since)}})
	}
	return out
}

// Unneeded is how long the node has to be unneeded before it goes, and where that stands.
func (n *Node) Unneeded() (time.Duration, report.Evidence) {
	length := n.Settings.UnneededTime
	return length, n.Setting(autoscaler.FlagUnneededTime, scaledown.FormatDuration(length), "how long a node must be unneeded; a node group can override this")
}
