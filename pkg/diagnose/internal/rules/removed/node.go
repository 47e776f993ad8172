package removed

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/removals"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
)

// maxDrainDuration is how long before the recorded removal of a node its drain can have begun.
const maxDrainDuration = 15 * time.Minute

// NodeFinding returns the finding for a node or NodeClaim that no longer exists. pods are the removal records of all pods that ran on it.
func NodeFinding(n *facts.Node, r removals.Record, pods []removals.Record) check.Finding {
	pods = podsRemovedWithNode(r, pods)
	f := newFinding(report.NodeRemoved, r.Subject, r, fmt.Sprintf("%s %s no longer exists: at %s it was %s.", r.Subject.Kind, r.Subject.Name, check.UTC(r.At.Time), r.Describe()))
	f.Reason = r.Cause
	f.Key = r.Actor
	f.Headline = check.Headline(r.Describe())
	f.Figures = timeFigure(n, r)
	advice := explainNodeRemovalOrigin(&f, n, r)
	builder := newFixBuilder(n, r)
	remedy, _ := builder.build(advice)
	if setting := builder.slowDown(); advice.Edit == trace.ExplainPool && setting != "" {
		remedy.Summary = "If that happens too often, " + setting + ". Such nodes then stay longer."
	}
	f.Remedies = []check.Remedy{remedy}
	if r.Subject.Kind == "NodeClaim" && r.Node != "" {
		f.Figures = append(f.Figures, report.Figure{Name: "node", Label: screen.Node, Text: r.Node})
	} else if r.Subject.Kind == "Node" && r.NodeClaim != "" {
		f.Figures = append(f.Figures, report.Figure{Name: "NodeClaim", Label: screen.Detail, Prefix: "NodeClaim ", Text: r.NodeClaim})
	}
	f.Figures = append(f.Figures, report.Figure{Name: "pods", Label: screen.Pods, Text: podsText(pods)})
	all := append(pods, r)
	removals.Sort(all)
	attachLastHour(&f, n, all...)
	return f
}

// podsRemovedWithNode returns the pod removals that the removal of the node caused, without routine removals and DaemonSet pods.
func podsRemovedWithNode(node removals.Record, pods []removals.Record) []removals.Record {
	return slices.DeleteFunc(slices.Clone(pods), func(pod removals.Record) bool {
		leftBeforeDrain := pod.At.Time.Before(node.At.Add(-maxDrainDuration))
		leftForOwnReason := pod.At.Before(&node.At) && !pod.CauseInfo().OfNode && !pod.Unexplained()
		return pod.Routine() || pod.Work == trace.Daemon || leftBeforeDrain || leftForOwnReason
	})
}

// explainNodeRemovalOrigin adds to f what triggered the removal of a node, or else what removed its last pods. It returns the measure
// that prevents such a removal.
func explainNodeRemovalOrigin(f *check.Finding, n *facts.Node, r removals.Record) trace.Measure {
	advice := r.CauseInfo().ForNode
	if origin := logOf(n).OriginOf(r); origin.Text != "" {
		f.Figures = append(f.Figures, report.FigureCause.Row(origin.Text))
		f.Because = append(f.Because, origin.Because...)
	} else if r.EmptiedBy != "" {
		emptier := removals.Record{Subject: report.Subject{Kind: "Pod"}, Actor: r.EmptiedActor, Cause: r.EmptiedBy, Confidence: report.Likely}
		f.Figures = append(f.Figures, report.FigureCause.Row("its last pods were "+emptier.Describe()))
		if r.EmptiedBy == trace.Rebalanced {
			advice = emptier.CauseInfo().ForNode
		}
	}
	return advice
}

func podsText(pods []removals.Record) string {
	const maxNames = 4
	if len(pods) == 0 {
		return "none found that were removed with the node"
	}
	var names []string
	for _, r := range pods {
		names = append(names, r.Subject.Namespace+"/"+r.Subject.Name)
	}
	return screen.JoinFirst(names, maxNames)
}
