package render

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/input/safeyaml"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// Values writes the fixes of the reports as one Helm values file. It returns an error if that file would change nothing, or would be for
// several releases. If two steps of a plan set the same key, the later one takes precedence.
func Values(w io.Writer, reports []report.Report) error {
	var comments, releases []string
	seen := map[report.ReleaseID]bool{}
	merged := map[string]any{}
	for _, fix := range valuesFixes(reports) {
		var fields map[string]any
		if safeyaml.Unmarshal([]byte(fix.YAML), &fields) != nil || !mergeFields(merged, fields) {
			continue
		}
		if id := cmp.Or(fix.ReleaseID, report.ReleaseID{Name: fix.Release}); !seen[id] {
			seen[id] = true
			releases = append(releases, id.String())
		}
		comments = append(comments, fix.summary, warningText("", fix.caution))
		for _, manual := range fix.Manual {
			comments = append(comments, "By hand: "+manual)
		}
	}
	switch {
	case len(releases) == 0:
		return errors.New("the fix has no YAML for a chart's values: run the command without -o values to see why")
	case len(releases) > 1:
		return fmt.Errorf("the fixes are for the releases %s, and a values file is for one: give --values for only that", strings.Join(releases, ", "))
	}
	var b strings.Builder
	for _, comment := range comments {
		if comment != "" {
			b.WriteString("# " + Escape(comment) + "\n")
		}
	}
	_, err := io.WriteString(w, b.String()+escapeLines(change.ValuesYAML(merged)))
	return err
}

// valuesFix is the YAML of one fix, with the text for its comments.
type valuesFix struct {
	report.Values
	summary, caution string
}

// valuesFixes returns the fixes that have Helm values, in order of precedence: the reports in their order, and the steps of a plan from
// last to first.
func valuesFixes(reports []report.Report) (fixes []valuesFix) {
	for _, r := range reports {
		if r.Plan == nil {
			continue
		}
		for _, step := range slices.Backward(compose.HeldSteps(r.Plan)) {
			for _, v := range step.Values {
				if compose.FitsValues(step.Steps, v) {
					fixes = append(fixes, valuesFix{v, step.Summary, step.Warnings.Essential().String()})
				}
			}
		}
	}
	for _, fix := range compose.ForValues(reports).Held() {
		fixes = append(fixes, valuesFix{*fix.Values, fix.Summary, fix.Cautions.Essential().String()})
	}
	return fixes
}

// ManualBlock returns the manual part of a plan step as YAML, with the instructions as comments.
func ManualBlock(step report.PlanStep) string {
	if len(step.Manual) == 0 {
		return step.YAML
	}
	var b strings.Builder
	for _, s := range step.Manual {
		b.WriteString("# " + s.Manual + "\n" + s.YAML)
		if s.Command != "" {
			b.WriteString("#   " + strings.ReplaceAll(s.Command, "\n", " ") + "\n")
		}
	}
	return b.String()
}
