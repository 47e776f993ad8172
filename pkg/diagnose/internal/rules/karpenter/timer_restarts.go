package karpenter

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// timerChurn returns the pod churn that keeps restarting the node's consolidateAfter, or nil.
func (n *nodeCase) timerChurn() *scaledown.PodChurn { return n.fixer().ChurnOn(n.State) }

// timerKeepsRestarting reports a node that is never quiet for long enough. It is not proven, because the pods may stop coming.
func (n *nodeCase) timerKeepsRestarting(churn *scaledown.PodChurn) check.Finding {
	timer := n.timer()
	after := n.pool.Object.Disruption().ConsolidateAfter
	start, because := n.timerStart(timer)
	f := check.NewFinding(report.ConsolidateAfterRunning, report.Likely, n.Subject(),
		fmt.Sprintf("%s is not consolidated while %s keeps restarting consolidateAfter (%s): %s at %s, so the timer runs until at least %s.",
			n.Title(), churn.Workload, after.Text, start, check.UTC(timer.Start), check.UTC(timer.Ends)),
		append([]report.Evidence{n.pool.Field("spec.disruption.consolidateAfter", after.Text, "how long a node must go without a pod being added or removed")}, because...)...)
	f.Reason = scaledown.ReasonTimerRestarts
	f.Key = churn.Key
	f.Headline = "consolidateAfter (" + check.FormatDuration(after.Duration) + ") keeps restarting"
	f.Arithmetic = fmt.Sprintf("longest interval between pod events since %s: %s < %s + %s for Karpenter to act", check.UTC(churn.Since),
		check.FormatDuration(churn.Quiet), after.Text, check.FormatDuration(passing.DisruptionPass))
	f.Figures = []report.Figure{report.FigureCause.Row(churn.Text())}
	f.Remedies = n.fixer().Remedies(n.fixer().RestartBlock(n.State))
	return f
}

// restartingDestination returns one of the nodes whose consolidateAfter keeps restarting, or nil.
func (c *Cluster) restartingDestination(destinations []*disruption.Node) *disruption.Node {
	for _, node := range destinations {
		if c.fixer().ChurnOn(node) != nil {
			return node
		}
	}
	return nil
}
