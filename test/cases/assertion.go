package cases

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Assertion is one line below a command. It holds if any of its values matches or, with Not, if none does.
type Assertion struct {
	Line   int
	Not    bool
	Kind   string
	Values []string
}

// matchers has a function for each kind of assertion, which reports whether one value matches.
var matchers = map[string]func(r *result, value string) bool{
	"code":   (*result).hasFinding,
	"first":  func(r *result, code string) bool { return slices.Index(r.report().codes(), code) == 0 },
	"state":  func(r *result, state string) bool { return r.report().answer()["state"] == state },
	"reason": func(r *result, reason string) bool { return r.report().answer()["reason"] == reason },
	"actor":  func(r *result, actor string) bool { return hasField(r.tree(), "actor", actor) },
	"cause": func(r *result, cause string) bool {
		return hasField(r.tree(), "cause", cause) || hasField(r.tree(), "emptiedBy", cause)
	},
	"report":   func(r *result, text string) bool { return treeContains(r.tree(), text) },
	"answer":   func(r *result, text string) bool { return treeContains(r.report().answer(), text) },
	"fix":      func(r *result, text string) bool { return treeContains(r.report().answer()["fix"], text) },
	"screen":   func(r *result, text string) bool { return containsWhole(unwrapped(r.screen().Stdout), text) },
	"stderr":   func(r *result, text string) bool { return containsWhole(unwrapped(r.screen().Stderr), text) },
	"exit":     func(r *result, status string) bool { return strconv.Itoa(r.screen().Status) == status },
	"max-rows": (*result).fitsRows,
}

func parseAssertion(line int, words []string) (Assertion, error) {
	a := Assertion{Line: line, Not: words[0] == "!" && len(words) > 1}
	if a.Not {
		words = words[1:]
	}
	a.Kind = words[0]
	a.Values = words[1:]
	if matchers[a.Kind] == nil {
		return a, fmt.Errorf("unknown assertion %q; use one of %s", a.Kind, strings.Join(slices.Sorted(maps.Keys(matchers)), ", "))
	}
	if len(a.Values) == 0 {
		return a, fmt.Errorf("the assertion %q has no value", a.Kind)
	}
	return a, nil
}

// Codes returns the finding codes that the assertion names.
func (a Assertion) Codes() []string {
	if a.Kind != "code" && a.Kind != "first" {
		return nil
	}
	var codes []string
	for _, value := range a.Values {
		code, _, _ := strings.Cut(value, "@")
		codes = append(codes, code)
	}
	return codes
}

func (a Assertion) holds(r *result) bool {
	matches := slices.ContainsFunc(a.Values, func(value string) bool { return matchers[a.Kind](r, value) })
	return matches != a.Not
}

func (a Assertion) failure() string {
	if a.Not {
		return fmt.Sprintf("line %d: %s must not have %q", a.Line, a.Kind, a.Values)
	}
	return fmt.Sprintf("line %d: %s must have one of %q", a.Line, a.Kind, a.Values)
}
