package karpenter

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// capConfidence are findings as far as the version of Karpenter carries them. Where
// the rules are those of another minor version none is proven, and where nothing
// tells the version that is said as a gap: most rules are the same in every
// version, so that only what differs among them is doubted.
func (c *Cluster) capConfidence(findings []check.Finding) []check.Finding {
	// The arithmetic of budgets is the same in every version.
	concerned, beyondBudgets := false, false
	for i := range findings {
		f := &findings[i]
		if !ofKarpenter(f.Code) {
			continue
		}
		concerned = true
		beyondBudgets = beyondBudgets || !strings.HasPrefix(string(f.Code), "budget")
		if !c.Release.Exact || c.Release.Text == "" && differsByVersion[f.Code] {
			f.Cap(report.Likely)
		}
	}
	if beyondBudgets {
		doubted := scaledown.RecordUnreplayedGates(c.Cluster)
		for i := range findings {
			if findings[i].Code.Has(doubted) {
				findings[i].Cap(report.Likely)
			}
		}
	}
	rules := c.RulesName()
	switch {
	case !concerned:
	case c.Release.Text == "" && beyondBudgets:
		c.Gaps.AddText("Karpenter's version", "no controller image, karpenter_build_info metric or --karpenter-version was found",
			rules+" were assumed, so version-dependent findings are at most likely", "collect Karpenter's pods or Deployment, or pass --karpenter-version")
	case c.Release.Text != "" && !c.Release.Exact:
		c.Gaps.AddText("rules of Karpenter "+c.Release.Text, fmt.Sprintf("%s are the nearest ones known", rules), "findings based on these rules are at most likely", "")
	}
	return findings
}

// differsByVersion are codes whose rule not every version has.
var differsByVersion = map[report.Code]bool{report.SeveralPDBs: true, report.RepairIgnoresBudget: true}

// ofKarpenter reports whether the rules of Karpenter decide a code.
func ofKarpenter(code report.Code) bool {
	entry, _ := report.Lookup(code)
	return entry.Group == report.GroupShrinking && !strings.HasPrefix(string(code), "ca-") && code != "not-managed"
}
