package pullrequest

import (
	"fmt"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// applyHPAs updates the replicas of each workload that its HPA scales differently because of the change. It also adds a rollout for the
// target of each changed HPA.
func (a *assessment) applyHPAs(all *workloads, edits []edit[autoscalingv2.HorizontalPodAutoscaler]) {
	before, readErr := facts.ReadHPAs(a.Cluster.Snap)
	after := hpasWithEdits(before, edits)
	a.addHPATargets(all, edits)
	for _, rollout := range all.rollouts {
		if hpa := after.Of(rollout.Object); hpa != nil && rollout.After != nil {
			a.applyHPA(rollout, before.Of(rollout.Object), hpa, all.usage.Load(rollout.pods))
		} else if readErr != nil && rollout.hasReplicas() && rollout.isResized() {
			a.addNote("HPAs were not read; one with a utilization target would change the replicas of %s.", rollout)
		}
	}
}

// hpasWithEdits returns the cluster's HPAs with the edits applied. It sets the namespace and name of each edited HPA, because only its spec
// was decoded.
func hpasWithEdits(before facts.HPAs, edits []edit[autoscalingv2.HorizontalPodAutoscaler]) facts.HPAs {
	edited := map[[2]string]bool{}
	for _, change := range edits {
		edited[[2]string{change.Namespace, change.Name}] = true
	}
	after := facts.HPAs{}
	for target, hpa := range before {
		if !edited[[2]string{hpa.Namespace, hpa.Name}] {
			after[target] = hpa
		}
	}
	for _, change := range edits {
		if change.next != nil {
			change.next.Namespace = change.Namespace
			change.next.Name = change.Name
			after.Put(change.next)
		}
	}
	return after
}

// addHPATargets adds a rollout for the target of each added or changed HPA, if the target has pods and no rollout yet. It records an HPA
// as unchecked if its target is not a Deployment or StatefulSet.
func (a *assessment) addHPATargets(all *workloads, edits []edit[autoscalingv2.HorizontalPodAutoscaler]) {
	rolledOut := map[objectref.Object]bool{}
	for _, rollout := range all.rollouts {
		rolledOut[rollout.Object] = true
	}
	for _, change := range edits {
		if change.next == nil {
			continue
		}
		ref := change.next.Spec.ScaleTargetRef
		target := objectref.Object{Kind: ref.Kind, Namespace: change.Namespace, Name: ref.Name}
		if rollout := all.unchangedRollout(target); !rollout.hasReplicas() {
			a.addUnchecked(change.String(), "its target is no Deployment or StatefulSet")
		} else if !rolledOut[target] && rollout.newestPod != nil {
			rolledOut[target] = true
			all.rollouts = append(all.rollouts, rollout)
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
	} else if oldHPA != nil && rollout.Before != nil { // a request that was already missing is not the change's fault
		baseline.NoRequest = oldHPA.Settle(rollout.Before, rollout.replicas, load).NoRequest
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
	if isUnintendedScaling(rollout, baseline, forecast) {
		consequence.Severity = report.Warning
	} else if forecast.Unknown && mayScaleFurther(oldHPA, hpa, current) {
		a.addUnchecked(rollout.String(), "HPA "+hpa.Name+" may add replicas, and their usage is not known")
	}
	if consequence.Severity != "" || forecast.Replicas != current {
		a.addConsequence(consequence)
	}
}

// mayScaleFurther reports whether an added or edited HPA can want more replicas of a running workload than old does at the same usage.
func mayScaleFurther(old, hpa *facts.HPA, current int) bool {
	if current == 0 || int(hpa.Spec.MaxReplicas) <= current {
		return false
	}
	return old == nil || int(old.Spec.MaxReplicas) <= current || !deepEqual(old.Spec.Metrics, hpa.Spec.Metrics)
}

// isUnintendedScaling reports whether changed requests may make an HPA add replicas, or the HPA newly lacks a request that it needs. baseline
// and forecast are its results without and with the change. Scaling that follows from an edit of the HPA alone is intended.
func isUnintendedScaling(rollout *Rollout, baseline, forecast facts.Forecast) bool {
	current := len(rollout.pods)
	grows := forecast.Replicas > max(current, baseline.Replicas)
	isSideEffect := rollout.isResized() && (grows || forecast.Unknown)
	lacksRequest := forecast.NoRequest != "" && baseline.NoRequest == ""
	return isSideEffect || lacksRequest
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
