package render

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// markdownWholePlan writes the verdict and the table of steps, then each step with its warnings above its command. The rest is folded.
func markdownWholePlan(b *strings.Builder, r report.Report) {
	plan := r.Plan
	markdownScreen(b, compose.WholePlan(plan))
	markdownIncomplete(b, r)
	for i, step := range plan.Steps {
		markdownRow(b, screen.Row{Label: screen.Step, Number: fmt.Sprint(i + 1), Text: step.Summary})
		planTable(b, planLowered(step))
		if len(step.Warnings) > 0 {
			markdownRow(b, screen.Warning.Row(step.Warnings.String()))
		}
		fence(b, "sh", escapeLines(step.Command))
		fence(b, "yaml", escapeLines(ManualBlock(step)))
		fence(b, "yaml", escapeLines(BudgetsBlock(step)))
		if step.Undo != nil {
			folded(b, fmt.Sprint("Undo of step ", i+1), func() { markdownUndo(b, "Undo", step.Undo) })
		}
	}
	folded(b, "Pools, idle workloads, why nodes stay, and missing data", func() {
		planTable(b, planPools(plan))
		planTable(b, planIdle(plan))
		planTable(b, planKept(plan))
		for _, text := range planGaps(r) {
			markdownRow(b, screen.Missing.Row(text))
		}
	})
}

// folded puts what write adds into a part that its summary opens.
func folded(b *strings.Builder, summary string, write func()) {
	b.WriteString("\n<details><summary>" + summary + "</summary>\n")
	write()
	b.WriteString("\n</details>\n")
}
