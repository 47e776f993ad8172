package plan

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/sizes"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// SavingOf forecasts the cluster with and without edits of requests, once the running timers have elapsed. The saving is nil if there is no
// autoscaler, or if the simulation cannot say whether a node goes. protection has the steps that have to come first.
// If none keeps the saving, loss is what the autoscaler could then lose.
func SavingOf(c *scaledown.Cluster, edits []change.Edit) (saving *report.ReviewSaving, protection check.Remedy, loss sizes.Loss) {
	if len(edits) == 0 || len(c.NodePools())+len(c.NodeGroups()) == 0 {
		return nil, protection, loss
	}
	planner := newPlanPlanner(c, Options{})
	present := scaledown.RecordedForecast(scaledown.OverlayOf(c), planner.effort)
	s := planner.newPlanSearch(present, scaledown.ForecastAfterTimers(scaledown.OverlayOf(c), present, planner.effort))
	edited, err := s.baseline.cluster.withEdits(edits)
	if err != nil || !s.baseline.complete() {
		return nil, protection, loss
	}
	lowering := check.Remedy{Steps: change.Steps{{Edits: edits}}, Risk: report.LowerRequests}
	secured, after := s.secure(s.baseline, s.forecastAfter(s.baseline, edited), lowering)
	if secured.AnyHarm() != "" {
		loss = s.lossOf(s.baseline, after, lowering)
	} else if steps := secured.Steps.Protection(); len(steps) > 0 {
		isOfRollout := func(caution report.Caution) bool { return caution.Kind == report.CautionRollout } // each workload's fix has it
		protection = check.Remedy{Summary: secured.Summary, Steps: steps, Cautions: slices.DeleteFunc(secured.Cautions, isOfRollout)}
	}
	effect := s.effect(s.baseline, after)
	if !effect.Known {
		return nil, protection, loss
	}
	saving = &report.ReviewSaving{Now: scaledown.ToPlanSize(s.baseline.initialSize()), AddsPending: effect.AddsPending}
	if max(effect.Saving, -effect.Saving) >= s.minDifference { // less is an accident of packing
		saving.Saves = effect.Saves
	}
	causes := s.causesOnEditedNodes(after)
	saving.KeptBy = mainBlocker(causes)
	changesNothing := saving.Saves == report.PlanSize{} && !saving.AddsPending
	if changesNothing && saving.KeptBy == nil && hasUnsimulatedPods(after, causes) {
		return nil, protection, loss
	}
	return saving, protection, loss
}

// lossOf returns what the autoscaler could delete after a fix.
func (s *search) lossOf(from, after *forecast, r check.Remedy) sizes.Loss {
	risks := from.cluster.Guard().AtRisk(report.Subject{}, r, s.effect(from, after).Frees)
	return sizes.Loss{Stores: risks.With(report.HarmDeletesData).Names(), BarePods: risks.With(report.HarmDeletesPod).Names()}
}

// mainBlocker returns the first cause that is a blocker, or nil. A node that is needed, or that was not simulated, is not blocked.
func mainBlocker(causes []report.PlanKept) *report.PlanKept {
	for _, cause := range causes {
		if code := scaledown.BlockerOf(cause.Reason).Code; code.Has(report.Blocker) && !isNeed(code) {
			return &cause
		}
	}
	return nil
}

// hasUnsimulatedPods reports whether one of the causes is a node that f only keeps because it could not place a pod with certainty.
func hasUnsimulatedPods(f *forecast, causes []report.PlanKept) bool {
	return slices.ContainsFunc(causes, func(cause report.PlanKept) bool { return cause.Reason == notSimulated }) &&
		slices.ContainsFunc(f.realDoubts(), func(doubt placement.Doubt) bool { return doubt.Pod != nil })
}

// causesOnEditedNodes returns why the nodes of the edited workloads stay, the cause with the most nodes first.
func (s *search) causesOnEditedNodes(after *forecast) []report.PlanKept {
	isRolled := map[workload.Subject]bool{}
	for _, o := range after.cluster.Rolled {
		isRolled[workload.Subject{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}] = true
	}
	runsEdited := func(n *disruption.Node) bool {
		for _, pod := range n.Pods {
			ref, owned := workload.Of(&pod.ObjectMeta)
			if owned && isRolled[workload.Subject{Kind: ref.Kind.Kind, Namespace: ref.Namespace, Name: ref.Name}] {
				return true
			}
		}
		return false
	}
	ofKarpenter, inGroups := after.verdicts()
	ofKarpenter = slices.DeleteFunc(slices.Clone(ofKarpenter), func(v *placement.Verdict) bool { return !runsEdited(v.Node) })
	inGroups = slices.DeleteFunc(slices.Clone(inGroups), func(v *placement.GroupVerdict) bool { return !runsEdited(v.Node) })
	narrowed := *after
	narrowed.verdicts = func() ([]*placement.Verdict, []*placement.GroupVerdict) { return ofKarpenter, inGroups }
	return s.keptNodesByCause(&narrowed)
}
