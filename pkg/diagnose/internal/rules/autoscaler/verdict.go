package autoscaler

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Verdict is the verdict on a node of the Cluster Autoscaler's that nothing
// known keeps. It is never more than likely: what it found last is in its memory.
func (a *Node) Verdict(found []report.Finding) []report.Finding {
	holds := func(f report.Finding) bool {
		return f.Code != report.BarePodLost && f.Code != report.DoNotDisruptIgnored && !(f.Code == report.CASystemPodWithoutPDB && f.Severity == report.Info)
	}
	known := a.NodesErr == nil && a.PodsErr == nil && a.PDBsErr == nil && a.EventsErr == nil
	if a.Goes() || !known || a.Belongs == report.Possible || a.Group != nil && a.Group.Room() <= 0 || slices.ContainsFunc(found, holds) {
		return nil
	}
	answer := a.Elsewhere()
	if len(answer.Pods) > 0 && answer.Outcome != placement.ProbablyRemovable {
		return nil
	}
	length, setting := a.Unneeded()
	if f, late := a.overdue(length, setting); late {
		return []report.Finding{f}
	}
	what, headline := "it has no pod to move", "the node is empty and has no known blocker"
	var because []report.Evidence
	var sum string
	if moves := answer.Moves; len(moves) > 0 {
		fits := check.Verb(len(moves), "its pod fits", fmt.Sprintf("its %d pods fit", len(moves))) + " elsewhere"
		what, headline = fits+" ("+scaledown.MovesText(moves)+")", "no known blocker, and "+fits
		because, sum = scaledown.MovesEvidence(moves)
	}
	confidence, group := report.Possible, "unless its node group is at its minimum, which is not known,"
	if a.Group != nil {
		confidence, group = report.Likely, fmt.Sprintf("and node group %s can scale down by %s, so", check.Cut(a.Group.Name, 200), check.Plural(a.Group.Room(), "node"))
	}
	f := report.NewFinding(report.ProbablyRemovable, confidence, a.Subject(),
		fmt.Sprintf("No known blocker applies to %s: %s, %s Cluster Autoscaler will probably remove it once it has been unneeded for %s.", "node "+a.State.Name(), what, group, scaledown.Span(length)), append(because, setting, a.Tie)...)
	f.Headline, f.Arithmetic = headline, sum
	if a.Group == nil {
		f.Headline += ", unless its group is at minimum size"
	}
	return []report.Finding{f}
}

// overdue: the node has been a candidate for far longer than it needs to be, and nothing known holds it, so waiting does not help.
func (a *Node) overdue(length time.Duration, setting report.Evidence) (report.Finding, bool) {
	taint, since, ok := autoscaler.TaintOf(a.State.Node, autoscaler.DeletionCandidateTaint)
	age := a.Snap.Manifest().CapturedAt.Sub(since) // a later --at does not show that nothing happened
	if autoscaler.Unready(a.State.Node) != "" {
		length = max(length, a.Settings.UnreadyTime)
	}
	if !ok || since.IsZero() || age < length+lateRemoval {
		return report.Finding{}, false
	}
	f := report.NewFinding(report.ShrinkBlockerUnknown, report.Likely, a.Subject(),
		fmt.Sprintf("%s has been unneeded since %s, for %s instead of %s. No known blocker applies, but Cluster Autoscaler does not remove it.", a.Title(), check.UTC(since), scaledown.Span(age), scaledown.Span(length)),
		a.Field("spec.taints", check.Cut(taint.ToString(), 200), "when Cluster Autoscaler found it unneeded: "+check.UTC(since)), setting, a.Tie)
	f.Reason, f.State, f.Role, f.ShortFix = "RemovalOverdue", "stays", report.RoleCause, "read the autoscaler's log"
	f.Headline = fmt.Sprintf("unneeded for %s, but scale-down was due after %s", scaledown.Span(age.Truncate(time.Minute)), scaledown.Span(length))
	f.Figures = []report.Figure{report.FigureCause.Row("No blocker shows in the cluster; Cluster Autoscaler does not act.")}
	f.Remedies = []report.Remedy{{Summary: "Search the Cluster Autoscaler log for the node. Check that its version matches the cluster's, and whether the node group overrides the unneeded time.", Steps: a.Logs()}}
	return f, true
}
