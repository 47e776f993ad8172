package check

import "github.com/noderes/kubectl-noderes/pkg/report"

// Question is what a command asks about one subject. Every question takes the same steps: run, combine, check, rank
// and answer. Only Run is required.
type Question struct {
	// Run applies the rules.
	Run func() []Finding
	// Combine are the rules that read other findings, in the order to apply them.
	Combine []func([]Finding) []Finding
	// Try checks the fixes of a finding that would lead, where that is too costly for all. It records the outcomes in the
	// finding, with the title that follows from them. The findings are then ranked again.
	Try func(findings []Finding, i int)
	// CheckFixes checks the remaining fixes.
	CheckFixes func([]Finding)
	// Weigh adds the fixes whose place depends on the ranked ones.
	Weigh func([]Finding)
	// Tiers say how well each finding answers the question. Without them the first finding leads.
	Tiers func(Ranking) []Tier
	// Conclude returns a new finding if the lead stands for something larger, as one node does for its pool. That finding joins the others
	// and leads. Conclude changes none of them.
	Conclude func(findings []Finding, lead int) (_ Finding, found bool)
	// Gaps are the data that the rules lacked.
	Gaps func() []report.Gap
	// Describe rewords the answer where the question is about more than the lead's own subject.
	Describe func(findings []Finding, lead int, d *Draft)
	// Warnings are the subject's warnings that matter beside an answer with this code. A reassuring answer quotes those that no finding cites.
	Warnings func(lead report.Code) []report.Evidence
}

// Findings runs and combines the rules, and returns the findings in order. Their fixes are not checked.
func (q Question) Findings() []Finding {
	findings := q.Run()
	Order(findings)
	for _, combine := range q.Combine {
		findings = combine(findings)
	}
	Order(findings)
	return findings
}

// Ranked runs the rules and returns the sorted findings with the index of the main finding, which is -1 if there are none.
// If Try is set, the main finding's fixes have been checked.
func (q Question) Ranked() ([]Finding, int) {
	findings := q.Findings()
	if len(findings) == 0 {
		return findings, -1
	}
	// An outcome can demote a finding, so the choice is repeated until the lead is one that was tried.
	ranking := Ranking{Findings: findings, Tried: make([]bool, len(findings))}
	lead := q.leadIndex(ranking)
	for q.Try != nil && !ranking.Tried[lead] {
		q.Try(findings, lead)
		ranking.Tried[lead] = true
		lead = q.leadIndex(ranking)
	}
	return findings, lead
}

// Answer runs the rules, checks and ranks the fixes, and builds the report's summary from the main finding.
// The summary is nil if there are no findings.
func (q Question) Answer() ([]Finding, *report.Answer) {
	findings, lead := q.Ranked()
	if lead < 0 {
		return findings, nil
	}
	if q.CheckFixes != nil {
		q.CheckFixes(findings)
	}
	for i := range findings {
		rankFixes(&findings[i])
	}
	if q.Weigh != nil {
		q.Weigh(findings)
	}
	if q.Conclude != nil {
		if conclusion, found := q.Conclude(findings, lead); found {
			lead = len(findings)
			findings = append(findings, conclusion)
		}
	}
	Mark(findings, lead)

	d := NewDraft(findings, lead)
	if q.Gaps != nil {
		d.Gaps = q.Gaps()
	}
	if q.Describe != nil {
		q.Describe(findings, lead, &d)
	}
	answer := NewAnswer(d)
	if q.Warnings == nil || !Reassures(answer) {
		return findings, answer
	}
	d.quoteUnexplained(q.Warnings(d.Code), findings)
	return findings, NewAnswer(d)
}

// leadIndex returns the index of the main finding, which is 0 if the question defines no priorities.
func (q Question) leadIndex(r Ranking) int {
	if q.Tiers == nil {
		return 0
	}
	return Lead(r.Findings, q.Tiers(r))
}
