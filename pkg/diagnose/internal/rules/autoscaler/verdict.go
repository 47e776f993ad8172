package autoscaler

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/internal/support"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Conclude completes what all rules found of the node. That it can be removed is never more than likely: what the autoscaler found
// last is in its memory.
func (a *Node) Conclude(found []check.Finding) []check.Finding {
	v := a.verdict
	if a.Considered() == nil {
		return found
	}
	decidedOtherwise := v.Kept() || (a.EventsErr == nil && v.Removable())
	for i, f := range found {
		blocksOnlyScaleDown := f.Code.Has(report.Liftable) && !f.Code.Has(report.BlocksEviction)
		switch {
		case f.Code == report.CACooldown && a.removable(found):
			found[i].State = "can go"
		case f.Code == report.CACooldown && !v.Barred(placement.Overdue) && v.Kept():
			found[i].Role = report.RoleContext // the node stays after the wait too
		case f.Code == report.CASystemPodWithoutPDB && f.Severity == report.Info && decidedOtherwise:
			found[i].Role = report.RoleContext // it has timed out, and another finding decides
		case v.Needed() && blocksOnlyScaleDown && f.Subject.Kind == "Node":
			found[i].Severity, found[i].Role = report.Info, report.RoleContext // lifting it frees nothing, and no drain waits for it
		}
	}
	switch {
	case check.Has(found, report.CACooldown) && (v.Removable() || v.Barred(placement.Overdue)):
	case v.Barred(placement.Overdue):
		return append(found, a.overdue())
	case v.Barred(placement.NotACandidate):
		return append(found, a.notACandidate())
	case a.removable(found) && a.EventsErr == nil && !check.Has(found, report.CAUnready):
		return append(found, a.probablyRemovable())
	case !v.Kept() && len(v.Doubts) > 0 && !slices.ContainsFunc(v.Doubts, isUnread):
		return append(found, a.notSimulated(v.Doubts[0]))
	}
	return found
}

// removable: the verdict removes the node, and neither a failed attempt nor a stuck drain says otherwise.
func (a *Node) removable(found []check.Finding) bool {
	return a.verdict.Removable() && !slices.ContainsFunc(found, func(f check.Finding) bool {
		return f.Severity != report.Info && !slices.Contains([]report.Code{report.CAUnready, report.BarePodLost, report.DoNotDisruptIgnored}, f.Code)
	})
}

// isUnread reports whether a doubt is about a list, which a gap names.
func isUnread(d placement.Doubt) bool {
	return d.Why == placement.DoubtNodes || d.Why == placement.DoubtPods || d.Why == placement.DoubtPDBs
}

func (a *Node) probablyRemovable() check.Finding {
	length, setting := a.Unneeded()
	what, headline := "it has no pod to move", "the node is empty and has no known blocker"
	var because []report.Evidence
	var sum string
	if moves := a.verdict.Moves; len(moves) > 0 {
		fits := check.Verb(len(moves), "its pod fits", fmt.Sprintf("its %d pods fit", len(moves))) + " elsewhere"
		what, headline = fits+" ("+scaledown.MovesText(moves)+")", "no known blocker, and "+fits
		because, sum = scaledown.MovesEvidence(moves)
	}
	confidence, group := report.Possible, "unless its node group is at its minimum, which is not known,"
	if a.Group != nil {
		confidence, group = report.Likely, fmt.Sprintf("and node group %s can scale down by %s, so", check.Truncate(a.Group.Name, 200), check.Plural(a.Group.Room(), "node"))
	}
	f := check.NewFinding(report.ProbablyRemovable, confidence, a.Subject(),
		fmt.Sprintf("No known blocker applies to %s: %s, %s Cluster Autoscaler will probably remove it once it has been unneeded for %s.", "node "+a.State.Name(), what, group, scaledown.FormatDuration(length)), append(because, setting, a.Tie)...)
	f.Headline, f.Arithmetic, f.Figures = headline, sum, a.overruled()
	if cost, known := a.Cluster.Karpenter.Price(a.State); known {
		f.Figures = append(f.Figures, report.FigureNote.Row("Removing the node saves "+scaledown.FormatMonthlyCost(cost)+"."))
		f.Because = append(f.Because, scaledown.PriceEvidence(a.Node))
	}
	if a.Group == nil {
		f.Headline += ", unless its group is at minimum size"
	}
	if _, _, marked := autoscaler.TaintOf(a.State.Node, autoscaler.DeletionCandidateTaint); !marked && a.Writes() && a.Status.ScaleDown.Status != "" {
		f.Figures = append(f.Figures, report.FigureNote.Row("Cluster Autoscaler has not marked the node as a candidate. If it stays for another "+scaledown.FormatDuration(length)+", read the autoscaler's log: other candidates or a hidden setting may keep it."))
	}
	return f
}

// overruled notes that the autoscaler's taint was believed over the settings.
func (a *Node) overruled() []report.Figure {
	if !a.verdict.Overruled {
		return nil
	}
	return []report.Figure{report.FigureNote.Row("The known settings would keep the node, but Cluster Autoscaler has marked it. Pass its real settings in --autoscaler-args.")}
}

func (a *Node) notSimulated(d placement.Doubt) check.Finding {
	why, proof := string(d.Why), a.Tie
	if d.Pod != nil {
		why, proof = "pod "+scaledown.PodName(d.Pod)+": "+why, scaledown.PodFieldEvidence(d.Pod, "spec.nodeName", a.State.Name(), string(d.Why))
	}
	f := check.NewFinding(report.ShrinkBlockerUnknown, report.Possible, a.Subject(),
		fmt.Sprintf("No known blocker applies to node %s, but whether its pods fit on other nodes is not known: %s.", a.State.Name(), why), proof)
	f.Reason, f.Headline = "NotSimulated", "no known blocker, but the pods' new places were not simulated"
	f.Figures = []report.Figure{report.FigureCause.Row(check.Capitalize(why) + ".")}
	return f
}

// overdue: the node has been a candidate for far longer than it needs to be, and nothing known holds it, so waiting does not help.
func (a *Node) overdue() check.Finding {
	taint, since, _ := autoscaler.TaintOf(a.State.Node, autoscaler.DeletionCandidateTaint)
	age := a.Snap.Manifest().CapturedAt.Sub(since) // a later --at does not show that nothing happened
	length, setting := a.Unneeded()
	if autoscaler.Unready(a.State.Node) != "" {
		length = max(length, a.Settings.UnreadyTime)
	}
	f := check.NewFinding(report.ShrinkBlockerUnknown, report.Likely, a.Subject(),
		fmt.Sprintf("%s has been unneeded since %s, for %s instead of %s. No known blocker applies, but Cluster Autoscaler does not remove it.", a.Title(), check.UTC(since), scaledown.FormatDuration(age), scaledown.FormatDuration(length)),
		a.Field("spec.taints", check.Truncate(taint.ToString(), 200), "when Cluster Autoscaler found it unneeded: "+check.UTC(since)), setting, a.Tie)
	f.Reason, f.State, f.Role, f.ShortFix = "RemovalOverdue", "stays", report.RoleCause, "read the autoscaler's log"
	f.Headline = fmt.Sprintf("unneeded for %s, but scale-down was due after %s", scaledown.FormatDuration(age.Truncate(time.Minute)), scaledown.FormatDuration(length))
	f.Figures = []report.Figure{report.FigureCause.Row("No blocker was found, but Cluster Autoscaler has not removed the node.")}
	f.Remedies = []check.Remedy{{Summary: "Search " + a.log() + " for the node.", Steps: a.Logs()}}
	if !a.Hosted {
		f.Remedies[0].Summary += " Check that its version matches the cluster's, and whether the node group overrides the unneeded time."
	}
	return f
}

// notACandidate: the simulation removes the node, and the autoscaler has long said that it finds none to remove.
func (a *Node) notACandidate() check.Finding {
	down := a.Status.ScaleDown
	age := scaledown.FormatDuration(a.Snap.Manifest().CapturedAt.Sub(down.Since).Truncate(time.Minute))
	f := check.NewFinding(report.ShrinkBlockerUnknown, report.Likely, a.Subject(),
		fmt.Sprintf("No known blocker applies to node %s, but Cluster Autoscaler has reported no candidates since %s.", a.State.Name(), check.UTC(down.Since)),
		report.Evidence{Source: a.StatusSource(), Field: "status.clusterWide.scaleDown.status", Value: down.Status, Means: "since " + check.UTC(down.Since)}, a.Tie)
	f.Reason, f.State, f.Role, f.ShortFix = report.Reason(placement.NotACandidate), "stays", report.RoleCause, "read the autoscaler's log"
	f.Headline = "no known blocker, but Cluster Autoscaler has had no candidates for " + age
	cause, fix := "A setting that the cluster does not show may keep the node, such as "+a.likelySetting()+".", "Look up the autoscaler's settings at your provider, and pass them in --autoscaler-args. Its log names the reason for each node."
	if a.Hosted {
		fix = "Search " + a.log() + " for the node. " + check.Capitalize(scaledown.ProviderOf(a.Cluster.Cluster, support.ClusterAutoscaler).Settings) + "."
	}
	if g := a.Unfilled(); g != nil {
		f.Reason, f.Key = "TargetSizeMismatch", check.Truncate(g.Name, 200)
		f.Headline = fmt.Sprintf("a node group's target size is %d, but it has %s", g.Target, check.Plural(g.Health.Total, "node"))
		f.Because = append(f.Because, a.groupField(*g, "health.cloudProviderTarget", fmt.Sprint(g.Target), fmt.Sprintf("%d nodes are registered, and no scale-up is in progress", g.Health.Total)))
		cause = fmt.Sprintf("If Cluster Autoscaler cannot correct the target of %s, it skips scale-down. It has had no candidates for %s.", f.Key, age)
		fix = "Search " + a.log() + ` for "Failed to fix node group sizes". Set the group's size at the provider to its number of nodes. If the error persists, restart the autoscaler.`
	}
	f.Summary, f.Figures = f.Summary+" "+cause, []report.Figure{report.FigureCause.Row(cause)}
	f.Remedies = []check.Remedy{{Summary: fix, Steps: a.Logs()}}
	suspected := a.Unfilled() == nil && scaledown.PodBlockedByLocalStorage(a.Cluster.Cluster, a.verdict) != nil
	if how, ok := a.howToSet(autoscaler.FlagSkipLocalStorage, false); ok && suspected {
		f.Remedies = append(f.Remedies, check.Instead("If that setting is true and no pod's local data matters, "+how+"."))
	}
	return f
}

// likelySetting is the first flag whose other value would keep the node.
func (a *Node) likelySetting() string {
	if pod := scaledown.PodBlockedByLocalStorage(a.Cluster.Cluster, a.verdict); pod != nil {
		return "--" + autoscaler.FlagSkipLocalStorage + "=true, for pod " + scaledown.PodName(pod)
	}
	if len(a.verdict.Expired) > 0 {
		return "a longer --" + autoscaler.FlagSystemPodTimeout
	}
	u := a.verdict.Utilization
	return fmt.Sprintf("a --%s below the node's %s", u.ThresholdFlag, share(u.Ratio))
}
