package turnover

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/budget"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/support"
	weekly "github.com/noderes/kubectl-noderes/pkg/internal/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
	// window is how long a day the proposed budget allows disruptions.
	window = 4 * time.Hour
)

// brakes are the changes that lower the turnover for its main reason, the mildest first.
func (c churning) brakes() []check.Remedy {
	var out []check.Remedy
	switch c.Reason {
	case turnover.Underutilized:
		if !c.slowed() {
			out = slices.Concat(c.longerTimer(), c.onlyEmpty(), c.nightly(karpenter.Underutilized))
		}
	case turnover.Drifted:
		out = slices.Concat(c.pinImage(), c.nightly(karpenter.Drifted))
		if len(out) == 0 {
			return []check.Remedy{{Summary: "The budgets already limit Drifted to a window. Find what keeps changing the NodePool or its node class.", Short: "find the drift's cause"}}
		}
	case turnover.Expired:
		out = c.longerExpiry()
	case turnover.Interrupted:
		if c.unrelatedToSpot() {
			return []check.Remedy{{Summary: "Check the cloud provider's health events and audit log for why the instances fail or are stopped.", Short: "find why instances stop"}}
		}
		return []check.Remedy{{Summary: "Allow more instance types and zones, so that Karpenter can choose spot capacity that is reclaimed less often. " +
			"Run the pods that must not move on on-demand nodes.", Short: "diversify instance types"}}
	case turnover.Unhealthy:
		return []check.Remedy{{Summary: "Find out why new nodes become unhealthy: explain the next one before it is replaced.", Short: "find why nodes fail", Steps: change.Plugin("top", "nodes")}}
	default:
		out = []check.Remedy{{Summary: "No event records the reason: the nodes expired, were repaired, or were deleted by another program. Karpenter's metrics tell these apart.",
			Short: "check the history", Steps: change.Plugin("explain", "nodepool", c.NodePool, "--since", "24h")}}
		if len(c.OtherLabels) > 0 {
			out = []check.Remedy{{Summary: "Search Karpenter's log for that reason, and look it up in the provider's documentation.", Short: "look up the reason"}}
		} else if c.Source == turnover.FromHistory {
			out = []check.Remedy{{Summary: "The instances were terminated outside of Karpenter. Check the cloud provider's audit log, and Karpenter's interruption handling.", Short: "find what deletes nodes"}}
		}
	}
	if len(out) == 0 {
		return alreadySlowed()
	}
	return out
}

// lifetime is how long a node lasts at the present rate.
func (c churning) lifetime() time.Duration { return time.Duration(float64(day) / c.PerDay) }

// slowed reports whether the pool's settings have changed so that consolidation cannot keep up its rate. A node lasts at least
// consolidateAfter; the factor allows for the nodes that were old when the time range began.
func (c churning) slowed() bool {
	d := c.object.Disruption()
	return d.ConsolidationPolicy == karpenter.WhenEmpty || !d.ConsolidateAfter.Set || d.ConsolidateAfter.Duration > 2*c.lifetime()
}

// timers are the values of consolidateAfter that are proposed.
var timers = []time.Duration{time.Hour, 2 * time.Hour, 4 * time.Hour, 8 * time.Hour, 12 * time.Hour, day}

func (c churning) set(value any, path ...string) change.Steps {
	return change.MergePatch(change.NodePool(c.NodePool), change.Field(change.Field(value, path...), "spec"))
}

// longerTimer cuts the rate to a quarter at most, because no node is consolidated before consolidateAfter.
func (c churning) longerTimer() []check.Remedy {
	after := timers[len(timers)-1]
	if i := slices.IndexFunc(timers, func(d time.Duration) bool { return d >= 4*c.lifetime() }); i >= 0 {
		after = timers[i]
	}
	if after <= c.object.Disruption().ConsolidateAfter.Duration {
		return nil
	}
	text := scaledown.FormatDuration(after)
	idle := min(c.Idle, float64(c.Nodes[turnover.Underutilized]+c.Nodes[turnover.Empty])*float64(after)/float64(c.Window()))
	return c.checked(check.Remedy{
		Summary: fmt.Sprintf("Raise consolidateAfter to %s. A node now lasts about %s.", text, scaledown.FormatDuration(c.lifetime().Round(time.Minute))), Short: "raise consolidateAfter",
		Steps:    c.set(text, "disruption", "consolidateAfter"),
		Effect:   "a node is consolidated only after " + text + " without a pod being added or removed",
		Cautions: report.Warn(report.CautionSideEffect, "Empty nodes are also kept for "+text+"."),
	}, idle)
}

func (c churning) onlyEmpty() []check.Remedy {
	return c.checked(check.Remedy{
		Summary: "Set consolidationPolicy: WhenEmpty.", Short: "consolidate only empty nodes",
		Steps:    c.set(karpenter.WhenEmpty, "disruption", "consolidationPolicy"),
		Effect:   "consolidation evicts no more pods",
		Cautions: report.Warn(report.CautionSideEffect, "Underutilized nodes are kept until their pods end, so the cost can grow over time."),
	}, c.Idle)
}

// openTime is for how long in the next week the budgets allow a disruption for a reason.
func (c churning) openTime(d karpenter.Disruption, reason karpenter.Reason) (open time.Duration) {
	for _, s := range budget.NewPool(d).Timeline(reason, max(c.Size, 1), c.cluster.At, c.cluster.At.Add(week)) {
		if s.Allowed > 0 {
			open += s.To.Sub(s.From)
		}
	}
	return open
}

// nightly adds a budget that blocks a reason outside of one window a day: the first from 02:00 on that the other budgets leave open.
func (c churning) nightly(reason karpenter.Reason) []check.Remedy {
	d := c.object.Disruption()
	before := c.openTime(d, reason)
	if before <= 7*window {
		return nil
	}
	now := c.cluster.At.In(c.cluster.ClockZone())
	for hour := 2; hour < 24; hour += int(window / time.Hour) {
		opens := time.Date(now.Year(), now.Month(), now.Day(), hour, 0, 0, 0, now.Location())
		closes := opens.Add(window)
		steps, open := c.onlyDaily(reason, opens)
		if open == 0 {
			continue
		}
		r := check.Remedy{
			Summary: fmt.Sprintf("Allow %s only from %s to %s %s, with a budget.", reason, opens.Format("15:04"), closes.Format("15:04"), c.cluster.ZoneName()), Short: "add a budget window",
			Steps:  steps,
			Effect: fmt.Sprintf("the budgets allow %s for %s a week instead of %s", reason, scaledown.FormatDuration(open), scaledown.FormatDuration(before)),
		}
		if reason != karpenter.Drifted {
			return c.checked(r, c.Idle*(1-float64(open)/float64(before)))
		}
		r.Summary += " Then find what keeps changing the NodePool or its node class."
		r.Warn(report.CautionSideEffect, "New images and settings reach existing nodes only in that window.")
		return c.checked(r, 0)
	}
	return nil
}

// onlyDaily is the patch that blocks a reason outside of a daily window, and for how long in a week the reason is then allowed.
func (c churning) onlyDaily(reason karpenter.Reason, opens time.Time) (steps change.Steps, open time.Duration) {
	blocked := weekly.Always
	for day := range 7 {
		blocked = blocked.Without(weekly.Span(weekly.MinuteOf(opens)+day*weekly.Day, int(window.Minutes())))
	}
	rules := c.cluster.Release.Rules
	steps, _ = scaledown.BudgetPatch(c.object, rules, weekly.Of(c.object, rules).Limit(blocked, weekly.Zero, reason))
	if len(steps) == 0 {
		return nil, 0
	}
	limited, err := scaledown.PatchedNodePool(c.object, steps.Edits()[0])
	if err != nil {
		return nil, 0
	}
	return steps, c.openTime(limited.Disruption(), reason)
}

func (c churning) longerExpiry() []check.Remedy {
	if !disruption.ExpiresSoon(c.object.Spec.Template.Spec) {
		return nil
	}
	r := scaledown.RaiseExpireAfter(c.object, scaledown.ProviderOf(c.cluster, support.Karpenter))
	if len(r.Steps) == 0 {
		return []check.Remedy{r}
	}
	return c.checked(r, 0)
}

func alreadySlowed() []check.Remedy {
	return []check.Remedy{{Summary: "Wait: the pool's current settings do not allow this rate, so the count falls as the disruptions age.", Short: "wait: already slowed"}}
}

// pinImage applies if only the image drifts.
func (c churning) pinImage() []check.Remedy {
	if len(c.Drift) != 1 {
		return nil
	}
	fixes := scaledown.PinImage(c.cluster, c.object, c.Drift[0])
	if len(fixes) == 0 || len(fixes[0].Steps) == 0 {
		return fixes
	}
	return c.checked(fixes[0], 0)
}
