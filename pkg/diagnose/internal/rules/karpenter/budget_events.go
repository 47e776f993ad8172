package karpenter

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// PoolsKnownByEvents returns the sorted names of the NodePools that the input lacks, but whose events report a blocking budget.
func (c *Cluster) PoolsKnownByEvents() (names []string) {
	for _, event := range c.Snap.EventsFor(disruptionBlocked) {
		if _, blocked := c.reasonBlockedInUnsavedPool(*event); blocked {
			names = append(names, event.InvolvedObject.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// reasonBlockedInUnsavedPool returns the disruption reason that a recent event reports as blocked, if the input lacks its NodePool.
func (c *Cluster) reasonBlockedInUnsavedPool(event corev1.Event) (karpenter.Reason, bool) {
	about := event.InvolvedObject
	// Beside the NodeClaims, an absent pool was deleted. Without them, the user may have saved only some pools.
	mayLackPools := snapshot.Reason(cmp.Or(c.PoolsErr, c.ClaimsErr)) == snapshot.ReasonNotCollected
	isUnsaved := about.Kind == "NodePool" && c.Karpenter.Pools[about.Name] == nil && mayLackPools
	seen := facts.LastSeen(event)
	isRecent := seen.IsZero() || c.At.Sub(seen) <= blockerEventValidity
	if !isUnsaved || !isRecent {
		return "", false
	}
	for _, reason := range c.Release.Rules.Reasons() {
		if event.Message == karpenter.BudgetEvent(reason) {
			return reason, true
		}
	}
	return "", false
}

// BudgetFromEvents returns the finding about one of [Cluster.PoolsKnownByEvents].
func (c *Cluster) BudgetFromEvents(pool string) (f check.Finding, found bool) {
	var reasons []karpenter.Reason
	var because []report.Evidence
	for _, event := range c.EventsOn("NodePool", pool) {
		if reason, blocked := c.reasonBlockedInUnsavedPool(event); blocked && !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
			because = append(because, facts.EventEvidence(event, "the budgets allowed 0, and a node was a candidate"))
		}
	}
	if len(reasons) == 0 {
		return f, false
	}
	c.Gaps.AddError("cluster/nodepools.karpenter.sh.json", c.PoolsErr, "which budget blocks, and until when, is unknown", "")
	slices.Sort(reasons)
	f = check.NewFinding(report.BudgetZeroNow, report.Likely, report.Subject{Kind: "NodePool", Name: pool},
		fmt.Sprintf("Karpenter reported that the disruption budgets of NodePool %s allow 0 nodes for %s.", pool, joinReasons(reasons)), because...)
	f.Severity = report.Warning // the budget may be no window, and never end
	f.Reason = "ReportedByEvents"
	f.Title = disruptionBlocked
	f.Headline = "a disruption budget blocked " + joinReasons(reasons)
	f.ShortFix = "check its budgets"
	if slices.Contains(reasons, karpenter.Empty) {
		f.Figures = []report.Figure{report.FigureNote.Row("Even empty nodes stay. A budget that lists no reasons also applies to Empty.")}
	}
	f.Remedies = []check.Remedy{check.Next("The events do not say which budget it is, or when it ends. Check the NodePool.",
		change.Inspect("", "get", "nodepool", pool, "-o", "yaml").Pipe("kubectl", "noderes", "explain", "-f", "-"))}
	return f, true
}
