package page

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// plan is the verdict, the cost after each step, the steps with their commands, and then the pools and why the other nodes stay.
func (w *writer) plan(r report.Report, v render.View) {
	text := v.Plan()
	w.Open(markup.Article, markup.ID.Is(w.prefix), markup.LabelledBy.Is(w.prefix+"-answer"))
	w.Open(markup.Header, markup.Class.Is("answer"))
	if r.Plan.Applied == nil {
		w.planVerdict(r.Plan)
	} else {
		w.filesVerdict(text)
	}
	w.incomplete(r)
	w.subject(r, v)
	w.Shut()
	for i, step := range r.Plan.Steps {
		if step.Command+step.YAML != "" || len(step.Manual) > 0 {
			w.planStep(i+1, step, text.Lowered[i])
		}
	}
	if tables := slices.Concat(text.Pools, text.Kept, text.Idle); len(tables) > 0 {
		w.begin("nodes", "Nodes")
		w.tables(tables, "Nodes")
		w.Shut()
	}
	w.gaps(r.Gaps, w.level)
	w.Shut()
}

func (w *writer) planVerdict(plan *report.Plan) {
	whole := compose.WholePlan(plan)
	w.planHeading(whole.Title)
	if whole.Headline != "" {
		w.Put(markup.P, capital(whole.Headline)+".")
	}
	w.rows("", whole.Facts...)
	w.costChart(plan)
	w.list(whole.Table, "Steps")
	w.rows("fix", whole.Action...)
	w.rows("", append(whole.Notes, evidenceRow(whole))...)
}

// filesVerdict says what the files of a pull request do.
func (w *writer) filesVerdict(text render.PlanText) {
	w.planHeading(text.Headline)
	for _, line := range text.Later {
		w.Put(markup.P, line)
	}
	w.tables(text.Steps, "")
	for _, line := range text.Result {
		w.Put(markup.P, line)
	}
}

func (w *writer) planHeading(text string) {
	w.Open(markup.Heading(w.level-1), markup.ID.Is(w.prefix+"-answer"))
	w.Put(markup.Span, text, markup.Class.Is("headline"))
	w.Shut()
}

// planStep writes a step's warnings above its command.
func (w *writer) planStep(number int, step report.PlanStep, lowered []render.Table) {
	w.begin("cause", "Step "+strconv.Itoa(number))
	harmful := step.Warnings.Harmful()
	harmless := slices.DeleteFunc(slices.Clone(step.Warnings), func(caution report.Caution) bool { return slices.Contains(harmful, caution) })
	w.rows("fix",
		screen.Fix.Row(step.Summary),
		screen.Warning.Row(harmful.String()),
		screen.Note.Row(harmless.String()),
		screen.Row{Command: step.Command, YAML: render.ManualBlock(step)})
	w.tables(lowered, "")
	if budgets := render.BudgetsBlock(step); budgets != "" {
		w.fold("The budgets after this step", "")
		w.command(budgets)
		w.Shut()
	}
	w.undo(step.Undo)
	w.Shut()
}

// stage is the size of the pools at one point of a plan.
type stage struct {
	name string
	size report.PlanSize
}

// costChart draws a bar for the cost now, without a change, and after each step. Without prices, the bars are CPUs.
func (w *writer) costChart(plan *report.Plan) {
	stages := []stage{{"now", plan.Now}}
	if plan.Settled != nil && compose.Cost(*plan.Settled) != compose.Cost(plan.Now) {
		stages = append(stages, stage{"no change", *plan.Settled})
	}
	for i, step := range plan.Steps {
		stages = append(stages, stage{fmt.Sprint("step ", i+1), step.After})
	}
	priced := compose.IsPriced(plan.Now)
	most := 0.0
	for _, s := range stages {
		most = max(most, barLength(s.size, priced))
	}
	if len(stages) == 1 || most == 0 {
		return
	}
	w.Open(markup.Figure, markup.Class.Is("costs"))
	w.Put(markup.FigCaption, "What remains after each step", markup.Class.Is("remark"))
	for _, s := range stages {
		w.Open(markup.Div, markup.Class.Is("row"))
		w.Put(markup.Span, s.name)
		w.bar(barLength(s.size, priced)/most, "strip")
		w.Put(markup.Span, compose.CostPerMonth(s.size)+", "+counted(s.size.Nodes, "node"))
		w.Shut()
	}
	w.Shut()
}

func barLength(size report.PlanSize, priced bool) float64 {
	switch {
	case !priced:
		return size.CPUs
	case size.HourlyCost != nil:
		return *size.HourlyCost
	case size.PricedCost != nil:
		return *size.PricedCost
	}
	return 0
}
