package fix

import (
	"cmp"
	"fmt"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// ResetByHPA is the reason of a failed fix whose number of replicas a HorizontalPodAutoscaler would change again.
const ResetByHPA report.Reason = "ResetByHPA"

const (
	hpaKind       = "HorizontalPodAutoscaler"
	hpasNotListed = "HPAs were not read."
)

// CheckReplicas checks a fix that scales a workload against the workload's HorizontalPodAutoscaler. If the HPA would undo the scaling,
// the returned fix raises the HPA's bounds instead, or is marked as failing. Other fixes are returned unchanged.
func CheckReplicas(s *snapshot.Snapshot, r check.Remedy) check.Remedy {
	noted := false
	for i, step := range r.Steps {
		if s == nil || len(step.Edits) != 1 {
			continue
		}
		target := step.Edits[0].Object
		replicas, scales := step.Edits[0].Replicas()
		if !scales {
			continue
		}
		hpa := facts.HPAOf(s, target)
		if hpa == nil {
			if hasUnreadHPAs(s) && replicas > 0 && !noted {
				r = noteHPAsUnread(r)
				noted = true
			}
			continue
		}
		title := hpaKind + " " + hpa.Name
		minReplicas := int64(ptr.Deref(hpa.Spec.MinReplicas, 1))
		switch {
		case replicas == 0 && minReplicas > 0 && facts.CustomResourceOwner(&hpa.ObjectMeta) == nil:
			continue // An HPA does not scale up from 0 replicas, unless KEDA owns it.
		case replicas == 0, replicas < minReplicas, hpa.Spec.MaxReplicas == 0: // maxReplicas is 0 in older bundles, which lack the bounds.
			return check.Remedy{Summary: r.Summary, Check: &report.Check{Outcome: report.Fails, Reason: ResetByHPA, Detail: title + " would reset the replicas."}}
		case replicas == minReplicas:
			continue // The HPA does not scale below this number.
		}
		steps, advice := raiseHPABounds(hpa, replicas)
		r.Steps = slices.Concat(r.Steps[:i], steps, r.Steps[i+1:])
		r.Summary = check.Sentences(r.Summary, advice)
	}
	return r
}

// raiseHPABounds returns the patch that raises minReplicas, and maxReplicas if needed, and its explanation. An HPA removes idle replicas
// above minReplicas.
func raiseHPABounds(hpa *autoscalingv2.HorizontalPodAutoscaler, replicas int64) (steps change.Steps, advice string) {
	spec := map[string]any{"minReplicas": replicas}
	fields := "minReplicas"
	if replicas > int64(hpa.Spec.MaxReplicas) {
		spec["maxReplicas"] = replicas
		fields = "minReplicas and maxReplicas"
	}
	steps = change.MergePatch(change.Object{APIVersion: "autoscaling/v2", Kind: hpaKind, Namespace: hpa.Namespace, Name: hpa.Name}, change.Field(spec, "spec"))
	advice = fmt.Sprintf("%s %s would undo kubectl scale, so raise its %s.", hpaKind, hpa.Name, fields)
	if where := facts.ManagerOf(&hpa.ObjectMeta, nil).Source("the HPA"); where != "" {
		return steps.InSource().In(where), advice
	}
	return steps, advice
}

// noteHPAsUnread adds to a fix that HorizontalPodAutoscalers were not read: in its check result if a check ran, otherwise as a warning.
func noteHPAsUnread(r check.Remedy) check.Remedy {
	if r.Check == nil || r.Check.Outcome == report.NotChecked {
		r.Warn(report.CautionNote, hpasNotListed+" One could change the number of replicas after this fix.")
		return r
	}
	outcome := *r.Check
	outcome.Detail = check.Sentences(outcome.Detail, hpasNotListed)
	r.Check = &outcome
	return r
}

// scaleTargets returns the objects that an autoscaler of the pod may target: its controller, its workload and that workload's owner.
func scaleTargets(pod *facts.Pod) []change.Object {
	var out []change.Object
	add := func(kind, name string) {
		out = append(out, change.Object{Kind: kind, Namespace: pod.Object.Namespace, Name: name})
	}
	addOwner := func(meta *metav1.ObjectMeta) {
		if owner := metav1.GetControllerOfNoCopy(meta); owner != nil {
			add(owner.Kind, owner.Name)
		}
	}
	addOwner(&pod.Object.ObjectMeta)
	if owner := facts.WorkloadOf(pod); owner != nil {
		add(owner.Kind, owner.Name)
		if owner.Meta != nil {
			addOwner(owner.Meta)
		}
	}
	if name := facts.ArgoRolloutOf(&pod.Object.ObjectMeta); name != "" {
		add("Rollout", name)
	}
	if name := pod.Object.Annotations["openshift.io/deployment-config.name"]; name != "" {
		add("DeploymentConfig", name)
	}
	return out
}

// withHPAWarnings adds a warning to r if the new requests change the usage at which an HPA scales, if a quota would keep the HPA below
// maxReplicas, or if HPAs were not read. An HPA measures utilization as usage divided by the request.
func (e evaluation) withHPAWarnings(r check.Remedy) check.Remedy {
	pod := e.intent.pod
	owner := facts.WorkloadOf(e.intent.pod)
	if e.predictedPod == nil { // a controller that is not modelled creates the pod
		e.predictedPod = changedPod(pod.Object, e.intent.want)
	}
	var hpa *autoscalingv2.HorizontalPodAutoscaler
	for _, target := range scaleTargets(pod) {
		hpa = cmp.Or(hpa, facts.HPAOf(pod.Snap, target))
	}
	if hpa != nil {
		r.Warn(report.CautionAvailability, e.hpaQuotaWarning(hpa))
	}
	requestsChange := facts.RequestsMore(pod.Object, e.predictedPod) || facts.RequestsMore(e.predictedPod, pod.Object)
	if !requestsChange {
		return r
	}
	if hpa == nil {
		scalable := owner != nil && slices.Contains([]string{"Deployment", "StatefulSet", "ReplicaSet", "ReplicationController"}, owner.Kind)
		all, err := pod.Snap.HorizontalPodAutoscalers()
		if unread := err != nil || !IsListComplete(pod, facts.HPAResource, len(inNamespace(all, pod.Object.Namespace))); scalable && unread {
			return noteHPAsUnread(r)
		}
		return r
	}
	return withScalingPointWarnings(r, hpa, pod.Object, e.predictedPod)
}

// withScalingPointWarnings adds a warning to r for each utilization target that makes the HPA scale at a different usage for newPod than
// for oldPod. It adds none if minReplicas equals maxReplicas.
func withScalingPointWarnings(r check.Remedy, hpa *autoscalingv2.HorizontalPodAutoscaler, oldPod, newPod *corev1.Pod) check.Remedy {
	for _, t := range facts.UtilizationTargets(hpa) {
		oldThreshold := t.ScalingPoint(oldPod)
		newThreshold := t.ScalingPoint(newPod)
		moves := oldThreshold != 0 && newThreshold != 0 && oldThreshold != newThreshold
		if fixedSize := ptr.Deref(hpa.Spec.MinReplicas, 1) == hpa.Spec.MaxReplicas; fixedSize || !moves {
			continue
		}
		replicas := "fewer"
		if newThreshold < oldThreshold {
			replicas = "more"
		}
		from := facts.Quantity(t.Resource, oldThreshold)
		to := facts.Quantity(t.Resource, newThreshold)
		r.Warn(report.CautionSideEffect, fmt.Sprintf("%s %s targets %d%% of requests.%s. It will scale at %s per pod instead of %s, and so run %s replicas.",
			hpaKind, hpa.Name, t.Percent, t.Resource, &to, &from, replicas))
	}
	return r
}

// hasUnreadHPAs reports whether the snapshot's list of HorizontalPodAutoscalers is missing or incomplete.
func hasUnreadHPAs(s *snapshot.Snapshot) bool {
	_, err := s.HorizontalPodAutoscalers()
	return err != nil || s.Partial("cluster/"+facts.HPAResource+".json") != nil
}
