package autoscaler

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

// Conclude adds the overall finding about the node, such as that it is probably removable, and turns findings that decide nothing into
// context. The overall finding is at most Likely, because the autoscaler keeps its latest result only in memory.
func (n *Node) Conclude(found []check.Finding) []check.Finding {
	v := n.verdict
	if n.Considered() == nil {
		return found
	}
	n.markIndecisiveFindings(found)
	switch {
	case check.Has(found, report.CACooldown) && (v.Removable() || v.Barred(placement.Overdue)):
		return found // the cooldown already explains why the node still exists
	case v.Barred(placement.Overdue):
		return append(found, n.overdueFinding())
	case v.Barred(placement.NotACandidate):
		return append(found, n.notACandidateFinding())
	case n.isRemovable(found) && n.EventsErr == nil && !check.Has(found, report.CAUnready):
		return append(found, n.probablyRemovableFinding())
	case !v.Kept() && len(v.Doubts) > 0 && !slices.ContainsFunc(v.Doubts, isAboutUnreadList):
		return append(found, n.notSimulatedFinding(v.Doubts[0]))
	}
	return found
}

// markIndecisiveFindings turns, in place, the findings that do not decide whether the node is scaled down into context. If only a cooldown
// delays the removal, its finding says that the node can be removed.
func (n *Node) markIndecisiveFindings(found []check.Finding) {
	v := n.verdict
	decidedOtherwise := v.Kept() || (n.EventsErr == nil && v.Removable())
	for i, f := range found {
		blocksOnlyScaleDown := f.Code.Has(report.Liftable) && !f.Code.Has(report.BlocksEviction)
		switch {
		case f.Code == report.CACooldown && n.isRemovable(found):
			found[i].State = "can go"
		case f.Code == report.CACooldown && !v.Barred(placement.Overdue) && v.Kept():
			found[i].Role = report.RoleContext // the node is kept even after the cooldown
		case f.Code == report.CASystemPodWithoutPDB && f.Severity == report.Info && decidedOtherwise:
			found[i].Role = report.RoleContext // the blocker has timed out, and another finding explains the verdict
		case v.Needed() && blocksOnlyScaleDown && f.Subject.Kind == "Node":
			// Removing this blocker would not free the node, and it does not block a drain.
			found[i].Severity = report.Info
			found[i].Role = report.RoleContext
		}
	}
}

// isRemovable reports whether the verdict removes the node, and neither a failed attempt nor a stuck drain contradicts that.
func (n *Node) isRemovable(found []check.Finding) bool {
	compatibleWithRemoval := []report.Code{report.CAUnready, report.BarePodLost, report.DoNotDisruptIgnored}
	contradictsRemoval := func(f check.Finding) bool {
		return f.Severity != report.Info && !slices.Contains(compatibleWithRemoval, f.Code)
	}
	return n.verdict.Removable() && !slices.ContainsFunc(found, contradictsRemoval)
}

// isAboutUnreadList reports whether a doubt is about a list that was not read, which a gap already reports.
func isAboutUnreadList(d placement.Doubt) bool {
	return d.Why == placement.DoubtNodes || d.Why == placement.DoubtPods || d.Why == placement.DoubtPDBs
}

// probablyRemovableFinding returns the finding for a node without a known blocker, whose pods fit on other nodes.
func (n *Node) probablyRemovableFinding() check.Finding {
	unneededTime, setting := n.UnneededTime()
	podsText := "it has no pod to move"
	headline := "the node is empty and has no known blocker"
	var because []report.Evidence
	var arithmetic string
	if moves := n.verdict.Moves; len(moves) > 0 {
		fits := check.Verb(len(moves), "its pod fits", fmt.Sprintf("its %d pods fit", len(moves))) + " elsewhere"
		podsText = fits + " (" + scaledown.MovesText(moves) + ")"
		headline = "no known blocker, and " + fits
		because, arithmetic = scaledown.MovesEvidence(moves)
	}
	confidence := report.Possible
	groupClause := "unless its node group is at its minimum, which is not known,"
	if n.Group != nil {
		confidence = report.Likely
		groupClause = fmt.Sprintf("and node group %s can scale down by %s, so", check.Truncate(n.Group.Name, 200), check.Plural(n.Group.Room(), "node"))
	}
	f := check.NewFinding(report.ProbablyRemovable, confidence, n.Subject(),
		fmt.Sprintf("No known blocker applies to %s: %s, %s Cluster Autoscaler will probably remove it once it has been unneeded for %s.", "node "+n.State.Name(), podsText, groupClause, check.FormatDuration(unneededTime)), append(because, setting, n.Tie)...)
	f.Headline = headline
	f.Arithmetic = arithmetic
	f.Figures = n.taintOverrulesSettingsNote()
	if cost, known := n.Cluster.Karpenter.Price(n.State); known {
		saving := report.FigureNote.Row("Removing the node saves " + check.FormatMonthlyCost(cost) + ".")
		saving.Wide = true // the screen has the saving of the node's step in the forecast
		f.Figures = append(f.Figures, saving)
		f.Because = append(f.Because, scaledown.PriceEvidence(n.Node))
	}
	if n.Group == nil {
		f.Headline += ", unless its group is at minimum size"
	}
	if _, _, marked := autoscaler.TaintOf(n.State.Node, autoscaler.DeletionCandidateTaint); !marked && n.Writes() && n.Status.ScaleDown.Status != "" {
		f.Figures = append(f.Figures, report.FigureNote.Row("Cluster Autoscaler has not marked the node as a candidate. If it stays for another "+check.FormatDuration(unneededTime)+", read the autoscaler's log: other candidates or a hidden setting may keep it."))
	}
	return f
}

// taintOverrulesSettingsNote returns a note if the known settings would keep the node, but Cluster Autoscaler has tainted it as a
// candidate. Otherwise it returns nil.
func (n *Node) taintOverrulesSettingsNote() []report.Figure {
	if !n.verdict.Overruled {
		return nil
	}
	return []report.Figure{report.FigureNote.Row("The known settings would keep the node, but Cluster Autoscaler has marked it. Pass its real settings in --autoscaler-args.")}
}

// notSimulatedFinding returns the finding for a node without a known blocker, whose pods could not be simulated on other nodes for the
// reason in d.
func (n *Node) notSimulatedFinding(d placement.Doubt) check.Finding {
	why := string(d.Why)
	evidence := n.Tie
	if d.Pod != nil {
		why = "pod " + scaledown.PodName(d.Pod) + ": " + why
		evidence = scaledown.PodFieldEvidence(d.Pod, "spec.nodeName", n.State.Name(), string(d.Why))
	}
	f := check.NewFinding(report.ShrinkBlockerUnknown, report.Possible, n.Subject(),
		fmt.Sprintf("No known blocker applies to node %s, but whether its pods fit on other nodes is not known: %s.", n.State.Name(), why), evidence)
	f.Reason = "NotSimulated"
	f.Headline = "no known blocker, but the pods' new places were not simulated"
	f.Figures = []report.Figure{report.FigureCause.Row(check.Capitalize(why) + ".")}
	return f
}

// overdueFinding reports a node that has been unneeded for far longer than required and has no known blocker, so that waiting does not
// help.
func (n *Node) overdueFinding() check.Finding {
	taint, since, _ := autoscaler.TaintOf(n.State.Node, autoscaler.DeletionCandidateTaint)
	age := n.Snap.Manifest().CapturedAt.Sub(since) // a later --at does not show that nothing happened
	length, setting := n.UnneededTime()
	if autoscaler.Unready(n.State.Node) != "" {
		length = max(length, n.Settings.UnreadyTime)
	}
	f := check.NewFinding(report.ShrinkBlockerUnknown, report.Likely, n.Subject(),
		fmt.Sprintf("%s has been unneeded since %s, for %s instead of %s. No known blocker applies, but Cluster Autoscaler does not remove it.", n.Title(), check.UTC(since), check.FormatDuration(age), check.FormatDuration(length)),
		n.Field("spec.taints", check.Truncate(taint.ToString(), 200), "when Cluster Autoscaler found it unneeded: "+check.UTC(since)), setting, n.Tie)
	f.Reason = "RemovalOverdue"
	f.State = "stays"
	f.Role = report.RoleCause
	f.ShortFix = "read the autoscaler's log"
	f.Headline = fmt.Sprintf("unneeded for %s, but scale-down was due after %s", check.FormatDuration(age.Truncate(time.Minute)), check.FormatDuration(length))
	f.Figures = []report.Figure{report.FigureCause.Row("No blocker was found, but Cluster Autoscaler has not removed the node.")}
	f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Search " + n.logName() + " for the node.", Steps: n.Logs()}}
	if !n.Hosted {
		f.Remedies[0].Summary += " Check that its version matches the cluster's, and whether the node group overrides the unneeded time."
	}
	return f
}

// notACandidateFinding reports a node that the simulation removes, although the autoscaler has long reported that it has no candidates.
func (n *Node) notACandidateFinding() check.Finding {
	scaleDown := n.Status.ScaleDown
	age := check.FormatDuration(n.Snap.Manifest().CapturedAt.Sub(scaleDown.Since).Truncate(time.Minute))
	f := check.NewFinding(report.ShrinkBlockerUnknown, report.Likely, n.Subject(),
		fmt.Sprintf("No known blocker applies to node %s, but Cluster Autoscaler has reported no candidates since %s.", n.State.Name(), check.UTC(scaleDown.Since)),
		report.Evidence{Source: n.StatusSource(), Field: "status.clusterWide.scaleDown.status", Value: scaleDown.Status, Means: "since " + check.UTC(scaleDown.Since)}, n.Tie)
	f.Reason = report.Reason(placement.NotACandidate)
	f.State = "stays"
	f.Role = report.RoleCause
	f.ShortFix = "read the autoscaler's log"
	f.Headline = "no known blocker, but Cluster Autoscaler has had no candidates for " + age
	cause := "A setting that the cluster does not show may keep the node, such as " + n.likelyBlockingFlag() + "."
	fix := "Look up the autoscaler's settings at your provider, and pass them in --autoscaler-args. Its log names the reason for each node."
	if n.Hosted {
		fix = "Search " + n.logName() + " for the node. " + check.Capitalize(scaledown.ProviderOf(n.Cluster.Cluster, support.ClusterAutoscaler).Settings) + "."
	}
	if override, found := scaledown.OverrideOn(n.Cluster.Cluster, n.State, autoscaler.FlagUtilization); found {
		cause = override.Object + " was not read, and can override the threshold and the delay."
		fix = "Check " + override.String() + ". If the node is below it, search " + n.logName() + " for the node."
	}
	if g := n.Unfilled(); g != nil { // a group with fewer nodes than its target is a likelier cause than a hidden setting
		f.Reason = "TargetSizeMismatch"
		f.Key = check.Truncate(g.Name, 200)
		f.Headline = fmt.Sprintf("a node group's target size is %d, but it has %s", g.Target, check.Plural(g.Health.Total, "node"))
		f.Because = append(f.Because, n.groupStatusEvidence(*g, "health.cloudProviderTarget", fmt.Sprint(g.Target), fmt.Sprintf("%d nodes are registered, and no scale-up is in progress", g.Health.Total)))
		cause = fmt.Sprintf("If Cluster Autoscaler cannot correct the target of %s, it skips scale-down. It has had no candidates for %s.", f.Key, age)
		fix = "Search " + n.logName() + ` for "Failed to fix node group sizes". Set the group's size at the provider to its number of nodes. If the error persists, restart the autoscaler.`
	}
	f.Summary += " " + cause
	f.Figures = []report.Figure{report.FigureCause.Row(cause)}
	f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: fix, Steps: n.Logs()}}
	localStorageSuspected := n.Unfilled() == nil && scaledown.PodBlockedByLocalStorage(n.Cluster.Cluster, n.verdict) != nil
	if how, ok := n.howToSet(autoscaler.FlagSkipLocalStorage, false); ok && localStorageSuspected {
		f.Remedies = append(f.Remedies, check.Instead("If that setting is true and no pod's local data matters, "+how+"."))
	}
	return f
}

// likelyBlockingFlag names the first flag that would keep the node if it had another value.
func (n *Node) likelyBlockingFlag() string {
	if pod := scaledown.PodBlockedByLocalStorage(n.Cluster.Cluster, n.verdict); pod != nil {
		return "--" + autoscaler.FlagSkipLocalStorage + "=true, for pod " + scaledown.PodName(pod)
	}
	if len(n.verdict.Expired) > 0 {
		return "a longer --" + autoscaler.FlagSystemPodTimeout
	}
	u := n.verdict.Utilization
	return fmt.Sprintf("a --%s below the node's %s", u.ThresholdFlag, formatPercent(u.Ratio))
}
