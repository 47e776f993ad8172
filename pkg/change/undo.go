package change

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Store has the objects as they are before a fix.
type Store interface {
	// ObjectJSON fails for an object that was not read.
	ObjectJSON(Object) ([]byte, error)
	// Exact reports whether the real object has this value in a field, or no value if it is nil. It is false for a value that may
	// have been masked or dropped. The path has the names of fields, and nothing for the items of a list.
	Exact(o Object, path []string, value any) bool
	// Refuses returns why the API server would reject the inverse of an edit, or "".
	Refuses(edit, inverse Edit) string
}

// Undo reverts a fix, as far as that is possible.
type Undo struct {
	// Steps restore the old values. They have commands where the fix has them.
	Steps Steps
	// Lost says what no command restores, and Unknown what cannot be restored from the data that was read. Both are sentences.
	Lost, Unknown []string
	// Conditions are sentences that say when the steps are right.
	Conditions []string
}

// Ledger computes the undo of fixes that are applied one after the other.
type Ledger struct {
	store Store
	// edited are the objects after the fixes so far, nil where that is not known.
	edited map[Object][]byte
}

// NewLedger starts from the stored objects.
func NewLedger(store Store) *Ledger { return &Ledger{store, map[Object][]byte{}} }

// Undo records a fix, and returns what restores the state before it, in reverse order of the fix's steps. A step's declared undo takes
// precedence over the one that follows from its edits. The result is empty for a fix that only reads or is transient.
func (l *Ledger) Undo(fix Steps) Undo {
	var u Undo
	var noOps Steps // these revert edits that set the values which an object already has
	for _, step := range fix {
		switch {
		case step.Effect == Reads, step.Transient:
			continue
		case len(step.Undo) > 0:
			u.addReversed(step.Undo)
			if step.Effect == Deletes {
				u.Lost = appendUnique(u.Lost, cmp.Or(step.Final, deletionIsFinal))
			}
		case step.Final != "":
			u.Lost = appendUnique(u.Lost, step.Final)
		case step.Effect == Deletes && !slices.ContainsFunc(step.Edits, func(e Edit) bool { return e.Type == TypeDelete }):
			u.Lost = appendUnique(u.Lost, deletionIsFinal) // no edit says what the command deletes
		case len(step.Edits) == 0:
			u.Unknown = appendUnique(u.Unknown, "No undo is known for this command.")
		default:
			for _, e := range step.Edits {
				noOps = append(noOps, l.undoEdit(&u, e, len(step.Pipeline) > 0)...)
			}
		}
	}
	slices.Reverse(u.Steps)
	if len(u.Steps)+len(u.Lost)+len(u.Unknown) == 0 {
		u.Steps = noOps // shown only if there is nothing else to say
	}
	return u
}

// addReversed adds steps that have to run before those so far. [Ledger.Undo] reverses them all once, because prepending would copy the
// steps of a large plan for each edit.
func (u *Undo) addReversed(steps Steps) {
	for _, step := range slices.Backward(steps) {
		u.Steps = append(u.Steps, step)
	}
}

const deletionIsFinal = "What this deletes cannot be restored."

// undoEdit adds the steps that revert an edit to u, or the reason why there are none. If the edit changes nothing, it returns those steps
// instead of adding them.
func (l *Ledger) undoEdit(u *Undo, e Edit, hasCommand bool) (noOps Steps) {
	var steps Steps
	changes := true
	switch e.Type {
	case TypeDelete:
		u.Lost = appendUnique(u.Lost, fmt.Sprintf("A deleted %s cannot be restored.", e.Kind))
	case TypeCreate:
		steps = Delete(e.Object)
		if e.CopyOf != "" && e.Kind == "Pod" {
			u.Conditions = appendUnique(u.Conditions, fmt.Sprintf("It deletes the copy, so run it only while pod %s exists.", e.CopyOf))
		}
	default:
		steps, changes = l.undoPatch(u, e, hasCommand)
	}
	if !hasCommand {
		steps = steps.Manual()
	}
	if !changes {
		return steps
	}
	u.addReversed(steps)
	return nil
}

// undoPatch returns the steps that revert a patch: its inverse, or a rollback if the old values are unknown. If there are no such steps, it
// adds the reason to u. changes is false only if the patch is known to change nothing.
func (l *Ledger) undoPatch(u *Undo, e Edit, hasCommand bool) (steps Steps, changes bool) {
	before := l.currentJSON(e.Object)
	inverse, changes, err := l.invert(e, before)
	if err != nil {
		return u.rollBack(e, before, hasCommand), true
	}
	if why := l.store.Refuses(e, inverse); why != "" {
		u.Lost = appendUnique(u.Lost, why)
		return nil, true
	}
	return commandOf(inverse), changes
}

// currentJSON returns the JSON of an object after the edits recorded so far, or nil if it is not known.
func (l *Ledger) currentJSON(o Object) []byte {
	if data, edited := l.edited[o]; edited {
		return data
	}
	data, err := l.store.ObjectJSON(o)
	if err != nil {
		return nil
	}
	return data
}

// invert applies the edit to before, stores the result in the ledger, and returns the inverse edit and whether the edit changes anything.
func (l *Ledger) invert(e Edit, before []byte) (inverse Edit, changes bool, err error) {
	if before == nil {
		return inverse, false, errNotRead
	}
	after, err := e.Apply(before, goTypeOf(e.Object))
	l.edited[e.Object] = after
	if err != nil {
		return inverse, false, err
	}
	return e.inverse(before, after, func(path []string, old any) bool { return l.store.Exact(e.Object, path, old) })
}

// rollBack returns a "kubectl rollout undo" step for an edit whose old values were not read. That works only for one pod template change of
// a workload with revisions. Otherwise it notes in u that the undo is unknown, and returns nil.
func (u *Undo) rollBack(e Edit, before []byte, hasCommand bool) Steps {
	var stored struct{ Spec struct{ Paused bool } }
	_ = json.Unmarshal(before, &stored) // without the object, kubectl itself rejects a paused Deployment
	steps := Rollout("undo", e.Object)
	// One rollback cannot undo two revisions.
	alreadyRolledBack := slices.ContainsFunc(u.Steps, func(s Step) bool { return steps.Equal(Steps{s}) })
	makesRevision := hasCommand && e.RollsOut() && !stored.Spec.Paused
	if makesRevision && !alreadyRolledBack {
		u.Conditions = appendUnique(u.Conditions, "It returns to the previous revision, so run it only if the fix made the latest one.")
		return steps
	}
	u.Unknown = appendUnique(u.Unknown, "To be able to undo this, save the current values first.")
	return nil
}

// RollsOut reports whether the edit changes nothing but the pod template of a workload that keeps revisions.
func (e Edit) RollsOut() bool {
	if !slices.Contains([]string{"Deployment", "StatefulSet", "DaemonSet"}, e.Kind) {
		return false
	}
	if e.Type == TypeJSON {
		var ops []Op
		return json.Unmarshal(e.Patch, &ops) == nil && !slices.ContainsFunc(ops, func(op Op) bool { return !strings.HasPrefix(op.Path, "/spec/template/") })
	}
	patch := decodeObject(e.Patch)
	spec, _ := patch["spec"].(map[string]any)
	return len(patch) == 1 && len(spec) == 1 && spec["template"] != nil
}

// commandOf returns the step that applies an edit.
func commandOf(e Edit) Steps {
	replicas, scales := e.Replicas()
	switch {
	case e.Kind == KubeletKind:
		return KubeletConfig(e.Name, e.Patch)
	case scales:
		return Scale(e.Object, replicas)
	case e.Subresource == "resize":
		return resize(e)
	}
	return patchOf(e.Type, e.Object, e.Patch)
}

// Replicas returns the replica count that an edit of the scale subresource sets. ok is false for other edits.
func (e Edit) Replicas() (n int64, ok bool) {
	var patch struct{ Spec struct{ Replicas *int64 } }
	if e.Subresource != "scale" || json.Unmarshal(e.Patch, &patch) != nil || patch.Spec.Replicas == nil {
		return 0, false
	}
	return *patch.Spec.Replicas, true
}

func appendUnique(list []string, item string) []string {
	if slices.Contains(list, item) {
		return list
	}
	return append(list, item)
}
