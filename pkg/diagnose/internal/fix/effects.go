package fix

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/writers"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// withSideEffectWarnings adds warnings about what follows from applying the fix, such as restarts and the reactions of autoscalers.
func (v verdict) withSideEffectWarnings(r check.Remedy) check.Remedy {
	pod := v.intent.pod
	if len(r.Steps) == 0 || v.result == nil {
		return r
	}
	switch v.plan.delivery {
	case byRollout:
		r.Cautions = r.Cautions.And(rolloutWarning(facts.WorkloadOf(pod), r.Cautions))
		r.Warn(report.CautionOverwrite, v.serverSideApplyWarning())
	case inPlace:
		r.Warn(report.CautionRestart, v.resizeWarning())
	}
	if pod.OnFargate() && facts.RequestsMore(pod.Object, v.result) {
		r.Warn(report.CautionSideEffect, "Fargate sizes and bills the pod's machine by its requests.")
	}
	if name, controlled := v.intent.overridingVPA(); controlled && v.plan.delivery == byRollout {
		r.Warn(report.CautionSideEffect, fmt.Sprintf("%s %s keeps setting the request; only the limit comes from the template.", vpaKind, name))
	}
	return v.withHPAWarnings(r)
}

// rolloutWarning returns a warning about the pods that a template change restarts. It returns none if no pod restarts, or if an existing
// warning already covers the restart of a StatefulSet's only pod.
func rolloutWarning(w *facts.Workload, existing report.Cautions) report.Cautions {
	paused := w.Deployment != nil && w.Deployment.Spec.Paused
	unread := w.Meta == nil && slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet"}, w.Kind)
	switch {
	case !w.ReplacesAllPods() && !paused && !unread:
		return nil
	case w.StatefulSet != nil && ptr.Deref(w.StatefulSet.Spec.Replicas, 1) < 2:
		if existing.Has(report.CautionRestart, report.CautionDataLoss) {
			return nil
		}
		return report.Warn(report.CautionRollout, fmt.Sprintf("This restarts the only pod of %s, which is down meanwhile.", w.Title()))
	case w.RolloutCausesDowntime() && w.StatefulSet != nil && w.StatefulSet.Spec.UpdateStrategy.RollingUpdate != nil:
		return report.Warn(report.CautionRollout, fmt.Sprintf("This can restart all pods of %s at once (maxUnavailable).", w.Title()))
	case w.RolloutCausesDowntime():
		return report.Warn(report.CautionRollout, fmt.Sprintf("This restarts all pods of %s at once (strategy Recreate).", w.Title()))
	}
	return report.Cautions{{Kind: report.CautionRollout, Text: fmt.Sprintf("This restarts the pods of the %s.", w.Kind), Routine: "This restarts the pods."}}
}

// serverSideApplyWarning returns a warning that names the field managers whose next server-side apply can conflict with the fix's
// command or revert it. It returns "" if there are none.
func (v verdict) serverSideApplyWarning() string {
	owner := facts.WorkloadOf(v.intent.pod)
	want := v.plan.applies
	if owner.Meta == nil || !v.plan.steps.Runnable() || (want.Empty() && len(v.intent.program.Arguments) == 0) {
		return ""
	}
	var resourceFields []string
	if !v.intent.hasSizedSettings() && !want.OfProbes() {
		for side, list := range map[string]corev1.ResourceList{"requests.": want.Own.Requests, "limits.": want.Own.Limits} {
			for name := range list {
				resourceFields = append(resourceFields, side+string(name))
			}
		}
	}
	managers := writers.Appliers(owner.Meta.ManagedFields, want.Container, resourceFields)
	if len(managers) == 0 {
		return ""
	}
	return fmt.Sprintf("Field manager %s applies %s server-side. Make this change in its manifest too, or its next apply can fail with a conflict or revert the change.",
		check.Truncate(check.Join(managers), maxQuoted), owner.Title())
}

// resizeWarning returns a warning if the container's resizePolicy restarts it for this resize, and "" otherwise.
func (v verdict) resizeWarning() string {
	old := facts.ContainerIn(&v.intent.pod.Object.Spec, v.intent.want.Container)
	resized := facts.ContainerIn(&v.result.Spec, v.intent.want.Container)
	if old == nil {
		return ""
	}
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		was := old.Resources
		now := resized.Resources
		if same := was.Requests[name].Equal(now.Requests[name]) && was.Limits[name].Equal(now.Limits[name]); !same && restartsOnResize(old, name) {
			return fmt.Sprintf("This restarts container %s: its resizePolicy for %s is RestartContainer.", old.Name, name)
		}
	}
	return ""
}
