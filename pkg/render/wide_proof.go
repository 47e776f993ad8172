package render

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// writeProof writes the lead in one sentence, and the facts and the arithmetic that it rests on.
func writeProof(p *page, r report.Report, findings []report.Finding) {
	if len(findings) == 0 {
		return
	}
	lead := findings[0]
	p.section("PROOF", ratingText(lead))
	p.prose(rowIndent, p.palette.plain, lead.Summary)
	if len(lead.Because) > 0 {
		p.blank()
	}
	writeFacts(p, r, findings)
}

// ratingText returns the code, severity and confidence of a finding, escaped.
func ratingText(f report.Finding) string {
	return trimRight(Escape(fmt.Sprintf("%s: %s, %s", f.Code, f.Severity, ConfidenceText(f.Confidence, f.CauseConfidence))))
}

// sourcedFacts are the facts that were read from one source. All texts are escaped.
type sourcedFacts struct {
	source string
	facts  []fact
}

// fact is one or more fields with their values, and what they mean.
type fact struct{ values, means string }

func (f fact) String() string { return f.values + " " + parenthesized(f.means) }

// add appends a fact. Neighbors with the same meaning share a row.
func (s *sourcedFacts) add(next fact) {
	if last := len(s.facts) - 1; last >= 0 && next.means != "" && s.facts[last].means == next.means {
		s.facts[last].values += ", " + next.values
		return
	}
	s.facts = append(s.facts, next)
}

// factsBySource returns the evidence of findings, so that each source is named once and no finding repeats a value of an earlier one.
func factsBySource(p *page, r report.Report, findings []report.Finding) (groups []sourcedFacts) {
	index := map[string]int{}
	for i := range findings {
		finding := &findings[i]
		for _, evidence := range finding.Because {
			key := [3]string{evidence.Source, evidence.Field, evidence.Value}
			if first, shown := p.shownBy[key]; shown && first != finding {
				continue
			}
			p.shownBy[key] = finding
			source := p.paths.shortSource(evidence, r.ObservedAt)
			at, known := index[source]
			if !known {
				at = len(groups)
				index[source] = at
				groups = append(groups, sourcedFacts{source: source})
			}
			values := shown(evidence.Value) + byteRemark(evidence)
			if field := strings.TrimSpace(Escape(evidence.Field)); field != "" {
				values = field + " = " + values
			}
			groups[at].add(fact{values, Escape(evidence.Means)})
		}
	}
	return groups
}

// arithmeticOf returns the calculations of findings, each once.
func arithmeticOf(findings []report.Finding) sourcedFacts {
	group := sourcedFacts{source: "calculated"}
	for _, finding := range findings {
		text := Escape(finding.Arithmetic)
		isShown := func(earlier fact) bool { return strings.Contains(earlier.values, text) }
		if text != "" && !slices.ContainsFunc(group.facts, isShown) {
			group.add(fact{values: text})
		}
	}
	return group
}

// writeFacts writes a row for each fact of the findings, below its source. The only fact of a source stands beside it.
func writeFacts(p *page, r report.Report, findings []report.Finding) {
	for _, group := range append(factsBySource(p, r, findings), arithmeticOf(findings)) {
		if len(group.facts) == 1 {
			writeHanging(p, rowIndent, group.source+strings.Repeat(" ", gap)+group.facts[0].String())
			continue
		}
		for i, one := range group.facts {
			if i == 0 {
				p.line(rowIndent, p.palette.plain, group.source)
			}
			writeHanging(p, blockIndent, one.String())
		}
	}
}
