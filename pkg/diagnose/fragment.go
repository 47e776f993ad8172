package diagnose

import (
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/coverage"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// fragmentSubjectText returns the display name of a subject, without the placeholders for names that a partial input lacks. If there are
// none, it returns about, the usual form.
func fragmentSubjectText(c *facts.Pod, subject report.Subject, about string) string {
	var parts []string
	switch {
	case !strings.Contains(subject.Namespace+subject.Name+subject.Container, fragment.UnknownPrefix):
		return about
	case fragment.IsUnknown(subject.Name):
	case fragment.IsUnknown(subject.Namespace), subject.Namespace == "":
		parts = append(parts, strings.ToLower(subject.Kind)+" "+subject.Name)
	default:
		parts = append(parts, subject.Namespace+"/"+subject.Name)
	}
	switch {
	case subject.Container != "" && !fragment.IsUnknown(subject.Container):
		parts = append(parts, "container "+subject.Container)
	case len(parts) > 0:
	case subject.Container != "" && len(c.Object.Spec.Containers) == 1:
		return "the container"
	default:
		return "the pod"
	}
	return strings.Join(parts, ", ")
}

// describeMissingFields sets d.Unread to the fields that a partial pod lacks, because they matter more than unread node data.
func describeMissingFields(c *facts.Pod, d *check.Draft) {
	if unseen := coverage.Unseen(c, d.Subject.Container); unseen != "" {
		d.Unread = unseen + ": not in the input; kubectl get pod -o yaml has them"
	}
}

// addMissingFieldsGap records the fields that a partial pod lacks as a gap.
func addMissingFieldsGap(c *facts.Pod, r *report.Report) {
	unseen := coverage.Unseen(c, r.Findings[r.LeadIndex()].Subject.Container)
	if unseen == "" {
		return
	}
	r.Gaps = append(r.Gaps, report.Gap{Wanted: podsFile, Reason: "the input shows only a part of the pod", Costs: unseen, Fix: "the output of kubectl get pod -o yaml"})
}

// withoutUnknownNames clears placeholder names, so that no program mistakes one for a real name.
func withoutUnknownNames(r report.Report) report.Report {
	clearPlaceholders(&r.Metadata.Namespace, &r.Metadata.Name, &r.Metadata.Node)
	for i := range r.Findings {
		clearSubjectPlaceholders(&r.Findings[i].Subject)
		for _, remedy := range r.Findings[i].Remedies {
			clearChangePlaceholders(remedy.Changes)
		}
	}
	clearAnswerPlaceholders(r.Answer)
	if r.Scan == nil {
		return r
	}
	for i := range r.Scan.Rows {
		row := &r.Scan.Rows[i]
		clearSubjectPlaceholders(&row.Subject)
		clearPlaceholders(&row.Owner)
		clearAnswerPlaceholders(row.Answer)
		for j := range row.Workloads {
			clearSubjectPlaceholders(&row.Workloads[j])
		}
		for j := range row.Examples {
			clearPlaceholders(&row.Examples[j].Namespace, &row.Examples[j].Name, &row.Examples[j].Node)
		}
	}
	return r
}

func clearAnswerPlaceholders(a *report.Answer) {
	if a != nil && a.Fix != nil {
		clearChangePlaceholders(a.Fix.Changes)
	}
}

func clearChangePlaceholders(changes []change.FieldChange) {
	for i := range changes {
		c := &changes[i]
		clearPlaceholders(&c.Object.Namespace, &c.Object.Name, &c.Container)
	}
}

func clearSubjectPlaceholders(s *report.Subject) {
	clearPlaceholders(&s.Namespace, &s.Name, &s.Container)
}

// clearPlaceholders empties each name that is a placeholder for one that the input lacks.
func clearPlaceholders(names ...*string) {
	for _, name := range names {
		if fragment.IsUnknown(*name) {
			*name = ""
		}
	}
}
