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

// costText is what the node costs an hour, in words and as evidence. ok is false
// where its price is not known.
func (n *nodeCase) costText() (text string, proof []report.Evidence, ok bool) {
	cost, ok := n.Karpenter.Price(n.State)
	if !ok {
		return "", nil, false
	}
	return fmt.Sprintf("$%s an hour, $%.2f in 730 hours", formatDollars(cost), cost*730), []report.Evidence{scaledown.PriceEvidence(n.Node)}, true
}

func formatDollars(v float64) string { return strconv.FormatFloat(v, 'f', -1, 64) }
