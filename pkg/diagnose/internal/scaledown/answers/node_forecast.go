package answers

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// forecastPlace is what the forecast does with one node.
type forecastPlace struct {
	node  string
	steps []report.ForecastStep
	// step removes the node, and is nil if none does.
	step    *report.ForecastStep
	removal report.ForecastRemoval
	// stays is set if the node could be removed alone, but other nodes go first.
	stays bool
	// follows is set if other nodes go first, and this one goes once their timers have ended.
	follows bool
}

// placeOf finds a node in the forecast. It simulates nothing for a node with a lasting blocker, unless it has drifted.
func (c *Cluster) placeOf(v report.NodeVerdict, blockers []scaledown.Cause) forecastPlace {
	place := forecastPlace{node: v.Name}
	blocked := v.Verdict == report.FateBlocked
	isLasting := func(cause scaledown.Cause) bool { return !endsByItself(cause) }
	awaitsItsTurn := scaledown.HasDrifted(c.Cluster, v.Name) && c.Settlement().Removed(v.Name)
	staysBlocked := blocked && !awaitsItsTurn && slices.ContainsFunc(c.relevantBlockers(v.Name, blockers), isLasting)
	if v.Verdict == report.FateLeaving || staysBlocked {
		return place
	}
	removableAlone := v.Verdict == report.FateDeleted || v.Verdict == report.FateReplaced
	place.follows = removableAlone && c.Settlement().RemovesOnlyOthers(v.Name) && c.SettlementAfterTimers().Removed(v.Name)
	place.steps = c.forecast(blocked || place.follows)
	for i, step := range place.steps {
		for _, removal := range step.Nodes {
			if removal.Name == v.Name {
				place.step = &place.steps[i]
				place.removal = removal
			}
		}
	}
	removableLater := blocked && (v.Unblocked == report.FateDeleted || v.Unblocked == report.FateReplaced)
	othersGoLater := len(place.steps) > 0 && !place.steps[len(place.steps)-1].From.IsZero()
	place.stays = place.step == nil && (c.staysInForecast(v) || (removableLater && othersGoLater))
	return place
}

// conclude makes f, which calls the node needed or removable by itself, say what the forecast does with it. It reports whether the node goes
// later without a change. The fixes of f are then only alternatives to waiting.
func (p forecastPlace) conclude(f *check.Finding) (goesLater bool) {
	var advice string
	switch {
	case p.stays && isRemovableFinding(*f):
		p.concludeStaying(f)
		return false
	case p.step == nil || p.step.Doubt != "":
		return false
	case isRemovableFinding(*f) && p.follows:
		f.Headline = "other nodes go first, and this one follows"
		advice = "The forecast removes the node once consolidateAfter has elapsed on other nodes."
	case isNodeNeededFinding(*f) && p.step.From.IsZero():
		advice = "The node cannot go alone, but the forecast removes it with or after others."
	case isNodeNeededFinding(*f) && f.Does() == report.ActionOK:
		advice = "The node cannot go yet, but the forecast removes it once other nodes accept its pods."
	default:
		return false
	}
	f.Title = "Needed for now"
	f.Remedies = markAlternatives(slices.Concat([]check.Remedy{check.Wait(advice)}, slices.DeleteFunc(slices.Clone(f.Remedies), check.IsAdvice)))
	return true
}

// concludeStaying makes f say that the node could be removed alone, but that other nodes take its room first.
func (p forecastPlace) concludeStaying(f *check.Finding) {
	if f.Does() == report.ActionNext { // the autoscaler does not act as forecast
		return
	}
	f.Title = scaledown.TitleLikelyToStay
	f.Headline = "it could go alone, but other nodes go first"
	if len(f.Remedies) > 0 {
		return
	}
	f.Remedies = []check.Remedy{check.Wait("The autoscaler removes the other nodes instead.")}
	for _, step := range p.steps {
		if slices.ContainsFunc(step.TiedWith, func(rival report.ForecastNode) bool { return rival.Name == p.node }) {
			f.Remedies = []check.Remedy{check.Wait(fmt.Sprintf("The node is tied with step %d of the forecast, and may be removed instead.", step.Order))}
		}
	}
}

// describePlace adds a node's place in the forecast to an answer d that is about its removal. goesLater is what [forecastPlace.conclude]
// has returned for its finding.
func (c *Cluster) describePlace(place forecastPlace, goesLater bool, d *check.Draft) {
	switch {
	case place.stays && isRemovableFinding(d.Finding):
		c.describeStaying(place, d)
	case d.Code.Group() != report.GroupShrinking:
		return
	case place.stays && advisesWaiting(d):
		addToAdvice(d, "In the forecast, other nodes go first and this one stays.")
	case place.step == nil || place.step.Doubt != "":
		return
	case goesLater:
		d.Remedies = d.Remedies[:1]
		hideFigures(d, func(figure report.Figure) bool { return place.holdsOnlyNow(d.Finding, figure) })
		describeStep(place, d)
	case advisesWaiting(d) && scaledown.BlocksRemoval(d.Finding): // the rows explain the wait
		addToAdvice(d, place.briefText(d.Finding))
	default:
		describeStep(place, d)
	}
}

// holdsOnlyNow reports whether a row of f is no longer true at the node's step.
func (p forecastPlace) holdsOnlyNow(f check.Finding, figure report.Figure) bool {
	if isRemovableFinding(f) {
		return figure.Kind == report.FigureCause
	}
	return figure.Kind == report.FigureNote && !p.step.From.IsZero()
}

// describeStep adds the step that removes a node to the answer d. Its saving replaces that of removing the node alone.
func describeStep(place forecastPlace, d *check.Draft) {
	// A change to propose, or a list of blockers, needs the room.
	wide := d.Table != nil || d.Does() == report.ActionFix
	hideFigures(d, isSavingFigure)
	addFigure(d, report.Figure{Name: "forecast", Label: screen.When, Text: place.orderText(), Wide: wide})
	if len(place.removal.Moves) > 0 {
		addFigure(d, report.Figure{Name: "moves", Label: screen.Pods, Text: compose.Moves(place.removal, 3), Wide: wide})
	}
}

func isSavingFigure(figure report.Figure) bool { return figure.Kind == scaledown.FigureSaving }

// orderText describes the step of a node, as in "later, as step 2 of the forecast (single-node), after node-c; saves $70/month".
func (p forecastPlace) orderText() string {
	step := *p.step
	start := "from " + cmp.Or(step.FromText, "now")
	if step.AfterMove {
		start = "later"
	}
	text := fmt.Sprintf("%s, as step %d of the forecast (%s)", start, step.Order, compose.ForecastMethod(step))
	if others := removedNames(p.steps[step.Order-1:step.Order], p.node); others != "" {
		text += ", with " + others
	}
	if earlier := removedNames(p.steps[:step.Order-1], p.node); earlier != "" {
		text += ", after " + earlier
	}
	if rivals := compose.TiedWith(step, p.removal); len(rivals) > 0 {
		text += "; tied with " + screen.FirstNames(rivals)
	}
	text += p.savingClause()
	if step.Score > 0 {
		text += fmt.Sprintf("; it scores %.2f, and Balanced requires %.2f", step.Score, disruption.Score{}.Threshold())
	}
	return text
}

// briefText describes the step of a node in one sentence, for an answer whose rows are taken. It names no saving beside a
// timer f, because a shorter one would not bring it.
func (p forecastPlace) briefText(f check.Finding) string {
	text := fmt.Sprintf("The node is step %d of the forecast (%s)", p.step.Order, compose.ForecastMethod(*p.step))
	if len(p.removal.Moves) > 0 {
		text += ": " + compose.Moves(p.removal, 2)
	}
	if isRunningTimer(f) {
		return text + "."
	}
	return text + p.savingClause() + "."
}

// savingClause gives what the step saves in the node's own pool.
func (p forecastPlace) savingClause() string {
	step := scaledown.StepsOfPools([]report.ForecastStep{*p.step}, []string{p.removal.Pool})[0]
	if step.HourlySaving == nil || *step.HourlySaving <= 0 {
		return ""
	}
	return "; the step saves " + check.FormatMonthlyCost(*step.HourlySaving)
}

// describeStaying adds to the answer d which nodes go first, and why this one then stays.
func (c *Cluster) describeStaying(place forecastPlace, d *check.Draft) {
	cause := "The forecast removes " + removedNames(place.steps, place.node) + " first."
	switch why, need := c.Settlement().WhyKept(c.NodeNamed(place.node).State); {
	case need != nil:
		cause += " Then " + scaledown.UnmovablePodClause(need) + "."
	case why != "":
		cause += " Then this node stays: " + scaledown.BlockerOf(why).Name + "."
	}
	hideFigures(d, isSavingFigure)
	d.PrependFigure(report.FigureCause.Row(cause))
}
