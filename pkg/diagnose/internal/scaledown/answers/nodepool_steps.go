package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/plan"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// poolSteps has the steps of a [check.Question] about one pool.
type poolSteps struct {
	*Cluster
	kind        report.Kind
	about       report.Subject
	pool        scaledown.PoolFindings
	byKarpenter bool

	// concluded says what conclude has added, and source is the index of the finding that led before.
	concluded poolConclusion
	source    int
}

// poolConclusion is something that is true of a pool, and that no finding about one of its nodes can say.
type poolConclusion int

const (
	noConclusion poolConclusion = iota
	// poolMoves: the autoscaler removes or replaces nodes by itself.
	poolMoves
	// poolUnblocked: nodes have no known blocker, but no forecast removes them.
	poolUnblocked
	// poolKept: Karpenter keeps all such nodes for a reason that no rule knows.
	poolKept
)

// poolQuestion returns the pipeline steps that combine, check, rank and describe the findings about a pool.
func (c *Cluster) poolQuestion(kind report.Kind, name string, pool scaledown.PoolFindings) check.Question {
	s := &poolSteps{Cluster: c, kind: kind, about: report.Subject{Kind: "NodePool", Name: name}, pool: pool, byKarpenter: slices.Contains(c.NodePools(), name)}
	q := check.Question{
		Run:        func() []check.Finding { return pool.Findings },
		Combine:    []func([]check.Finding) []check.Finding{c.turnover.Combine(name), c.titleSetter(s.byKarpenter), s.withPlan},
		Try:        s.try,
		CheckFixes: func(findings []check.Finding) { c.checkRemainingFixes(s.about, findings) },
		Tiers:      func(ranking check.Ranking) []check.Tier { return poolTiers(c, ranking, kind, s.about, pool) },
		Gaps:       c.Gaps.List,
		Describe:   s.describe,
	}
	if kind == report.NodePoolReport {
		q.Combine = slices.Insert(q.Combine, 0, c.turnover.ExplainReplacements(name))
	}
	if pool.Summary != nil {
		q.Combine = append(q.Combine, titleForPool)
		q.Conclude = s.conclude
	}
	if c.Stated(name) {
		q.Combine = append(q.Combine, func(findings []check.Finding) []check.Finding { return c.redirectFixesToFile(findings, name) })
	}
	return q
}

func (s *poolSteps) withPlan(findings []check.Finding) []check.Finding {
	if len(findings) == 0 || !isAnswerAboutSize(findings, s.kind, s.pool) {
		return findings
	}
	return s.attachPlanFix(s.about.Name, s.pool.Summary, findings)
}

func (s *poolSteps) try(findings []check.Finding, i int) {
	goal := forSubject
	if isAnswerAboutSize(findings, s.kind, s.pool) {
		goal = forPool
	}
	s.checkFix(s.about, &findings[i], true, goal)
	s.coverOtherCulprits(findings, i)
	s.titleIfFixFreesNodes(s.byKarpenter, &findings[i])
	if s.pool.Summary != nil {
		titleByOutcomeInPool(s.pool.Summary, &findings[i])
	}
}

// withEffectiveFix returns f with advice in place of a fix that would not free its node.
func (s *poolSteps) withEffectiveFix(f check.Finding) check.Finding {
	isAboutSize := s.pool.Summary != nil && scaledown.IsAboutPoolSize(f)
	if node := f.Subject; node.Kind == "Node" && (!s.byKarpenter || isAboutSize) && len(f.Remedies) > 0 {
		s.replaceIneffectiveNodeFix(node.Name, s.DiagnoseNode(node.Name), &f)
	}
	return f
}

// forecastBeside returns the pool's forecast, as an answer about f shows it.
func (s *poolSteps) forecastBeside(f check.Finding) poolForecast {
	forecast := s.forecastOfPool(s.about.Name)
	driftWaits := scaledown.IsDrift(f) && f.Reason == ""
	forecast.unforeseen = len(forecast.steps) == 0 && (len(s.motionOf(s.about.Name).begun) > 0 || driftWaits)
	return forecast
}

// conclude returns the finding that says what happens to the pool, if findings[lead] only stands for that. It has the lead's evidence.
func (s *poolSteps) conclude(findings []check.Finding, lead int) (_ check.Finding, found bool) {
	summary := s.pool.Summary
	f := s.withEffectiveFix(findings[lead])
	moving := s.motionOf(s.about.Name)
	forecast := s.forecastBeside(f)
	removable := scaledown.CountNodes(summary, isRemovableNode)
	switch kept := s.keptUnexplained(summary); {
	case isRemovableFinding(f) && len(kept) > 0 && len(kept) == removable:
		s.concluded = poolKept
		f.Title = "Not removed yet"
		f.Headline = "Karpenter keeps " + shareOfPool(summary, len(kept)) + " for a reason that the objects do not show"
		f.Figures = []report.Figure{{Name: "nodes", Label: screen.Nodes, Text: poolSizeText(summary, poolForecast{unforeseen: true})}}
		f.Remedies = []check.Remedy{check.Next("Explain such a node.", change.ExplainNode(kept[0]))}
	case moving.isAnswer(forecast, findings, lead, f) && !scaledown.StopsDrift(s.Cluster.Cluster, f):
		s.concluded = poolMoves
		moving.conclude(scaledown.ActivityOf(s.Cluster.Cluster, s.about.Name), forecast, summary, &f)
		if len(f.Remedies) == 0 {
			f.Remedies = s.cooldownAdvice(forecast)
		}
	case isRemovableFinding(f):
		s.concluded = poolUnblocked
		f.Title = ""
		f.Headline = "no known blocker on " + shareOfPool(summary, removable)
		f.Figures = nil
		f.Remedies = nil
	default:
		return f, false
	}
	s.source = lead
	f.Subject = s.about
	if !s.byKarpenter {
		f.Subject.Kind = "NodeGroup"
	}
	f.Summary = "In " + s.subjectText() + ", " + f.Headline + "."
	f.Severity = report.Info // a gate counts the finding that it stands for
	f.Intended = false
	f.Explains = nil
	f.Folded = nil
	return f, true
}

// cooldownAdvice returns what explain node advises about a cooldown that delays the first step of a node group's forecast.
func (s *poolSteps) cooldownAdvice(forecast poolForecast) []check.Remedy {
	if s.byKarpenter || len(forecast.steps) == 0 || forecast.steps[0].From.IsZero() {
		return nil
	}
	for _, f := range s.DiagnoseNode(forecast.steps[0].Nodes[0].Name) {
		if f.Code == report.CACooldown && len(f.Remedies) > 0 {
			advice := slices.Clone(f.Remedies)
			for i, remedy := range advice {
				if len(remedy.Steps.Edits()) > 0 { // a conclusion comes after the route of fixes, so the node's answer has the command
					advice[i] = check.Instead(remedy.Summary).With(change.ExplainNode(f.Subject.Name))
				}
			}
			return advice
		}
	}
	return nil
}

func (s *poolSteps) subjectText() string {
	if s.byKarpenter {
		return "NodePool " + s.about.Name
	}
	return "node group " + s.about.Name
}

// describe adds what concerns the whole pool to the answer d.
func (s *poolSteps) describe(findings []check.Finding, lead int, d *check.Draft) {
	name := s.about.Name
	if s.concluded != noConclusion {
		findings[s.source].Repeats = true
	}
	if !cannotLaunch(d.Finding) && s.concluded != poolMoves && s.concluded != poolKept {
		addBudgetFigures(s.kind, s.pool, findings, d)
		d.Remedies = s.withEffectiveFix(d.Finding).Remedies
	}
	if s.pool.Summary != nil {
		s.describeNodes(findings, lead, d)
	}
	if scaledown.StopsDrift(s.Cluster.Cluster, findings[lead]) {
		describeBlockedDrift(name, d)
	}
	if d.Subject.Kind == "NodeGroup" {
		d.SubjectText = "node group " + d.Subject.Name
	}
	if s.kind == report.BudgetReport {
		s.addWeek(s.pool, d)
	}
	addNoSavingRow(d)
	if s.byKarpenter && d.Code.Has(report.PoolWide) {
		d.Status = latestBlockedEventText(s.Snap, s.At, "NodePool", name, findings)
	}
	if s.kind != report.NodePoolReport {
		return
	}
	if s.byKarpenter {
		s.describeLaunches(name, findings, d)
	} else if note := scaledown.MissingTurnoverNote(s.Cluster.Cluster, name); note != "" {
		d.Figures = append(report.Figures(d.Figures).Top(report.MaxFigures-1), report.FigureNote.Row(note))
	}
}

// describeNodes adds to the answer d what happens to the pool's nodes, or why they stay. It also adds the forecast to the summary.
func (s *poolSteps) describeNodes(findings []check.Finding, lead int, d *check.Draft) {
	name := s.about.Name
	summary := s.pool.Summary
	forecast := s.forecastBeside(d.Finding)
	summary.Forecast = forecast.steps
	for i, v := range summary.Nodes {
		summary.Nodes[i].StaysInForecast = forecast.later == nil && s.staysInForecast(v)
	}
	hideFindingsInPoolSummary(summary, findings, lead)
	switch {
	case cannotLaunch(d.Finding): // no forecast holds for such a pool
		addPoolSize(summary, poolForecast{unforeseen: true}, d)
	case s.concluded == poolKept:
		s.addRecentLosses(name, d)
	case s.concluded == poolMoves:
		s.motionOf(name).addSteps(forecast, d)
		s.addWaveAlternatives(name, d)
		s.addRecentLosses(name, d)
		for i, f := range findings {
			isDetail := f.Passing || (!f.Matters() && f.Code.Has(report.Budgeted))
			findings[i].Repeats = f.Repeats || (isDetail && i != lead)
		}
	default:
		describePool(s.subjectText(), s.pool, forecast, findings[lead], d)
		s.askForHistory(name, d)
		s.describeConstraint(summary, d)
		s.addRecentLosses(name, d)
		addPastDepartures(summary, d)
		s.addPoolWorkload(summary, findings[lead], d)
		addIdlePoolFigures(s.Cluster, summary, d)
		addPoolForecast(forecast, summary, d)
	}
	if kept := s.keptUnexplained(summary); len(kept) > 0 {
		s.quoteUnexplainedEvent(kept[0], d)
	}
}

// addWaveAlternatives adds the settings that control a wave of replacements to an answer d that only advises waiting for it.
func (c *Cluster) addWaveAlternatives(pool string, d *check.Draft) {
	if len(d.Remedies) == 1 && advisesWaiting(d) {
		d.Remedies = slices.Concat(d.Remedies, c.turnover.WaveAlternatives(pool))
	}
}

// addIdlePoolFigures adds rows about a pool's idle workloads to the answer d, if some of its nodes are needed. It adds none to an answer
// that is full, or is about turnover.
func addIdlePoolFigures(c *Cluster, summary *report.PoolSummary, d *check.Draft) {
	if scaledown.CountNeededNodes(summary) == 0 || len(d.Figures) >= report.MaxFigures || d.Code.Has(report.Churn) {
		return
	}
	for _, idle := range plan.IdleFigures(c.Cluster, summary) {
		idle.Wide = idle.Wide || !d.Code.Has(report.Need) // lower requests help only nodes that are needed
		d.Figures = append(d.Figures, idle)
	}
}
