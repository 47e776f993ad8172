package scaledown

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/week"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// ToSlowThat introduces the advice that makes removals rarer. It returns "" if there is no advice.
func ToSlowThat(advice string) string {
	if advice == "" {
		return ""
	}
	return "to slow that, " + advice
}

// NodePoolSlowDown says which settings of a NodePool make a removal rarer, with their present values, as in "raise consolidateAfter from
// 1m". It returns "" if no setting does, or if the present ones would have prevented the removal.
func NodePoolSlowDown(pool *karpenter.NodePool, reason report.Reason, at time.Time) string {
	settings := pool.Disruption()
	// All versions agree on the reasons that are asked about here.
	allowed := week.Of(pool, karpenter.DefaultRules()).At(karpenter.Reason(reason), at)
	if slices.Contains(allowed.Values, week.Zero) {
		return ""
	}
	longerTimer := "raise consolidateAfter from " + check.FormatDuration(settings.ConsolidateAfter.Duration)
	switch reason {
	case turnover.Empty:
		if settings.ConsolidateAfter.Set {
			return longerTimer
		}
	case turnover.Underutilized:
		if settings.ConsolidateAfter.Set && settings.ConsolidationPolicy != karpenter.WhenEmpty {
			return longerTimer + ", or " + stricterBudgetText(allowed, reason)
		}
	case turnover.Drifted:
		return stricterBudgetText(allowed, reason)
	case turnover.Expired:
		if age, expires := ExpireAfterOf(pool); expires {
			return "raise expireAfter from " + age
		}
	default:
		return trace.CauseOf(reason, trace.Karpenter, "").SlowDown
	}
	return ""
}

// stricterBudgetText says how to let fewer nodes go for a reason than the budgets allowed.
func stricterBudgetText(allowed week.Allowance, reason report.Reason) string {
	switch {
	case len(allowed.Values) == 0:
		return fmt.Sprintf("add a budget for %s, which had no limit", reason)
	case slices.Contains(allowed.Values, week.Value{N: 1}):
		return fmt.Sprintf("limit the %s budget of 1 to a window", reason)
	}
	return fmt.Sprintf("tighten the %s budget of %s", reason, allowed)
}

// RecentLosses counts the nodes that a NodePool or node group lost in the last hour, and names the setting that slows the most common
// reason. Both are "" if no node left.
func RecentLosses(c *Cluster, pool string) (losses, advice string) {
	left := slices.DeleteFunc(InStage(ActivityOf(c, pool).Departures, report.StageLeft), func(departure Departure) bool {
		return c.At.Sub(departure.At.Time) > removals.EventTTL
	})
	if len(left) == 0 {
		return "", ""
	}
	counts := map[report.Reason]int{}
	for _, departure := range left {
		counts[departure.Reason]++
	}
	nodes := "nodes"
	if len(counts) > 1 {
		nodes = check.Plural(len(left), "node")
	}
	return nodes + " removed in the last hour: " + DisruptionsText(counts), slowDownOf(c, pool, left)
}

// slowDownOf returns the advice for the most common reason among the departures. Empty nodes count only if no other node left, because
// their removal moves no pod.
func slowDownOf(c *Cluster, pool string, left []Departure) string {
	if occupied := slices.DeleteFunc(slices.Clone(left), func(d Departure) bool { return d.Reason == turnover.Empty }); len(occupied) > 0 {
		left = occupied
	}
	last := Wave{Departures: MostCommonReason(left)}.Example()
	nodePool := c.Karpenter.Pools[pool]
	if nodePool == nil {
		return groupSlowDown(c, pool)
	}
	if last.Reason == turnover.Empty && len(supply.RedundantLaunchesOf(c.Snap, nodePool, c.At)) > 0 {
		return "" // a longer timer would keep the nodes that no pod needed
	}
	return NodePoolSlowDown(nodePool, last.Reason, last.At.Time)
}

// RaiseMinimumSize is the advice that slows Cluster Autoscaler where its timers cannot be set.
const RaiseMinimumSize = "raise the node group's minimum size"

// groupSlowDown says which setting makes Cluster Autoscaler remove nodes less often.
func groupSlowDown(c *Cluster, group string) string {
	if override, found := OverrideInGroup(c, group, autoscaler.FlagUnneededTime); found {
		return "raise " + override.String()
	}
	scaler := c.Autoscaler()
	_, settable := HowToSet(c, autoscaler.FlagUnneededTime, "")
	_, isSet := scaler.Settings.Set[autoscaler.FlagUnneededTime]
	switch {
	case !settable:
		return RaiseMinimumSize
	case isSet || scaler.FlagsKnown:
		return "raise --" + autoscaler.FlagUnneededTime + " from " + check.FormatDuration(scaler.Settings.UnneededTime)
	}
	return trace.CauseOf(trace.ScaleDown, trace.ClusterAutoscaler, "").SlowDown
}
