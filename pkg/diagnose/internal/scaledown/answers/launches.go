package answers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func cannotLaunch(f check.Finding) bool { return f.Code == report.NodePoolCannotLaunch }

// isAboutNodeClaim reports whether f is about one NodeClaim that has not become a node.
func isAboutNodeClaim(f check.Finding) bool {
	return f.Code == report.KarpenterUnsynced || (f.Code == report.NodeClaimNotInitialized && !f.Passing)
}

// describeLaunches adds to the answer d about a NodePool which pods wait for it, and that it cannot launch if something else leads. While
// the pool holds back a pod, the answer is no all-clear.
func (c *Cluster) describeLaunches(pool string, findings []check.Finding, d *check.Draft) {
	if cannotLaunch(d.Finding) {
		markCodesAsRepeating(findings, func(code report.Code) bool { return code.Role() == report.RoleHealthy })
		return
	}
	rows, held := c.karpenter.WaitingRows(pool, d.Finding)
	if held == nil {
		d.Figures = slices.Concat(d.Figures, rows)
	} else {
		d.Figures = slices.Concat(rows, d.Figures)
	}
	if held != nil && d.Does() == report.ActionOK {
		d.Remedies = []check.Remedy{check.Next("Explain a pod that waits, to get its fix.", change.ExplainPod(held.Namespace, held.Name))}
	}
	if i := slices.IndexFunc(findings, cannotLaunch); i >= 0 {
		findings[i].Repeats = true
		if !isAboutNodeClaim(d.Finding) || findings[i].Reason == scaledown.ReasonPoolNotReady {
			d.Figures = slices.Insert(d.Figures, 0, report.FigureNote.Row(findings[i].Summary))
		}
	}
}

// noteIfPoolIsNotReady adds to the answer d about a node's removal that its NodePool cannot replace it.
func (c *Cluster) noteIfPoolIsNotReady(node string, d *check.Draft) {
	if d.Code.Group() != report.GroupShrinking {
		return
	}
	if cannotLaunch(d.Finding) {
		addFigure(d, report.FigureNote.Row("The pool replaces no node, and Karpenter consolidates none while no NodePool is Ready."))
		return
	}
	for _, f := range c.karpenter.NotReady(scaledown.PoolOf(c.Cluster, node)) {
		d.PrependFigure(report.FigureNote.Row(f.Summary))
	}
}
