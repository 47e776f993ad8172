package sweeps

import (
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

const maxScreenRows = 32

// eachSmallCluster visits the recorded bundles that have pools, and few enough nodes for a quick search.
func eachSmallCluster(t *testing.T, visit func(at string, s *snapshot.Snapshot, pools []string)) {
	t.Helper()
	const maxNodes = 12
	visited := 0
	for _, recording := range allRecorded() {
		pools, _ := diagnose.NodePools(recording.s, diagnose.Options{})
		if len(pools) > 0 && len(recording.s.NodeNames()) <= maxNodes {
			visit(recording.name, recording.s, pools)
			visited++
		}
	}
	if visited < 30 {
		t.Fatalf("only %d bundles have pools, want at least 30", visited)
	}
}

func TestSweepAnswerOfAPoolHasOneCause(t *testing.T) {
	eachReport(t, func(at string, r report.Report) {
		answer := r.Answer
		if r.Kind != report.NodePoolReport || r.Pool == nil {
			return
		}
		if isAboutPool := !strings.HasPrefix(answer.Subject, "node ") || strings.HasPrefix(answer.Subject, "node group "); isAboutPool && answer.Heading() == "Being removed" {
			t.Errorf("%s: the title is that of a node:\n%s", at, screenOf(t, r))
		}
		treated := slices.DeleteFunc(slices.Clone(r.Pool.Causes), func(cause report.PoolCause) bool { return cause.Code != answer.Code })
		if answer.Table == nil || len(treated) == 0 || answer.Code.Has(report.Need) {
			return
		}
		if showsForecast := answer.Table.Index("ORDER") >= 0; showsForecast {
			return
		}
		if first := answer.Table.Rows[0][1]; !slices.ContainsFunc(treated, func(cause report.PoolCause) bool { return cause.Summary == first }) {
			t.Errorf("%s: the table starts with %q, want one of %+v", at, first, treated)
		}
	})
}

func TestSweepBudgetsLeadWithTheVerdict(t *testing.T) {
	eachSmallCluster(t, func(at string, s *snapshot.Snapshot, pools []string) {
		for _, pool := range pools {
			r, err := diagnose.Budgets(s, pool, diagnose.Options{})
			if err != nil || r.Answer == nil {
				continue
			}
			checkGrammar(t, at+" "+pool, r)
			var text strings.Builder
			if err := render.BudgetAnswer(&text, []report.Report{r}, false, render.Style{Width: 80, Unicode: true}); err != nil {
				t.Fatal(err)
			}
			if !strings.HasPrefix(text.String(), r.Answer.Heading()) || strings.Count(text.String(), "\n") > maxScreenRows {
				t.Errorf("%s: want %q first, and at most %d rows:\n%s", at, r.Answer.Heading(), maxScreenRows, &text)
			}
			if hasWeek := len(r.Budgets) > 0 && r.Budgets[0].Week != nil; hasWeek && r.Answer.Brief.Table == nil {
				t.Errorf("%s: the week is left out:\n%s", at, &text)
			}
		}
	})
}

func planText(t *testing.T, r report.Report, wide bool) string {
	t.Helper()
	var text strings.Builder
	if err := render.Plan(&text, r, render.Style{Width: 80, Unicode: true}, wide); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestSweepPlanScreens(t *testing.T) {
	eachSmallCluster(t, func(at string, s *snapshot.Snapshot, _ []string) {
		r, err := diagnose.Plan(s, diagnose.PlanOptions{}, diagnose.Options{})
		if err != nil {
			return
		}
		shown := r.Plan.Screen
		text := planText(t, r, false)
		startsWithSafeStep := len(r.Plan.Steps) > 0 && r.Plan.Steps[0].Harm == ""
		if shown.Action[0].Name() != string(r.Plan.Action) || (r.Plan.Action == report.ActionFix) != startsWithSafeStep {
			t.Errorf("%s: the action of %d steps is %s:\n%s", at, len(r.Plan.Steps), r.Plan.Action, text)
		}
		if strings.Contains(text, "STEP") != (len(r.Plan.Steps) > 0) || !shows(text, shown.Evidence) {
			t.Errorf("%s: want a table only for steps, of which there are %d, and the evidence:\n%s", at, len(r.Plan.Steps), text)
		}
		if strings.Count(text, "\n") > maxScreenRows || breakableLongLine(text) != "" {
			t.Errorf("%s: the screen is too large:\n%s", at, text)
		}
		checkWidePlan(t, at, r)
	})
}

// checkWidePlan wants all that is pasted from top to bottom to be safe: each warning above its step, and no undo among the steps.
func checkWidePlan(t *testing.T, at string, r report.Report) {
	t.Helper()
	text := planText(t, r, true)
	steps, _, _ := strings.Cut(text, "TO UNDO")
	steps = strings.ReplaceAll(steps, " \\\n", " ")
	for _, step := range r.Plan.Steps {
		if !shows(steps, step.Warnings.String()+step.Command) {
			t.Errorf("%s: want the warnings %q directly above the command %q:\n%s", at, step.Warnings, step.Command, text)
		}
		if undo := step.Undo; undo != nil && undo.Command != "" && shows(steps, undo.Command) {
			t.Errorf("%s: the undo %q stands among the steps:\n%s", at, undo.Command, text)
		}
	}
}

func TestSweepScanLeadsOnlyToAPlanWithSteps(t *testing.T) {
	eachSmallCluster(t, func(at string, s *snapshot.Snapshot, _ []string) {
		scanned, err := diagnose.Scan(s, diagnose.Scope{Nodes: true}, diagnose.Options{})
		if err != nil {
			t.Fatalf("%s: %v", at, err)
		}
		pool, leadsToPlan := strings.CutPrefix(scanned.Scan.Next, "kubectl noderes plan ")
		if !leadsToPlan {
			return
		}
		planned, err := diagnose.Plan(s, diagnose.PlanOptions{NodePools: []string{pool}}, diagnose.Options{})
		if err != nil || len(planned.Plan.Steps) == 0 {
			t.Errorf("%s: %s has no step; error: %v", at, scanned.Scan.Next, err)
		}
	})
}
