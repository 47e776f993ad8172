package impact

import (
	"fmt"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/objectref"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// applyHPAs updates the replicas of each workload that its HPA scales differently because of the change. It also adds a rollout for the
// target of each changed HPA.
func (a *assessment) applyHPAs(all *workloads, edits []edit[autoscalingv2.HorizontalPodAutoscaler]) {
	before, readErr := facts.ReadHPAs(a.Cluster.Snap)
	after := facts.HPAs{}
	edited := map[[2]string]bool{}
	for _, change := range edits {
		edited[[2]string{change.Namespace, change.Name}] = true
	}
	for target, hpa := range before {
		if !edited[[2]string{hpa.Namespace, hpa.Name}] {
			after[target] = hpa
		}
	}
	rolledOut := map[objectref.Object]bool{}
	for _, rollout := range all.rollouts {
		rolledOut[rollout.Object] = true
	}
	for _, change := range edits {
		if change.next == nil {
			continue
		}
		change.next.Namespace = change.Namespace
		change.next.Name = change.Name
		after.Put(change.next)
		target := objectref.Object{Kind: change.next.Spec.ScaleTargetRef.Kind, Namespace: change.Namespace, Name: change.next.Spec.ScaleTargetRef.Name}
		if rollout := all.unchangedRollout(target); !rollout.hasReplicas() {
			a.addUnchecked(change.String(), "its target is no Deployment or StatefulSet")
		} else if !rolledOut[target] && rollout.newestPod != nil {
			rolledOut[target] = true
			all.rollouts = append(all.rollouts, rollout)
		}
	}
	for _, rollout := range all.rollouts {
		if hpa := after.Of(rollout.Object); hpa != nil && rollout.After != nil {
			a.applyHPA(rollout, before.Of(rollout.Object), hpa, all.usage.Load(rollout.pods))
		} else if readErr != nil && rollout.hasReplicas() && rollout.isResized() {
			a.addNote("HPAs were not read; one with a utilization target would change the replicas of %s.", rollout)
		}
	}
}

// isResized reports whether the change edits the requests of running pods.
func (r *Rollout) isResized() bool {
	return r.newestPod != nil && r.After != nil && !deepEqual(requestsOf(r.Before), requestsOf(r.After))
}

// applyHPA sets a workload's replicas to the number at which its HPA stabilizes, and reports the consequence. oldHPA is its HPA without the
// change, or nil.
func (a *assessment) applyHPA(rollout *Rollout, oldHPA, hpa *facts.HPA, load facts.Load) {
	current := len(rollout.pods)
	if hpa == oldHPA && rollout.replicas == current && !rollout.isResized() {
		return
	}
	forecast := hpa.Settle(rollout.After, rollout.replicas, load)
	baseline := facts.Forecast{Replicas: current}
	if oldHPA != nil && current > 0 {
		baseline = oldHPA.Settle(rollout.Before, current, load)
	}
	if forecast.Replicas == baseline.Replicas { // the HPA would reach this number without the change too
		forecast.Replicas = current
	}
	rollout.replicas = min(forecast.Replicas, maxReplicas)
	replicas := report.PlanReplicas{Workload: rollout.String(), HPA: hpa.Name, Now: current}
	if !forecast.Unknown {
		replicas.After = &forecast.Replicas
	}
	a.result.Replicas = append(a.result.Replicas, replicas)
	consequence := describeScaling(rollout, hpa, forecast)
	// Scaling that follows from an edit of the HPA alone is intended, and needs no warning.
	grows := forecast.Replicas > max(current, baseline.Replicas)
	isSideEffect := rollout.isResized() && (grows || forecast.Unknown)
	losesRequest := current > 0 && forecast.NoRequest != "" && baseline.NoRequest == ""
	if isSideEffect || losesRequest {
		consequence.Severity = report.Warning
	}
	if consequence.Severity != "" || forecast.Replicas != current {
		a.addConsequence(consequence)
	}
}

// describeScaling explains how an HPA would scale a workload.
func describeScaling(rollout *Rollout, hpa *facts.HPA, forecast facts.Forecast) report.PlanConsequence {
	current := len(rollout.pods)
	_, upperBound, bounded := hpa.Bounds()
	consequence := report.PlanConsequence{Kind: report.ConsequenceReplicas, Title: "Replicas",
		Headline: fmt.Sprintf("HPA %s would scale %s from %d to %s", hpa.Name, rollout, current, check.Plural(forecast.Replicas, "replica"))}
	switch {
	case forecast.Unknown && !bounded:
		consequence.Headline = fmt.Sprintf("HPA %s may change the replicas of %s", hpa.Name, rollout)
		consequence.Cause = "Its bounds were not read."
	case forecast.Unknown:
		consequence.Headline = fmt.Sprintf("HPA %s may run up to %s of %s", hpa.Name, check.Plural(upperBound, "replica"), rollout)
		consequence.Cause = fmt.Sprintf("The usage is not known, so the forecast has %d.", forecast.Replicas)
	case forecast.NoRequest != "":
		consequence.Headline = fmt.Sprintf("HPA %s could not scale %s by %s", hpa.Name, rollout, forecast.NoRequest)
		consequence.Cause = fmt.Sprintf("A container has no requests.%s.", forecast.NoRequest)
		consequence.Fix = fmt.Sprintf("Set requests.%s in every container", forecast.NoRequest)
	case forecast.Resource != "":
		consequence.Cause = fmt.Sprintf("Usage is %d%% of the new requests.%s, and the target is %d%%.", forecast.Utilization, forecast.Resource, forecast.Target)
		consequence.Fix = "Raise requests." + string(forecast.Resource) + " or the HPA's target"
		if forecast.Resource == corev1.ResourceMemory && forecast.Replicas > current {
			consequence.Details = []string{"More replicas are assumed not to lower the memory of each."}
		}
	}
	return consequence
}
