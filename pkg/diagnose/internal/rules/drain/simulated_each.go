package drain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/tables/platform"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// sharedCause is one thing that the drains of some nodes do to a workload.
type sharedCause struct {
	drains.Pod
	nodes []string
	// isCertain is set if it holds in every order on some node.
	isCertain bool
}

// survey is the drains of all nodes, each alone.
type survey struct {
	Simulation
	causes     []*sharedCause
	byWorkload map[workload.Subject][]*sharedCause
	// harmed and unknown count the nodes by their worst outcome that is not accepted.
	harmed, unknown int
	// unread are the nodes whose pods were not read.
	unread []string
	// local has the pods whose volumes an upgrade would delete.
	local drains.Result
}

// Each simulates the drain of each node alone, from the present state. It stops at the first error of progress.
func (s Simulation) Each(progress func(done int) error) (Simulated, error) {
	out := s.newSimulated()
	out.Drain.Each = true
	all := &survey{Simulation: s, byWorkload: map[workload.Subject][]*sharedCause{}}
	for i, node := range s.Nodes {
		if err := progress(i); err != nil {
			return Simulated{}, err
		}
		result := s.simulate([]string{node}, nil)
		s.addRun(out.Drain, []string{node}, result)
		all.add(node, result)
	}
	slices.SortStableFunc(all.causes, func(left, right *sharedCause) int {
		return cmp.Or(s.rankOf(left.Outcome)-s.rankOf(right.Outcome), urgency(right.Pod)-urgency(left.Pod), len(right.nodes)-len(left.nodes))
	})
	out.Findings = all.findings()
	check.Order(out.Findings)
	out.Findings[0].Title = all.title()
	out.Describe = all.describe
	return out, nil
}

// rankOf puts accepted outcomes behind all others.
func (s Simulation) rankOf(outcome report.DrainOutcome) int {
	if slices.Contains(s.Accept, outcome) {
		return report.DrainStays.Rank() + outcome.Rank()
	}
	return outcome.Rank()
}

func (s *survey) add(node string, result drains.Result) {
	worst := report.DrainMoves
	count := func(outcome report.DrainOutcome) {
		if s.rankOf(outcome) < worst.Rank() {
			worst = outcome
		}
	}
	if result.PodsUnread {
		s.unread = append(s.unread, node)
		count(report.DrainUnknown)
	}
	for _, pod := range slices.Concat(byWorkload(result)...) {
		count(pod.Outcome)
		if pod.VolumeDeletedBy != "" {
			s.local.Pods = append(s.local.Pods, pod)
		}
		if pod.Outcome != report.DrainMoves || pod.Returns {
			cause := s.causeLike(pod)
			cause.nodes = appendNew(cause.nodes, node)
			cause.isCertain = cause.isCertain || !result.DependsOnOrder
			cause.Returns = cause.Returns || pod.Returns
		}
	}
	if worst.Severity() == report.Warning {
		s.harmed++
	} else if worst == report.DrainUnknown {
		s.unknown++
	}
}

func (s *survey) causeLike(pod drains.Pod) *sharedCause {
	for _, known := range s.byWorkload[pod.Workload] {
		if known.Outcome == pod.Outcome && known.Reason == pod.Reason && slices.Equal(known.PDBs, pod.PDBs) {
			return known
		}
	}
	cause := &sharedCause{Pod: pod}
	s.causes = append(s.causes, cause)
	s.byWorkload[pod.Workload] = append(s.byWorkload[pod.Workload], cause)
	return cause
}

func (s *survey) findings() (findings []check.Finding) {
	add := func(outcome report.DrainOutcome, reason report.Reason, text string, nodes []string, isCertain bool) {
		if len(findings) == maxFindings || slices.ContainsFunc(findings, func(f check.Finding) bool { return f.Key == text }) {
			return
		}
		f := s.newFinding(report.Subject{Kind: "Node", Name: nodes[0]}, outcome, !isCertain, text)
		f.Summary = fmt.Sprintf("%s %s: %s.", check.Noun(len(nodes), "Node"), check.JoinFirstFew(nodes), text)
		f.Reason = reason
		f.Key = text
		f.Harm = float64(maxFindings - len(findings))
		f.Remedies = []check.Remedy{s.upgradeAdvice(), check.Next("See what the drain of one such node does.", s.commandFor(nodes[0]))}
		findings = append(findings, f)
	}
	for _, cause := range s.causes {
		if cause.Outcome != report.DrainMoves {
			add(cause.Outcome, cause.Reason, causeOf(cause.Root()), cause.nodes, cause.isCertain)
		}
	}
	if len(s.unread) > 0 {
		add(report.DrainUnknown, drains.NotRead, "the pods were not read", s.unread, true)
	}
	if len(findings) > 0 {
		return findings
	}
	f := s.newFinding(s.subject(), report.DrainMoves, false, "every pod moves")
	f.Remedies = []check.Remedy{s.upgradeAdvice()}
	return []check.Finding{f}
}

// upgradeAdvice leads to plan --upgrade, which tells a replica that waits from an outage by itself, and so has no outcome pending.
func (s *survey) upgradeAdvice() check.Remedy {
	upgrade := Upgrade{Accept: slices.DeleteFunc(s.accepted(), func(value string) bool { return value == string(report.DrainPending) })}
	first := facts.SchedulerView(s.Snap).Host(s.Nodes[0]).Node
	if PoolOf(first) != "" && s.Selector == platform.PoolSelector(first) {
		upgrade.Pools = []string{PoolOf(first)}
	}
	summary := "Before an upgrade, simulate all nodes in turn, with the fixes."
	if upgrader := platform.UpgraderOf(first); upgrader.Surges {
		summary = "Simulate the whole upgrade, in which " + upgrader.Name + " replaces each node by a surge node."
	}
	advice := check.Next(summary, upgrade.Command())
	advice.Cautions = s.local.UpgradeLosses()
	return advice
}

// table has a row for each workload that does more than move, with all its causes.
func (s *survey) table() *screen.Table {
	table := newWorkloadTable()
	table.Columns = slices.Insert(table.Columns, 1, screen.Column{Head: "NODES", Right: true})
	isListed := map[workload.Subject]bool{}
	needsAttention := func(cause *sharedCause) bool {
		return s.rankOf(cause.Outcome) <= report.DrainUnknown.Rank() || cause.Returns
	}
	for _, first := range movedToFront(s.causes, needsAttention) {
		if isListed[first.Workload] {
			continue
		}
		isListed[first.Workload] = true
		var nodes, outcomes, fixes []string
		for _, cause := range s.byWorkload[first.Workload] {
			if cause == first || needsAttention(cause) {
				nodes = append(nodes, cause.nodes...)
				outcomes = appendNew(outcomes, cause.text())
				fixes = appendNew(fixes, s.shortFix(cause))
			}
		}
		slices.Sort(nodes)
		table.Add(first.Name(), fmt.Sprint(len(slices.Compact(nodes))), strings.Join(outcomes, "; "), strings.Join(fixes, "; "))
	}
	if !slices.ContainsFunc(s.causes, func(cause *sharedCause) bool {
		return needsAttention(cause) || slices.Contains(s.Accept, cause.Outcome)
	}) {
		table.Drop("FIX")
	}
	return table
}

func (c *sharedCause) text() string {
	text := string(c.Outcome) + ": " + shortCause(c.Root())
	if c.Returns && c.Reason != drains.Returns {
		text += ", and it " + shortCauses[drains.Returns]
	}
	if !c.isCertain && c.IsHarmed() {
		text += " (in some orders)"
	}
	return text
}

func (s *survey) shortFix(cause *sharedCause) string {
	switch {
	case slices.Contains(s.Accept, cause.Outcome):
		return shortAccepted
	case s.isObstacle(cause.Outcome):
		return upgradeFixesFor(s.Cluster, cause.Root())[0].Action
	case cause.Returns:
		return shortNarrowing
	}
	return ""
}

// title is that of the first finding, which speaks for all nodes.
func (s *survey) title() string {
	switch {
	case s.harmed > 0:
		return "Not drainable"
	case s.unknown > 0:
		return wordings[report.DrainUnknown].title
	}
	return "Drainable"
}

func (s *survey) describe(d *check.Draft) {
	if len(s.causes) > 0 {
		d.Table = s.table()
	}
	all := check.Plural(len(s.Nodes), "node")
	switch {
	case s.harmed > 0:
		d.SubjectText = fmt.Sprint(s.harmed, " of ", all)
		d.Headline = "each alone would hang, or leave a pod Pending or lost"
	case s.unknown > 0:
		d.SubjectText = fmt.Sprint(s.unknown, " of ", all)
		d.Headline = "the data do not show what a drain would do"
	default:
		d.SubjectText = all
		d.Headline = "each can be drained, one at a time"
		if len(s.Accept) > 0 {
			d.Headline += ", apart from what is accepted"
		}
	}
}
