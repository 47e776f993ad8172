package review

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Deliver gives the fixes of findings their final form, in place. questions has the command that repeats the review of each subject's fix.
type Deliver func(findings []check.Finding, questions map[report.Subject]change.Steps)

// release identifies the workloads that one upgrade or commit changes.
type release struct{ namespace, name string }

// Change is the fix of one workload, or of all workloads of a release.
type Change struct {
	Workloads []report.Subject
	check.Remedy
}

// deliveredFixes returns the fixes of all workloads, after the protection that they need.
func (r *Review) deliveredFixes(deliver Deliver) []Change {
	fixes := joinReleases(r.offer.Workloads)
	findings := make([]check.Finding, len(fixes))
	questions := map[report.Subject]change.Steps{}
	for i, fix := range fixes {
		findings[i] = check.Finding{Subject: fix.Workloads[0], Remedies: []check.Remedy{fix.Remedy}}
		questions[fix.Workloads[0]] = r.options.valuesQuestion(fix.Workloads)
	}
	if protection := r.offer.Protection; len(protection.Steps) > 0 {
		fixes = slices.Insert(fixes, 0, Change{Workloads: fixes[0].Workloads})
		findings = slices.Insert(findings, 0, check.Finding{Remedies: []check.Remedy{protection}})
	}
	deliver(findings, questions)
	for i, finding := range findings {
		last := len(finding.Remedies) - 1
		remedy := finding.Remedies[last]
		for _, obstacle := range finding.Remedies[:last] { // such as a suspended sync
			remedy.Warn(report.CautionPrecondition, obstacle.Summary)
		}
		fixes[i].Remedy = remedy
	}
	return fixes
}

// joinReleases returns the fixes of the workloads. Those of one release are joined, so that its values change once.
func joinReleases(workloads []*sizes.Workload) (fixes []Change) {
	indexOf := map[release]int{}
	for _, w := range workloads {
		if !w.IsChanged() {
			continue
		}
		subject := report.Subject{Kind: w.Kind, Namespace: w.Namespace, Name: w.Name}
		of := release{w.Namespace, w.Manager().Release()}
		if i, isKnown := indexOf[of]; isKnown && of.name != "" {
			joined := &fixes[i]
			joined.Workloads = append(joined.Workloads, subject)
			joined.Summary = "Change the requests of " + check.Plural(len(joined.Workloads), "workload") + " of " + of.name + "."
			joined.Steps = joined.Steps.Then(w.Fix.Steps)
			joined.Cautions = joined.Cautions.And(w.Fix.Cautions)
			continue
		}
		indexOf[of] = len(fixes)
		own := Change{Workloads: []report.Subject{subject}, Remedy: w.Fix}
		own.Summary = "Change the requests of " + w.Object.String() + "."
		fixes = append(fixes, own)
	}
	return fixes
}

// valuesQuestion returns the review of some workloads of one namespace that prints their Helm values.
func (o Options) valuesQuestion(workloads []report.Subject) change.Steps {
	args := []string{"top", "workloads"}
	for _, subject := range workloads {
		kind, _ := workload.Selectable(subject.Kind) // only such kinds get edits
		args = append(args, workload.Ref{Kind: kind, Name: subject.Name}.Argument())
	}
	args = slices.Concat(args, []string{"-n", workloads[0].Namespace}, o.HistoryFlags)
	if o.LowerLimits {
		args = append(args, lowerLimitsFlag)
	}
	return change.Plugin(append(args, "-o", "values")...)
}
