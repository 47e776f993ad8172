package scaledown

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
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
	var sourceSteps change.Steps
	var restarted, paused, uneditedControllers []string
	injected := false
	for _, a := range annotations {
		w, _ := c.workloadOf(a.Pod)
		needsTemplateEdit := ControllerOf(a.Pod).Exists() && (w.Template == nil || w.Template.Annotations[a.Key] != a.Value)
		switch {
		case facts.CustomResourceOwner(&a.Pod.ObjectMeta) != nil: // the operator creates the pod directly, so change its resource
			sourceSteps = sourceSteps.Then(change.AnnotatePods(a.Pod.Namespace, []string{a.Pod.Name}, a.Key, a.Value).InSource())
			r.Cautions = r.Cautions.And(facts.ManagerOf(&a.Pod.ObjectMeta, nil).Redirect("its pods"))
			continue
		case a.Value == "" && AnnotationIsInjected(c, a.Pod, a.Key):
			injected = true
		case needsTemplateEdit && supportsRollout(w):
			if patch := fix.AnnotateTemplate(w, a.Key, a.Value); !slices.ContainsFunc(sourceSteps, func(s change.Step) bool { return patch.Equal(change.Steps{s}) }) {
				sourceSteps = sourceSteps.Then(patch)
				if fix.ReachesPods(w, nil) {
					restarted = append(restarted, w.String())
				} else {
					paused = append(paused, w.String())
				}
			}
			if c.managerOf(w.Object).Known() && fix.ReachesPods(w, nil) {
				continue // the rollout from the changed source replaces the pod
			}
		case needsTemplateEdit:
			uneditedControllers = append(uneditedControllers, check.Truncate(ControllerOf(a.Pod).String(), 120))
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
	r.Steps = r.Steps.Then(sourceSteps)
	if len(restarted) > 0 {
		r.Cautions = r.Cautions.And(restartWarning(JoinFirstFew(sortedUnique(restarted))))
	}
	if len(paused) > 0 {
		r.Warn(report.CautionPrecondition, "The rollout of "+JoinFirstFew(sortedUnique(paused))+" is paused or manual, so a replacement pod may not get this change.")
	}
	if injected {
		r.Warn(report.CautionPrecondition, "A webhook most likely adds this annotation, because the pods of several workloads have it and their templates do not. New pods get it again until you change that webhook.")
	}
	if len(uneditedControllers) > 0 {
		r.Warn(report.CautionPrecondition, "New pods of "+JoinFirstFew(sortedUnique(uneditedControllers))+" do not get this change unless you also edit its pod template.")
	}
	return r
}

func sortedUnique(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
