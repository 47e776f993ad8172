package fix

import (
	"fmt"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Rollback is the fix that returns a workload to its previous revision. c is a pod of the latest one, or nil. Where there is no
// command, the summary says why.
func Rollback(o *facts.Workload, s *snapshot.Snapshot, c *facts.Pod) report.Remedy {
	previous := o.Previous(s)
	if previous == nil {
		return report.Remedy{Summary: fmt.Sprintf("No undo is known: no earlier revision of %s was found. Restore the old values from its manifest.", o.Title())}
	}
	restored, image := differences(previous.Spec, &o.Template.Spec)
	r := report.Remedy{Summary: fmt.Sprintf("Roll back to revision %d", previous.Number)}
	if len(restored) > 0 {
		r.Summary += ", which has " + check.Join(restored[:min(len(restored), 2)])
	}
	r.Summary += "."
	pod := &corev1.Pod{ObjectMeta: o.Template.ObjectMeta}
	if where := facts.ManagerOf(o.Meta, pod).Source(o.Title()); where != "" {
		r.Summary += " Revert the change in " + where + "."
		return r
	}
	if o.Deployment != nil && o.Deployment.Spec.Paused {
		r.Summary += " kubectl rollout undo refuses a paused Deployment, so restore those values in its template."
		return r
	}
	r.Steps = change.Rollout("undo", o.Object).Flags("--to-revision=" + strconv.FormatInt(previous.Number, 10))
	r.Warn(report.CautionRollout, "It replaces the pods, and reverts every change of the template since that revision.")
	if image != "" {
		r.Warn(report.CautionOverwrite, "It also returns to image "+check.Cut(image, 120)+".")
	}
	if c != nil {
		next := followUpOf(c, o)
		r.Summary, r.Steps, r.Cautions = check.Sentences(r.Summary, next.why), r.Steps.Then(next.steps), r.Cautions.And(next.cautions)
	}
	return r
}

// differences are the limits and requests of an old template that a new one has changed, and its first image that differs.
func differences(old, now *corev1.PodSpec) (amounts []string, image string) {
	for _, was := range slices.Concat(old.Containers, old.InitContainers) {
		k := facts.ContainerIn(now, was.Name)
		if k == nil {
			continue
		}
		if image == "" && k.Image != was.Image {
			image = was.Image
		}
		add := func(field string, old, now corev1.ResourceList) {
			for _, name := range []corev1.ResourceName{corev1.ResourceMemory, corev1.ResourceCPU} {
				if q, set := old[name]; set && !q.Equal(now[name]) {
					amounts = append(amounts, fmt.Sprintf("%s.%s: %s", field, name, &q))
				} else if _, added := now[name]; added && !set {
					amounts = append(amounts, fmt.Sprintf("no %s.%s", field, name))
				}
			}
		}
		add("limits", was.Resources.Limits, k.Resources.Limits)
		add("requests", was.Resources.Requests, k.Resources.Requests)
	}
	return amounts, image
}
