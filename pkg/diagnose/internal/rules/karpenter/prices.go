package karpenter

import (
	"fmt"
	"strconv"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// totals returns each pool's totals, against which the Balanced policy scores a consolidation.
func (c *Cluster) totals() map[string]disruption.Totals {
	if c.poolTotals == nil {
		c.poolTotals = c.Karpenter.Totals(c.Karpenter.Candidates(disruption.Graceful, c.At))
	}
	return c.poolTotals
}

// costText returns the node's hourly and monthly cost as text, and the evidence for its price. ok is false if the price is unknown.
func (n *nodeCase) costText() (text string, evidence []report.Evidence, ok bool) {
	cost, ok := n.Karpenter.Price(n.State)
	if !ok {
		return "", nil, false
	}
	return fmt.Sprintf("$%s an hour, $%.2f in 730 hours", formatDollars(cost), cost*730), []report.Evidence{scaledown.PriceEvidence(n.Node)}, true
}

func formatDollars(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
