package warnings

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
	"github.com/noderes/kubectl-noderes/pkg/workload/objectref"
)

// targetCondition is a condition of an object that targets a workload.
type targetCondition struct {
	metav1.Condition
	// kind and name are those of the object, and resource is its list.
	kind, resource, name string
}

// abnormalConditions quotes what the HPA, VPA and PodDisruptionBudgets of a pod's workload have reported for longer than a rollout takes.
func abnormalConditions(pod *facts.Pod) (quotes []report.Evidence) {
	owner := workload.SubjectOf(&pod.Object.ObjectMeta)
	for _, condition := range slices.Concat(faultsOfHPA(pod.Snap, owner), faultsOfVPAs(pod.Snap, owner), faultsOfPDBs(pod)) {
		since := condition.LastTransitionTime
		if passing.Within(passing.Rollout, since.Time, pod.At) {
			continue
		}
		intro := fmt.Sprintf("%s %s has %s=%s", condition.kind, condition.name, condition.Type, condition.Status)
		if !since.IsZero() && pod.At.After(since.Time) {
			intro += " for " + check.Duration(pod.At.Sub(since.Time))
		}
		quotes = append(quotes, report.Evidence{Source: "api:" + condition.resource + "/" + pod.Object.Namespace + "/" + condition.name, At: since,
			Field: fmt.Sprintf("status.conditions[%s]", condition.Type), Value: check.Clip(strings.Trim(condition.Reason+": "+condition.Message, ": ")), Means: intro})
	}
	return quotes
}

// faultsOfHPA returns the conditions of an HPA that cannot scale as it should. One at its minimum, or with a fixed size, is normal.
func faultsOfHPA(s *snapshot.Snapshot, owner workload.Subject) (faults []targetCondition) {
	hpa := facts.HPAOf(s, objectref.Object{Kind: owner.Kind, Namespace: owner.Namespace, Name: owner.Name})
	if hpa == nil {
		return nil
	}
	minReplicas, maxReplicas, isBounded := (&facts.HPA{HorizontalPodAutoscaler: hpa}).Bounds()
	hasFixedSize := isBounded && minReplicas == maxReplicas
	for _, condition := range hpa.Status.Conditions {
		status := metav1.ConditionStatus(condition.Status)
		isCapped := condition.Type == autoscalingv2.ScalingLimited && status == metav1.ConditionTrue && condition.Reason == "TooManyReplicas"
		mustHold := condition.Type == autoscalingv2.ScalingActive || condition.Type == autoscalingv2.AbleToScale
		fails := mustHold && status == metav1.ConditionFalse && condition.Reason != "ScalingDisabled"
		if (isCapped || fails) && !hasFixedSize {
			faults = append(faults, targetCondition{kind: "HPA", resource: facts.HPAResource, name: hpa.Name,
				Type: string(condition.Type), Status: status, Reason: condition.Reason, Message: condition.Message, LastTransitionTime: condition.LastTransitionTime})
		}
	}
	return faults
}

const vpaResource = "verticalpodautoscalers"

// vpaStatus has the target and the conditions of a VerticalPodAutoscaler.
type vpaStatus struct {
	Metadata metav1.ObjectMeta
	Spec     struct {
		TargetRef autoscalingv2.CrossVersionObjectReference
	}
	Status struct{ Conditions []metav1.Condition }
}

// faultsOfVPAs returns the conditions of the workload's VPAs that recommend nothing.
func faultsOfVPAs(s *snapshot.Snapshot, owner workload.Subject) (faults []targetCondition) {
	type key struct{}
	all := s.Derived(key{}, func() []vpaStatus {
		var list struct{ Items []vpaStatus }
		if data, err := s.CustomList(vpaResource); err != nil || json.Unmarshal(data, &list) != nil {
			return nil
		}
		return list.Items
	})
	abnormal := map[string]metav1.ConditionStatus{"RecommendationProvided": metav1.ConditionFalse, "ConfigUnsupported": metav1.ConditionTrue, "NoPodsMatched": metav1.ConditionTrue}
	for _, vpa := range all {
		if target := vpa.Spec.TargetRef; owner != (workload.Subject{Kind: target.Kind, Namespace: vpa.Metadata.Namespace, Name: target.Name}) {
			continue
		}
		for _, condition := range vpa.Status.Conditions {
			if status, isKnown := abnormal[condition.Type]; isKnown && status == condition.Status {
				faults = append(faults, targetCondition{Condition: condition, kind: "VPA", resource: vpaResource, name: vpa.Metadata.Name})
			}
		}
	}
	return faults
}

// faultsOfPDBs returns the conditions of the pod's PodDisruptionBudgets whose controller fails. Allowing no disruption may be intended.
func faultsOfPDBs(pod *facts.Pod) (faults []targetCondition) {
	all, _ := pod.Snap.PodDisruptionBudgets()
	for i := range all {
		pdb := &all[i]
		for _, condition := range pdb.Status.Conditions {
			if pdb.Namespace != pod.Object.Namespace || condition.Reason != policyv1.SyncFailedReason {
				continue
			}
			if selector, err := metav1.LabelSelectorAsSelector(pdb.Spec.Selector); err == nil && selector.Matches(labels.Set(pod.Object.Labels)) {
				faults = append(faults, targetCondition{Condition: condition, kind: "PDB", resource: "poddisruptionbudgets", name: pdb.Name})
			}
		}
	}
	return faults
}
