package check

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Finding is a finding as rules build it, with fixes that are still being worked on.
type Finding struct {
	// The remedies of the embedded finding stay empty.
	report.Finding
	Remedies []Remedy
	// Starved is set if the container waits for a CPU so long that this can explain a failed probe.
	Starved bool
	// Lasting is set for sustained throttling that more than one short sample shows.
	Lasting bool
	// Undetermined is set if the Cause row only lists the causes that the present data leave open.
	Undetermined bool
	// Decision is the replay that explains a rejection.
	Decision *report.Decision
}

// NewFinding returns a finding with the severity that the catalogue gives its code.
func NewFinding(code report.Code, confidence report.Confidence, subject report.Subject, summary string, evidence ...report.Evidence) Finding {
	return Finding{Finding: report.NewFinding(code, confidence, subject, summary, evidence...)}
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
	lead, _ := LeadingRemedy(f.Remedies)
	leadIndex := slices.IndexFunc(f.Remedies, func(r Remedy) bool {
		return r.AnyHarm() == "" && !Failed(r) && r.Does() == lead.Does() && r.Steps.Equal(lead.Steps) && slices.Equal(r.Settings, lead.Settings)
	})
	for i, r := range f.Remedies {
		remedy := r.Output()
		remedy.Leads = i == leadIndex
		f.Finding.Remedies = append(f.Finding.Remedies, remedy)
	}
	return f.Finding
}

// FromReport converts a report's findings back to the form that rules use, so that one report can build on others. It reverses [Output].
func FromReport(findings []report.Finding) []Finding {
	out := make([]Finding, len(findings))
	for i, f := range findings {
		for _, r := range f.Remedies {
			out[i].Remedies = append(out[i].Remedies, RemedyFromReport(r).WithInstead(r.Instead...)...)
		}
		f.Remedies = nil
		out[i].Finding = f
	}
	return out
}

// FigureSampleLimit is the kind of the figure that says what the sample of an all-clear leaves open.
const FigureSampleLimit report.FigureKind = "growth"

// FigureHostProcesses is the kind of the figure that says who else can run on exclusive CPUs.
const FigureHostProcesses report.FigureKind = "host"
