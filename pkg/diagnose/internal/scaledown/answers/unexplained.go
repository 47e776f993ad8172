package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/warnings"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// quoteUnexplainedEvent adds the event in which Karpenter keeps a node for a reason that no rule knows, if there is one. The answer d then
// promises no saving.
func (c *Cluster) quoteUnexplainedEvent(node string, d *check.Draft) {
	event, found := c.karpenter.UnexplainedEvent(node)
	if !found || d.Code.Group() != report.GroupShrinking {
		return
	}
	if d.Status == "" { // beside a blocker, the status has that event
		d.Unexplained = append(d.Unexplained, warnings.Quote(event, c.At))
	}
	if isRemovableFinding(d.Finding) {
		d.Figures = slices.DeleteFunc(slices.Clone(d.Figures), isSavingFigure)
	}
}

// keptUnexplained returns the removable nodes of a pool that have such an event.
func (c *Cluster) keptUnexplained(pool *report.PoolSummary) (kept []string) {
	for _, node := range pool.Nodes {
		if _, found := c.karpenter.UnexplainedEvent(node.Name); found && isRemovableNode(node) {
			kept = append(kept, node.Name)
		}
	}
	return kept
}
