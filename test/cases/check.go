package cases

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Output is what a command printed, and its exit status.
type Output struct {
	Stdout, Stderr string
	Status         int
}

// Check runs the command, and returns an error that lists the assertions that do not hold. Assertions about the report add -o json.
func (r Run) Check(command func(args []string) Output) error {
	got := newResult(r, command)
	for _, assertion := range r.Assertions {
		if !assertion.holds(got) {
			got.failures = append(got.failures, assertion.failure())
		}
	}
	if len(got.failures) == 0 {
		return nil
	}
	failures := strings.Join(got.failures, "\n")
	screen := got.screen()
	return fmt.Errorf("%s%s\n%s\n\n# %s\n$ kubectl noderes %s\n%s%s\nexit status %d, state %v, findings %q",
		r.Case.Name, Extension, failures, r.Case.Why, strings.Join(r.Args, " "), screen.Stderr, screen.Stdout,
		screen.Status, got.report().answer()["state"], got.report().codes())
}

// exitError is the status of a command that failed, or whose report is incomplete.
const exitError = 1

// MayFail reports whether the run allows the exit status of an error. Any other run must print an answer.
func (r Run) MayFail() bool {
	return slices.ContainsFunc(r.Assertions, func(a Assertion) bool {
		return a.Kind == "exit" && slices.Contains(a.Values, strconv.Itoa(exitError)) != a.Not
	})
}

// result runs the command for each form of its output when an assertion first needs that form.
type result struct {
	screen   func() Output
	report   func() document
	tree     func() any
	failures []string
}

func newResult(run Run, command func(args []string) Output) *result {
	r := &result{}
	r.screen = sync.OnceValue(func() Output {
		out := command(run.Args)
		hasNoAnswer := out.Stdout+out.Stderr == "" || out.Status == exitError
		if hasNoAnswer && !run.MayFail() {
			r.failures = append(r.failures, "the command gave no answer")
		}
		return out
	})
	asJSON := sync.OnceValue(func() Output { return command(append(slices.Clone(run.Args), "-o", "json")) })
	r.report = sync.OnceValue(func() (report document) {
		if err := json.Unmarshal([]byte(asJSON().Stdout), &report); err != nil {
			r.failures = append(r.failures, "the command gave no JSON report: "+err.Error())
		} else if report.needsFinding() && len(report.findings()) == 0 {
			r.failures = append(r.failures, "the report has no finding")
		}
		return report
	})
	r.tree = sync.OnceValue(func() (tree any) {
		r.report() // records what is wrong with the JSON
		_ = json.Unmarshal([]byte(asJSON().Stdout), &tree)
		return tree
	})
	return r
}

// hasFinding takes CODE, or CODE@NAME with the name of a container or object.
func (r *result) hasFinding(value string) bool {
	code, name, _ := strings.Cut(value, "@")
	return slices.ContainsFunc(r.report().findings(), func(f finding) bool {
		return f.Code == code && slices.Contains([]string{"", f.Subject.Container, f.Subject.Name}, name)
	})
}

// hasField reports whether any object in a JSON value has a field with this text.
func hasField(tree any, field, text string) bool {
	var children []any
	switch tree := tree.(type) {
	case map[string]any:
		if value, isText := tree[field].(string); isText && value == text {
			return true
		}
		children = slices.Collect(maps.Values(tree))
	case []any:
		children = tree
	}
	return slices.ContainsFunc(children, func(child any) bool { return hasField(child, field, text) })
}

func (r *result) fitsRows(value string) bool {
	limit, err := strconv.Atoi(value)
	return err == nil && strings.Count(r.screen().Stdout, "\n") <= limit
}

// document is a report or a list of reports, as a script reads it.
type document struct {
	Kind     string
	Answer   map[string]any
	Findings []finding
	Items    []document
}

type finding struct {
	Code    string
	Subject struct{ Name, Container string }
}

// needsFinding reports whether even an all-clear is a finding in this kind of report.
func (d document) needsFinding() bool {
	return slices.Contains([]string{"PodReport", "NodeReport", "NodePoolReport", "BudgetReport", "PlacementReport", "WhatIfReport"}, d.Kind)
}

func (d document) findings() []finding {
	all := slices.Clone(d.Findings)
	for _, item := range d.Items {
		all = append(all, item.Findings...)
	}
	return all
}

func (d document) codes() []string {
	var codes []string
	for _, f := range d.findings() {
		codes = append(codes, f.Code)
	}
	return codes
}

func (d document) answer() map[string]any {
	if d.Answer == nil && len(d.Items) > 0 {
		return d.Items[0].Answer
	}
	return d.Answer
}
