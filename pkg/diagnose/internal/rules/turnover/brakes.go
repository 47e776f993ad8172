package turnover

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	weekly "github.com/noderes/kubectl-noderes/pkg/disruption/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
	// dailyWindow is how long per day the proposed budget allows disruptions.
	dailyWindow = 4 * time.Hour
)

// turnoverFixes returns the fixes for the pool's main disruption reason, the least invasive first.
func (p replacedPool) turnoverFixes() []check.Remedy {
	last := p.lastRemovalForReason()
	if p.wouldBlock(p.nodePool, last) {
		return alreadySlowedFixes()
	}
	fixes := p.settingFixes()
	at := cmp.Or(last, p.cluster.At)
	if remedies := p.owner.BudgetCorrection(p.NodePool, p.Reason, at); len(remedies) > 0 {
		correction := remedies[0]
		// A correction that only limits how many nodes go at once does not lower the rate.
		corrected, err := scaledown.PatchedNodePool(p.nodePool, p.cluster.Release.Rules, correction.Steps.Edits()[0])
		if err == nil && p.wouldBlock(&corrected, at) && fixes[0].Does() != report.ActionWait {
			remedies[0] = scaledown.RedirectToSource(p.cluster, correction)
			return append(remedies, fixes...)
		}
	}
	return fixes
}

// lastRemovalForReason returns when a node last left for the pool's main reason, or zero if no event shows that.
func (p replacedPool) lastRemovalForReason() time.Time {
	for _, removal := range slices.Backward(p.activity.Removals) {
		if removal.Reason == p.Reason {
			return removal.At
		}
	}
	return time.Time{}
}

// wouldBlock reports whether the budgets of a NodePool would have prevented a removal. That can be recorded some minutes after Karpenter
// has checked them.
func (p replacedPool) wouldBlock(pool *karpenter.NodePool, removal time.Time) bool {
	budgets := budget.NewPool(pool.Disruption())
	blocked := func(at time.Time) bool {
		return budgets.Allowed(karpenter.Reason(p.Reason), max(p.Size, 1), at).Allowed <= 0
	}
	return !removal.IsZero() && !turnover.Forceful(p.Reason) && blocked(removal) && blocked(removal.Add(-passing.Join))
}

// hasWindow reports whether a scheduled budget applies to the reason.
func (p replacedPool) hasWindow(reason karpenter.Reason) bool {
	return slices.ContainsFunc(weekly.Of(p.nodePool, p.cluster.Release.Rules).Entries, func(e weekly.Entry) bool {
		return (e.IsWindow() || e.Dated) && e.AppliesTo(reason)
	})
}

func (p replacedPool) budgetCorrections(reason report.Reason, at time.Time) (fixes []check.Remedy) {
	for _, fix := range p.owner.BudgetCorrection(p.NodePool, reason, at) {
		fixes = append(fixes, scaledown.RedirectToSource(p.cluster, fix))
	}
	return fixes
}

// settingFixes returns at least one remedy for the pool's main disruption reason.
func (p replacedPool) settingFixes() []check.Remedy {
	var out []check.Remedy
	switch p.Reason {
	case turnover.Underutilized:
		if !p.isAlreadySlowed() {
			out = slices.Concat(p.longerConsolidateAfterFixes(), p.whenEmptyPolicyFixes(), p.nightlyWindowFixes(karpenter.Underutilized))
		}
	case turnover.Drifted:
		out = slices.Concat(p.pinImageFixes(), p.nightlyWindowFixes(karpenter.Drifted))
		if len(out) == 0 {
			return []check.Remedy{{Summary: "The budgets already have a window for Drifted. Find what keeps changing the NodePool or its node class.", Short: "find the drift's cause"}}
		}
	case turnover.Expired:
		out = p.longerExpireAfterFixes()
	case turnover.Interrupted:
		if p.unrelatedToSpot() {
			return []check.Remedy{{Summary: "Check the cloud provider's health events and audit log for why the instances fail or are stopped.", Short: "find why instances stop"}}
		}
		return []check.Remedy{{Summary: "Allow more instance types and zones, so that Karpenter can choose spot capacity that is reclaimed less often. " +
			"Run the pods that must not move on on-demand nodes.", Short: "diversify instance types"}}
	case turnover.Unhealthy:
		return []check.Remedy{{Summary: "Find out why new nodes become unhealthy: explain the next one before it is replaced.", Short: "find why nodes fail", Steps: change.Plugin("top", "nodes")}}
	default:
		return p.unknownReasonFixes()
	}
	if len(out) == 0 {
		return alreadySlowedFixes()
	}
	return out
}

// unknownReasonFixes returns the advice on where to find out why the pool's nodes are removed, if the reason is missing or unrecognized.
func (p replacedPool) unknownReasonFixes() []check.Remedy {
	if len(p.OtherLabels) > 0 {
		return []check.Remedy{{Summary: "Search Karpenter's log for that reason, and look it up in the provider's documentation.", Short: "look up the reason"}}
	}
	if p.Source == turnover.FromHistory {
		return []check.Remedy{{Summary: "The instances were terminated outside of Karpenter. Check the cloud provider's audit log, and Karpenter's interruption handling.", Short: "find what deletes nodes"}}
	}
	return []check.Remedy{{Summary: "No event records the reason: the nodes expired, were repaired, or were deleted by another program. Karpenter's metrics tell these apart.",
		Short: "check the history", Steps: change.Plugin("explain", "nodepool", p.NodePool, "--since", "24h")}}
}

// nodeLifetime is how long a node lasts at the present rate.
func (p replacedPool) nodeLifetime() time.Duration { return time.Duration(float64(day) / p.PerDay) }

// isAlreadySlowed reports whether the pool's current settings no longer allow the observed consolidation rate. A node lasts at least
// consolidateAfter, and the factor of 2 allows for nodes that were already old when the time range began.
func (p replacedPool) isAlreadySlowed() bool {
	d := p.nodePool.Disruption()
	return d.ConsolidationPolicy == karpenter.WhenEmpty || !d.ConsolidateAfter.Set || d.ConsolidateAfter.Duration > 2*p.nodeLifetime()
}

// consolidateAfterChoices are the values of consolidateAfter that are proposed.
var consolidateAfterChoices = []time.Duration{time.Hour, 2 * time.Hour, 4 * time.Hour, 8 * time.Hour, 12 * time.Hour, day}

func (p replacedPool) patchSpec(value any, path ...string) change.Steps {
	return change.MergePatch(change.NodePool(p.NodePool), change.Field(change.Field(value, path...), "spec"))
}

// longerConsolidateAfterFixes raises consolidateAfter so that the rate falls to a quarter or less, because no node is consolidated before
// that time.
func (p replacedPool) longerConsolidateAfterFixes() []check.Remedy {
	after := consolidateAfterChoices[len(consolidateAfterChoices)-1]
	if i := slices.IndexFunc(consolidateAfterChoices, func(d time.Duration) bool { return d >= 4*p.nodeLifetime() }); i >= 0 {
		after = consolidateAfterChoices[i]
	}
	if after <= p.nodePool.Disruption().ConsolidateAfter.Duration {
		return nil
	}
	text := check.FormatDuration(after)
	// Each consolidated node would be kept for the new delay. Spread over the time range, that gives the mean number of idle nodes.
	consolidated := float64(p.Nodes[turnover.Underutilized] + p.Nodes[turnover.Empty])
	idle := min(p.MeanNodesSaved, consolidated*float64(after)/float64(p.ActiveTime()))
	return p.checkFix(check.Remedy{
		Summary: fmt.Sprintf("Raise consolidateAfter to %s. A node now lasts about %s.", text, check.FormatDuration(p.nodeLifetime().Round(time.Minute))), Short: "raise consolidateAfter",
		Steps:    p.patchSpec(text, "disruption", "consolidateAfter"),
		Effect:   "a node is consolidated only after " + text + " without a pod being added or removed",
		Cautions: report.Warn(report.CautionSideEffect, "Empty nodes are also kept for "+text+"."),
	}, idle)
}

func (p replacedPool) whenEmptyPolicyFixes() []check.Remedy {
	return p.checkFix(check.Remedy{
		Summary: "Set consolidationPolicy: WhenEmpty.", Short: "consolidate only empty nodes",
		Steps:    p.patchSpec(karpenter.WhenEmpty, "disruption", "consolidationPolicy"),
		Effect:   "consolidation evicts no more pods",
		Cautions: report.Warn(report.CautionSideEffect, "Underutilized nodes are kept until their pods end, so the cost can grow over time."),
	}, p.MeanNodesSaved)
}

// allowedTimePerWeek returns how much time in the next week the budgets allow disruptions for the reason.
func (p replacedPool) allowedTimePerWeek(d karpenter.Disruption, reason karpenter.Reason) (open time.Duration) {
	for _, s := range budget.NewPool(d).Timeline(reason, max(p.Size, 1), p.cluster.At, p.cluster.At.Add(week)) {
		if s.Allowed > 0 {
			open += s.To.Sub(s.From)
		}
	}
	return open
}

// nightlyWindowFixes returns a fix that adds a budget which allows the reason only in one daily window. It returns nil if the user has
// chosen a window, which that budget could close.
func (p replacedPool) nightlyWindowFixes(reason karpenter.Reason) []check.Remedy {
	d := p.nodePool.Disruption()
	allowedBefore := p.allowedTimePerWeek(d, reason)
	if allowedBefore == 0 || p.hasWindow(reason) {
		return nil
	}
	now := p.cluster.At.In(p.cluster.ClockZone())
	opens := time.Date(now.Year(), now.Month(), now.Day(), 2, 0, 0, 0, now.Location())
	closes := opens.Add(dailyWindow)
	steps, allowedAfter := p.dailyWindowPatch(reason, opens)
	if allowedAfter == 0 {
		return nil
	}
	r := check.Remedy{
		Summary: fmt.Sprintf("Allow %s only from %s to %s %s, with a budget.", reason, opens.Format("15:04"), closes.Format("15:04"), p.cluster.ZoneName()), Short: "add a budget window",
		Steps:  steps,
		Effect: fmt.Sprintf("the budgets allow %s for %s a week instead of %s", reason, check.FormatDuration(allowedAfter), check.FormatDuration(allowedBefore)),
	}
	if age, expires := scaledown.ExpireAfterOf(p.nodePool); expires {
		r.Warn(report.CautionSideEffect, check.Capitalize(scaledown.ExpiryIgnoresFreeze(age))+".")
	}
	if reason != karpenter.Drifted {
		// The saving of consolidation is lost in proportion to the time that is no longer allowed.
		lostShare := 1 - float64(allowedAfter)/float64(allowedBefore)
		return p.checkFix(r, p.MeanNodesSaved*lostShare)
	}
	if p.High {
		r.Summary += " Then find what keeps changing the NodePool or its node class."
	}
	r.Warn(report.CautionSideEffect, "New images and settings reach existing nodes only in that window.")
	return p.checkFix(r, 0)
}

// dailyWindowPatch returns the steps that block the reason outside of a daily window, and how much time per week the reason is then
// allowed.
func (p replacedPool) dailyWindowPatch(reason karpenter.Reason, opens time.Time) (steps change.Steps, open time.Duration) {
	blocked := weekly.Always
	for day := range 7 {
		blocked = blocked.Without(weekly.Span(weekly.MinuteOf(opens)+day*weekly.Day, int(dailyWindow.Minutes())))
	}
	rules := p.cluster.Release.Rules
	budgets := weekly.Of(p.nodePool, rules)
	if unlimited := budgets.Unlimited(reason); !unlimited.IsEmpty() {
		budgets = budgets.Limit(unlimited, weekly.Default, reason)
	}
	steps, _ = scaledown.BudgetPatch(p.nodePool, rules, budgets.Limit(blocked, weekly.Zero, reason))
	if len(steps) == 0 {
		return nil, 0
	}
	limited, err := scaledown.PatchedNodePool(p.nodePool, rules, steps.Edits()[0])
	if err != nil {
		return nil, 0
	}
	return steps, p.allowedTimePerWeek(limited.Disruption(), reason)
}

// longerExpireAfterFixes returns a fix that raises expireAfter, if the pool's nodes expire soon.
func (p replacedPool) longerExpireAfterFixes() []check.Remedy {
	if !disruption.ExpiresSoon(p.nodePool.Spec.Template.Spec) {
		return nil
	}
	r := scaledown.RaiseExpireAfter(p.nodePool, scaledown.ProviderOf(p.cluster, support.Karpenter))
	if len(r.Steps) == 0 {
		return []check.Remedy{r}
	}
	return p.checkFix(r, 0)
}

func alreadySlowedFixes() []check.Remedy {
	return []check.Remedy{{Action: report.ActionWait, Summary: "The pool's current settings do not allow this rate, so the count falls as the disruptions age.", Short: "wait: already slowed"}}
}

// pinImageFixes returns a fix that pins the node image, if the image is the only cause of drift.
func (p replacedPool) pinImageFixes() []check.Remedy {
	if len(p.Drift) != 1 {
		return nil
	}
	fixes := scaledown.PinImage(p.cluster, p.nodePool, p.Drift[0])
	if len(fixes) == 0 || len(fixes[0].Steps) == 0 {
		return fixes
	}
	return p.checkFix(fixes[0], 0)
}
