package check

import (
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Finding is a finding as rules build it, with fixes that are still being worked on.
type Finding struct {
	// The remedies of the embedded finding stay empty.
	report.Finding
	Remedies []Remedy
	// KillsInHeadline is the number of OOM kills that the headline states, 0 if it states none.
	KillsInHeadline uint64
}

// NewFinding takes the severity from the catalogue.
func NewFinding(code report.Code, confidence report.Confidence, subject report.Subject, summary string, because ...report.Evidence) Finding {
	return Finding{Finding: report.NewFinding(code, confidence, subject, summary, because...)}
}

// Output converts findings to their form in a report.
func Output(findings []Finding) []report.Finding {
	if findings == nil {
		return nil
	}
	out := make([]report.Finding, len(findings))
	for i, f := range findings {
		out[i] = f.Output()
	}
	return out
}

// Output converts the finding to its form in a report.
func (f Finding) Output() report.Finding {
	for _, r := range f.Remedies {
		f.Finding.Remedies = append(f.Finding.Remedies, r.Output())
	}
	return f.Finding
}

// Reopen is the reverse of [Output], for a question that builds on the reports of others.
func Reopen(findings []report.Finding) []Finding {
	out := make([]Finding, len(findings))
	for i, f := range findings {
		for _, r := range f.Remedies {
			out[i].Remedies = append(out[i].Remedies, ReopenRemedy(r).WithInstead(r.Instead...)...)
		}
		f.Remedies = nil
		out[i].Finding = f
	}
	return out
}
