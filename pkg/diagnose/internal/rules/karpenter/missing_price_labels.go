package karpenter

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(missingPriceLabels, report.MissingPriceLabels) }

func (n *nodeCase) lacksPriceLabels() bool {
	return n.priceMatters() && n.State.Initialized() && slices.ContainsFunc(scaledown.PriceLabels, func(label string) bool { _, has := n.State.Labels()[label]; return !has })
}

// missingPriceLabels reports a node that consolidation skips because it cannot look up its price.
func missingPriceLabels(n *nodeCase) []check.Finding {
	if !n.lacksPriceLabels() {
		return nil
	}
	var missing []string
	var because []report.Evidence
	for _, label := range scaledown.PriceLabels {
		if _, ok := n.State.Labels()[label]; !ok {
			missing = append(missing, label)
			because = append(because, n.Field("metadata.labels["+label+"]", "", "absent; needed to look up the node's price"))
		}
	}
	f := check.NewFinding(report.MissingPriceLabels, report.Proven, n.Subject(),
		fmt.Sprintf("Node %s lacks %s, so consolidation skips it: Karpenter cannot look up its price.", n.State.Name(), check.Join(missing)), because...)
	f.Headline = "Karpenter cannot price the node without " + check.Join(missing)
	f.Key = strings.Join(missing, ",")
	f.Remedies = fixesFor(n, disruption.CheckInstanceTypeNotFound)
	if len(f.Remedies) == 0 {
		f.Remedies = []check.Remedy{{Action: report.ActionNext, Summary: "Find out what removed the labels. The cloud provider sets them when the node joins."}}
	}
	return []check.Finding{f}
}

// priceMatters reports whether consolidation considers the node's price. It does not for empty nodes, static pools, WhenEmpty and
// consolidateAfter Never.
func (n *nodeCase) priceMatters() bool {
	if n.pool == nil || !n.State.Managed() || n.State.Node == nil || n.PodsErr != nil || n.Empty() {
		return false
	}
	d := n.pool.Object.Disruption()
	return !n.pool.Object.IsStatic() && d.ConsolidateAfter.Set && d.ConsolidationPolicy != karpenter.WhenEmpty
}
