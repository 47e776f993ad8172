package scaledown

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// PodAnnotation is an annotation to set on a pod. An empty value removes it.
type PodAnnotation struct {
	Pod        *corev1.Pod
	Key, Value string
}

// Annotations returns a [PodAnnotation] with the same key and value for each pod.
func Annotations(pods []*corev1.Pod, key, value string) []PodAnnotation {
	out := make([]PodAnnotation, len(pods))
	for i, pod := range pods {
		out[i] = PodAnnotation{Pod: pod, Key: key, Value: value}
	}
	return out
}

// AnnotatePods adds steps to r that change annotations on running pods, and in the pod templates that would restore the old values. The
// pods are annotated first, because the rollout of a changed template deletes them.
func (c *Cluster) AnnotatePods(annotations []PodAnnotation, r check.Remedy) check.Remedy {
	type command struct{ namespace, key, value string }
	var commands []command
	pods := map[command][]string{}
	var edits annotationSourceEdits
	for _, a := range annotations {
		if annotateRunningPod := edits.add(c, a, &r); !annotateRunningPod {
			continue
		}
		cmd := command{a.Pod.Namespace, a.Key, a.Value}
		if pods[cmd] == nil {
			commands = append(commands, cmd)
		}
		pods[cmd] = append(pods[cmd], a.Pod.Name)
	}
	for _, cmd := range commands {
		r.Steps = r.Steps.Then(change.AnnotatePods(cmd.namespace, pods[cmd], cmd.key, cmd.value))
	}
	r.Steps = r.Steps.Then(edits.steps)
	edits.addWarnings(&r)
	return r
}

// annotationSourceEdits collects the edits that keep changed annotations on future pods, and what the user must be warned about.
type annotationSourceEdits struct {
	// steps edit pod templates and the resources of operators.
	steps change.Steps
	// restarted and paused name the workloads whose template is edited, by whether their rollout then replaces the pods.
	restarted, paused []string
	// uneditedControllers name the controllers whose template would need an edit that no step makes.
	uneditedControllers []string
	// injected is set if a webhook probably adds an annotation that is removed.
	injected bool
}

// add records what must change so that the replacements of a pod have the annotation too. It reports whether the running pod must be
// annotated as well. For the pod of an operator, it adds a warning to r.
func (e *annotationSourceEdits) add(c *Cluster, a PodAnnotation, r *check.Remedy) (annotateRunningPod bool) {
	w, _ := c.workloadOf(a.Pod)
	needsTemplateEdit := ControllerOf(a.Pod).Exists() && (w.Template == nil || w.Template.Annotations[a.Key] != a.Value)
	switch {
	case facts.CustomResourceOwner(&a.Pod.ObjectMeta) != nil: // the operator creates the pod directly, so change its resource
		e.steps = e.steps.Then(change.AnnotatePods(a.Pod.Namespace, []string{a.Pod.Name}, a.Key, a.Value).InSource())
		r.Cautions = r.Cautions.And(facts.ManagerOf(&a.Pod.ObjectMeta, nil).Redirect("its pods"))
		return false
	case a.Value == "" && AnnotationIsInjected(c, a.Pod, a.Key):
		e.injected = true
	case needsTemplateEdit && supportsRollout(w):
		e.addTemplatePatch(w, a)
		replacedByRolloutFromSource := c.managerOf(w.Object).Known() && fix.ReachesPods(w, nil)
		return !replacedByRolloutFromSource
	case needsTemplateEdit:
		owner := workload.SubjectOf(&a.Pod.ObjectMeta)
		e.uneditedControllers = append(e.uneditedControllers, check.Truncate(owner.Kind+" "+owner.Name, 120))
	}
	return true
}

// addTemplatePatch records the patch that sets the annotation in the workload's pod template, unless it is recorded already.
func (e *annotationSourceEdits) addTemplatePatch(w *facts.Workload, a PodAnnotation) {
	patch := fix.AnnotateTemplate(w, a.Key, a.Value)
	if containsSingleStep(e.steps, patch) {
		return
	}
	e.steps = e.steps.Then(patch)
	if fix.ReachesPods(w, nil) {
		e.restarted = append(e.restarted, w.String())
	} else {
		e.paused = append(e.paused, w.String())
	}
}

// addWarnings warns in r about the workloads that restart, and about the new pods that may not get the changed annotations.
func (e *annotationSourceEdits) addWarnings(r *check.Remedy) {
	if len(e.restarted) > 0 {
		r.Cautions = r.Cautions.And(restartWarning(check.JoinFirstFew(sortedUnique(e.restarted))))
	}
	if len(e.paused) > 0 {
		r.Warn(report.CautionPrecondition, "The rollout of "+check.JoinFirstFew(sortedUnique(e.paused))+" is paused or manual, so a replacement pod may not get this change.")
	}
	if e.injected {
		r.Warn(report.CautionPrecondition, "A webhook most likely adds this annotation, because the pods of several workloads have it and their templates do not. New pods get it again until you change that webhook.")
	}
	if len(e.uneditedControllers) > 0 {
		r.Warn(report.CautionPrecondition, "New pods of "+check.JoinFirstFew(sortedUnique(e.uneditedControllers))+" do not get this change unless you also edit its pod template.")
	}
}

// containsSingleStep reports whether single consists of exactly one step, and steps already has that step.
func containsSingleStep(steps, single change.Steps) bool {
	return slices.ContainsFunc(steps, func(s change.Step) bool { return single.Equal(change.Steps{s}) })
}

func sortedUnique(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
