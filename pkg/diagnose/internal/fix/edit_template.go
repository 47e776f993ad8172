package fix

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// TemplatePatch builds the patch of a workload's pod template. Only this package applies one.
type TemplatePatch struct {
	build func(change.Object) change.Steps
}

// PodSpecPatch returns a strategic merge patch of a template's pod spec.
func PodSpecPatch(spec any) TemplatePatch {
	return TemplatePatch{func(o change.Object) change.Steps {
		return change.StrategicPatch(o, change.InTemplate(o, change.Field(spec, "spec")))
	}}
}

// AnnotationPatch returns a patch that sets an annotation of a pod template, or removes it if value is empty.
func AnnotationPatch(key, value string) TemplatePatch {
	var field any
	if value != "" {
		field = value
	}
	return TemplatePatch{func(o change.Object) change.Steps {
		return change.MergePatch(o, change.InTemplate(o, change.Field(field, "metadata", "annotations", key)))
	}}
}

// RemoveNodeName returns a patch that removes nodeName from a template, so that the scheduler places the pods.
func RemoveNodeName() TemplatePatch {
	return TemplatePatch{func(o change.Object) change.Steps {
		return change.JSONPatch(o, change.Op{Op: "remove", Path: "/spec/template/spec/nodeName"})
	}}
}

// AppendArgument returns a patch that appends argument to field ("command" or "args") of the container with the given index.
// The patch is reverted by appending undo, which must override argument.
func AppendArgument(containerIndex int, field, argument, undo string) TemplatePatch {
	return TemplatePatch{func(o change.Object) change.Steps {
		add := func(value string) change.Steps {
			return change.JSONPatch(o, change.Op{Op: "add", Path: fmt.Sprintf("/spec/template/spec/containers/%d/%s/-", containerIndex, field), Value: value})
		}
		return add(argument).UndoneBy(add(undo))
	}}
}

// RolloutHeld is the reason for not checking a template edit that the update strategy keeps from the running pods.
const RolloutHeld report.Reason = "RolloutHeld"

// EditTemplate adds to the fix r a patch of the workload's pod template, and the steps that roll it out. pod is any pod of w.
// It resumes a paused Deployment unless that is known to roll out other changes. It never deletes a pod or lowers a partition,
// because no pod is failing.
func EditTemplate(pod *facts.Pod, w *facts.Workload, patch TemplatePatch, r check.Remedy) check.Remedy {
	r.Steps = r.Steps.Then(patch.build(w.Object))
	if ReachesPods(w, nil) {
		return r
	}
	whyNotRolledOut := "its updateStrategy does not replace them all"
	if w.Deployment != nil {
		pending := pendingInRollout(pod)
		if len(pending.Fields) == 0 && !pending.Unseen {
			next := followUpOf(pod, w)
			r.Summary = check.Sentences(r.Summary, next.explanation)
			r.Steps = r.Steps.Then(next.steps)
			r.Cautions = r.Cautions.And(next.cautions)
			return r
		}
		whyNotRolledOut = "it is paused, and resuming it also rolls out " + pending.Describe(true)
	}
	r.Steps = r.Steps.Then(change.ByHand("Then roll the change out to the pods of " + w.Title() + ": " + whyNotRolledOut + "."))
	r.Check = &report.Check{Outcome: report.NotChecked, Reason: RolloutHeld, Detail: "The patch alone does not reach the running pods."}
	return r
}

// EditHealthyTemplate is like [EditTemplate], for a preventive change to a healthy workload. If the rollout would cause downtime, the
// steps become manual. If the workload is a DaemonSet or does not roll out changes by itself, r is returned unchanged.
func EditHealthyTemplate(pod *facts.Pod, w *facts.Workload, patch TemplatePatch, r check.Remedy) check.Remedy {
	switch {
	case w.Kind == workload.CronJob.Kind:
		r.Steps = patch.build(w.Object)
		r.Effect = "the next Job gets the change"
	case !w.ReplacesAllPods() || w.DaemonSet != nil: // DaemonSet pods are removed with their nodes anyway.
		return r
	case w.RolloutCausesDowntime():
		r.Steps = EditTemplate(pod, w, patch, r).Steps.Manual()
		r.Warn(report.CautionAvailability, w.Title()+" has no ready pod during a rollout, so make this change with its next planned one.")
	default:
		r = EditTemplate(pod, w, patch, r)
		r.Cautions = r.Cautions.And(rolloutWarning(w, nil))
	}
	return RedirectToManager(facts.ManagerOf(w.Meta, pod.Object), w.Object, r)
}

// RedirectToManager marks the edits of the fix r as changes to make in the source of object o, if Helm, a GitOps tool or an operator
// manages o and would revert a kubectl command.
func RedirectToManager(m facts.Manager, o change.Object, r check.Remedy) check.Remedy {
	if m.Known() {
		r.Steps = r.Steps.InSource().In(m.EditedIn(o.String()))
		r.Cautions = r.Cautions.And(m.Redirect(o.String()))
	}
	return r
}

// AnnotateTemplate returns the steps that set an annotation of a workload's pod template, or remove it if value is empty.
// It adds no rollout steps, because the caller annotates the running pods itself.
func AnnotateTemplate(w *facts.Workload, key, value string) change.Steps {
	return AnnotationPatch(key, value).build(w.Object)
}

// ReachesPods reports whether a template change rolls out to all pods of a workload, by itself or because one of the edits resumes the
// rollout. A workload that was not read is assumed to have the default update strategy.
func ReachesPods(w *facts.Workload, edits []change.Edit) bool {
	if w == nil || w.Meta == nil || w.ReplacesAllPods() {
		return true
	}
	resume := change.Resume(w.Object).Edits()[0]
	return slices.ContainsFunc(edits, func(e change.Edit) bool { return e.Object == resume.Object && slices.Equal(e.Patch, resume.Patch) })
}

// AppendedArgument returns the argument of an edit that [AppendArgument] built, or "".
func AppendedArgument(e change.Edit) string {
	var ops []struct{ Op, Path, Value string }
	if e.Type != change.TypeJSON || json.Unmarshal(e.Patch, &ops) != nil || len(ops) != 1 {
		return ""
	}
	if op := ops[0]; op.Op == "add" && strings.HasPrefix(op.Path, "/spec/template/spec/containers/") && strings.HasSuffix(op.Path, "/-") {
		return op.Value
	}
	return ""
}
