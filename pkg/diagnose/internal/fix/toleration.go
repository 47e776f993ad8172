package fix

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Tolerate adds to r the edit that lets the workload of a Pending pod tolerate some taints, and the steps that replace that pod. It returns
// false if the workload has no template that was read and can be edited.
func Tolerate(pod *facts.Pod, taints []corev1.Taint, r check.Remedy) (check.Remedy, bool) {
	w := facts.WorkloadOf(pod)
	editable := []string{workload.Deployment.Kind, workload.StatefulSet.Kind, workload.CronJob.Kind}
	if w == nil || w.Spec == nil || !slices.Contains(editable, w.Kind) {
		return r, false
	}
	tolerations := tolerationsWith(w.Spec, taints)
	if len(tolerations) == len(w.Spec.Tolerations) {
		return check.Next("Check why the pod is not replaced: the template of "+w.Title()+" already has the toleration.", change.Describe(w.Object)), true
	}
	patch := PodSpecPatch(change.Field(tolerations, "tolerations"))
	if w.Deployment != nil {
		r = EditTemplate(pod, w, patch, r)
	} else {
		next := followUpOf(pod, w)
		r.Summary = check.Sentences(r.Summary, next.explanation)
		r.Steps = patch.build(w.Object).Then(next.steps)
		r.Cautions = r.Cautions.And(next.cautions)
	}
	r.Cautions = r.Cautions.And(rolloutWarning(w, r.Cautions))
	return RedirectToManager(facts.ManagerOf(w.Meta, pod.Object), w.Object, r), true
}

// TolerateInDaemonSet adds to r the edit that lets a DaemonSet, whose template was read, tolerate some taints.
func TolerateInDaemonSet(set *facts.Workload, taints []corev1.Taint, r check.Remedy) check.Remedy {
	r.Steps = PodSpecPatch(change.Field(tolerationsWith(set.Spec, taints), "tolerations")).build(set.Object)
	if set.ReplacesAllPods() {
		r.Warn(report.CautionRestart, "This restarts the DaemonSet's pods on all nodes.")
	}
	return RedirectToManager(facts.ManagerOf(set.Meta, nil), set.Object, r)
}

// tolerationsWith repeats a template's tolerations, because a patch replaces the list. A pod's own list also has what admission added.
func tolerationsWith(spec *corev1.PodSpec, taints []corev1.Taint) []corev1.Toleration {
	tolerations := slices.Clone(spec.Tolerations)
	for _, taint := range taints {
		if !supply.Tolerates(spec, taint) {
			tolerations = append(tolerations, corev1.Toleration{Key: taint.Key, Value: taint.Value, Effect: taint.Effect})
		}
	}
	return tolerations
}
