package plan

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Outlook is the forecast without and with edits that the caller has made, in the form of a plan with one step.
type Outlook struct {
	Plan          *report.Plan
	Before, After *scaledown.Settlement
	Effect        scaledown.Effect
	// ChangesCost is set if the difference is too large to be an accident of packing.
	ChangesCost bool
}

// OutlookOf forecasts two overlays of a cluster, which may be the same one. It records missing data in the cluster's gaps.
func OutlookOf(cluster *scaledown.Cluster, options Options, before, after *scaledown.Overlay) (*Outlook, error) {
	recordGroupGaps(cluster)
	planner := newPlanPlanner(cluster, options)
	unchanged := scaledown.RecordedForecast(*before, planner.effort)
	s := planner.newPlanSearch(unchanged, unchanged) // the caller has set the clock of its overlays
	s.baseline.cluster = editedClusterOf(before)
	plan := s.newPlan()
	last := s.baseline
	if s.baseline.Simulated && after != before {
		last = s.simulate(editedClusterOf(after))
	} else if s.baseline.Simulated {
		last = new(*s.baseline) // another pointer, so that the plan has sizes after its step
	}
	if s.baseline.Simulated {
		plan.Steps = []report.PlanStep{withSimulatedResult(report.PlanStep{}, s.baseline, last)}
	}
	s.finishPlan(plan, last)
	effect := s.effect(s.baseline, last)
	return &Outlook{
		Plan: plan, Before: s.baseline.Settlement, After: last.Settlement, Effect: effect,
		ChangesCost: max(effect.Saving, -effect.Saving) >= s.minDifference,
	}, s.err
}

// editedClusterOf returns the overlay as an input of the simulator, with Cluster Autoscaler's node groups added.
func editedClusterOf(overlay *scaledown.Overlay) editedCluster {
	simulated := editedCluster{*overlay}
	simulated.Known = scaledown.InputsWithGroups(overlay)
	return simulated
}

// Usage is what the cluster's containers use.
type Usage struct{ usage usage }

// ReadUsage reads one sample of usage, and the peaks that the options ask for.
func ReadUsage(cluster *scaledown.Cluster, options Options) *Usage {
	return &Usage{readUsage(cluster, options)}
}

// Highest returns a function that gives the highest usage of a container in any of the pods, in cores or bytes.
func (u *Usage) Highest(pods []*corev1.Pod) func(container string, name corev1.ResourceName) (highest float64, measured bool) {
	var peaks map[peakKey]float64
	if len(pods) > 0 {
		peaks = u.usage.peaks(pods[0])
	}
	return func(container string, name corev1.ResourceName) (float64, bool) {
		highest, measured := peaks[peakKey{container, name}]
		for _, pod := range pods {
			used, sampled := u.usage.sample.Of(pod, container, name)
			highest = max(highest, used)
			measured = measured || sampled
		}
		return highest, measured
	}
}

// Load returns the average usage of a workload's pods, as an HPA computes it.
func (u *Usage) Load(pods []*corev1.Pod) facts.Load { return averageLoad(pods, u.usage.sample.Of) }
