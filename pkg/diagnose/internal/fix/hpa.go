package fix

import (
	"cmp"
	"fmt"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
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

// CheckReplicas checks a remedy that scales a workload against its HorizontalPodAutoscaler. If the HPA would undo it, the remedy moves the
// HPA's bounds instead, or fails. Other remedies are returned unchanged.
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
			_, err := s.HorizontalPodAutoscalers()
			if unread := err != nil || s.Partial("cluster/"+facts.HPAResource+".json") != nil; unread && replicas > 0 && !noted {
				r, noted = noteHPAsUnread(r), true
			}
			continue
		}
		title, least := hpaKind+" "+hpa.Name, int64(ptr.Deref(hpa.Spec.MinReplicas, 1))
		switch {
		case replicas == 0 && least > 0 && facts.CustomResourceOwner(&hpa.ObjectMeta) == nil: // an HPA leaves 0 replicas alone; KEDA, which owns one, does not
			continue
		case replicas == 0, replicas < least, hpa.Spec.MaxReplicas == 0: // an earlier release did not collect the bounds
			return check.Remedy{Summary: r.Summary, Check: &report.Check{Outcome: report.Fails, Reason: ResetByHPA, Detail: title + " would reset the replicas."}}
		case replicas == least:
			continue
		}
		steps, advice := raiseHPABounds(hpa, replicas)
		r.Steps, r.Summary = slices.Concat(r.Steps[:i], steps, r.Steps[i+1:]), check.Sentences(r.Summary, advice)
	}
	return r
}

// raiseHPABounds returns the patch that raises minReplicas, and maxReplicas if needed, and its explanation. An HPA removes idle replicas
// above minReplicas.
func raiseHPABounds(hpa *autoscalingv2.HorizontalPodAutoscaler, replicas int64) (steps change.Steps, advice string) {
	spec, fields := map[string]any{"minReplicas": replicas}, "minReplicas"
	if replicas > int64(hpa.Spec.MaxReplicas) {
		spec["maxReplicas"], fields = replicas, "minReplicas and maxReplicas"
	}
	steps = change.MergePatch(change.Object{APIVersion: "autoscaling/v2", Kind: hpaKind, Namespace: hpa.Namespace, Name: hpa.Name}, change.Field(spec, "spec"))
	advice = fmt.Sprintf("%s %s would undo kubectl scale, so raise its %s.", hpaKind, hpa.Name, fields)
	if where := facts.ManagerOf(&hpa.ObjectMeta, nil).Source("the HPA"); where != "" {
		return steps.InSource(), advice + " Make this change in " + where + "."
	}
	return steps, advice
}

// noteHPAsUnread notes that HorizontalPodAutoscalers were not read: in the remedy's check if one ran, otherwise as a caution.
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

// scaleTargets are the objects by which an autoscaler may refer to a pod: its workload, and the owners of any kind above that.
func scaleTargets(c *facts.Pod) []change.Object {
	var out []change.Object
	add := func(kind, name string) {
		out = append(out, change.Object{Kind: kind, Namespace: c.Object.Namespace, Name: name})
	}
	addOwner := func(meta *metav1.ObjectMeta) {
		if owner := metav1.GetControllerOfNoCopy(meta); owner != nil {
			add(owner.Kind, owner.Name)
		}
	}
	addOwner(&c.Object.ObjectMeta)
	if o := facts.WorkloadOf(c); o != nil {
		if add(o.Kind, o.Name); o.Meta != nil {
			addOwner(o.Meta)
		}
	}
	if name := facts.ArgoRolloutOf(&c.Object.ObjectMeta); name != "" {
		add("Rollout", name)
	}
	if name := c.Object.Annotations["openshift.io/deployment-config.name"]; name != "" {
		add("DeploymentConfig", name)
	}
	return out
}

// withHPAWarnings warns if the fix changes the usage at which an HPA scales, or lets a quota keep it below maxReplicas, or if HPAs were not
// read. An HPA's utilization is usage divided by the request.
func (v verdict) withHPAWarnings(r check.Remedy) check.Remedy {
	c, o := v.intent.pod, facts.WorkloadOf(v.intent.pod)
	if v.result == nil { // a controller that is not modelled creates the pod
		v.result = changedPod(c.Object, v.intent.want)
	}
	var hpa *autoscalingv2.HorizontalPodAutoscaler
	for _, target := range scaleTargets(c) {
		hpa = cmp.Or(hpa, facts.HPAOf(c.Snap, target))
	}
	if hpa != nil {
		r.Warn(report.CautionAvailability, v.hpaQuotaWarning(hpa))
	}
	if !facts.RequestsMore(c.Object, v.result) && !facts.RequestsMore(v.result, c.Object) {
		return r
	}
	if hpa == nil {
		scalable := o != nil && slices.Contains([]string{"Deployment", "StatefulSet", "ReplicaSet", "ReplicationController"}, o.Kind)
		all, err := c.Snap.HorizontalPodAutoscalers()
		if unread := err != nil || !isListComplete(c, facts.HPAResource, len(inNamespace(all, c.Object.Namespace))); scalable && unread {
			return noteHPAsUnread(r)
		}
		return r
	}
	for _, t := range facts.UtilizationTargets(hpa) {
		was, now := t.ScalingPoint(c.Object), t.ScalingPoint(v.result)
		moves := was != 0 && now != 0 && was != now
		if fixedSize := ptr.Deref(hpa.Spec.MinReplicas, 1) == hpa.Spec.MaxReplicas; fixedSize || !moves {
			continue
		}
		replicas := "fewer"
		if now < was {
			replicas = "more"
		}
		from, to := facts.Quantity(t.Resource, was), facts.Quantity(t.Resource, now)
		r.Warn(report.CautionSideEffect, fmt.Sprintf("%s %s targets %d%% of requests.%s. It will scale at %s per pod instead of %s, and so run %s replicas.",
			hpaKind, hpa.Name, t.Percent, t.Resource, &to, &from, replicas))
	}
	return r
}
