package answers

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown/turnover"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// motion is what an autoscaler is doing to a pool, or does within about a minute.
type motion struct {
	steps []report.ForecastStep
	// begun are the nodes that are leaving, or whose consolidation is announced. Without prices, no step may have them.
	begun []scaledown.Departure
}

func (c *Cluster) motionOf(pool string) (m motion) {
	m.steps = scaledown.StepsOfPools(c.forecast(false), c.resolvePoolName(pool))
	for _, departure := range scaledown.ActivityOf(c.Cluster, pool).Departures {
		if departure.Stage == report.StageLeaving || departure.IsAnnounced() {
			m.begun = append(m.begun, departure)
		}
	}
	return m
}

func (m motion) drifts() bool {
	return slices.ContainsFunc(m.steps, func(step report.ForecastStep) bool { return placement.Step(step.Method) == placement.Drift }) ||
		slices.ContainsFunc(m.begun, func(departure scaledown.Departure) bool { return departure.Reason == turnover.Drifted })
}

// findingIndex returns the index of the finding that stands for the motion, or -1.
func (m motion) findingIndex(findings []check.Finding) int {
	if len(m.begun) == 0 && !hasUndisputedStep(m.steps) {
		return -1
	}
	for _, matches := range []func(check.Finding) bool{
		func(f check.Finding) bool { return scaledown.IsDrift(f) && f.Reason == "" && m.drifts() },
		func(f check.Finding) bool { return f.Code.Has(report.Forced) && f.Passing },
		isRemovableFinding,
		isRunningTimer,
		func(f check.Finding) bool { return f.Passing && scaledown.BlocksRemoval(f) },
	} {
		if i := slices.IndexFunc(findings, matches); i >= 0 {
			return i
		}
	}
	return -1
}

// hasUndisputedStep reports whether there is a step that the real autoscaler does not contradict.
func hasUndisputedStep(steps []report.ForecastStep) bool {
	return slices.ContainsFunc(steps, func(step report.ForecastStep) bool { return step.Doubt == "" })
}

// isAnswer reports whether the answer should say what happens to the pool, and not why its nodes stay. f is findings[lead] with the fix
// that the answer would show.
func (m motion) isAnswer(forecast poolForecast, findings []check.Finding, lead int, f check.Finding) bool {
	switch {
	case f.Reason == scaledown.ReasonManyLeaving, f.Does() == report.ActionFix && !scaledown.IsDrift(f):
		return false
	case lead == m.findingIndex(findings):
		return true
	case isRemovableFinding(f):
		return len(forecast.steps) > 0
	}
	return isNodeNeededFinding(f) && f.Does() == report.ActionOK && hasUndisputedStep(forecast.steps)
}

// conclude makes f say which nodes of a pool the autoscaler removes or replaces by itself.
func (m motion) conclude(activity *scaledown.Activity, forecast poolForecast, summary *report.PoolSummary, f *check.Finding) {
	if f.Category() == report.CategoryBlocked {
		f.State = "goes later"
		f.Cap(report.Likely) // the blocker may be proven, but what follows is simulated
	}
	f.Title = m.title(forecast.steps)
	f.Figures = []report.Figure{{Name: "nodes", Label: screen.Nodes, Text: poolSizeText(summary, forecast)}}
	if cause := m.causeRow(activity, summary); cause.Text != "" {
		f.Figures = append(f.Figures, cause)
	}
	f.Headline = "the autoscaler has selected " + shareOfPool(summary, len(m.begun)) + " for removal"
	if len(forecast.steps) > 0 {
		f.Headline = "the autoscaler " + scaledown.RemovalsText(forecast.steps, summary.Now.Nodes)
		if start := scaledown.StartText(forecast.steps[0]); start != "" {
			f.Headline += ", " + start
		}
	}
	if wave, found := activity.Wave(); found && m.drifts() && wave.Example().Reason == turnover.Drifted {
		f.Headline = waveProgressText(wave)
		size := *summary
		size.Drifted = 0 // the headline counts them, among the nodes before the drift
		f.Figures[0].Text = "now " + poolSizeText(&size, forecast)
	}
	switch {
	case isRemovableFinding(*f) && len(m.begun) == 0:
		f.Remedies = nil // the title says it all
	case !scaledown.IsDrift(*f):
		f.Remedies = []check.Remedy{check.Wait(m.advice(forecast.steps))}
	}
	if isNodeNeededFinding(*f) { // nodes that go are not needed
		f.Code = report.ProbablyRemovable
		f.Reason = ""
		f.Key = ""
	}
}

// addSteps gives the answer d the table of the forecast, unless a change needs the room.
func (m motion) addSteps(forecast poolForecast, d *check.Draft) {
	if len(forecast.steps) == 0 || d.Does() == report.ActionFix {
		return
	}
	d.Table = compose.ShortForecast(forecast.steps)
	if m.drifts() { // only times pair a node with its replacement, and drift has no aim to save
		d.Table.Drop("SAVES/MO")
	}
}

func (m motion) title(steps []report.ForecastStep) string {
	switch {
	case m.drifts():
		return titleDrifting
	case len(m.begun) > 0 && turnover.Forceful(cmp.Or(m.begun[0].Reason, turnover.Deleted)):
		return "Removing nodes"
	case len(m.begun) > 0 && m.begun[0].Reason == turnover.ScaleDown:
		return "Scaling down"
	case len(m.begun) > 0:
		return "Consolidating"
	case karpenterWaits(steps):
		return "Consolidation expected"
	}
	return report.TitleOf("can go")
}

// causeRow says why nodes are leaving, or else what keeps the others.
func (m motion) causeRow(activity *scaledown.Activity, summary *report.PoolSummary) report.Figure {
	marked := m.begun
	if m.drifts() {
		marked = slices.DeleteFunc(slices.Clone(activity.Departures), func(departure scaledown.Departure) bool {
			return departure.Reason != turnover.Drifted || departure.Stage == report.StageLeft
		})
	}
	if len(marked) > 0 {
		return report.FigureCause.Row(marked[0].CauseText())
	}
	for _, cause := range summary.Causes {
		if karpenterWaits(m.steps) && !cause.Code.Has(report.ConsolidationOnly) { // the timers explain the wait
			continue
		}
		return report.FigureNote.Row(check.Plural(cause.Nodes, "node") + " kept now; " + cause.Summary)
	}
	return report.Figure{}
}

func (m motion) advice(steps []report.ForecastStep) string {
	const advice = "Nothing has to be changed."
	if len(m.begun) > 0 {
		return "This usually ends by itself within minutes."
	}
	if karpenterWaits(steps) {
		return advice + " A node's consolidateAfter restarts if a pod is added or removed first."
	}
	return advice
}

// karpenterWaits reports whether the first step is one of Karpenter's that cannot start yet.
func karpenterWaits(steps []report.ForecastStep) bool {
	return len(steps) > 0 && !steps[0].From.IsZero() && placement.Step(steps[0].Method) != placement.ScaleDown
}

func waveProgressText(wave scaledown.Wave) string {
	var counts []string
	for _, stage := range []struct {
		report.DepartureStage
		name string
	}{{report.StageLeft, "replaced"}, {report.StageLeaving, "leaving"}, {report.StageQueued, "waiting"}} {
		if nodes := len(scaledown.InStage(wave.Departures, stage.DepartureStage)); nodes > 0 {
			counts = append(counts, fmt.Sprint(nodes, " ", stage.name))
		}
	}
	return fmt.Sprintf("%d of %s drifted: %s", len(wave.Departures), check.Plural(wave.Size, "node"), strings.Join(counts, ", "))
}
