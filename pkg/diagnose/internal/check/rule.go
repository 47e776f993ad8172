// Package check is what every rule shares: the form of a rule, the order of findings, the answer made from them,
// and the formatting of numbers and lists.
//
// [Order] sorts the findings, and breaks ties by their measured harm. [Lead] picks the lead by the tiers that the [Question] has, and
// prefers a finding's root cause. [Mark] flags findings that repeat another one. The question may reword a copy of the lead, which is a
// [Draft], and [NewAnswer] builds the answer from that.
//
// Rules work on a [Remedy], which has steps but no command or patch. [Remedy.Output] derives those once, when the report is built.
package check

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Rule is one cause: the codes it can report and the function that looks for it. S is its subject.
type Rule[S any] struct {
	Codes []report.Code
	Find  func(S) []Finding
}

// Combiner is a rule that reads the findings of other rules. It returns them changed, or with findings of its own Codes.
type Combiner[S any] struct {
	Codes   []report.Code
	Combine func(S, []Finding) []Finding
}

// Combiners binds each [Combiner] to the subject, and returns the functions for [Question.Combine].
func Combiners[S any](subject S, rules []Combiner[S]) []func([]Finding) []Finding {
	out := make([]func([]Finding) []Finding, len(rules))
	for i, combiner := range rules {
		out[i] = func(findings []Finding) []Finding { return combiner.Combine(subject, findings) }
	}
	return out
}

// Apply runs the rules on a subject in order, and returns all their findings.
func Apply[S any](rules []Rule[S], subject S) []Finding {
	var out []Finding
	for _, r := range rules {
		out = append(out, r.Find(subject)...)
	}
	return out
}

// Registry returns a function that registers a rule in each of the lists. The lists stay sorted by the catalogue position of each rule's
// first code, so that no result depends on the order in which files are initialized.
func Registry[S any](lists ...*[]Rule[S]) func(find func(S) []Finding, codes ...report.Code) {
	return RegistryOf(func(s S) S { return s }, lists...)
}

// RegistryOf is like [Registry], for rules that take another subject type: convert turns the lists' subject into that type.
func RegistryOf[S, V any](convert func(S) V, lists ...*[]Rule[S]) func(find func(V) []Finding, codes ...report.Code) {
	return func(find func(V) []Finding, codes ...report.Code) {
		for _, list := range lists {
			after, _ := slices.BinarySearchFunc(*list, codes[0].Position()+1, func(rule Rule[S], position int) int { return rule.Codes[0].Position() - position })
			*list = slices.Insert(*list, after, Rule[S]{Codes: codes, Find: func(s S) []Finding { return find(convert(s)) }})
		}
	}
}

// MinConfidence returns the lower of two confidences.
func MinConfidence(left, right report.Confidence) report.Confidence {
	if right.Rank() > left.Rank() {
		return right
	}
	return left
}
