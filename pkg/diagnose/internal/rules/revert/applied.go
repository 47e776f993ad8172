package revert

import (
	"slices"
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/changed"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// ShowChange gives the answer about a pod its Applied row, whatever the age of the change, and the lead the baseline as evidence.
func ShowChange(pod *facts.Pod, lead *check.Finding, d *check.Draft) {
	c, found := cutBefore(pod, *lead)
	if failure, isFailure := failureOf(pod, *lead); isFailure {
		c, found = changed.Last(pod, failure)
	}
	if found {
		d.PrependFigure(report.Figure{Kind: check.FigureApplied, Name: "applied", Label: screen.Applied, Text: c.Describe(pod.At)})
		lead.Because = append(slices.Clip(lead.Because), baselineEvidence(c))
	}
}

// ShowChangeBeforeRaise puts the change that a failed raise was meant to cure at the start of the Applied row of a watch.
func (w WayBack) ShowChangeBeforeRaise(lead check.Finding, d *check.Draft) {
	failure, isFailure := w.failureOf(lead)
	i := slices.IndexFunc(d.Figures, func(figure report.Figure) bool { return figure.Label == screen.Applied })
	if !isFailure || i < 0 {
		return
	}
	if c, found := changed.Before(w.Pod, failure); found && c.RaiseFailed {
		d.Figures = slices.Clone(d.Figures)
		d.Figures[i].Text = c.Describe(w.Pod.At) + "; then " + d.Figures[i].Text
	}
}

func baselineEvidence(c changed.Change) report.Evidence {
	source := map[string]string{"Deployment": "replicasets", "Rollout": "replicasets", "CronJob": "jobs"}[c.Workload.Kind]
	evidence := report.Evidence{Field: "revision", Value: strconv.FormatInt(c.From.Number, 10), Means: "the template that the pod's is compared with"}
	name := c.From.Name
	if len(c.From.Jobs) > 0 {
		name = c.From.Jobs[0].Name
		evidence.Field = "metadata.name"
		evidence.Value = name
	} else if source == "" {
		source = "controllerrevisions"
	}
	evidence.Source = "api:" + source + "/" + c.Workload.Namespace + "/" + name
	return evidence
}
