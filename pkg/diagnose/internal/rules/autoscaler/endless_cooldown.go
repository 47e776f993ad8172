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

// endlessAfter is the number of cooldowns after which an unbroken one is not expected to end.
const endlessAfter = 3

// scaleUps is a series of them, each within the cooldown of the one before.
type scaleUps struct {
	all        []pause // the latest first
	longestGap time.Duration
}

// unbrokenScaleUps is the series that keeps the present cooldown going.
func (c Cluster) unbrokenScaleUps() (out scaleUps) {
	pauses := slices.DeleteFunc(c.pauses(), func(p pause) bool { return p.flag != autoscaler.FlagDelayAfterAdd })
	slices.SortStableFunc(pauses, func(left, right pause) int { return right.from.Compare(left.from) })
	next := c.At
	for _, p := range pauses {
		if !p.until().After(next) {
			break
		}
		out.all = append(out.all, p)
		out.longestGap = max(out.longestGap, next.Sub(p.from))
		next = p.from
	}
	return out
}

// overdueGroups has the group of each node that has been unneeded for long enough. The name is empty where the group is not known.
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

// describeEndless turns the finding of a cooldown into a warning with a fix, if scale-ups keep restarting it while a node waits.
func (c Cluster) describeEndless(f *check.Finding) {
	s := c.Autoscaler().Settings
	ups := c.unbrokenScaleUps()
	if len(ups.all) == 0 {
		return
	}
	first := ups.all[len(ups.all)-1]
	lasted := c.At.Sub(first.from)
	if lasted < endlessAfter*s.DelayAfterAdd {
		return
	}
	groups := c.overdueGroups()
	// The events name the group that grew.
	grew := func(group string) bool {
		return slices.ContainsFunc(ups.all, func(p pause) bool { return strings.Contains(p.message, group) })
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
	f.Summary = f.Summary + " " + cause
	f.Figures = []report.Figure{report.FigureCause.Row(cause)}
	f.Because = append(f.Because, first.proof)
	if !ownGroupGrew {
		f.Remedies = c.setFlag(autoscaler.FlagDelayTypeLocal, false, true, "so that a scale-up pauses only its own node group")
	}
	shorter := c.setFlag(autoscaler.FlagDelayAfterAdd, scaledown.FormatDuration(s.DelayAfterAdd), scaledown.FormatDuration((ups.longestGap / 2).Truncate(10*time.Second)), "so that the cooldown ends between scale-ups")
	for _, r := range shorter {
		r.Alternative = len(f.Remedies) > 0
		f.Remedies = append(f.Remedies, r)
	}
	if len(f.Remedies) == 0 {
		f.Remedies = []check.Remedy{{Summary: "Keep spare capacity for the pods that trigger the scale-ups: the provider has no setting for the cooldown."}}
	}
}

// setFlag is the fix that sets a flag, with a command if the Deployment can take one. There is none if the flag cannot be set.
func (c Cluster) setFlag(flag string, was, value any, purpose string) []check.Remedy {
	how, ok := c.howToSet(flag, value)
	if !ok {
		return nil
	}
	return []check.Remedy{scaledown.SetAutoscalerFlag(c.Cluster, flag, was, value, check.Remedy{Summary: check.Capitalize(how) + ", " + purpose + ".", Risk: report.ClusterSetting})}
}

// EndlessCooldown returns the finding of a cooldown that scale-ups keep restarting. No forecast knows when that ends.
func (c Cluster) EndlessCooldown() (check.Finding, bool) {
	f, ok := c.pausing()
	return f, ok && scaledown.StopsScaleDown(f)
}
