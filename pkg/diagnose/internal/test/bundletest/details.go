package bundletest

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Details are parts of findings that stay the same when their sentences are reworded. Each may be in any of the findings.
type Details struct {
	Reasons    []report.Reason
	Severities []report.Severity
	// Subjects are "KIND" or "KIND/NAME".
	Subjects []string
	// Values are figures and names. Those of one entry, such as "96Mi 32Mi", are whole words of one text, in any order.
	Values []string
	// Parts are pieces of a word, such as a file's name in its path, or a secret that must not appear.
	Parts []string
	// Arithmetic is a calculation without its words and parentheses: "32 − 16 = 16" matches "oom_kill 32 − oom_group_kill 16 = 16".
	Arithmetic []string
	// Evidence is "FIELD" or "FIELD=VALUE".
	Evidence []string
	// Edits are ends of lines of [Changes], and Commands parts of a command or patch. Like Cautions, they may be in any remedy.
	Edits, Commands []string
	Cautions        []report.CautionKind
}

// CheckDetails checks that the findings contain every detail in has and none in hasNot, and returns the error messages. It also rejects
// an expected value that is a phrase instead of numbers and names.
func CheckDetails(findings []report.Finding, has, hasNot Details) []string {
	data, err := json.Marshal(findings)
	if err != nil {
		return []string{err.Error()}
	}
	var tree any
	if err := json.Unmarshal(data, &tree); err != nil {
		return []string{err.Error()}
	}
	got := observe(findings, textsOf(tree))
	present, _ := got.partition(hasNot)
	_, absent := got.partition(has)
	wrong := append(has.phraseErrors(), hasNot.phraseErrors()...)
	if len(absent) > 0 {
		wrong = append(wrong, fmt.Sprintf("lacks %s: %s", strings.Join(absent, ", "), data))
	}
	if len(present) > 0 {
		wrong = append(wrong, fmt.Sprintf("has %s: %s", strings.Join(present, ", "), data))
	}
	return wrong
}

// observed is what findings contain.
type observed struct {
	reasons                                    []report.Reason
	severities                                 []report.Severity
	cautions                                   []report.CautionKind
	texts, subjects, evidence, edits, commands []string
}

// observe collects the parts of the findings that [Details] can match. texts are all strings in the findings.
func observe(findings []report.Finding, texts []string) observed {
	o := observed{texts: texts}
	for _, f := range findings {
		o.reasons = append(o.reasons, f.Reason)
		o.severities = append(o.severities, f.Severity)
		o.subjects = append(o.subjects, f.Subject.Kind, f.Subject.Kind+"/"+f.Subject.Name)
		for _, e := range f.Because {
			o.evidence = append(o.evidence, e.Field, e.Field+"="+e.Value)
		}
		for _, r := range f.Remedies {
			o.edits = append(o.edits, Changes(r.Steps.Edits())...)
			o.commands = append(o.commands, r.Command, r.Patch)
			for _, c := range r.Cautions {
				o.cautions = append(o.cautions, c.Kind)
			}
		}
	}
	return o
}

// partition splits the details in d into those that the findings contain and those that they lack, each formatted for an error message.
func (o observed) partition(d Details) (present, absent []string) {
	classify := func(kind string, detail any, found bool) {
		if name := fmt.Sprintf("%s %q", kind, detail); found {
			present = append(present, name)
		} else {
			absent = append(absent, name)
		}
	}
	for _, r := range d.Reasons {
		classify("reason", r, slices.Contains(o.reasons, r))
	}
	for _, s := range d.Severities {
		classify("severity", s, slices.Contains(o.severities, s))
	}
	for _, s := range d.Subjects {
		classify("subject", s, slices.Contains(o.subjects, s))
	}
	for _, v := range d.Values {
		classify("values", v, slices.ContainsFunc(o.texts, func(text string) bool { return HasValues(text, v) }))
	}
	for _, p := range d.Parts {
		classify("part", p, slices.ContainsFunc(o.texts, func(text string) bool { return strings.Contains(text, p) }))
	}
	for _, a := range d.Arithmetic {
		classify("arithmetic", a, slices.ContainsFunc(o.texts, func(text string) bool { return strings.Contains(calculation(text), " "+a+" ") }))
	}
	for _, e := range d.Evidence {
		classify("evidence", e, slices.Contains(o.evidence, e))
	}
	for _, e := range d.Edits {
		classify("edit", e, HasChange(o.edits, e))
	}
	for _, c := range d.Commands {
		classify("command", c, slices.ContainsFunc(o.commands, func(command string) bool { return strings.Contains(command, c) }))
	}
	for _, c := range d.Cautions {
		classify("caution", c, slices.Contains(o.cautions, c))
	}
	return present, absent
}

// textsOf returns the strings in decoded JSON.
func textsOf(tree any) (texts []string) {
	switch v := tree.(type) {
	case string:
		return []string{v}
	case []any:
		for _, item := range v {
			texts = append(texts, textsOf(item)...)
		}
	case map[string]any:
		for _, item := range v {
			texts = append(texts, textsOf(item)...)
		}
	}
	return texts
}

// HasValues reports whether text has each word of values, at least as often and in any order.
func HasValues(text, values string) bool {
	remaining := words(text)
	for _, word := range words(values) {
		i := slices.Index(remaining, word)
		if i < 0 {
			return false
		}
		remaining = slices.Delete(remaining, i, i+1)
	}
	return true
}

func words(text string) []string {
	fields := strings.FieldsFunc(text, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,;(){}"'=\`, r) })
	for i := range fields {
		fields[i] = strings.Trim(fields[i], ".:")
	}
	return fields
}

var figureOrOperator = regexp.MustCompile(`^([-−$]?\d.*|[-−+×*/÷=<>≤≥])$`)

// calculation returns only the numbers and operators of a text, each surrounded by spaces.
func calculation(text string) string {
	var kept []string
	for word := range strings.FieldsSeq(text) {
		word = strings.Trim(word, ",;:.()")
		if figureOrOperator.MatchString(word) {
			kept = append(kept, word)
		}
	}
	return " " + strings.Join(kept, " ") + " "
}

var (
	lowerCaseWord = regexp.MustCompile(`^[a-z]+$`)
	functionWords = strings.Fields("an and are as at be by for from has have in is it its no not of on or that the this to was which with")
)

// phraseErrors returns an error message for each expected value that is a phrase, because wording belongs in golden files. An entry may
// have one lower-case name, such as "imagefs".
func (d Details) phraseErrors() (wrong []string) {
	for _, part := range d.Parts {
		if strings.ContainsFunc(part, unicode.IsSpace) {
			wrong = append(wrong, fmt.Sprintf("%q is more than a piece of one word", part))
		}
	}
	for _, entry := range d.Values {
		all := words(entry)
		plain := slices.DeleteFunc(slices.Clone(all), func(word string) bool { return len(word) == 1 || !lowerCaseWord.MatchString(word) })
		english := slices.ContainsFunc(all, func(word string) bool { return slices.Contains(functionWords, strings.ToLower(word)) })
		if len(all) == 0 || len(plain) > 1 || english {
			wrong = append(wrong, fmt.Sprintf("%q is not figures and names: leave wording to golden files", entry))
		}
	}
	return wrong
}
