package karpenter

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(nodePoolInvalid, report.NodePoolInvalid, report.BudgetsSound) }

// source returns details of the file that the NodePool was read from. They are empty for a NodePool from the cluster.
func (p *Pool) source() scaledown.PoolSource {
	return scaledown.BudgetQuestionOf(p.Cluster.Cluster).Sources[p.Object.Name]
}

// isFromHelmValues reports whether the budgets come from Helm values. The chart may then add more, so a missing budget proves nothing.
func (p *Pool) isFromHelmValues() bool { return p.source().ValuesKey != "" }

const renderChartCommand = "helm template CHART -f VALUES | kubectl noderes budgets -f -"

// valuesNote returns a note that the chart may add more budgets, if the budgets come from Helm values.
func (p *Pool) valuesNote() []string {
	if !p.isFromHelmValues() {
		return nil
	}
	return []string{fmt.Sprintf("This is only %s of the values, and the chart may add budgets. For the whole list, run: %s", p.source().ValuesKey, renderChartCommand)}
}

// nodePoolInvalid reports an invalid field outside the budgets, which does not affect what they allow.
func nodePoolInvalid(p *Pool) []check.Finding {
	why := p.source().Invalid
	if why == "" {
		return unknownFields(p)
	}
	f := check.NewFinding(report.NodePoolInvalid, report.Proven, p.Subject(), fmt.Sprintf("NodePool %s cannot be applied as it is: %s.", p.Object.Name, why),
		p.Field("spec", "(invalid)", why))
	f.Headline = "the file has an invalid field outside its budgets"
	f.Figures = []report.Figure{report.FigureCause.Row(why)}
	f.Remedies = []check.Remedy{{Summary: "Correct that field. If the file is a patch, check the whole NodePool that it results in."}}
	return []check.Finding{f}
}

// unknownFields reports fields in the file that the API server drops or rejects, unless a newer Karpenter defines them.
func unknownFields(p *Pool) []check.Finding {
	fields := check.Clip(p.source().UnknownFields)
	if fields == "" {
		return nil
	}
	f := check.NewFinding(report.NodePoolInvalid, report.Likely, p.Subject(),
		fmt.Sprintf("NodePool %s has fields that Karpenter does not define: %s. The API server drops or rejects them.", p.Object.Name, fields),
		p.Field("spec", "(unknown fields)", fields))
	f.Reason = "UnknownField"
	f.Title = "Unknown field"
	f.Headline = "the API server drops or rejects a part of the file"
	f.Figures = []report.Figure{report.FigureCause.Row("Karpenter does not define " + fields)}
	f.Remedies = []check.Remedy{{Summary: "Move the field to its place, or remove it. The week is that of the NodePool without it."}}
	return []check.Finding{f}
}

// withFileVerdict adds a "no mistakes found" finding for a NodePool from a file, unless another finding already answers the question.
// Without it, the answer would depend on the current time.
func (p *Pool) withFileVerdict(findings []check.Finding) []check.Finding {
	isAnswer := func(f check.Finding) bool { return f.Severity != report.Info || f.Code.Has(report.Decisive) }
	if !p.Stated(p.Object.Name) || slices.ContainsFunc(findings, isAnswer) {
		return findings
	}
	for i, f := range findings {
		findings[i].Repeats = f.Repeats || f.Code == report.BudgetZeroNow // the weekly table already shows this
	}
	if slices.ContainsFunc(findings, scaledown.IsIneffectiveWindow) {
		return findings
	}
	f := check.NewFinding(report.BudgetsSound, report.Proven, p.Subject(),
		fmt.Sprintf("No mistakes were found in the disruption budgets of NodePool %s.", p.Object.Name),
		p.Field("spec.disruption.budgets", check.Plural(len(p.Spec.Budgets), "budget"), "checked in every minute of the week"))
	f.Headline = "its disruption budgets passed all checks"
	if p.isFromHelmValues() {
		f.Headline = "the budgets in the values passed all checks"
		f.Cap(report.Likely)
	}
	return append(findings, f)
}
