package sweeps

import (
	"cmp"
	"html"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// leadingRemedy is the remedy that the answer's fix is made from.
func leadingRemedy(r report.Report) (report.Remedy, bool) {
	fix := r.Answer.Fix
	if len(changesOf(fix)) == 0 && (fix == nil || fix.Command == "") {
		return report.Remedy{}, false
	}
	for _, f := range slices.Concat(r.Findings[r.LeadIndex():], r.Findings) {
		for _, remedy := range f.Remedies {
			if remedy.Command == fix.Command && slices.Equal(remedy.Settings, fix.Settings) && slices.Equal(bundletest.Changes(remedy.Edits), bundletest.Changes(fix.Edits)) {
				return remedy, true
			}
		}
	}
	return report.Remedy{}, false
}

func TestSweepWarningIsInEveryFormat(t *testing.T) {
	style := render.Style{Width: 80, Unicode: true}
	formats := map[string]func(io.Writer, []report.Report) error{
		"text":     func(w io.Writer, r []report.Report) error { return render.Answer(w, r, style) },
		"wide":     func(w io.Writer, r []report.Report) error { return render.Text(w, r, style) },
		"html":     func(w io.Writer, r []report.Report) error { return page.Write(w, r, page.Options{}) },
		"markdown": render.Markdown,
		"junit":    render.JUnit,
		"patch":    render.Patches,
	}
	markup := strings.NewReplacer(`\`, "", "#", "", "`", "")
	warned := 0
	sweepReports(func(at string, _ recorded, r report.Report) {
		remedy, _ := leadingRemedy(r)
		warnings := remedy.Cautions.Essential()
		if len(warnings) == 0 {
			return
		}
		warned++
		lead := r.Findings[r.LeadIndex()]
		setsByHand := func(step change.Step) bool { return step.Sets != nil && len(step.Edits) == 0 }
		isPartlyManual := len(report.ManualSettings(remedy.Settings)) > 0 || slices.ContainsFunc(remedy.Steps, setsByHand)
		actsOnRunningPods := slices.ContainsFunc(remedy.Steps, func(step change.Step) bool { return step.Protects || step.SparesRollout })
		fitsNoPatch := len(remedy.Edits) == 0 || isPartlyManual || actsOnRunningPods
		omitsFix := map[string]bool{"patch": fitsNoPatch || lead.Plays() == report.RoleHealthy, "junit": lead.Severity == report.Info}
		for _, caution := range warnings {
			if !slices.Contains(r.Answer.Fix.Cautions, caution) {
				t.Errorf("%s: %s: the answer lacks the warning %+v", at, r.Answer.Code, caution)
			}
		}
		for name, write := range formats {
			var out strings.Builder
			if err := write(&out, []report.Report{r}); err != nil {
				t.Fatal(err)
			}
			for _, caution := range warnings {
				want := caution.Text
				if name == "text" && caution.Implied { // the words of the fix say it, and all other formats spell it out
					continue
				}
				if name == "text" {
					want = cmp.Or(caution.Routine, caution.Text)
				}
				if !omitsFix[name] && !shows(markup.Replace(html.UnescapeString(out.String())), markup.Replace(want)) {
					t.Errorf("%s: %s: -o %s lacks the warning %+v", at, r.Answer.Code, name, caution)
				}
			}
		}
	})
	atLeast(t, warned, 150, "fixes with a warning")
}

// A risk that is filed as a note, or not at all, would pass the test above.
func TestSweepRisksAreWarnings(t *testing.T) {
	risk := regexp.MustCompile(`(?i)revert|overwrit|delet|\blos[et]|restart|replac|downtime`)
	sweepReports(func(at string, _ recorded, r report.Report) {
		for _, f := range r.Findings {
			for _, remedy := range f.Remedies {
				if len(remedy.Edits) > 0 && remedy.Steps.Effect() == change.Deletes && len(remedy.Cautions.Essential()) == 0 {
					t.Errorf("%s: %s: deletes without a warning: %s", at, f.Code, remedy.Summary)
				}
			}
		}
		remedy, _ := leadingRemedy(r)
		for _, c := range remedy.Cautions {
			if !c.Kind.Essential() && len(remedy.Edits) > 0 && risk.MatchString(c.Text) {
				t.Errorf("%s: %s: a risk is only a note: %s", at, r.Answer.Code, c.Text)
			}
		}
	})
}
