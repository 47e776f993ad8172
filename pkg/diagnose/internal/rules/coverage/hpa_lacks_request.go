package coverage

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// HPALacksRequest returns a finding if an HPA of the input scales a manifest's workload by a request that its pods lack. created is the pod
// of [AsCreated], so the input's LimitRanges count. owner is its workload.
func HPALacksRequest(created *facts.Pod, owner report.Subject) []check.Finding {
	hpa := facts.HPAOf(created.Snap, objectref.Object{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name})
	if hpa == nil {
		return nil
	}
	if minReplicas, maxReplicas, known := (&facts.HPA{HorizontalPodAutoscaler: hpa}).Bounds(); known && minReplicas == maxReplicas {
		return nil
	}
	for _, target := range facts.UtilizationTargets(hpa) {
		field := "requests." + string(target.Resource)
		var names []string
		var because []report.Evidence
		for _, container := range target.ContainersWithoutRequest(created.Object) {
			names = append(names, container.Name)
			because = append(because, created.PodField(container.Field("spec")+".resources."+field, "none", "the HPA's utilization is a share of it"))
		}
		if len(names) == 0 {
			continue
		}
		headline := fmt.Sprintf("HPA %s cannot scale without %s", hpa.Name, field)
		lacks := fmt.Sprintf("%s %s %s no %s", check.Capitalize(check.Noun(len(names), "container")), screen.FirstNames(names), check.Verb(len(names), "has", "have"), field)
		f := check.NewFinding(report.HPALacksRequest, report.Likely, created.Subject(""), headline+". "+lacks+".", because...)
		f.Key = string(target.Resource)
		f.Headline = check.Headline(headline)
		f.ShortFix = "set " + field + " for the HPA"
		f.Figures = []report.Figure{report.FigureCause.Row(lacks + ", and no LimitRange of the input supplies it")}
		f.Remedies = check.Remedy{Summary: fmt.Sprintf("Set %s in every container.", field)}.
			WithInstead("A LimitRange in the cluster would supply a default request. If there is one, add it to the input, or run scan with --accept=" + string(f.Code) + ".")
		return []check.Finding{f}
	}
	return nil
}
