package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxCulprits is the most objects whose fixes are joined without the planner's search.
const maxCulprits = 5

// coverOtherCulprits extends the checked fix of findings[i] to the other objects that keep its node in the same way. It does so where the
// planner cannot show that any fix frees the node: the node is in no known group, or too little is known to place its pods.
func (c *Cluster) coverOtherCulprits(findings []check.Finding, i int) {
	f := &findings[i]
	index := slices.IndexFunc(f.Remedies, func(r check.Remedy) bool { return r.Check != nil })
	if index < 0 || !slices.Contains(f.Remedies[index].Check.Remaining, f.Code) {
		return
	}
	if f.Subject.Kind != "Node" || slices.ContainsFunc(findings, hasPlannedFix) {
		return
	}
	if verdict := c.verdictOf(f.Subject.Name, c.DiagnoseNode(f.Subject.Name)); verdict != nil && verdict.Unblocked != report.FateUnknown {
		return
	}
	if joined, ok := c.joinFixes(*f, f.Remedies[index]); ok {
		f.Remedies = slices.Insert(slices.Clone(f.Remedies), index, joined)
	}
}

// joinFixes adds to a fix of f those of the findings with the same code that remain after it. ok is false unless none remains in the end.
func (c *Cluster) joinFixes(f check.Finding, fix check.Remedy) (_ check.Remedy, ok bool) {
	var others []string
	for range maxCulprits - 1 {
		next, found := c.nextCulpritFix(f, fix)
		if !found || fix.Cautions.And(next.Cautions).Has(report.CautionDataLoss) { // an unknown gain is not worth a lost pod
			break
		}
		edits := next.Steps.Edits()
		others = append(others, edits[len(edits)-1].Object.String()) // a workload is edited after its pods
		fix.Steps = slices.Concat(fix.Steps, next.Steps)
		fix.Risk = scaledown.HigherRisk(fix.Risk, next.Risk)
		fix.Cautions = fix.Cautions.And(next.Cautions)
		fix = c.triedFix(f.Subject, f, fix, forSubject)
		if fix.Check.Outcome == report.Clears && !slices.Contains(fix.Check.Remaining, f.Code) {
			fix.Summary = check.Sentences(fix.Summary, check.Join(others)+check.Verb(len(others), " needs", " need")+" a change too.")
			return fix, true
		}
	}
	return fix, false
}

// nextCulpritFix returns the first fix with edits of a finding like f that remains after the given fix.
func (c *Cluster) nextCulpritFix(f check.Finding, fix check.Remedy) (check.Remedy, bool) {
	trial, err := c.planner().Try(fix.Steps.Edits())
	if err != nil {
		return check.Remedy{}, false
	}
	for _, other := range c.rulesAfter(trial).DiagnoseNode(f.Subject.Name) {
		i := slices.IndexFunc(other.Remedies, func(r check.Remedy) bool { return scaledown.CanSimulate(other, r) && !r.Alternative })
		if other.Code == f.Code && i >= 0 {
			return other.Remedies[i], true
		}
	}
	return check.Remedy{}, false
}
