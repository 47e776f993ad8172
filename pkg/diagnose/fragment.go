package diagnose

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/coverage"
	"github.com/noderes/kubectl-noderes/pkg/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/topic"
)

// fragmentSubjectText returns the display name of a subject from a partial input, leaving out the names that are only placeholders.
// If the subject has no placeholder, it returns fullText. If it has no real name, the result is "the container" or "the pod".
func fragmentSubjectText(pod *facts.Pod, subject report.Subject, fullText string) string {
	if !strings.Contains(subject.Namespace+subject.Name+subject.Container, fragment.UnknownPrefix) {
		return fullText
	}
	var parts []string
	if !fragment.IsUnknown(subject.Name) {
		if fragment.IsUnknown(subject.Namespace) || subject.Namespace == "" {
			parts = append(parts, strings.ToLower(subject.Kind)+" "+subject.Name)
		} else {
			parts = append(parts, subject.Namespace+"/"+subject.Name)
		}
	}
	if subject.Container != "" && !fragment.IsUnknown(subject.Container) {
		parts = append(parts, "container "+subject.Container)
	}
	if len(parts) > 0 {
		return strings.Join(parts, ", ")
	}
	if subject.Container != "" && len(pod.Object.Spec.Containers) == 1 {
		return "the container"
	}
	return "the pod"
}

// describeMissingFields makes the answer list the pod fields that a partial input lacks. They replace the note on unread node data,
// because they matter more.
func describeMissingFields(pod *facts.Pod, draft *check.Draft) {
	if draft.Code == report.DrainStuck { // its cause is not in the pod
		draft.Gaps = nil
		return
	}
	if missing := coverage.MissingFields(pod, draft.Subject.Container); missing != "" {
		draft.Unread = missing + ": not in the input; kubectl get pod -o yaml has them"
	}
	askForPod(pod, draft)
}

// askForPod gives an excerpt that can decide nothing the one command that leads on.
func askForPod(pod *facts.Pod, draft *check.Draft) {
	status := pod.Object.Status
	onlyReason := fragment.IsRejection(status.Reason) && status.Message == ""
	onlySpec := pod.IsManifest() && draft.Code.Has(report.Coverage)
	if !coverage.IsExcerpt(pod.Object) || !(onlyReason || onlySpec) {
		return
	}
	next := topic.Pod()
	limitsOnlyCPU := func(container corev1.Container) bool {
		return !container.Resources.Limits.Cpu().IsZero() && container.Resources.Limits.Memory().IsZero()
	}
	if onlySpec && slices.ContainsFunc(pod.Object.Spec.Containers, limitsOnlyCPU) {
		next = topic.Throttling()
	} else if onlySpec {
		next.Purpose = coverage.InsteadOfExcerpt
	}
	draft.Remedies = []check.Remedy{check.Next(next.Purpose, next.Steps)}
}

// addMissingFieldsGap adds the pod fields that a partial input lacks to the report's list of missing data.
func addMissingFieldsGap(pod *facts.Pod, r *report.Report) {
	missing := coverage.MissingFields(pod, r.Findings[r.LeadIndex()].Subject.Container)
	if missing == "" {
		return
	}
	r.Gaps = append(r.Gaps, gap.FromText(podsFile, "the input shows only a part of the pod", missing, "the output of kubectl get pod -o yaml"))
}

// withoutPlaceholderNames clears the placeholders that stand for names that a partial input lacks, so that no consumer of the report
// mistakes them for real names.
func withoutPlaceholderNames(r report.Report) report.Report {
	rewritePlaceholders(&r)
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
	clearOutagePlaceholders(r.Scan.Down)
	for i := range r.Scan.Rows {
		row := &r.Scan.Rows[i]
		clearSubjectPlaceholders(&row.Subject)
		clearPlaceholders(&row.Owner)
		clearOutagePlaceholders(row.DownWorkloads)
		if strings.Contains(row.ExplainedBy, fragment.UnknownPrefix) {
			row.ExplainedBy = ""
		}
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

func clearOutagePlaceholders(all []report.DownWorkload) {
	for i := range all {
		clearSubjectPlaceholders(&all[i].Subject)
		clearSubjectPlaceholders(&all[i].Cause)
		clearPlaceholders(&all[i].Owner)
	}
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

// clearPlaceholders sets to "" each name that is only a placeholder for a name that the input lacks.
func clearPlaceholders(names ...*string) {
	for _, name := range names {
		if fragment.IsUnknown(*name) {
			*name = ""
		}
	}
}
