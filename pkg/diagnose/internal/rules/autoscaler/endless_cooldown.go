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
	all        []cooldown // the latest first
	longestGap time.Duration
}

// currentScaleUpSeries is the series that keeps the present cooldown going.
func (c Cluster) currentScaleUpSeries() (out scaleUpSeries) {
	pauses := slices.DeleteFunc(c.cooldowns(), func(period cooldown) bool { return period.flag != autoscaler.FlagDelayAfterAdd })
	slices.SortStableFunc(pauses, func(left, right cooldown) int { return right.from.Compare(left.from) })
	next := c.At
	for _, period := range pauses {
		if !period.until().After(next) {
			break
		}
		out.all = append(out.all, period)
		out.longestGap = max(out.longestGap, next.Sub(period.from))
		next = period.from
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
	s := c.Autoscaler().Settings
	ups := c.currentScaleUpSeries()
	if len(ups.all) == 0 {
		return
	}
	first := ups.all[len(ups.all)-1]
	lasted := c.At.Sub(first.from)
	if lasted < endlessAfterCooldowns*s.DelayAfterAdd {
		return
	}
	groups := c.overdueGroups()
	// The events name the group that grew.
	grew := func(group string) bool {
		return slices.ContainsFunc(ups.all, func(period cooldown) bool { return strings.Contains(period.message, group) })
	}
	ownGroupGrew := slices.ContainsFunc(groups, grew)
	if len(groups) == 0 || (s.DelayTypeLocal && !ownGroupGrew) {
		return
	}
	f.Severity = report.Warning
	f.Reason = scaledown.ReasonEndlessCooldown
	f.ShortFix = "shorten the cooldown"
	f.Headline = "scale-ups have kept scale-down in cooldown for " + scaledown.FormatDuration(lasted)
	cause := fmt.Sprintf("Scale-ups are at most %s apart, and each stops scale-down for %s.", scaledown.FormatDuration(ups.longestGap), scaledown.FormatDuration(s.DelayAfterAdd))
	f.Summary += " " + cause
	f.Figures = []report.Figure{report.FigureCause.Row(cause)}
	f.Because = append(f.Because, first.evidence)
	if !ownGroupGrew {
		f.Remedies = c.setFlagFixes(autoscaler.FlagDelayTypeLocal, false, true, "so that a scale-up pauses only its own node group")
	}
	shorter := c.setFlagFixes(autoscaler.FlagDelayAfterAdd, scaledown.FormatDuration(s.DelayAfterAdd), scaledown.FormatDuration((ups.longestGap / 2).Truncate(10*time.Second)), "so that the cooldown ends between scale-ups")
	for _, r := range shorter {
		r.Alternative = len(f.Remedies) > 0
		f.Remedies = append(f.Remedies, r)
	}
	if len(f.Remedies) == 0 {
		f.Remedies = []check.Remedy{{Summary: "Keep spare capacity for the pods that trigger the scale-ups: the provider has no setting for the cooldown."}}
	}
}

// setFlagFixes returns the fix that sets a flag, with a command if the Deployment can take one. There is none if the flag cannot be set.
func (c Cluster) setFlagFixes(flag string, was, value any, purpose string) []check.Remedy {
	how, ok := c.howToSet(flag, value)
	if !ok {
		return nil
	}
	return []check.Remedy{scaledown.SetAutoscalerFlag(c.Cluster, flag, was, value, check.Remedy{Summary: check.Capitalize(how) + ", " + purpose + ".", Risk: report.ClusterSetting})}
}

// EndlessCooldown returns the finding of a cooldown that scale-ups keep restarting. No forecast knows when that ends.
func (c Cluster) EndlessCooldown() (check.Finding, bool) {
	f, ok := c.cooldownFinding()
	return f, ok && scaledown.StopsScaleDown(f)
}
