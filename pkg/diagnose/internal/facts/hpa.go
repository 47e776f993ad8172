package facts

import (
	"fmt"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// ResetByHPA is the reason of a failed fix whose number of replicas a HorizontalPodAutoscaler would change again.
const ResetByHPA report.Reason = "ResetByHPA"

const (
	hpaKind       = "HorizontalPodAutoscaler"
	hpasNotListed = "HPAs were not read."
)

// hpaOf is the HorizontalPodAutoscaler of a workload, nil if none was read.
func hpaOf(s *snapshot.Snapshot, o change.Object) *autoscalingv2.HorizontalPodAutoscaler {
	all, _ := s.HorizontalPodAutoscalers()
	for i := range all {
		if target := all[i].Spec.ScaleTargetRef; all[i].Namespace == o.Namespace && target.Kind == o.Kind && target.Name == o.Name {
			return &all[i]
		}
	}
	return nil
}

// CheckReplicas makes a remedy that scales a workload hold against its HorizontalPodAutoscaler: it moves the HPA's bounds
// instead, or fails. Other remedies are returned as they are.
func CheckReplicas(s *snapshot.Snapshot, r report.Remedy) report.Remedy {
	for i, step := range r.Steps {
		if s == nil || len(step.Edits) != 1 {
			continue
		}
		target := step.Edits[0].Object
		replicas, scales := step.Edits[0].Replicas()
		if !scales {
			continue
		}
		hpa := hpaOf(s, target)
		if hpa == nil {
			if _, err := s.HorizontalPodAutoscalers(); replicas > 0 && (err != nil || s.Partial("cluster/"+hpaResource+".json") != nil) {
				r = withoutHPAs(r)
			}
			continue
		}
		title, least := hpaKind+" "+hpa.Name, int64(ptr.Deref(hpa.Spec.MinReplicas, 1))
		switch {
		case replicas == 0 && least > 0 && WrittenBy(&hpa.ObjectMeta) == nil: // an HPA leaves 0 replicas alone; KEDA, which owns one, does not
			continue
		case replicas == 0, replicas < least, hpa.Spec.MaxReplicas == 0: // an earlier release did not collect the bounds
			return report.Remedy{Summary: r.Summary, Check: &report.Check{Outcome: report.Fails, Reason: ResetByHPA, Detail: title + " would reset the replicas."}}
		case replicas == least:
			continue
		}
		steps, advice := raiseBounds(hpa, replicas)
		r.Steps, r.Summary = slices.Concat(r.Steps[:i], steps, r.Steps[i+1:]), sentences(r.Summary, advice)
	}
	return r
}

// raiseBounds is the one step that keeps at least so many replicas. Above minReplicas an HPA removes them once they are idle.
func raiseBounds(hpa *autoscalingv2.HorizontalPodAutoscaler, replicas int64) (steps change.Steps, advice string) {
	spec, fields := map[string]any{"minReplicas": replicas}, "minReplicas"
	if replicas > int64(hpa.Spec.MaxReplicas) {
		spec["maxReplicas"], fields = replicas, "minReplicas and maxReplicas"
	}
	steps = change.MergePatch(change.Object{APIVersion: "autoscaling/v2", Kind: hpaKind, Namespace: hpa.Namespace, Name: hpa.Name}, change.Field(spec, "spec"))
	advice = fmt.Sprintf("%s %s would undo kubectl scale, so raise its %s.", hpaKind, hpa.Name, fields)
	if where := ManagerOf(&hpa.ObjectMeta, nil).Source("the HPA"); where != "" {
		return steps.InSource(), advice + " Make this change in " + where + "."
	}
	return steps, advice
}

// withoutHPAs says that a remedy was not checked against HorizontalPodAutoscalers, wherever its check claims anything.
func withoutHPAs(r report.Remedy) report.Remedy {
	if r.Check == nil || r.Check.Outcome == report.NotChecked {
		r.Warn(report.CautionNote, hpasNotListed+" One could change the number of replicas after this fix.")
		return r
	}
	outcome := *r.Check
	outcome.Detail = sentences(outcome.Detail, hpasNotListed)
	r.Check = &outcome
	return r
}

// underHPA warns of the scaling points that the new pod's requests move. An HPA's utilization is usage divided by the request.
func (v verdict) underHPA(r report.Remedy) report.Remedy {
	c, o := v.intent.pod, workloadOf(v.intent.pod)
	scalable := o != nil && slices.Contains([]string{"Deployment", "StatefulSet", "ReplicaSet"}, o.Kind)
	if !scalable || !grows(c.Object, v.result) && !grows(v.result, c.Object) {
		return r
	}
	hpa := hpaOf(c.Snap, o.Object)
	if hpa == nil {
		if all, err := c.Snap.HorizontalPodAutoscalers(); err != nil || !c.listed(hpaResource, len(inNamespace(all, o.Namespace))) {
			return withoutHPAs(r)
		}
		return r
	}
	for _, t := range utilizationTargets(hpa) {
		was, now := t.scalingPoint(c.Object), t.scalingPoint(v.result)
		if was == 0 || now == 0 || was == now || ptr.Deref(hpa.Spec.MinReplicas, 1) == hpa.Spec.MaxReplicas {
			continue
		}
		replicas := "fewer"
		if now < was {
			replicas = "more"
		}
		from, to := quantity(t.resource, was), quantity(t.resource, now)
		r.Warn(report.CautionSideEffect, fmt.Sprintf("%s %s targets %d%% of requests.%s. It will scale at %s per pod instead of %s, and so run %s replicas.",
			hpaKind, hpa.Name, t.percent, t.resource, &to, &from, replicas))
	}
	return r
}

// utilizationTarget is a metric of an HPA that is relative to the request of a container, or of the whole pod.
type utilizationTarget struct {
	resource  corev1.ResourceName
	container string
	percent   int32
}

func utilizationTargets(hpa *autoscalingv2.HorizontalPodAutoscaler) (out []utilizationTarget) {
	if len(hpa.Spec.Metrics) == 0 {
		return []utilizationTarget{{resource: corev1.ResourceCPU, percent: 80}} // the API server's default
	}
	for _, m := range hpa.Spec.Metrics {
		if r := m.Resource; r != nil && r.Target.AverageUtilization != nil {
			out = append(out, utilizationTarget{r.Name, "", *r.Target.AverageUtilization})
		}
		if r := m.ContainerResource; r != nil && r.Target.AverageUtilization != nil {
			out = append(out, utilizationTarget{r.Name, r.Container, *r.Target.AverageUtilization})
		}
	}
	return out
}

// scalingPoint is the usage of a pod at the target, in whole millicores or MiB. It is 0 if a request is missing, which stops the HPA.
func (t utilizationTarget) scalingPoint(pod *corev1.Pod) int64 {
	return int64(min(float64(t.request(pod))*float64(t.percent)/100, 1<<60)) / unit(t.resource) * unit(t.resource)
}

// request is what the target is a percentage of, in millicores or bytes. It is 0 if a container has none.
func (t utilizationTarget) request(pod *corev1.Pod) int64 {
	request := check.CountedAmount(t.resource, podLevel(&pod.Spec).Requests[t.resource])
	if request == 0 || t.container != "" {
		request = 0
		for _, k := range ContainersOf(pod) {
			if k.Init && !k.Sidecar || t.container != "" && k.Name != t.container {
				continue
			}
			q, set := k.Resources.Requests[t.resource]
			if !set {
				return 0
			}
			request += check.CountedAmount(t.resource, q)
		}
	}
	return request
}
