package karpenter

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// shrinkBlockerUnknown: nothing that could be read keeps the node, and something
// that decides could not be read, or not be computed without Karpenter's
// provider.
func (n *nodeCase) shrinkBlockerUnknown(doubts []doubt) check.Finding {
	confidence := report.Possible
	var texts, sums []string
	var because []report.Evidence
	for _, d := range doubts {
		texts = append(texts, d.text)
		because = append(because, d.evidence...)
		if d.arithmetic != "" {
			sums = append(sums, d.arithmetic)
		}
		if d.headline != "" && len(doubts) == 1 {
			confidence = report.Likely
		}
	}
	f := check.NewFinding(report.ShrinkBlockerUnknown, confidence, n.Subject(),
		fmt.Sprintf("Whether Karpenter can remove %s is not known: %s.", lowerTitle(n), strings.Join(texts, "; ")), because...)
	f.Arithmetic = strings.Join(sums, "; ")
	f.Headline = "the data does not show whether Karpenter can consolidate the node"
	f.Remedies = scaledown.SaveAdvice(n.Cluster.Cluster, true)
	if len(doubts) > 0 {
		f.Figures = []report.Figure{report.FigureCause.Row(check.Capitalize(doubts[0].text) + ".")}
	}
	if confidence == report.Likely {
		f.Headline = doubts[0].headline
		f.Figures = []report.Figure{report.FigureCause.Row(scaledown.JoinSentences(doubts[0].detail, check.Capitalize(replacementText(n.need()))+"."))}
	}
	if e, ok := n.LastEvent(consolidates); ok {
		f.Because = append(f.Because, n.EventEvidence(e, "the last consolidation event for the node; it may be out of date"))
	}
	return f
}

// consolidates: the event is one of consolidation's about single nodes.
func consolidates(e corev1.Event) bool {
	switch e.Reason {
	case unconsolidatable, "ConsolidationCandidate", "ConsolidationRejected", "ConsolidationApproved":
		return true
	}
	return false
}

// lowerTitle is the subject in the middle of a sentence.
func lowerTitle(n *nodeCase) string { return "node " + n.State.Name() }
