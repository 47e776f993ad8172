package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// SoundSpecs returns the finding that stands for several manifests without a mistake.
func SoundSpecs() check.Finding {
	f := check.NewFinding(report.EvidenceMissing, report.Proven, report.Subject{}, "Only the specs were checked ("+SpecChecks+"), and they show no problem.")
	f.Reason = reasonSpecOnly
	f.Title = check.TitlePartlyChecked
	return f
}

// DescribeSoundSpecs gives the draft a row for each report of a sound manifest, those with a note first.
func DescribeSoundSpecs(reports []report.Report, d *check.Draft) *screen.Spec {
	reports = slices.Clone(reports)
	slices.SortStableFunc(reports, func(left, right report.Report) int { return cmp.Compare(left.Spec.FirstNote(), right.Spec.FirstNote()) })
	d.Table = &screen.Table{Columns: screen.Columns("NAMESPACE", "WORKLOAD", "QOS", "CPU REQ/LIM", "MEMORY REQ/LIM", "NOTE"), Noun: "workload", MaxLines: maxSpecLines}
	var requestNothing, unread int
	for _, r := range reports {
		var notes []string
		for _, note := range r.Spec.Notes {
			if note.Kind == screen.NoteUnread {
				unread++
			}
			notes = append(notes, note.Short)
		}
		if r.Spec.RequestsNothing {
			requestNothing++
		}
		d.Table.Add(cmp.Or(r.Metadata.Namespace, "-"), r.Spec.Argument, r.Spec.QOSClass, r.Spec.CPU, r.Spec.Memory, strings.Join(notes, ", "))
	}
	if reports[0].Spec.FirstNote() == screen.NoNote {
		d.Table.Drop("NOTE")
	}
	scan := change.Plugin("scan", "-A")
	namespace := reports[0].Metadata.Namespace
	if !slices.ContainsFunc(reports, func(r report.Report) bool { return r.Metadata.Namespace != namespace }) {
		d.Table.Drop("NAMESPACE")
		if namespace != "" {
			scan = change.Plugin("scan", "-n", namespace)
		}
	}
	d.Headline = "no mistake in the specs"
	if requestNothing > 0 {
		d.Headline += fmt.Sprintf("; %d %s nothing", requestNothing, check.Verb(requestNothing, "requests", "request"))
	}
	d.Proof = "pod specs"
	d.Unread = SpecUnchecked
	all := &screen.Spec{Sound: true, Next: screen.Row{Label: screen.Next, Text: "Only running pods show kills and throttling.", Command: scan.String()}}
	if unread > 0 {
		all.Notes = []screen.SpecNote{{Kind: screen.NoteUnread, Long: "an unread ConfigMap or Secret may set the heap of " + check.Plural(unread, "workload")}}
	}
	return all
}
