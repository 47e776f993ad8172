package answers

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/floor"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// constraintOf returns the need behind a finding, if that is a scheduling constraint that a workload's owner chose.
func (c *Cluster) constraintOf(f check.Finding) *placement.Need {
	node := c.NodeNamed(f.Subject.Name)
	if !isNodeNeededFinding(f) || f.Subject.Kind != "Node" || node == nil {
		return nil
	}
	var need *placement.Need
	if inGroup := c.autoscaler.NodeOf(node); inGroup == nil {
		need = c.karpenter.NeedOf(node)
	} else {
		need = inGroup.NeedBehind(f)
	}
	if need == nil || scaledown.ConstraintField(need.Constraint.Kind) == "" || scaledown.IsPlaceholder(need.Pod) {
		return nil
	}
	return need
}

// describeConstraint adds the figures of the constraint that keeps nodes to the answer d, and what would lift it if no fix was found.
// pool is nil in an answer about one node.
func (c *Cluster) describeConstraint(pool *report.PoolSummary, d *check.Draft) {
	need := c.constraintOf(d.Finding)
	if need == nil {
		return
	}
	var spread scaledown.SpreadCounts
	if need.Constraint.Kind == placement.BySpread {
		spread = scaledown.SpreadCountsOf(c.Cluster, need.Pod, need.Constraint.Key)
	}
	skewed := spread.Skew() > spread.MaxSkew && !need.Constraint.Preferred
	clauses := slices.DeleteFunc([]string{spread.Text(), c.surplusText(pool)}, func(clause string) bool { return clause == "" })
	if len(clauses) > 0 {
		addFigure(d, report.Figure{Name: "constraint", Label: screen.Pods, Text: strings.Join(clauses, "; "), Wide: mayFreeNodes(d.Remedies) && !skewed})
	}
	if d.Does() != report.ActionOK || len(d.Remedies) == 0 {
		return
	}
	if needed, all := c.nodesForRequests(pool); all > 0 && needed >= all && !skewed {
		return // the constraint keeps no node that the requests would not
	}
	owner := scaledown.WorkloadName(need.Pod)
	action := d.Remedies[0]
	if skewed {
		action = check.Remedy{Action: report.ActionNext, Summary: "The skew exceeds maxSkew, as after a scale-in. Check whether a restart of " + owner + " or the descheduler can rebalance it."}
	}
	d.Remedies = action.WithInstead(scaledown.RelaxConstraintText(need.Constraint.Kind, owner))
}

// surplusText says how few of a pool's nodes the requests alone need. It is empty if they need all.
func (c *Cluster) surplusText(pool *report.PoolSummary) string {
	needed, all := c.nodesForRequests(pool)
	if needed == 0 || needed >= all {
		return ""
	}
	return fmt.Sprintf("the requests alone fill %d of %d nodes", needed, all)
}

// nodesForRequests returns how many of a pool's nodes the requests alone need, and how many are in service. pool may be nil.
func (c *Cluster) nodesForRequests(pool *report.PoolSummary) (needed, all int) {
	if pool == nil {
		return 0, 0
	}
	var nodes []*disruption.Node
	for _, verdict := range pool.Nodes {
		if node := c.NodeNamed(verdict.Name); node != nil {
			nodes = append(nodes, node.State)
		}
	}
	inService := floor.Of(nodes)
	for _, bound := range inService.Floors() {
		if bound.By == floor.Requests || bound.By == floor.LargePods {
			needed = max(needed, bound.Nodes)
		}
	}
	return needed, len(inService.Nodes)
}

// askForHistory replaces the OK of an answer d about needed nodes if a workload looks idle, but lacks the history for a size.
func (c *Cluster) askForHistory(pool string, d *check.Draft) {
	if !isNodeNeededFinding(d.Finding) || d.Does() != report.ActionOK {
		return
	}
	if advice, found := c.planner().UnsizedAdvice(c.resolvePoolName(pool)); found {
		d.Remedies = []check.Remedy{advice}
	}
}
