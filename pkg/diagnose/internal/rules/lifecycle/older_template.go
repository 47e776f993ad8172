package lifecycle

import (
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/rollout"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// ReasonOlderTemplate marks an unschedulable pod that its Deployment is about to replace with one that is scheduled differently.
const ReasonOlderTemplate report.Reason = "OlderTemplate"

// supersededFinding gives no fix for the pod, because the template may have it already.
func (w Wait) supersededFinding(pod *facts.Pod, code report.Code, next *rollout.Succession) check.Finding {
	f := w.finding(pod, code, explanation{
		reason: ReasonOlderTemplate, shortFix: "explain the new pod", replacesMessage: true,
		headline: "the pod is of an older template, and the rollout replaces it",
		figures:  []report.Figure{report.FigureNote.Row("the present template differs in " + check.Join(next.Fields))},
		remedy:   check.Next("See how the present template fares. This pod needs no fix.", change.ExplainPod(next.Pod.Namespace, next.Pod.Name)),
	})
	f.Severity = report.Info
	return f
}
