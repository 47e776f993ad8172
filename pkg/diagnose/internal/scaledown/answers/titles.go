package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// A finding gets its title and state before it is ranked, or when its fix is tried. The answer only copies them.

const (
	titleDrifting     = "Drifting"
	titleDrainBlocked = "Drain blocked"
	titleDriftBlocked = "Drift blocked"
)

// titleSetter returns a function that titles findings with the autoscaler's own term for a node that it does not remove.
func (c *Cluster) titleSetter(byKarpenter bool) func([]check.Finding) []check.Finding {
	return func(findings []check.Finding) []check.Finding {
		for i, f := range findings {
			switch entry, _ := report.Lookup(f.Code); {
			case scaledown.StopsDrift(c.Cluster, f):
				findings[i].Title = titleDriftBlocked
			case f.Title != "":
				continue
			case entry.Heading != "":
				findings[i].Title = entry.Heading
			case f.Code.Has(report.PoolWide) && f.Key == "Drifted":
				findings[i].Title = titleDriftBlocked
			case f.Category() == report.CategoryBlocked && !byKarpenter:
				findings[i].Title = report.TitleScaleDownBlocked
			}
		}
		return findings
	}
}

// titleForPool gives the findings about a pool's nodes the titles that are also true of the pool.
func titleForPool(findings []check.Finding) []check.Finding {
	for i, f := range findings {
		isLeaving := f.Title == "" && f.Subject.Kind == "Node" && f.Category() != report.CategoryBlocked && scaledown.IsAboutPoolSize(f)
		switch {
		case f.Passing && f.Code.Has(report.BlocksEviction|report.PoolWide): // a budget that running replacements use up
			findings[i].Title = scaledown.TitleWaiting
		case isLeaving && scaledown.IsDrift(f):
			findings[i].Title = titleDrifting
		case isLeaving && f.Code.Has(report.Queued|report.Forced):
			findings[i].Title = "Removing a node"
		}
	}
	return findings
}

// titleIfFixFreesNodes replaces the title "Still needed" with the autoscaler's title for a blocked node, if the tried fix of f makes nodes
// removable.
func (c *Cluster) titleIfFixFreesNodes(byKarpenter bool, f *check.Finding) {
	fix := check.BestChange(f.Remedies)
	if fix == nil || fix.Check == nil || !isNodeNeededFinding(*f) || scaledown.StopsDrift(c.Cluster, *f) {
		return
	}
	if !freesNode(fix.Check) && fix.Check.Reason != scaledown.ReasonLargerMachines {
		return
	}
	f.Title = report.TitleScaleDownBlocked
	if byKarpenter {
		f.Title = report.TitleOf(f.Happened())
	}
}

// outlastsTimer reports whether f is about a running timer, but has a plan step as its fix, which frees more than waiting does.
func outlastsTimer(f check.Finding) bool {
	return isRunningTimer(f) && hasPlannedFix(f)
}

func isRunningTimer(f check.Finding) bool { return f.Passing && f.Code.Has(report.ConsolidationOnly) }

// titleByOutcomeInPool titles a finding by what its tried fix does to a pool. A fix that saves nothing becomes the alternative to waiting,
// if the pool loses nodes without it.
func titleByOutcomeInPool(pool *report.PoolSummary, f *check.Finding) {
	if outlastsTimer(*f) {
		f.Title = report.TitleOf("stays")
	}
	fix := check.BestChange(f.Remedies)
	savesNothing := fix != nil && fix.Check != nil && fix.Check.ShrinksAnyway
	if !savesNothing || pool.Settled == nil || pool.Settled.Nodes >= pool.Now.Nodes {
		return
	}
	f.Title = "Partly blocked"
	wait := check.Wait("The pool loses " + check.Plural(pool.Now.Nodes-pool.Settled.Nodes, "node") + " without a change.")
	f.Remedies = slices.Insert(slices.Clone(f.Remedies), 0, wait)
}
