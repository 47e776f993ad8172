package autoscaler

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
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

// grew reports whether an event of the series may be about the node group. That holds for any event if the group is unknown.
func (s scaleUpSeries) grew(group string) bool {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" /[]{}", r) }
	return group == "" || slices.ContainsFunc(s.cooldowns, func(period cooldown) bool {
		return slices.Contains(strings.FieldsFunc(period.message, isSeparator), group)
	})
}

// overdueGroups returns the node group of each node that has been unneeded for long enough. The name is empty if the group is unknown.
func (c Cluster) overdueGroups() (names []string) {
	for _, n := range c.Nodes {
		if group, isOverdue := c.groupIfOverdue(n); isOverdue {
			names = append(names, group)
		}
	}
	return names
}

func (c Cluster) groupIfOverdue(n *disruption.Node) (group string, isOverdue bool) {
	if n.Node == nil {
		return "", false
	}
	_, since, marked := autoscaler.TaintOf(n.Node, autoscaler.DeletionCandidateTaint)
	if !marked || since.IsZero() || c.At.Sub(since) < c.Autoscaler().Settings.UnneededTime {
		return "", false
	}
	if m := c.Cluster.NodeOf(n).Autoscaled(); m != nil && m.Group != nil {
		group = m.Group.Name[strings.LastIndex(m.Group.Name, "/")+1:]
	}
	return group, true
}

// offerLocalCooldown adds an alternative to waiting for the cooldown f, if only the scale-ups of other groups delay the node.
func (n *Node) offerLocalCooldown(f *check.Finding) {
	if f.Key != autoscaler.FlagDelayAfterAdd || len(f.Remedies) > 0 || n.Settings.DelayTypeLocal {
		return
	}
	group, isOverdue := n.groupIfOverdue(n.State)
	series := n.currentScaleUpSeries()
	namesGroups := slices.ContainsFunc(series.cooldowns, func(period cooldown) bool { return period.message != "" })
	if !isOverdue || !namesGroups || series.grew(group) {
		return
	}
	f.Figures = []report.Figure{report.FigureCause.Row("Another node group scaled up, and each scale-up restarts the cooldown of all groups.")}
	f.Remedies = []check.Remedy{check.Wait("The cooldown ends by itself, unless a group scales up again.")}
	for _, local := range n.localCooldownFixes() {
		local.Alternative = true
		f.Remedies = append(f.Remedies, local)
	}
}

func (c Cluster) localCooldownFixes() []check.Remedy {
	return c.setFlagFixes(autoscaler.FlagDelayTypeLocal, false, true, "so that a scale-up pauses only its own node group")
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
	ownGroupGrew := slices.ContainsFunc(groups, series.grew)
	if len(groups) == 0 || (settings.DelayTypeLocal && !ownGroupGrew) {
		return // no node is waiting, or the cooldown applies only to other node groups
	}
	f.Severity = report.Warning
	f.Reason = scaledown.ReasonEndlessCooldown
	f.ShortFix = "shorten the cooldown"
	f.Headline = "scale-ups have kept scale-down in cooldown for " + check.FormatDuration(lasted)
	cause := fmt.Sprintf("Scale-ups are at most %s apart, and each stops scale-down for %s.", check.FormatDuration(series.longestGap), check.FormatDuration(settings.DelayAfterAdd))
	f.Summary += " " + cause
	f.Figures = []report.Figure{report.FigureCause.Row(cause)}
	f.Because = append(f.Because, first.evidence)
	c.addEndlessCooldownFixes(f, series, settings.DelayAfterAdd, ownGroupGrew)
}

// addEndlessCooldownFixes adds to f the flags that let the cooldown end. Limiting the cooldown to the group that grew helps only if that is
// not the group of a waiting node. The shorter cooldown is half of the longest gap between the scale-ups.
func (c Cluster) addEndlessCooldownFixes(f *check.Finding, series scaleUpSeries, currentDelay time.Duration, ownGroupGrew bool) {
	if !ownGroupGrew {
		f.Remedies = c.localCooldownFixes()
	}
	shorter := c.setFlagFixes(autoscaler.FlagDelayAfterAdd, check.FormatDuration(currentDelay), check.FormatDuration((series.longestGap / 2).Truncate(10*time.Second)), "so that the cooldown ends between scale-ups")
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
