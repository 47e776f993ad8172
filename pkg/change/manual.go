package change

import (
	"cmp"
	"fmt"
	"slices"
)

// ByHand is a step that no command performs, as one sentence in the imperative.
func ByHand(instruction string) Steps {
	return Steps{{Effect: Modifies, Instruction: instruction, Transient: true}}
}

// SetByHand is a step that changes a setting outside any API object's fields, such as a line of a configuration file.
// old is "" if it is not known.
func SetByHand(place, field, old, value string) Steps {
	steps := ByHand(fmt.Sprintf("Set %s to %s in %s.", field, value, place))
	return steps.withLast(func(last *Step) {
		last.Place = place
		last.Sets = &FieldChange{Field: field, Old: old, New: value}
	})
}

// In names the place where the user makes the edits of the last step, which has no command.
func (s Steps) In(place string) Steps { return s.withLast(func(last *Step) { last.Place = place }) }

// IsManual reports whether the user has to perform the step without a command.
func (s Step) IsManual() bool {
	return len(s.Pipeline) == 0 && (s.Instruction != "" || len(s.Edits) > 0)
}

// HasManual reports whether the commands alone are not the whole fix.
func (s Steps) HasManual() bool { return slices.ContainsFunc(s, Step.IsManual) }

// Instructions returns what the user has to do for the manual step at index i: a sentence, and the YAML to paste, if any.
func (s Steps) Instructions(i int) (sentence, yaml string) {
	step := s[i]
	switch {
	case step.Instruction != "":
		return step.Instruction, step.YAML
	case !step.IsManual():
		return "", ""
	}
	first := step.Edits[0]
	yaml = s.snippetOf(step)
	if yaml != "" {
		return "Merge this into " + cmp.Or(step.Place, "the source of "+first.Object.String()) + ":", yaml
	}
	place := first.Object.String()
	if first.Kind == KubeletKind {
		place = "the kubelet configuration of node " + first.Name
	} else if slices.ContainsFunc(step.Edits, func(e Edit) bool { return e.Object != first.Object }) {
		place = "each object's manifest"
	}
	return "Make the change in " + cmp.Or(step.Place, place) + ".", ""
}
