// Package diagnosis has the findings, and the parts of findings, that several rule packages share.
package diagnosis

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/nodefix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Cause is the failure that a message or object reports, with its fix.
type Cause struct {
	Reason                  report.Reason
	Key, Headline, ShortFix string
	// Confidence is the most that the evidence supports. Empty is no cap.
	Confidence   report.Confidence
	Remedy       check.Remedy
	Alternatives []check.Remedy
}

// Fixes returns the fix, followed by its alternatives.
func (c Cause) Fixes() []check.Remedy { return append([]check.Remedy{c.Remedy}, c.Alternatives...) }

// ApplyTo copies the cause into a finding and replaces the finding's remedies.
func (c Cause) ApplyTo(f *check.Finding) {
	f.Reason = c.Reason
	f.Key = c.Key
	f.Headline = c.Headline
	f.ShortFix = c.ShortFix
	f.Remedies = c.Fixes()
	if c.Confidence != "" {
		f.Cap(c.Confidence)
	}
}

// CauseOf converts a matched error signature into a Cause, with the fix that applies on this node.
func CauseOf(n *facts.Node, m signatures.Match) Cause {
	return Cause{Reason: m.Reason, Key: m.Key, Headline: m.Headline, ShortFix: m.ShortFix, Confidence: m.Confidence,
		Remedy: nodefix.FixFor(n, m), Alternatives: nodefix.AlternativesFor(n, m)}
}

// Recognize returns the cause of an error message, from the first signature table that matches it. It returns false if none does.
func Recognize(n *facts.Node, message string, tables ...*signatures.Table) (Cause, bool) {
	message = facts.ExtractRuncErrors(message)
	for _, table := range tables {
		if m, ok := table.Match(message); ok {
			return CauseOf(n, m), true
		}
	}
	return Cause{}, false
}
