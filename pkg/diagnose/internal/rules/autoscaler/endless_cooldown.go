package autoscaler

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// endlessAfterCooldowns is the number of consecutive cooldown periods after which a cooldown is not expected to end.
const endlessAfterCooldowns = 3

// scaleUpSeries is a series of scale-ups, each within the cooldown of the previous one.
type scaleUpSeries struct {
	cooldowns  []cooldown // the latest first
	longestGap time.Duration
}

// currentScaleUpSeries returns the scale-ups that have kept scale-down in cooldown without a break until now.
func (c Cluster) currentScaleUpSeries() (out scaleUpSeries) {
	periods := slices.DeleteFunc(c.cooldowns(), func(period cooldown) bool { return period.flag != autoscaler.FlagDelayAfterAdd })
	slices.SortStableFunc(periods, func(left, right cooldown) int { return right.start.Compare(left.start) })
	next := c.At
	for _, period := range periods {
		if !period.end().After(next) {
			break
		}
		out.cooldowns = append(out.cooldowns, period)
		out.longestGap = max(out.longestGap, next.Sub(period.start))
		next = period.start
	}
	return out
}

// overdueGroups returns the node group of each node that has been unneeded for long enough. The name is empty if the group is unknown.
func (c Cluster) overdueGroups() (names []string) {
	for _, n := range c.Nodes {
		if n.Node == nil {
			continue
		}
		_, since, marked := autoscaler.TaintOf(n.Node, autoscaler.DeletionCandidateTaint)
		if !marked || since.IsZero() || c.At.Sub(since) < c.Autoscaler().Settings.UnneededTime {
			continue
		}
		name := ""
		if m := c.Cluster.NodeOf(n).Autoscaled(); m != nil && m.Group != nil {
			name = m.Group.Name[strings.LastIndex(m.Group.Name, "/")+1:]
		}
		names = append(names, name)
	}
	return names
}

// describeEndlessCooldown turns the finding of a cooldown into a warning with a fix, if scale-ups keep restarting it while a node waits.
func (c Cluster) describeEndlessCooldown(f *check.Finding) {
	settings := c.Autoscaler().Settings
	series := c.currentScaleUpSeries()
	if len(series.cooldowns) == 0 {
		return
	}
	first := series.cooldowns[len(series.cooldowns)-1]
	lasted := c.At.Sub(first.start)
	if lasted < endlessAfterCooldowns*settings.DelayAfterAdd {
		return
	}
	groups := c.overdueGroups()
	// The events name the group that grew.
	grew := func(group string) bool {
		return slices.ContainsFunc(series.cooldowns, func(period cooldown) bool { return strings.Contains(period.message, group) })
	}
	ownGroupGrew := slices.ContainsFunc(groups, grew)
	if len(groups) == 0 || (settings.DelayTypeLocal && !ownGroupGrew) {
		return // no node is waiting, or the cooldown applies only to other node groups
	}
	f.Severity = report.Warning
	f.Reason = scaledown.ReasonEndlessCooldown
	f.ShortFix = "shorten the cooldown"
	f.Headline = "scale-ups have kept scale-down in cooldown for " + scaledown.FormatDuration(lasted)
	cause := fmt.Sprintf("Scale-ups are at most %s apart, and each stops scale-down for %s.", scaledown.FormatDuration(series.longestGap), scaledown.FormatDuration(settings.DelayAfterAdd))
	f.Summary += " " + cause
	f.Figures = []report.Figure{report.FigureCause.Row(cause)}
	f.Because = append(f.Because, first.evidence)
	c.addEndlessCooldownFixes(f, series, settings.DelayAfterAdd, ownGroupGrew)
}

// addEndlessCooldownFixes adds to f the flags that let the cooldown end. Limiting the cooldown to the group that grew helps only if that is
// not the group of a waiting node. The shorter cooldown is half of the longest gap between the scale-ups.
func (c Cluster) addEndlessCooldownFixes(f *check.Finding, series scaleUpSeries, currentDelay time.Duration, ownGroupGrew bool) {
	if !ownGroupGrew {
		f.Remedies = c.setFlagFixes(autoscaler.FlagDelayTypeLocal, false, true, "so that a scale-up pauses only its own node group")
	}
	shorter := c.setFlagFixes(autoscaler.FlagDelayAfterAdd, scaledown.FormatDuration(currentDelay), scaledown.FormatDuration((series.longestGap / 2).Truncate(10*time.Second)), "so that the cooldown ends between scale-ups")
	for _, r := range shorter {
		r.Alternative = len(f.Remedies) > 0
		f.Remedies = append(f.Remedies, r)
	}
	if len(f.Remedies) == 0 {
		f.Remedies = []check.Remedy{{Summary: "Keep spare capacity for the pods that trigger the scale-ups: the provider has no setting for the cooldown."}}
	}
}

// setFlagFixes returns the fix that changes a Cluster Autoscaler flag, with a command if its Deployment can be edited. It returns nil if
// the provider does not allow setting the flag.
func (c Cluster) setFlagFixes(flag string, current, value any, purpose string) []check.Remedy {
	how, ok := c.howToSet(flag, value)
	if !ok {
		return nil
	}
	return []check.Remedy{scaledown.SetAutoscalerFlag(c.Cluster, flag, current, value, check.Remedy{Summary: check.Capitalize(how) + ", " + purpose + ".", Risk: report.ClusterSetting})}
}

// EndlessCooldown returns the finding about a cooldown that scale-ups keep restarting, so that its end cannot be forecast. It returns false
// if there is none.
func (c Cluster) EndlessCooldown() (check.Finding, bool) {
	f, ok := c.cooldownFinding()
	return f, ok && scaledown.StopsScaleDown(f)
}
