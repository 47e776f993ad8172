package fix

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/drain"
	"github.com/noderes/kubectl-noderes/pkg/input/allowlist"
	"github.com/noderes/kubectl-noderes/pkg/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Undoer computes the undo of fixes that are applied one after the other, starting from a snapshot.
type Undoer struct {
	store  snapshotStore
	ledger *change.Ledger
}

// NewUndoer returns an Undoer. A nil snapshot counts as empty.
func NewUndoer(s *snapshot.Snapshot) Undoer {
	return Undoer{snapshotStore{s}, change.NewLedger(snapshotStore{s})}
}

// Undo returns how to revert a fix's steps and manual settings, or nil if they change nothing.
// It also returns cautions, with a warning added for any change that cannot be reverted.
func (u Undoer) Undo(steps change.Steps, cautions report.Cautions, settings ...report.Setting) (*report.Undo, report.Cautions) {
	undo := u.ledger.Undo(steps)
	out := &report.Undo{Irreversible: strings.Join(slices.Concat(undo.Lost, undo.Unknown), " "), Manual: manualUndo(steps, settings)}
	if len(undo.Steps) == 0 && out.Irreversible == "" {
		editsByHand := func(step change.Step) bool { return step.Instruction != "" && len(step.Edits) > 0 }
		if out.Manual == "" && slices.ContainsFunc(steps, editsByHand) {
			out.Manual = "Take back your change where you made it."
		}
		if out.Manual == "" {
			return nil, cautions
		}
		return out, cautions
	}
	if !cautions.Has(report.CautionDataLoss, report.CautionRestart, report.CautionAvailability, report.CautionRollout) {
		// Warnings of those kinds would already say what is lost.
		cautions = cautions.Warn(report.CautionNoUndo, strings.Join(undo.Lost, " "))
	}
	cautions = cautions.Warn(report.CautionNoUndo, strings.Join(undo.Unknown, " "))
	undoSteps := u.store.withoutReplacedPods(steps, undo.Steps)
	undoSteps, order := u.store.orderUndo(steps, undoSteps)
	out.Command = undoSteps.String()
	if !restoresOnlyStrategyByEdit(steps, undoSteps) {
		out.Edits = undoSteps.Edits()
	}
	out.Condition = check.Sentences(append(undo.Conditions, order)...)
	return out, cautions
}

// restoresOnlyStrategyByEdit reports whether the edits of an undo would be half of it: the template returns by a rollback that has none.
func restoresOnlyStrategyByEdit(steps, undoSteps change.Steps) bool {
	enables := func(step change.Step) bool { return step.Enables }
	isBareRollback := func(step change.Step) bool {
		return len(step.Edits) == 0 && len(step.Pipeline) > 0 && slices.Contains(step.Pipeline[0], "undo")
	}
	return slices.ContainsFunc(steps, enables) && slices.ContainsFunc(undoSteps, isBareRollback)
}

// manualUndo returns instructions for restoring the settings that the fix asks the user to change manually, or "" if there are none.
func manualUndo(steps change.Steps, settings []report.Setting) (text string) {
	restore := func(name, oldValue string) {
		instruction := "Set " + name + " back to " + oldValue + "."
		if oldValue == "" {
			instruction = "Restore the earlier value of " + name + ", or remove the setting if there was none. That value was not read, so note it first."
		}
		text = check.Sentences(text, instruction)
	}
	for _, step := range steps {
		if step.Sets != nil && step.IsManual() {
			restore(step.Sets.Field, step.Sets.Old)
		}
	}
	for _, s := range report.ManualSettings(settings) {
		restore(s.Name, s.Was)
	}
	return text
}

// snapshotStore is the [change.Store] of a snapshot.
type snapshotStore struct{ s *snapshot.Snapshot }

// withoutReplacedPods removes from undo the patches of pods that the fix's rollout deletes. Restoring the template is enough for those.
func (st snapshotStore) withoutReplacedPods(fix, undo change.Steps) change.Steps {
	rolledOut := map[change.Object]bool{}
	for _, o := range restoredWorkloads(fix, undo) {
		rolledOut[o] = true
	}
	return slices.DeleteFunc(undo, func(step change.Step) bool {
		patchesPod := len(step.Edits) == 1 && step.Edits[0].Kind == "Pod" && step.Edits[0].Type == change.TypeMerge
		if len(rolledOut) == 0 || !patchesPod {
			return false
		}
		pod := facts.FindNamed(st.s.Pods, step.Edits[0].Namespace, step.Edits[0].Name)
		if pod == nil {
			return false
		}
		ref, _ := workload.Of(&pod.ObjectMeta)
		return rolledOut[facts.ObjectRefOf(ref)]
	})
}

// restoredWorkloads returns the workloads that a fix rolls out, and that its undo edits or rolls back. It does neither if the fix left the
// template unchanged.
func restoredWorkloads(fix, undo change.Steps) (restored []change.Object) {
	isRestored := map[change.Object]bool{}
	for _, step := range undo {
		if len(step.Edits) > 0 {
			isRestored[step.Edits[0].Object] = true
		}
	}
	unedited := slices.DeleteFunc(slices.Clone(undo), func(step change.Step) bool { return len(step.Edits) > 0 })
	isListed := map[change.Object]bool{}
	for _, e := range fix.Edits() {
		rollsBack := func(step change.Step) bool { return change.Rollout("undo", e.Object).Equal(change.Steps{step}) }
		if !isListed[e.Object] && e.RollsOut() && (isRestored[e.Object] || slices.ContainsFunc(unedited, rollsBack)) {
			isListed[e.Object] = true
			restored = append(restored, e.Object)
		}
	}
	return restored
}

func (st snapshotStore) ObjectJSON(o change.Object) ([]byte, error) {
	switch {
	case st.s == nil:
		return nil, snapshot.ErrNoTarget
	case o.Kind == change.KubeletKind:
		return st.kubeletConfig(o.Name)
	}
	return st.s.ObjectJSON(o)
}

// kubeletConfig returns a node's kubelet configuration as JSON, without the "kubeletconfig" wrapper that /configz adds.
func (st snapshotStore) kubeletConfig(node string) ([]byte, error) {
	files := st.s.Node(node)
	data, _, err := (&facts.Node{Files: files, FS: files.Files()}).KubeletConfig() // NewNode would read all of its files
	var configz struct{ KubeletConfig json.RawMessage }
	if err = errors.Join(err, json.Unmarshal(data, &configz)); configz.KubeletConfig != nil {
		data = configz.KubeletConfig
	}
	return data, err
}

// Exact reports whether the stored value at path is complete and unredacted, so that an undo can restore it. It decides by which fields
// the collector keeps, also for objects that were loaded from files.
func (st snapshotStore) Exact(o change.Object, path []string, value any) bool {
	field := path[len(path)-1]
	parent := ""
	if len(path) > 1 {
		parent = path[len(path)-2]
	}
	text, isText := value.(string)
	template := slices.Index(path, "template")
	inPodSpec := template >= 0 && slices.Contains(path[template:], "spec")
	switch {
	case inPodSpec && !st.hasPodSpec(o):
		return false
	case parent == "spec" && field == "replicas":
		return value != nil // the API server always sets it
	case parent == "annotations" && value == nil: // An annotation is known to be absent only if the collector would have kept it.
		return allowlist.KeepsAnnotation(field)
	case parent == "env" && field == "value": // The collector may drop or reorder options if there are several.
		singleOption := isText && text != "" && !strings.ContainsAny(text, " ,")
		return singleOption && !strings.Contains(text, program.Omitted) && isUnredacted(value)
	case field == "command", field == "args", parent == "httpGet": // The collector does not store these in full.
		return false
	case value == nil: // An absent field was not set, but an absent template was not read.
		return field != "template"
	}
	return isUnredacted(map[string]any{field: value})
}

// isUnredacted reports whether a decoded JSON value has no masked string and no field that the collector stores only in part.
func isUnredacted(value any) bool {
	switch v := value.(type) {
	case string:
		return !strings.Contains(v, mask.Masked)
	case []any:
		return !slices.ContainsFunc(v, func(item any) bool { return !isUnredacted(item) })
	case map[string]any:
		for field, child := range v {
			if allowlist.Reduces(field) || !isUnredacted(child) {
				return false
			}
		}
	}
	return true
}

// hasPodSpec reports whether the pod spec in the template of workload o was read. It is true if o is not a workload.
// Workloads from a cluster-wide list have only their template's metadata.
func (st snapshotStore) hasPodSpec(o change.Object) bool {
	_, isWorkload := workload.Selectable(o.Kind)
	return !isWorkload || storedWorkload(st.s, o) != nil
}

// Refuses returns why the API server (ValidatePodResize) would reject inverse, the undo of an in-place resize.
// It returns "" if inverse would be accepted or edit is not a resize.
func (st snapshotStore) Refuses(edit, inverse change.Edit) string {
	if edit.Subresource != "resize" {
		return ""
	}
	if inverse.RemovesField() {
		return "A resize cannot remove a request or limit again: only a new pod can."
	}
	var resized corev1.Pod
	pod := facts.FindNamed(st.s.Pods, edit.Namespace, edit.Name)
	if minor := drain.MinorOf(st.s.Manifest().Server); pod == nil || minor != minorWithoutMemoryDecrease || json.Unmarshal(edit.Patch, &resized) != nil {
		return ""
	}
	for _, container := range slices.Concat(resized.Spec.InitContainers, resized.Spec.Containers) {
		original := facts.ContainerIn(&pod.Spec, container.Name)
		raisesLimit := original != nil && container.Resources.Limits.Memory().Cmp(*original.Resources.Limits.Memory()) > 0
		if raisesLimit && !restartsOnResize(original, corev1.ResourceMemory) {
			return "Kubernetes 1.33 cannot lower the memory limit again: only a new pod can."
		}
	}
	return ""
}
