package plan

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

func TestFirstStepsFitAndCountTheRest(t *testing.T) {
	const maxCells = 11 * 44
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		plan := &report.Plan{Steps: make([]report.PlanStep, 1+random.IntN(30))}
		for i := range plan.Steps {
			for range 1 + random.IntN(6) {
				plan.Steps[i].Changes = append(plan.Steps[i].Changes, strings.Repeat("word ", 1+random.IntN(20)))
			}
		}
		table := firstSteps(plan)
		cells := 0
		for _, row := range table.Rows {
			cells += len(row[1])
		}
		if len(table.Rows) == 0 || len(table.Rows)+table.Omitted != len(plan.Steps) || cells > maxCells {
			t.Fatalf("of %d steps, %d are shown in %d cells and %d counted; want all in at most %d cells", len(plan.Steps), len(table.Rows), cells, table.Omitted, maxCells)
		}
	}
}

func TestStayTextCountsAllRemainingNodes(t *testing.T) {
	plan := &report.Plan{Baseline: &report.PlanSize{Nodes: 5}, Kept: []report.PlanKept{{Nodes: 3}, {Nodes: 2}}}
	if got := stayText(plan); !strings.HasPrefix(got, "5 ") || !strings.Contains(got, " 3 ") {
		t.Errorf("got %q, want 5 nodes, and 3 for the first cause", got)
	}
}
