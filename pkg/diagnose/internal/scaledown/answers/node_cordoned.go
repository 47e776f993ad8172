package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/drain"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// This file has the answer about a cordoned node whose drain is blocked. A drain ignores the autoscaler's settings, so no fix changes them.

// useDrainFixes gives the findings that block a node's drain the fixes of the drain model. Those that only keep an autoscaler from
// removing the node lose their edits, which -o patch and --repo would deliver too.
func (c *Cluster) useDrainFixes(node string, findings []check.Finding) {
	blocked := drain.BlockedDrainOf(c.Cluster, node)
	for i, f := range findings {
		if isIgnoredByDrain(f) {
			findings[i].Remedies = []check.Remedy{check.NoChange("This concerns only the removal by the autoscaler, and not the drain.")}
			findings[i].ShortFix = ""
		}
		if !f.Code.Has(report.BlocksEviction) {
			continue
		}
		findings[i].Title = titleDrainBlocked
		if f.Passing {
			continue
		}
		// Without an edit, the rule's own advice says more about the unhealthy pods.
		if fixes := blocked.FixesFor(f); len(fixes) > 0 && len(fixes[0].Steps.Edits()) > 0 {
			findings[i].Remedies = fixes
			c.redirectManagedFixes(findings[i : i+1])
		}
	}
}

// describeCordon rewords the answer d so that the cordon appears as a step of the drain. It hides the advice to uncordon the node or to let
// the drain finish, and what only keeps an autoscaler from removing the node.
func describeCordon(findings []check.Finding, d *check.Draft) {
	cordon := slices.IndexFunc(findings, isCordonFinding)
	stuck := d.Code.Has(report.Blocker) && d.Severity == report.Critical
	if cordon < 0 || (!stuck && !d.Code.Has(report.BlocksEviction)) {
		return
	}
	if namesController := findings[cordon].Reason != ""; !namesController {
		findings[cordon].Repeats = true
	}
	isBlocked := isDrainBlocked(findings)
	for i, f := range findings {
		if isBlocked && isIgnoredByDrain(f) {
			findings[i].Repeats = true
		}
	}
	if stuck { // the answer about a critical blocker keeps its wording
		return
	}
	d.PrependFigure(report.FigureNote.Row("The node is cordoned, which is the first step of a drain."))
}

func isAboutBlockedDrain(f check.Finding, findings []check.Finding) bool {
	return (f.Code.Has(report.BlocksEviction) || f.Code == report.DrainStuck) && isDrainBlocked(findings)
}

func isIgnoredByDrain(f check.Finding) bool {
	isAboutAutoscaler := scaledown.IsAboutPoolSize(f) || f.Code.Has(report.PoolWide)
	return isAboutAutoscaler && !f.Code.Has(report.BlocksEviction) && f.Severity != report.Critical && f.Code != report.DrainStuck
}

func blockersOfDrain(blockers []scaledown.Cause) []scaledown.Cause {
	return slices.DeleteFunc(slices.Clone(blockers), func(cause scaledown.Cause) bool { return !cause.Code.Has(report.BlocksEviction) })
}
