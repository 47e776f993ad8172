package render

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// removalsBeside is the index of the finding whose removals are listed below an answer, or -1. Below a present failure, a note has them.
func removalsBeside(r report.Report) int {
	lead := r.LeadIndex()
	i := slices.IndexFunc(r.Findings, func(f report.Finding) bool { return len(f.Removals) > 0 && f.Severity == report.Info })
	if r.Kind != report.PodReport || i < 0 || i == lead {
		return -1
	}
	if isOfWorkload(r.Findings[i]) && leadSeverity(r) != report.Info {
		return -1
	}
	return i
}

// isOfWorkload reports whether a finding is the same for all pods of a workload.
func isOfWorkload(f report.Finding) bool {
	return len(f.Removals) > 0 && f.OfWorkload
}

// removals lists those of a finding that does not lead, unless the screen has them already.
func (p *page) removals(r report.Report) {
	i := removalsBeside(r)
	if i < 0 || (isOfWorkload(r.Findings[i]) && p.shownRemovals[r.Findings[i].Removals[0].Workload]) {
		return
	}
	f := r.Findings[i]
	subject := ""
	if owner := f.Removals[0].Workload; isOfWorkload(f) {
		subject = lower(owner.Kind) + " " + qualified(owner.Namespace, owner.Name)
	}
	p.blank()
	p.headline(alsoTitle+f.Heading(), subject, headlineOf(f), f.Severity)
	p.figures(f.Figures)
}

// repeatsRemovals reports whether an answer has only the removals that the screen shows already.
func (p *page) repeatsRemovals(r report.Report) bool {
	if r.Answer == nil || len(r.Findings) == 0 {
		return false
	}
	lead := r.Findings[r.LeadIndex()]
	return isOfWorkload(lead) && r.Answer.More == 0 && p.shownRemovals[lead.Removals[0].Workload]
}

// noteRemovals records that the screen lists the removals of a report's workload.
func (p *page) noteRemovals(r report.Report) {
	for i, f := range r.Findings {
		if isOfWorkload(f) && (i == r.LeadIndex() || i == removalsBeside(r)) {
			if p.shownRemovals == nil {
				p.shownRemovals = map[report.Subject]bool{}
			}
			p.shownRemovals[f.Removals[0].Workload] = true
		}
	}
}
