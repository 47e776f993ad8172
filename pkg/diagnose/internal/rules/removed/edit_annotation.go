package removed

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// protection is an annotation of a pod that keeps an autoscaler from evicting it.
type protection struct{ key, value, short string }

var protections = map[trace.Edit]protection{
	trace.DoNotDisrupt:   {karpenter.DoNotDisruptAnnotation, "true", "do-not-disrupt"},
	trace.NotSafeToEvict: {autoscaler.SafeToEvict, "false", "safe-to-evict"},
}

// annotate completes r as the fix that adds the annotation to the workload's pod template. On entry, r.Summary describes the annotation's
// downside, which becomes a warning.
func (guard protection) annotate(builder fixBuilder, r check.Remedy) (check.Remedy, bool) {
	r.Warn(report.CautionSideEffect, r.Summary)
	r.Summary = fmt.Sprintf("To %s, annotate %s with %s: %q.", annotationEffect(builder, "the eviction"), templateLocationText(builder), guard.key, guard.value)
	switch {
	case builder.owner == nil:
		return r, true
	case builder.owner.Template.Annotations[guard.key] == guard.value:
		return check.NoChange(fmt.Sprintf("Its pod template now has %s: %q.", guard.key, guard.value)), true
	case builder.owner.Job != nil, drains.HarmOfRemoving(builder.log.ActivePods(builder.Controller)...) == report.HarmDeletesData:
		return guard.annotateRunningPods(builder, r), true
	case builder.owner.Kind == trace.ScaledJob:
		return fix.AnnotateScaledJob(builder.nextPod, builder.owner, guard.key, guard.value, r), true
	}
	return fix.EditHealthyTemplate(builder.nextPod, builder.owner, fix.AnnotationPatch(guard.key, guard.value), r), true
}

// annotationEffect says what the annotation does to an eviction. Karpenter drains a drifted or expired node in spite of it if the node has
// a terminationGracePeriod, and deletes the pod at that deadline (Karpenter 1.15, pkg/controllers/disruption/types.go).
func annotationEffect(builder fixBuilder, eviction string) string {
	switch {
	case builder.Cause != trace.Drifted && builder.Cause != trace.Expired:
		return "prevent " + eviction
	case builder.pool == nil:
		return "prevent or delay " + eviction
	case builder.pool.Spec.Template.Spec.TerminationGracePeriod == nil:
		return "prevent " + eviction
	}
	return "delay " + eviction + " by up to " + check.FormatDuration(builder.pool.Spec.Template.Spec.TerminationGracePeriod.Duration)
}

// templateLocationText names the place from which the next pod gets its annotations. That is the custom resource that generates the
// workload, if there is one. For a Job, it is the CronJob that created it, or else its manifest.
func templateLocationText(builder fixBuilder) string {
	name := facts.KindAndName(builder.Workload.Kind, builder.Workload.Name)
	switch {
	case builder.Work == trace.Standalone:
		return "the pod in its manifest"
	case builder.Workload.Name == "":
		return "the pod template"
	case builder.owner != nil && facts.CustomResourceOwner(builder.owner.Meta) != nil:
		creator := facts.CustomResourceOwner(builder.owner.Meta)
		return "the pod template in " + facts.KindAndName(creator.Kind, creator.Name)
	case builder.Workload.Kind != workload.Job.Kind:
		return "the pod template of " + name
	}
	if cronJob, scheduled := workload.CronJobOf(builder.Workload.Name); scheduled && builder.owner == nil {
		return "the pod template of " + facts.KindAndName(workload.CronJob.Kind, cronJob)
	}
	return "spec.template in the Job's manifest"
}

// annotateRunningPods completes r as the fix that annotates the running pods. A Job's template cannot be changed, and a rollout would
// delete local data.
func (guard protection) annotateRunningPods(builder fixBuilder, r check.Remedy) check.Remedy {
	const maxPods = 5
	var names []string
	for _, pod := range builder.log.ActivePods(builder.Controller) {
		if pod.Annotations[guard.key] != guard.value {
			names = append(names, pod.Name)
		}
	}
	if len(builder.log.ActivePods(builder.Controller)) == 0 {
		r.Summary += " Then create the Job again."
	}
	if len(names) == 0 || len(names) > maxPods {
		return r // advice without a command
	}
	r.Summary = fmt.Sprintf("To %s, annotate the running %s with %s: %q", annotationEffect(builder, "another eviction"), check.Noun(len(names), "pod"), guard.key, guard.value)
	if builder.owner.Job != nil {
		r.Summary += ", and for later runs " + templateLocationText(builder) + "."
	} else {
		r.Summary += ". A recreated pod lacks it, but a change of the template would delete the local data now."
	}
	r.Steps = change.AnnotatePods(builder.Subject.Namespace, names, guard.key, guard.value)
	return r
}
