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
)

// TemplatePatch builds the patch of a workload's pod template. Only [EditTemplate] applies one.
type TemplatePatch struct {
	build func(change.Object) change.Steps
}

// PodSpecPatch is a strategic merge patch of the template's pod spec.
func PodSpecPatch(spec any) TemplatePatch {
	return TemplatePatch{func(o change.Object) change.Steps {
		return change.StrategicPatch(o, change.InTemplate(o, change.Field(spec, "spec")))
	}}
}

// RemoveNodeName lets the scheduler place the pods.
func RemoveNodeName() TemplatePatch {
	return TemplatePatch{func(o change.Object) change.Steps {
		return change.JSONPatch(o, change.Op{Op: "remove", Path: "/spec/template/spec/nodeName"})
	}}
}

// AppendArgument appends to the command or args of a container. undo is the argument that overrides it again.
func AppendArgument(container int, field, argument, undo string) TemplatePatch {
	return TemplatePatch{func(o change.Object) change.Steps {
		add := func(value string) change.Steps {
			return change.JSONPatch(o, change.Op{Op: "add", Path: fmt.Sprintf("/spec/template/spec/containers/%d/%s/-", container, field), Value: value})
		}
		return add(argument).UndoneBy(add(undo))
	}}
}

// RolloutHeld is the reason for not checking a template edit that the update strategy keeps from the running pods.
const RolloutHeld report.Reason = "RolloutHeld"

// EditTemplate adds a patch of a workload's template to a remedy, followed by the steps that bring it to all pods. pod is one of them.
// It resumes a paused Deployment that is not known to hold back other changes. It deletes no pod and lowers no partition, because no
// pod is failing.
func EditTemplate(pod *facts.Pod, w *facts.Workload, patch TemplatePatch, r check.Remedy) check.Remedy {
	r.Steps = r.Steps.Then(patch.build(w.Object))
	if ReachesPods(w, nil) {
		return r
	}
	held := "its updateStrategy does not replace them all"
	if w.Deployment != nil {
		pending := pendingInRollout(pod)
		if len(pending.Fields) == 0 && !pending.Unseen {
			next := followUpOf(pod, w)
			r.Summary, r.Steps, r.Cautions = check.Sentences(r.Summary, next.why), r.Steps.Then(next.steps), r.Cautions.And(next.cautions)
			return r
		}
		held = "it is paused, and resuming it also rolls out " + describePending(pending.Fields, pending.Unseen, true)
	}
	r.Steps = r.Steps.Then(change.ByHand("Then roll the change out to the pods of " + w.Title() + ": " + held + "."))
	r.Check = &report.Check{Outcome: report.NotChecked, Reason: RolloutHeld, Detail: "The patch alone does not reach the running pods."}
	return r
}

// AnnotateTemplate sets an annotation of future pods, or removes it if the value is empty. The caller annotates the running pods
// itself, so no rollout has to follow.
func AnnotateTemplate(w *facts.Workload, key, value string) change.Steps {
	var field any
	if value != "" {
		field = value
	}
	return change.MergePatch(w.Object, change.InTemplate(w.Object, change.Field(field, "metadata", "annotations", key)))
}

// ReachesPods reports whether a template edit among the edits replaces all pods of a workload. One that was not read has the default
// update strategy.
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
