package karpenter

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { budgetRule(nodePoolInvalid, report.NodePoolInvalid, report.BudgetsSound) }

// source is empty for a NodePool of the cluster.
func (p *Pool) source() scaledown.PoolSource {
	return scaledown.BudgetQuestionOf(p.Cluster.Cluster).Sources[p.Object.Name]
}

// inValues reports whether a template may add to the budgets, so that nothing follows from the lack of one.
func (p *Pool) inValues() bool { return p.source().ValuesKey != "" }

const renderChart = "helm template CHART -f VALUES | kubectl noderes budgets -f -"

// valuesNote says that the budgets in a chart's values may not be all.
func (p *Pool) valuesNote() []string {
	if !p.inValues() {
		return nil
	}
	return []string{fmt.Sprintf("This is only %s of the values, and the chart may add budgets. For the whole list, run: %s", p.source().ValuesKey, renderChart)}
}

// nodePoolInvalid: a field outside the budgets is invalid, which has no bearing on the week.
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

// unknownFields: the file has a field that the API server drops or rejects, unless a newer Karpenter defines it.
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

// withVerdict adds the verdict of a file without mistakes, which would otherwise be answered by the state of the minute.
func (p *Pool) withVerdict(findings []check.Finding) []check.Finding {
	answers := func(f check.Finding) bool { return f.Severity != report.Info || f.Code.Has(report.Decisive) }
	if !p.Stated(p.Object.Name) || slices.ContainsFunc(findings, answers) {
		return findings
	}
	for i, f := range findings {
		findings[i].Repeats = f.Repeats || f.Code == report.BudgetZeroNow // the week shows it
	}
	f := check.NewFinding(report.BudgetsSound, report.Proven, p.Subject(),
		fmt.Sprintf("No mistakes were found in the disruption budgets of NodePool %s.", p.Object.Name),
		p.Field("spec.disruption.budgets", check.Plural(len(p.Spec.Budgets), "budget"), "checked in every minute of the week"))
	f.Headline = "its disruption budgets passed all checks"
	if p.inValues() {
		f.Headline = "the budgets in the values passed all checks"
		f.Cap(report.Likely)
	}
	return append(findings, f)
}
