package answers

import (
	"cmp"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen/compose"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// forecast returns the removals that the autoscalers make by themselves. withLater adds those that wait for a budget window or a timer,
// which takes further simulations.
func (c *Cluster) forecast(withLater bool) []report.ForecastStep {
	steps, known := c.forecasts[withLater]
	if known || !c.Settlement().Complete() {
		return steps
	}
	commands := c.Settlement().Commands
	if withLater {
		commands = c.planner().LaterCommands()
	}
	c.forecasts[withLater] = c.completeSteps(scaledown.ForecastSteps(c.Cluster, commands))
	return c.forecasts[withLater]
}

// completeSteps adds what only events show to the steps: Cluster Autoscaler's waiting times and Karpenter's objections. It then numbers them
// in the order of their times.
func (c *Cluster) completeSteps(steps []report.ForecastStep) []report.ForecastStep {
	defer c.NoteIn(c.Gaps)
	c.NoteIn(&gap.Log{}) // gaps about other nodes do not belong in this report
	earliestRemoval := sync.OnceValue(c.autoscaler.EarliestRemovals)
	for i := range steps {
		step := &steps[i]
		method := placement.Step(step.Method)
		for _, removal := range step.Nodes {
			node := c.NodeNamed(removal.Name)
			if node == nil {
				continue
			}
			if method != placement.ScaleDown {
				step.Doubt = cmp.Or(step.Doubt, c.karpenter.Objection(node, method))
			} else if at := earliestRemoval()(node); at.After(c.At) && at.After(step.From.Time) {
				step.From = metav1.NewTime(at)
			}
		}
		if !step.From.IsZero() {
			step.FromText = c.Clock(step.From.Time)
		}
	}
	slices.SortStableFunc(steps, func(left, right report.ForecastStep) int { return left.From.Compare(right.From.Time) })
	for i := range steps {
		steps[i].Order = i + 1
	}
	return steps
}

// staysInForecast reports whether a node that could be removed alone stays, because the autoscaler removes others first.
func (c *Cluster) staysInForecast(v report.NodeVerdict) bool {
	if !isRemovableNode(v) {
		return false
	}
	forecast := c.Settlement()
	return forecast.Complete() && !forecast.Removed(v.Name) && len(forecast.Removes) > 0
}

// addPoolForecast adds the steps that remove a pool's nodes to its summary. The answer d shows them unless it has a change to propose, or
// needs the room for its cause.
func (c *Cluster) addPoolForecast(name string, pool scaledown.PoolFindings, lead check.Finding, d *check.Draft) {
	summary := pool.Summary
	names := c.resolvePoolName(name)
	waits := slices.ContainsFunc(pool.Blocking, func(b scaledown.Blocking) bool { return endsByItself(b.Cause) })
	isOwn := func(node report.ForecastRemoval) bool { return slices.Contains(names, node.Pool) }
	var steps, ownParts []report.ForecastStep
	for _, step := range c.forecast(waits) {
		if slices.ContainsFunc(step.Nodes, isOwn) {
			steps = append(steps, step)
			step.Nodes = slices.DeleteFunc(slices.Clone(step.Nodes), func(node report.ForecastRemoval) bool { return !isOwn(node) })
			ownParts = append(ownParts, step)
		}
	}
	summary.Forecast = steps
	for i, v := range summary.Nodes {
		summary.Nodes[i].StaysInForecast = !waits && c.staysInForecast(v)
	}
	if removedNames(ownParts, "") == "" {
		return
	}
	hasRoom := d.Table == nil && countShownRows(d.Figures) <= screen.MaxFactsBesideTable && !slices.ContainsFunc(d.Figures, compose.IsPicture)
	switch {
	case isRemovableFinding(lead):
		d.Headline = "the autoscaler " + scaledown.RemovalsText(ownParts, summary.Now.Nodes) + scaledown.StartText(steps[0])
		d.Table = compose.ShortForecast(steps)
		if len(summary.Causes) > 0 {
			cause := summary.Causes[0]
			addFigure(d, report.FigureNote.Row(check.Plural(cause.Nodes, "node")+" kept now; "+cause.Summary))
		}
	case hasRoom && (d.Does() == report.ActionWait || d.Does() == report.ActionOK):
		d.Table = new(compose.Forecast(steps, 1))
	case advisesWaiting(d):
		addToAdvice(d, "The forecast removes "+removedNames(ownParts, "")+".")
	}
}

func advisesWaiting(d *check.Draft) bool {
	return d.Does() == report.ActionWait && len(d.Remedies) > 0 && d.Remedies[0].Does() == report.ActionWait
}

// addToAdvice adds a sentence to the first remedy of the answer d.
func addToAdvice(d *check.Draft, sentence string) {
	d.Remedies = slices.Clone(d.Remedies) // the finding shares them
	d.Remedies[0].Summary = check.Sentences(d.Remedies[0].Summary, sentence)
}

// removedNames names the first of the existing nodes that the steps remove, except one.
func removedNames(steps []report.ForecastStep, except string) string {
	var names []string
	for _, step := range steps {
		for _, node := range step.Nodes {
			if node.Name != "" && node.Name != except {
				names = append(names, node.Name)
			}
		}
	}
	return screen.FirstNames(names)
}

func endsByItself(cause scaledown.Cause) bool {
	return !cause.Until.IsZero() || cause.Code == report.DestinationConsolidateAfter
}
