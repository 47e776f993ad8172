package diagnose

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/outage"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/scan"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// outageOf returns the workload as the only element of a list if it is down.
func (s *scanner) outageOf(subject workload.Subject, owner string) []report.DownWorkload {
	down := s.outages.Of(subject)
	if down == nil {
		return nil
	}
	return []report.DownWorkload{{Subject: scan.SubjectOf(subject), Owner: owner, Wanted: down.Wanted}}
}

// outageBy is outageOf for the problem of a group of pods. Pods that ended long ago are not why their replacements are not Ready.
func (s *scanner) outageBy(group *workload.Look, owner string) []report.DownWorkload {
	down := s.outages.Of(group.Of)
	isHistory := group.Down == 0 && s.options.At.Sub(group.Last) > passing.PodStart
	if down == nil || (isHistory && down.Unready > 0) {
		return nil
	}
	return s.outageOf(group.Of, owner)
}

// describeOutages names the workloads that are down and have a pod on a node that is not Ready.
func describeOutages(n *facts.Node, d *check.Draft) {
	const maxNamed = 6
	if _, isUp, known := n.Ready(); isUp || !known || d.Passing {
		return
	}
	var looks []*workload.Look
	if census, err := storedCensus(n.Snap); err == nil && census != nil {
		looks = census.Looks
	}
	var names []string
	for _, down := range outage.NewObserver(n.Snap, looks).Among(n.Pods) {
		names = append(names, down.Of.Namespace+"/"+down.Of.Name)
	}
	if len(names) == 0 {
		return
	}
	text := check.Join(names)
	if len(names) > maxNamed {
		text = check.Join(append(names[:maxNamed:maxNamed], check.Plural(len(names)-maxNamed, "more workload")))
	}
	figures := []report.Figure{{Name: "down", Label: screen.Down, Text: text + check.Verb(len(names), " has", " have") + " no Ready pod"}}
	figures = append(figures, d.Figures...)
	if len(names) > maxNamed {
		figures = append(figures[:min(len(figures), report.MaxFigures-1)], report.Figure{Name: "also down", Label: screen.Down, Text: "also " + check.Join(names[maxNamed:]), Wide: true})
	}
	d.Figures = report.Figures(figures).Top(report.MaxFigures)
}
