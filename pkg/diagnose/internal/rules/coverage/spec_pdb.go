package coverage

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// BlockingPDBs returns a finding if the PodDisruptionBudgets of the input allow no eviction of a manifest's pod. It is informational,
// because the author may intend that, and the cluster may run more replicas.
func BlockingPDBs(manifest *facts.Pod) []check.Finding {
	names, replicas := scaledown.BlockingPDBsOfManifest(manifest)
	if len(names) == 0 {
		return nil
	}
	code := report.PDBBlocks
	headline := "PDB " + names[0] + " allows no eviction"
	shortFix := "relax PDB " + names[0]
	fixes := []check.Remedy{{Summary: "In PodDisruptionBudget " + names[0] + ", set maxUnavailable: 1, and no minAvailable."}}
	switch {
	case len(names) > 1:
		code = report.SeveralPDBs
		headline = "PDBs " + screen.FirstNames(names) + " select the same pod"
		shortFix = ""
		fixes = []check.Remedy{{Summary: "Keep only one PodDisruptionBudget for these pods."}}
	case replicas == 1:
		headline += " at 1 replica"
		shortFix = "add a replica"
		fixes = []check.Remedy{{Summary: "Run 2 replicas if the workload allows it, with maxUnavailable: 1 in PodDisruptionBudget " + names[0] + "."},
			check.Instead("To keep one replica, set only maxUnavailable: 1. Each drain then interrupts the workload.")}
	case replicas > 1:
		headline += " at " + check.Plural(replicas, "replica")
	}
	f := check.NewFinding(code, report.Likely, manifest.Subject(""), headline+", which blocks drains, upgrades and scale-down.",
		manifest.PodField("metadata.labels", "selected by "+screen.FirstNames(names), "the Eviction API refuses to evict the pod"))
	f.Severity = report.Info
	f.Key = names[0]
	f.Title = "Eviction blocked"
	f.Headline = headline + ", which blocks drains"
	f.ShortFix = shortFix
	f.Remedies = fixes
	return []check.Finding{f}
}
