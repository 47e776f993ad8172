package page

import (
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// plan is the forecast, the steps as a table and each with its command, and then the pools and why the other nodes stay.
func (w *writer) plan(r report.Report, v render.View) {
	text := v.Plan()
	w.Open(markup.Article, markup.ID.Is(w.prefix), markup.LabelledBy.Is(w.prefix+"-answer"))
	w.Open(markup.Header, markup.Class.Is("answer"))
	w.Open(markup.Heading(w.level-1), markup.ID.Is(w.prefix+"-answer"))
	w.Put(markup.Span, text.Headline, markup.Class.Is("headline"))
	w.Shut()
	w.subject(r, v)
	w.incomplete(r)
	for _, line := range text.Later {
		w.Put(markup.P, line)
	}
	w.tables(text.Steps, "")
	for _, line := range text.Usage {
		w.Put(markup.P, line)
	}
	w.tables(text.Idle, "")
	for _, line := range text.Result {
		w.Put(markup.P, line)
	}
	for _, line := range text.Warnings {
		w.labelled("Warning", line)
	}
	w.Shut()
	for i, step := range r.Plan.Steps {
		if step.Command+step.YAML == "" {
			continue
		}
		w.begin("cause", "Step "+strconv.Itoa(i+1)+": "+step.Summary)
		w.tables(text.Lowered[i], "")
		w.command(step.Command)
		w.command(strings.TrimSuffix(render.ManualBlock(step), "\n"))
		w.command(render.BudgetsBlock(step))
		for _, caution := range step.Cautions {
			w.labelled("Warning", caution)
		}
		w.undo(step.Undo)
		w.Shut()
	}
	w.begin("further", "Nodes")
	w.tables(append(text.Pools, text.Kept...), "Nodes")
	w.Shut()
	w.gaps(r.Gaps, w.level)
	w.Shut()
}
