package sweeps

import (
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// shows reports whether output has a text, however it is wrapped.
func shows(output, text string) bool {
	unspaced := func(s string) string { return strings.ToLower(strings.Join(strings.Fields(s), "")) }
	return strings.Contains(output, text) || strings.Contains(unspaced(output), unspaced(strings.TrimSuffix(text, ".")))
}

func TestSweepCauseIsOnTheScreen(t *testing.T) {
	causes := 0
	sweepReports(func(at string, _ recorded, r report.Report) {
		figures := r.Answer.Figures
		if r.Kind != report.NodePoolReport { // whose answer sums up all nodes, while the lead is about one
			figures = slices.Concat(figures, r.Findings[r.LeadIndex()].Figures)
		}
		for _, f := range figures {
			if f.Kind != report.FigureCause {
				if f.Name == string(report.FigureCause) {
					t.Errorf("%s: %s: a cause without its kind can be dropped: %s", at, r.Answer.Code, f.Text)
				}
				continue
			}
			causes++
			if screen := screenOf(t, r); !shows(screen, f.Text) {
				t.Errorf("%s: %s: the cause %q is not in\n%s", at, r.Answer.Code, f.Text, screen)
			}
		}
	})
	atLeast(t, causes, 100, "causes")
}

func TestSweepFailedFixNeverLeads(t *testing.T) {
	fixes := 0
	sweepReports(func(at string, _ recorded, r report.Report) {
		fix := r.Answer.Fix
		if fix == nil || len(fix.Edits) == 0 {
			return
		}
		fixes++
		if c := fix.Check; c == nil || c.Outcome == report.Fails || c.Reason == "PodWouldBeRejected" {
			t.Errorf("%s: %s: the leading fix has the check %+v", at, r.Answer.Code, c)
		}
	})
	atLeast(t, fixes, 200, "fixes with edits")
}

// changesOf is what a fix changes, in objects and in the program's settings.
func changesOf(fix *report.Fix) []string {
	if fix == nil {
		return nil
	}
	changes := bundletest.Changes(fix.Edits)
	for _, s := range fix.Settings {
		changes = append(changes, s.Argument)
	}
	return changes
}

// A row of a scan may be about a finding that does not lead in explain. If it is about the lead, the fix is the same,
// or the row refers to explain. Otherwise, explain lists the row's fix among the remedies of that finding.
func TestSweepScanPrescribesWhatExplainDoes(t *testing.T) {
	rows := 0
	for _, recording := range swept() {
		all, err := diagnose.Scan(recording.s, diagnose.Scope{Pods: &workload.Selection{}, Nodes: true}, diagnose.Options{})
		if err != nil {
			t.Errorf("%s: %v", recording.name, err)
			continue
		}
		for i, row := range all.Scan.Rows {
			f := all.Findings[i]
			scanned := changesOf(row.Answer.Fix)
			explained := recording.explanationsOf(t, f.Subject, row.Examples)
			if len(row.KeptBy) > 0 { // the row shows the fix for the whole pool
				explained = append(explained, recording.explanationsOf(t, report.Subject{Kind: "NodePool", Name: row.KeptBy[0].Pool}, nil)...)
			}
			rows += min(len(explained), 1)
			agrees := func(r report.Report) bool {
				if fix := row.Answer.Fix; fix != nil && fix.Command == change.ExplainNode(r.Metadata.Name).String() {
					return true
				}
				if lead := r.Findings[r.LeadIndex()]; lead.Code == f.Code && lead.Subject == f.Subject {
					return slices.Equal(scanned, changesOf(r.Answer.Fix))
				}
				return len(scanned) == 0 || offers(r, f.Code, scanned)
			}
			if (len(scanned) > 0 || len(explained) > 0) && !slices.ContainsFunc(explained, agrees) {
				t.Errorf("%s: %s of %+v: scan prescribes %q", recording.name, f.Code, f.Subject, scanned)
				for _, r := range explained {
					t.Logf("explain %s: %s %q", r.Metadata.Name, r.Answer.Code, changesOf(r.Answer.Fix))
				}
			}
		}
	}
	atLeast(t, rows, 400, "rows")
}

// explanationsOf returns the report on a subject. If explain takes no such subject, it returns those on the row's examples.
func (recording recorded) explanationsOf(t *testing.T, subject report.Subject, examples []report.Metadata) (out []report.Report) {
	t.Helper()
	var keys []string
	switch subject.Kind {
	case "Pod":
		keys = []string{"pod/" + subject.Namespace + "/" + subject.Name}
	case "Node", "NodePool":
		keys = []string{strings.ToLower(subject.Kind) + "/" + subject.Name}
	}
	if len(keys) == 0 || (subject.Kind == "Pod" && slices.ContainsFunc(examples, func(metadata report.Metadata) bool { return metadata.Namespace == "" })) {
		for _, metadata := range examples {
			if metadata.Namespace == "" {
				keys = append(keys, "node/"+metadata.Name)
			} else {
				keys = append(keys, "pod/"+metadata.Namespace+"/"+metadata.Name)
			}
		}
	}
	for _, key := range keys {
		if r, ok := recording.reports[key]; ok {
			out = append(out, r)
		} else if r, err := asker(recording.s)(key); err == nil {
			out = append(out, r)
		}
	}
	return out
}

func offers(r report.Report, code report.Code, changes []string) bool {
	return slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
		return f.Code == code && slices.ContainsFunc(f.Remedies, func(remedy report.Remedy) bool {
			return slices.Equal(changes, changesOf(&report.Fix{Edits: remedy.Edits, Settings: remedy.Settings}))
		})
	})
}
