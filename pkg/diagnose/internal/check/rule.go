// Package check is what every rule shares: the form of a rule, the order of findings, the answer made from them,
// and the formatting of numbers and lists.
package check

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Rule is one cause: the codes it can report and the function that looks for it. S is its subject.
type Rule[S any] struct {
	Codes []report.Code
	Find  func(S) []report.Finding
}

// Combiner is a rule that reads the findings of other rules. It returns them changed, or with findings of its own Codes.
type Combiner[S any] struct {
	Codes   []report.Code
	Combine func(S, []report.Finding) []report.Finding
}

// Combiners binds such rules to their subject, for [Question.Combine].
func Combiners[S any](subject S, rules []Combiner[S]) []func([]report.Finding) []report.Finding {
	out := make([]func([]report.Finding) []report.Finding, len(rules))
	for i, r := range rules {
		out[i] = func(findings []report.Finding) []report.Finding { return r.Combine(subject, findings) }
	}
	return out
}

// Apply runs the rules in order.
func Apply[S any](rules []Rule[S], subject S) []report.Finding {
	var out []report.Finding
	for _, r := range rules {
		out = append(out, r.Find(subject)...)
	}
	Spell(out)
	return out
}

// Registry returns the function with which a rule's file adds the rule to lists. They stay in the order of the catalogue,
// so that no result depends on the names of files.
func Registry[S any](lists ...*[]Rule[S]) func(find func(S) []report.Finding, codes ...report.Code) {
	return RegistryOf(func(s S) S { return s }, lists...)
}

// RegistryOf is [Registry] for rules about a package's own view of the subject.
func RegistryOf[S, V any](view func(S) V, lists ...*[]Rule[S]) func(find func(V) []report.Finding, codes ...report.Code) {
	return func(find func(V) []report.Finding, codes ...report.Code) {
		for _, list := range lists {
			*list = append(*list, Rule[S]{codes, func(s S) []report.Finding { return find(view(s)) }})
			slices.SortStableFunc(*list, func(a, b Rule[S]) int { return a.Codes[0].Position() - b.Codes[0].Position() })
		}
	}
}

// Spell derives each remedy's command, patch, edits and caution text from its steps and cautions, and lists its attached alternatives.
func Spell(findings []report.Finding) {
	for i := range findings {
		var alternatives []report.Remedy
		for j, r := range findings[i].Remedies {
			for _, summary := range r.Instead {
				alternatives = append(alternatives, report.Instead(summary))
			}
			if len(r.Instead) > 0 {
				findings[i].Remedies, r.Instead = slices.Clone(findings[i].Remedies), nil // findings can share them
			}
			findings[i].Remedies[j] = Spelled(r)
		}
		findings[i].Remedies = append(findings[i].Remedies, alternatives...)
	}
}

// Spelled is [Spell] for one remedy.
func Spelled(r report.Remedy) report.Remedy {
	// A remedy is spelled after every step that may change it, and YAML is slow to write.
	if edits := r.Steps.Edits(); r.Patch == "" || !reflect.DeepEqual(edits, r.Edits) {
		r.Patch, r.Edits = r.Steps.PatchText(), edits
	}
	r.Command, r.Procedure = r.Steps.String(), procedure(r)
	r.Caution = r.Cautions.String()
	return r
}

// Weaker returns the lower of two confidences.
func Weaker(a, b report.Confidence) report.Confidence {
	if b.Rank() > a.Rank() {
		return b
	}
	return a
}

// procedure lists the steps of a remedy if one of them is manual. Settings come first, because the commands restart the program.
func procedure(r report.Remedy) (out []report.Step) {
	if r.Settings = report.ManualSettings(r.Settings); len(r.Settings) == 0 && !r.Steps.HasManual() {
		return nil
	}
	for i, s := range r.Settings {
		samePlace := func(other report.Setting) bool { return other.Where == s.Where && !other.InStep }
		if s.InStep || slices.ContainsFunc(r.Settings[:i], samePlace) {
			continue
		}
		var arguments []string
		for _, other := range r.Settings[i:] {
			if samePlace(other) {
				arguments = append(arguments, other.Argument)
			}
		}
		out = append(out, report.Step{Manual: cmp.Or(s.Instruction, "Set "+Join(arguments)+" in "+cmp.Or(s.Where, "the program's arguments or configuration")+".")})
	}
	for i, step := range r.Steps {
		if manual, yaml := r.Steps.Instructions(i); manual != "" {
			out = append(out, report.Step{Manual: manual, YAML: yaml, Command: step.Aid.String()})
		} else if len(step.Pipeline) > 0 {
			out = append(out, report.Step{Command: r.Steps[i : i+1].String()})
		}
	}
	return out
}
