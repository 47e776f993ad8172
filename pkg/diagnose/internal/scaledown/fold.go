package scaledown

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// MaxSameCause is how many findings with the same cause on different nodes a pool's report keeps.
const MaxSameCause = 2

// MaxNodeFindings is the number of findings about single nodes above which a pool's report keeps fewer of each code. A pool may have
// thousands of nodes that the same few causes block.
const MaxNodeFindings = 24

// CollapseFindings keeps the first few findings of each code about the nodes of a pool, and replaces the rest with one summary finding
// about owner.
func CollapseFindings(owner report.Subject, findings []check.Finding) []check.Finding {
	byCode := map[report.Code][]check.Finding{}
	var codes []report.Code
	for _, f := range findings {
		if byCode[f.Code] == nil {
			codes = append(codes, f.Code)
		}
		byCode[f.Code] = append(byCode[f.Code], f)
	}
	slices.Sort(codes)
	maxPerCode := len(findings)
	if maxPerCode > MaxNodeFindings {
		maxPerCode = max(1, MaxNodeFindings/len(codes))
	}
	var out []check.Finding
	for _, code := range codes {
		// The most severe findings are kept, whatever the names of their nodes.
		slices.SortStableFunc(byCode[code], func(left, right check.Finding) int { return left.Severity.Rank() - right.Severity.Rank() })
		sameCode, distinct := distinctCausesFirst(byCode[code])
		keepCount := min(maxPerCode, max(distinct, MaxSameCause)) // one for each cause, if there is room
		if len(sameCode) <= keepCount+1 {                         // a summary of one finding would save nothing
			out = append(out, sameCode...)
			continue
		}
		out = append(append(out, sameCode[:keepCount]...), summaryFinding(owner, sameCode[:keepCount], sameCode[keepCount:]))
	}
	return out
}

// distinctCausesFirst moves the first finding of each cause (reason, key and culprit) to the front. distinct is the number of causes.
func distinctCausesFirst(findings []check.Finding) (sorted []check.Finding, distinct int) {
	var first, repeats []check.Finding
	seen := map[[4]string]bool{}
	for _, f := range findings {
		cause := [4]string{string(f.Reason), f.Key, f.Culprit.Namespace, f.Culprit.Name}
		if seen[cause] {
			repeats = append(repeats, f)
			continue
		}
		seen[cause] = true
		first = append(first, f)
	}
	return append(first, repeats...), len(first)
}

// summaryFinding returns one finding about owner that summarizes rest, the findings of one code that are not listed individually.
func summaryFinding(owner report.Subject, listed, rest []check.Finding) check.Finding {
	var names []string
	confidence := report.Proven
	severity := report.Info
	for _, f := range rest {
		names = append(names, f.Subject.Name)
		confidence = check.MinConfidence(confidence, f.Confidence)
		if f.Severity.Rank() < severity.Rank() { // a lower rank is more severe
			severity = f.Severity
		}
	}
	names = sortedUnique(names) // a node can have several findings of one code
	unlistedNodes := len(slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(listed, func(f check.Finding) bool { return f.Subject.Name == name })
	}))
	entry, _ := report.Lookup(rest[0].Code)
	f := check.NewFinding(rest[0].Code, confidence, owner,
		fmt.Sprintf("The same finding applies to %s of %s %s besides the %d listed individually (%s): %s.", check.Plural(unlistedNodes, "other object"), owner.Kind, owner.Name, len(listed), entry.Title, check.JoinFirstFew(names)))
	f.Severity = severity
	f.Folded = names
	for _, folded := range rest {
		f.Parts = append(f.Parts, folded.Parts...)
	}
	f.Headline = check.Plural(unlistedNodes, "more node") + " like " + listed[0].Subject.Name
	if unlistedNodes == 0 {
		f.Summary = fmt.Sprintf("There are %s of this kind (%s) on %s.", check.Plural(len(rest), "more finding"), entry.Title, check.JoinFirstFew(names))
		f.Headline = check.Plural(len(rest), "more finding") + " like that of " + listed[0].Subject.Name
	}
	f.Because = SampleEvidence(rest)
	f.Passing = !slices.ContainsFunc(rest, func(other check.Finding) bool { return !other.Passing })
	if _, causes := distinctCausesFirst(rest); causes == 1 {
		f.Reason = rest[0].Reason
		f.Key = rest[0].Key
		f.ShortFix = rest[0].ShortFix
	}
	f.Remedies = []check.Remedy{{Summary: "Explain one of these nodes to see its blockers and their fixes.", Steps: change.ExplainNode(names[0])}}
	return f
}

// SampleEvidence returns one piece of evidence from each of the first MaxNamed findings, with the finding's summary as its explanation.
func SampleEvidence(findings []check.Finding) []report.Evidence {
	var out []report.Evidence
	for _, f := range findings[:min(len(findings), MaxNamed)] {
		if len(f.Because) == 0 {
			f.Because = []report.Evidence{{Source: "api:nodes/" + f.Subject.Name, Field: "metadata.name", Value: f.Subject.Name}}
		}
		e := f.Because[0]
		e.Value = check.Truncate(e.Value, 200)
		e.Means = check.Truncate(f.Summary, 300)
		out = append(out, e)
	}
	return out
}

// PoolResult is what the rules found for one pool.
type PoolResult struct {
	UID      string
	Budgets  []report.NodePoolBudgets
	Timeline []report.TimelineSegment
	Calendar []report.CalendarSegment
	Capacity []report.NodePoolCapacity
	// Now shows the currently allowed disruptions. Its text is empty if they are not known.
	Now report.Figure
	// Recent shows the latest disruptions with the budget that allowed each. Its text is empty without any.
	Recent report.Figure
	// Summary is nil unless all nodes and pods of a NodePool are known. Blocking lists the pool's blockers, starting with the blocker
	// whose removal frees the most nodes.
	Summary  *report.PoolSummary
	Blocking []Blocking
}

// PoolFindings is a [PoolResult] whose fixes are still being worked on.
type PoolFindings struct {
	PoolResult
	Findings []check.Finding
	// Needs are the reasons for which nodes are needed, blocked or not.
	Needs []Need
	// WeekRemarks are the notes without which the week of the budgets would be misread, the most important first.
	WeekRemarks []string
	// RequestedWeek is the week after the fix, if the user asked for budgets without a NodePool.
	RequestedWeek *report.BudgetWeek
}
