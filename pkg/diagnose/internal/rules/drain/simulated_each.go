package drain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// sharedCause is the worst thing about the drains of some nodes.
type sharedCause struct {
	outcome report.DrainOutcome
	reason  report.Reason
	text    string
	nodes   []string
	// isCertain is set if it holds in every order on some node.
	isCertain bool
}

// Each simulates the drain of each node alone, from the present state. It stops at the first error of progress.
func (s Simulation) Each(progress func(done int) error) (Simulated, error) {
	out := Simulated{Drain: s.newDrain()}
	out.Drain.Each = true
	var causes []*sharedCause
	byText := map[string]*sharedCause{}
	for i := range s.Nodes {
		if err := progress(i); err != nil {
			return Simulated{}, err
		}
		result := s.simulate(s.Nodes[i:i+1], nil)
		s.addRun(out.Drain, s.Nodes[i:i+1], result)
		cause := s.worstCause(result)
		if cause == nil {
			continue
		}
		if byText[cause.text] == nil {
			byText[cause.text] = cause
			causes = append(causes, cause)
		}
		shared := byText[cause.text]
		shared.nodes = append(shared.nodes, s.Nodes[i])
		shared.isCertain = shared.isCertain || cause.isCertain
	}
	slices.SortStableFunc(causes, func(left, right *sharedCause) int {
		return cmp.Or(s.rankOf(left.outcome)-s.rankOf(right.outcome), len(right.nodes)-len(left.nodes))
	})
	for i, cause := range causes[:min(len(causes), maxFindings)] {
		f := s.causeFinding(cause)
		f.Harm = float64(len(causes) - i)
		out.Findings = append(out.Findings, f)
	}
	if len(causes) == 0 {
		f := s.newFinding(s.subject(), report.DrainMoves, false, "every pod moves")
		f.Remedies = []check.Remedy{check.Next("Simulate the drain of a node again just before you run it.", PlanCommand(s.Nodes[0]))}
		out.Findings = []check.Finding{f}
	}
	out.Describe = func(d *check.Draft) { s.describeEach(causes, d) }
	return out, nil
}

// rankOf puts accepted outcomes behind all others.
func (s Simulation) rankOf(outcome report.DrainOutcome) int {
	if slices.Contains(s.Accept, outcome) {
		return report.DrainStays.Rank() + outcome.Rank()
	}
	return outcome.Rank()
}

// worstCause returns nil if every pod just moves.
func (s Simulation) worstCause(result drains.Result) *sharedCause {
	var notable []drains.Pod
	for _, group := range byWorkload(result) {
		if group.outcome().Rank() < report.DrainMoves.Rank() {
			notable = append(notable, group[0])
		}
	}
	if len(notable) == 0 && result.PodsUnread {
		return &sharedCause{outcome: report.DrainUnknown, reason: drains.NotRead, text: "the pods were not read", isCertain: true}
	}
	if len(notable) == 0 {
		return nil
	}
	pod := slices.MinFunc(notable, func(left, right drains.Pod) int { return s.rankOf(left.Outcome) - s.rankOf(right.Outcome) })
	return &sharedCause{outcome: pod.Outcome, reason: pod.Reason, text: causeOf(rootCause(result, pod)), isCertain: !result.DependsOnOrder}
}

func (s Simulation) causeFinding(cause *sharedCause) check.Finding {
	f := s.newFinding(report.Subject{Kind: "Node", Name: cause.nodes[0]}, cause.outcome, !cause.isCertain, cause.text)
	f.Summary = fmt.Sprintf("%s %s: %s.", check.Noun(len(cause.nodes), "Node"), scaledown.JoinFirstFew(cause.nodes), cause.text)
	f.Reason = cause.reason
	f.Key = cause.text
	f.Remedies = []check.Remedy{check.Next("See what the drain of one such node does.", PlanCommand(cause.nodes[0]))}
	return f
}

// describeEach counts the nodes, and adds a row for each cause. A node counts only for its worst one.
func (s Simulation) describeEach(causes []*sharedCause, d *check.Draft) {
	table := &screen.Table{Columns: []screen.Column{{Head: "NODES", Right: true}, {Head: "OUTCOME"}, {Head: "CAUSE"}}, Noun: "cause", Essential: true}
	var harmed, unknown int
	for _, cause := range causes {
		text := cause.text
		if !cause.isCertain {
			text += " (in some orders)"
		}
		table.Add(fmt.Sprint(len(cause.nodes)), wordings[cause.outcome].short, text)
		if cause.outcome.Severity() == report.Warning {
			harmed += len(cause.nodes)
		} else if cause.outcome == report.DrainUnknown {
			unknown += len(cause.nodes)
		}
	}
	if len(causes) > 0 {
		d.Table = table
	}
	all := check.Plural(len(s.Nodes), "node")
	switch {
	case harmed > 0:
		d.Title = "Not drainable"
		d.SubjectText = fmt.Sprint(harmed, " of ", all)
		d.Headline = "each alone would hang, or leave a pod Pending or lost"
	case unknown > 0:
		d.SubjectText = fmt.Sprint(unknown, " of ", all)
		d.Headline = "the data do not show what a drain would do"
	default:
		d.Title = "Drainable"
		d.SubjectText = all
		d.Headline = "each can be drained, one at a time"
	}
}
