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

// AnnotatePods completes a remedy that changes annotations of running pods, and of the templates from which the old
// value would come back. The pods come first, because the rollout of a changed template deletes them.
func (c *Cluster) AnnotatePods(all []PodAnnotation, r check.Remedy) check.Remedy {
	type command struct{ namespace, key, value string }
	var commands []command
	pods := map[command][]string{}
	var sources change.Steps
	var restarted, held, unreached []string
	injected := false
	for _, a := range all {
		w, _ := c.workloadOf(a.Pod)
		switch {
		case facts.CustomResourceOwner(&a.Pod.ObjectMeta) != nil: // its operator writes the pod itself
			sources = sources.Then(change.AnnotatePods(a.Pod.Namespace, []string{a.Pod.Name}, a.Key, a.Value).InSource())
			r.Cautions = r.Cautions.And(facts.ManagerOf(&a.Pod.ObjectMeta, nil).Redirect("its pods"))
			continue
		case a.Value == "" && AnnotationIsInjected(c, a.Pod, a.Key):
			injected = true
		case !ControllerOf(a.Pod).Exists(), w.Template != nil && w.Template.Annotations[a.Key] == a.Value:
		case rollsOut(w):
			if patch := fix.AnnotateTemplate(w, a.Key, a.Value); !slices.ContainsFunc(sources, func(s change.Step) bool { return patch.Equal(change.Steps{s}) }) {
				if sources = sources.Then(patch); fix.ReachesPods(w, nil) {
					restarted = append(restarted, w.String())
				} else {
					held = append(held, w.String())
				}
			}
			if c.managerOf(w.Object).Known() && fix.ReachesPods(w, nil) {
				continue // the rollout from the changed source replaces the pod
			}
		default:
			unreached = append(unreached, check.Truncate(ControllerOf(a.Pod).String(), 120))
		}
		same := command{a.Pod.Namespace, a.Key, a.Value}
		if pods[same] == nil {
			commands = append(commands, same)
		}
		pods[same] = append(pods[same], a.Pod.Name)
	}
	for _, same := range commands {
		r.Steps = r.Steps.Then(change.AnnotatePods(same.namespace, pods[same], same.key, same.value))
	}
	r.Steps = r.Steps.Then(sources)
	if len(restarted) > 0 {
		r.Warn(report.CautionRestart, "Changing the template restarts the pods of "+JoinFirstFew(sortedUnique(restarted))+".")
	}
	if len(held) > 0 {
		r.Warn(report.CautionPrecondition, "The rollout of "+JoinFirstFew(sortedUnique(held))+" is paused or manual, so a replacement pod may not get this change.")
	}
	if injected {
		r.Warn(report.CautionPrecondition, "A webhook most likely adds this annotation, because the pods of several workloads have it and their templates do not. New pods get it again until you change that webhook.")
	}
	if len(unreached) > 0 {
		r.Warn(report.CautionPrecondition, "New pods of "+JoinFirstFew(sortedUnique(unreached))+" do not get this change unless you also edit its pod template.")
	}
	return r
}

func sortedUnique(names []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
