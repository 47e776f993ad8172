package scaledown

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// MostAlike is how many findings with the same cause on different nodes a pool's report keeps.
const MostAlike = 2

// MostOfNodes is how many findings about single nodes the report of a pool
// holds. A pool may have thousands of nodes that are held by the same few causes.
const MostOfNodes = 24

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
	most := len(findings)
	if most > MostOfNodes {
		most = max(1, MostOfNodes/len(codes))
	}
	var out []check.Finding
	for _, code := range codes {
		of, distinct := distinctFirst(byCode[code])
		keep := min(most, max(distinct, MostAlike))
		if len(of) <= keep+1 {
			out = append(out, of...)
			continue
		}
		out = append(append(out, of[:keep]...), summaryFinding(owner, of[:keep], of[keep:]))
	}
	return out
}

// distinctFirst moves findings with a reason and key that none before them has to the front.
func distinctFirst(findings []check.Finding) (sorted []check.Finding, distinct int) {
	var first, again []check.Finding
	seen := map[[2]string]bool{}
	for _, f := range findings {
		cause := [2]string{string(f.Reason), f.Key}
		if seen[cause] {
			again = append(again, f)
			continue
		}
		seen[cause] = true
		first = append(first, f)
	}
	return append(first, again...), len(first)
}

// summaryFinding returns one finding about owner that summarizes rest, the findings of one code that are not listed individually.
func summaryFinding(owner report.Subject, listed, rest []check.Finding) check.Finding {
	var names []string
	confidence, severity := report.Proven, report.Info
	for _, f := range rest {
		names = append(names, f.Subject.Name)
		confidence = check.Weaker(confidence, f.Confidence)
		if f.Severity.Rank() < severity.Rank() {
			severity = f.Severity
		}
	}
	names = sortedUnique(names) // a node can have several findings of one code
	others := len(slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(listed, func(f check.Finding) bool { return f.Subject.Name == name })
	}))
	entry, _ := report.Lookup(rest[0].Code)
	f := check.NewFinding(rest[0].Code, confidence, owner,
		fmt.Sprintf("The same finding applies to %s of %s %s besides the %d listed individually (%s): %s.", check.Plural(others, "other object"), owner.Kind, owner.Name, len(listed), entry.Title, JoinFirstFew(names)))
	f.Severity, f.Headline = severity, check.Plural(others, "more node")+" like "+listed[0].Subject.Name
	if others == 0 {
		f.Summary = fmt.Sprintf("There are %s of this kind (%s) on %s.", check.Plural(len(rest), "more finding"), entry.Title, JoinFirstFew(names))
		f.Headline = check.Plural(len(rest), "more finding") + " like that of " + listed[0].Subject.Name
	}
	f.Because, f.Passing = SampleEvidence(rest), !slices.ContainsFunc(rest, func(other check.Finding) bool { return !other.Passing })
	if _, causes := distinctFirst(rest); causes == 1 {
		f.Reason, f.Key, f.ShortFix = rest[0].Reason, rest[0].Key, rest[0].ShortFix
	}
	f.Remedies = []check.Remedy{{Summary: "Explain one of these nodes to see its blockers and their fixes.", Steps: change.ExplainNode(names[0])}}
	return f
}

// SampleEvidence returns the first evidence of the first few findings, each with its summary.
func SampleEvidence(findings []check.Finding) []report.Evidence {
	var out []report.Evidence
	for _, f := range findings[:min(len(findings), MostNamed)] {
		if len(f.Because) == 0 {
			f.Because = []report.Evidence{{Source: "api:nodes/" + f.Subject.Name, Field: "metadata.name", Value: f.Subject.Name}}
		}
		e := f.Because[0]
		e.Value, e.Means = check.Truncate(e.Value, 200), check.Truncate(f.Summary, 300)
		out = append(out, e)
	}
	return out
}

// PoolResult is what the rules found for one pool.
type PoolResult struct {
	UID      string
	Findings []report.Finding
	Budgets  []report.NodePoolBudgets
	Timeline []report.TimelineSegment
	Calendar []report.CalendarSegment
	Capacity []report.NodePoolCapacity
	// Now shows the currently allowed disruptions. Its text is empty if they are not known.
	Now report.Figure
	// Recent shows the latest disruptions with the budget that allowed each. Its text is empty without any.
	Recent report.Figure
	// Summary is nil unless all nodes and pods of a NodePool are known. Blocking has its blockers, that of the most freeable nodes first.
	Summary  *report.PoolSummary
	Blocking []Blocking
}

// PoolFindings is a [PoolResult] whose fixes are still being worked on.
type PoolFindings struct {
	PoolResult
	Findings []check.Finding
}
