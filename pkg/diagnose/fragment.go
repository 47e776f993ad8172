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

// describeFragment names a subject without the placeholders for names that the input lacks. about is the usual form, with all names.
func describeFragment(c *facts.Pod, subject report.Subject, about string) string {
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

// describeUnseen names the fields that a partial pod lacks. They matter more than unread node data.
func describeUnseen(c *facts.Pod, d *check.Draft) {
	if unseen := coverage.Unseen(c, d.Subject.Container); unseen != "" {
		d.Unread = unseen + ": not in the input; kubectl get pod -o yaml has them"
	}
}

// noteUnseen records the fields that a partial pod lacks as a gap.
func noteUnseen(c *facts.Pod, r *report.Report) {
	unseen := coverage.Unseen(c, r.Findings[r.LeadIndex()].Subject.Container)
	if unseen == "" {
		return
	}
	r.Gaps = append(r.Gaps, report.Gap{Wanted: podsFile, Reason: "the input shows only a part of the pod", Costs: unseen, Fix: "the output of kubectl get pod -o yaml"})
}

// withoutUnknownNames clears placeholder names, so that no program mistakes one for a real name.
func withoutUnknownNames(r report.Report) report.Report {
	clearNames(&r.Metadata.Namespace, &r.Metadata.Name, &r.Metadata.Node)
	for i := range r.Findings {
		clearSubject(&r.Findings[i].Subject)
		for _, remedy := range r.Findings[i].Remedies {
			clearChanges(remedy.Changes)
		}
	}
	clearAnswer(r.Answer)
	if r.Scan == nil {
		return r
	}
	for i := range r.Scan.Rows {
		row := &r.Scan.Rows[i]
		clearSubject(&row.Subject)
		clearNames(&row.Owner)
		clearAnswer(row.Answer)
		for j := range row.Workloads {
			clearSubject(&row.Workloads[j])
		}
		for j := range row.Examples {
			clearNames(&row.Examples[j].Namespace, &row.Examples[j].Name, &row.Examples[j].Node)
		}
	}
	return r
}

func clearAnswer(a *report.Answer) {
	if a != nil && a.Fix != nil {
		clearChanges(a.Fix.Changes)
	}
}

func clearChanges(changes []change.FieldChange) {
	for i := range changes {
		c := &changes[i]
		clearNames(&c.Object.Namespace, &c.Object.Name, &c.Container)
	}
}

func clearSubject(s *report.Subject) { clearNames(&s.Namespace, &s.Name, &s.Container) }

func clearNames(names ...*string) {
	for _, name := range names {
		if fragment.IsUnknown(*name) {
			*name = ""
		}
	}
}
