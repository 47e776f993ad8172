package diagnose

import (
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/brief"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/warnings"
	"github.com/noderes/kubectl-noderes/pkg/internal/input/fragment"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxUnexplained is how many warnings an answer quotes.
const maxUnexplained = 5

// withPodWarnings quotes the pod's warnings that no finding explains, if the answer reassures.
func withPodWarnings(pod *facts.Pod, r report.Report) report.Report {
	isPasted := pod.IsFragment() || pod.Object.UID == "" // kubectl describe prints no UID
	switch {
	case !brief.Reassures(r):
		return r
	case isPasted && r.Answer.Code == report.EvidenceMissing:
		return withUnexplained(r, warnings.OfPastedPod(pod))
	}
	return withUnexplained(r, warnings.OfPod(pod))
}

// withNodeWarnings quotes the node's warnings and failed conditions that no finding explains, if the answer reassures.
func withNodeWarnings(node *facts.Node, r report.Report) report.Report {
	isPasted := node.Object != nil && fragment.HasOnlyEvents(node.Object)
	switch {
	case !brief.Reassures(r):
		return r
	case isPasted && r.Answer.Code == report.EvidenceMissing:
		return withUnexplained(r, warnings.OfPastedNode(node))
	}
	return withUnexplained(r, warnings.OfNode(node))
}

// withUnexplained adds the quotes that no finding cites to the answer. Its state and the findings stay as they are, but an all-clear is no
// longer proven.
func withUnexplained(r report.Report, quotes []report.Evidence) report.Report {
	quotes = withoutCited(quotes, r.Findings)
	if len(quotes) == 0 {
		return r
	}
	answer := *r.Answer
	answer.Unexplained = slices.Concat(answer.Unexplained, quotes[:min(len(quotes), maxUnexplained)])
	if answer.Role == report.RoleHealthy {
		answer.Cap(report.Likely)
	}
	r.Answer = &answer
	return r
}

// withoutCited removes the quotes of the events and conditions that a finding has as evidence.
func withoutCited(quotes []report.Evidence, findings []report.Finding) []report.Evidence {
	return slices.DeleteFunc(quotes, func(quote report.Evidence) bool {
		isEvent := strings.HasPrefix(quote.Source, "api:events/")
		cites := func(cited report.Evidence) bool {
			return cited.Source == quote.Source && (isEvent || cited.Field == quote.Field)
		}
		return slices.ContainsFunc(findings, func(finding report.Finding) bool { return slices.ContainsFunc(finding.Because, cites) })
	})
}
