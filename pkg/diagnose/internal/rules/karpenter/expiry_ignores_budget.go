package karpenter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(expiryIgnoresBudget, report.ExpiryIgnoresBudget) }

// expiryNear is how long before an expiry it is reported, even if no budget is 0 at that time.
const expiryNear = 24 * time.Hour

// expiryIgnoresBudget reports that a NodeClaim is deleted at its expireAfter regardless of budgets (Karpenter 1.14,
// pkg/controllers/nodeclaim/expiration). It is reported if the expiry is near, or if the budgets are 0 for every reason at that time.
func expiryIgnoresBudget(n *nodeCase) []check.Finding {
	if !n.State.Managed() {
		return nil
	}
	claim := n.State.NodeClaim
	expiresAt, ok := disruption.ExpiresAt(claim)
	deleted := claim.DeletionTimestamp
	if !ok || claim.CreationTimestamp.IsZero() || (deleted != nil && deleted.Time.Before(expiresAt)) {
		return nil
	}
	var allowance string
	var allBlocked bool
	if n.pool != nil {
		allowance, allBlocked = allowanceAt(n.pool.budgets, expiresAt)
	}
	if !allBlocked && expiresAt.Sub(n.At) > expiryNear {
		return nil
	}
	expireAfter := claim.Spec.ExpireAfter
	drainText := "PodDisruptionBudgets can block its drain indefinitely, because there is no terminationGracePeriod"
	if tgp := claim.Spec.TerminationGracePeriod; tgp != nil {
		drainText = fmt.Sprintf("PodDisruptionBudgets can block its drain for %s at most (terminationGracePeriod)", check.FormatDuration(tgp.Duration))
	}
	when, confidence := expiryStatusText(n, expiresAt)
	f := check.NewFinding(report.ExpiryIgnoresBudget, confidence, n.Subject(),
		fmt.Sprintf("%s %s (created %s, expireAfter %s), regardless of disruption budgets%s and without a replacement first; %s.", n.Title(), when, check.UTC(claim.CreationTimestamp.Time), expireAfter.Text, allowance, drainText),
		n.claimField("metadata.creationTimestamp", check.UTC(claim.CreationTimestamp.Time), "expireAfter counts from here"), n.claimField("spec.expireAfter", expireAfter.Text, "the age at which the NodeClaim is deleted; immutable"))
	f.Arithmetic = fmt.Sprintf("%s + %s = %s", check.UTC(claim.CreationTimestamp.Time), expireAfter.Text, check.UTC(expiresAt))
	f.Headline = "expireAfter elapses at " + n.Clock(expiresAt) + ", regardless of disruption budgets"
	if deleted != nil {
		f.Headline = "the node has expired (expireAfter)"
		f.Because = append(f.Because, n.claimField("metadata.deletionTimestamp", check.UTC(deleted.Time), "when deletion was requested; the requester is not recorded"))
		return []check.Finding{f}
	}
	if !expiresAt.After(n.At) || expiresAt.Sub(n.At) > expiryNear {
		return []check.Finding{f} // too late to choose the hour, or too early to delete a working node
	}
	f.Remedies = []check.Remedy{{Summary: "To choose the time yourself, delete the NodeClaim earlier.", Steps: change.Delete(change.NodeClaim(claim.Name)),
		Effect: "the node drains then instead of at " + check.UTC(expiresAt), Cautions: report.Warn(report.CautionAvailability, "As with expiration, no replacement is launched first.")}}
	return []check.Finding{f}
}

// expiryStatusText says whether the node will expire, has expired, or was deleted after it expired. The confidence is Likely for a deleted
// node, because the requester of a deletion is not recorded.
func expiryStatusText(n *nodeCase, expiresAt time.Time) (string, report.Confidence) {
	if deleted := n.State.NodeClaim.DeletionTimestamp; deleted != nil {
		if deleted.Sub(expiresAt) < time.Minute {
			return fmt.Sprintf("was deleted at %s because it expired at %s", check.UTC(deleted.Time), check.UTC(expiresAt)), report.Likely
		}
		return fmt.Sprintf("expired at %s, and has been terminating since %s", check.UTC(expiresAt), check.UTC(deleted.Time)), report.Likely
	}
	if expiresAt.After(n.At) {
		return fmt.Sprintf("expires at %s, in %s", check.UTC(expiresAt), check.FormatDuration(expiresAt.Sub(n.At))), report.Proven
	}
	text := fmt.Sprintf("expired at %s, %s ago, and is deleted when Karpenter next reconciles it", check.UTC(expiresAt), check.FormatDuration(n.At.Sub(expiresAt)))
	// Only the time of the snapshot shows that Karpenter has not reacted.
	if n.At.Sub(expiresAt) > maxReactionTime && n.At.Equal(n.Snap.Manifest().CapturedAt) {
		text += ", which is overdue: Karpenter may not be running"
	}
	return text, report.Proven
}

// promoteExpiry makes an expiry the answer if it comes before the node's blockers end.
func (n *nodeCase) promoteExpiry(expiry *check.Finding, found []check.Finding) {
	claim := n.State.NodeClaim
	at, _ := disruption.ExpiresAt(claim)
	// A long overdue expiry means that Karpenter is not acting on it.
	if n.isLeaving() || n.At.Sub(at) > maxReactionTime {
		return
	}
	for _, f := range found {
		if n.blockerOutlastsExpiry(f, at) && !slices.Contains(expiry.Explains, f.Code) {
			expiry.Explains = append(expiry.Explains, f.Code)
		}
	}
	if len(expiry.Explains) == 0 {
		return
	}
	expiry.Role = report.RoleCause
	expiry.Reason = "ExpiresBeforeBlockerEnds"
	expiry.Headline = fmt.Sprintf("expires at %s (expireAfter %s), regardless of disruption budgets", n.Clock(at), check.FormatDuration(claim.Spec.ExpireAfter.Duration))
	expiry.Remedies = []check.Remedy{check.NoChange("Karpenter launches no replacement first, so the pods are Pending until a new node is ready.")}
	if i := slices.IndexFunc(found, stopsDrain); i >= 0 && claim.Spec.TerminationGracePeriod == nil {
		blocker := found[i]
		expiry.Explains = append(expiry.Explains, blocker.Code)
		expiry.Reason = "DrainWillBeBlocked"
		expiry.Title = "Drain will be blocked"
		expiry.Severity = blocker.Severity
		expiry.Because = slices.Concat(expiry.Because, blocker.Because)
		expiry.Figures = []report.Figure{report.FigureCause.Row(check.HeadlineOf(blocker) + ", and no terminationGracePeriod ends the drain")}
		expiry.Remedies = slices.Clone(blocker.Remedies)
		expiry.Cap(blocker.Confidence)
	}
}

// promoteImminentExpiry makes a node's expiry the answer about its pool, if the drain begins within minutes and will be blocked.
func (n *nodeCase) promoteImminentExpiry(found []check.Finding) {
	i := slices.IndexFunc(found, func(f check.Finding) bool { return f.Code == report.ExpiryIgnoresBudget })
	if i < 0 || n.State.NodeClaim.Spec.TerminationGracePeriod != nil || !slices.ContainsFunc(found, stopsDrain) {
		return
	}
	if at, _ := disruption.ExpiresAt(n.State.NodeClaim); at.Sub(n.At) <= maxReactionTime {
		n.promoteExpiry(&found[i], found)
	}
}

// stopsDrain reports whether f is about a pod that Karpenter will not be able to evict.
func stopsDrain(f check.Finding) bool {
	return !f.Passing && scaledown.BlocksRemoval(f) && (f.Code.Has(report.BlocksEviction) || f.Code == report.PodDoNotDisrupt)
}

// blockerOutlastsExpiry reports whether the blocker in f still applies when the node expires, and cannot stop the expiration. A blocker
// without an end time counts only if the expiry is near.
func (n *nodeCase) blockerOutlastsExpiry(f check.Finding, expiry time.Time) bool {
	near := expiry.Sub(n.At) <= expiryNear
	switch f.Code {
	case report.BudgetZeroNow:
		opensBeforeExpiry := func(s ReasonState) bool {
			return slices.Contains(n.reasons(), s.Reason) && n.pool.budgets.IsZero(s) && s.willChange && s.until.Before(expiry)
		}
		return n.pool != nil && !slices.ContainsFunc(n.pool.budgets.states, opensBeforeExpiry)
	case report.ConsolidateAfterRunning:
		return n.timer().Ends.After(expiry)
	case report.PodDoNotDisrupt, report.PDBBlocks, report.SeveralPDBs:
		return near && n.State.NodeClaim.Spec.TerminationGracePeriod != nil // without it, they block the drain indefinitely
	case report.BudgetZeroAlways, report.BudgetInvalid, report.StaticNodePool, report.ConsolidationNever, report.PolicyWhenEmpty, report.NodeDoNotDisrupt,
		report.MissingPriceLabels, report.BalancedScoreBelow, report.NoCheaperReplacement, report.SpotToSpotBarred, report.NeedsSeveralReplacements,
		report.PodsFitNowhere, report.TopologySpreadFloor, report.AntiAffinityFloor, report.VolumeZone:
		return near
	}
	return false
}

// allowanceAt describes what the budgets allow at the given time for the pool's current size. allBlocked reports whether that is 0 for
// every reason.
func allowanceAt(budgets *evaluatedBudgets, at time.Time) (text string, allBlocked bool) {
	if !budgets.nodesKnown {
		return "", false
	}
	var parts []string
	allBlocked = true
	for _, s := range budgets.states {
		a := budgets.spec.Allowed(s.Reason, s.Usage.Total, at)
		allBlocked = allBlocked && s.Usage.Total > 0 && a.Allowed == 0
		parts = append(parts, fmt.Sprintf("%s %s", s.Reason, formatAllowed(a.Allowed)))
	}
	return " (at that moment " + strings.Join(parts, ", ") + ")", allBlocked
}

// formatAllowed formats a number of allowed disruptions.
func formatAllowed(nodes int) string {
	if nodes == budget.Unlimited {
		return "unlimited"
	}
	return fmt.Sprint(nodes)
}

// poolExpiryFindings reports that expireAfter ignores the budgets, if they have a window or a freeze. A freeze that the first fix of one
// of the findings would write counts too.
func (p *Pool) poolExpiryFindings(found []check.Finding) []check.Finding {
	writesFreeze := func(f check.Finding) bool {
		return len(f.Remedies) > 0 && hasFreeze(p.editor.budgetsAfter(f.Remedies[0]))
	}
	frozen := hasFreeze(p.Spec) || slices.ContainsFunc(found, writesFreeze)
	restricted := frozen || len(p.budgets.scheduledBudgets()) > 0
	age, expires := scaledown.ExpireAfterOf(p.Object)
	if !expires || !restricted {
		return nil
	}
	f := check.NewFinding(report.ExpiryIgnoresBudget, report.Proven, p.Subject(),
		fmt.Sprintf("Nodes of NodePool %s are deleted %s after creation, at any time and in any number: expiration ignores disruption budgets.", p.Object.Name, age),
		p.Field("spec.template.spec.expireAfter", p.Object.Spec.Template.Spec.ExpireAfter.Text, "applies to new NodeClaims; existing ones keep their value"))
	f.Headline = "nodes expire after " + age + " (expireAfter), regardless of disruption budgets"
	if p.source().Default {
		age += " by default"
	}
	if frozen {
		f.Reason = check.ReasonIgnoresFreeze
		f.Headline = scaledown.ExpiryIgnoresFreeze(age)
	}
	return []check.Finding{f}
}

func hasFreeze(spec budget.Pool) bool {
	return slices.ContainsFunc(spec.Budgets, func(b budget.Budget) bool { return allowsNoNodes(b.Nodes) })
}
