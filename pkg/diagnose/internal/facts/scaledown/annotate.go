package scaledown

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// PodAnnotation is an annotation to set on a pod. An empty value removes it.
type PodAnnotation struct {
	Pod        *corev1.Pod
	Key, Value string
}

// Annotate completes a remedy that changes annotations of running pods, and of the templates from which the old
// value would come back. The pods come first, because the rollout of a changed template deletes them.
func (c *Cluster) Annotate(all []PodAnnotation, r report.Remedy) report.Remedy {
	type command struct{ namespace, key, value string }
	var commands []command
	pods := map[command][]string{}
	var templates change.Steps
	var restarted, unreached []string
	var reverts report.Cautions
	for _, a := range all {
		same := command{a.Pod.Namespace, a.Key, a.Value}
		if pods[same] == nil {
			commands = append(commands, same)
		}
		pods[same] = append(pods[same], a.Pod.Name)

		w, _ := c.workloadOf(a.Pod)
		switch {
		case !ControllerOf(a.Pod).Exists(), w.Template != nil && w.Template.Annotations[a.Key] == a.Value:
			continue
		case rollsOut(w):
			var value any
			if a.Value != "" {
				value = a.Value
			}
			patch := change.MergePatch(w.Object, change.Field(value, "spec", "template", "metadata", "annotations", a.Key))
			if !slices.ContainsFunc(templates, func(s change.Step) bool { return patch.Equal(change.Steps{s}) }) {
				templates = templates.Then(patch)
			}
			restarted = append(restarted, w.String())
		default:
			unreached = append(unreached, check.Cut(ControllerOf(a.Pod).String(), 120))
		}
		if len(reverts) < MostNamed {
			reverts = reverts.And(reverted(w, a.Pod))
		}
	}
	for _, same := range commands {
		r.Steps = r.Steps.Then(change.AnnotatePods(same.namespace, pods[same], same.key, same.value))
	}
	r.Steps = r.Steps.Then(templates)
	if len(restarted) > 0 {
		r.Warn(report.CautionRestart, "Changing the template restarts the pods of "+Some(distinct(restarted))+".")
	}
	if len(unreached) > 0 {
		r.Warn(report.CautionPrecondition, "New pods of "+Some(distinct(unreached))+" do not get this change unless you also edit its pod template.")
	}
	r.Cautions = r.Cautions.And(reverts)
	return r
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
