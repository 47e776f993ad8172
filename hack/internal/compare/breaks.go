package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

// matchedFields are the JSON fields whose values scripts compare.
var matchedFields = []string{"answer.state", "key", "code"}

// breaks lists the changed values that a script would notice, in words that stay the same from run to run.
func (p pair) breaks() (found []string) {
	if p.was.Status != p.now.Status {
		return []string{fmt.Sprintf("%s exits %d -> %d", p.format, p.was.Status, p.now.Status)}
	}
	if edits := editsOf(p.format, p.now.Stdout); edits != editsOf(p.format, p.was.Stdout) {
		return []string{p.format + " becomes " + edits}
	}
	var was, now any
	if p.format != "json" || json.Unmarshal([]byte(p.was.Stdout), &was) != nil {
		return nil
	}
	_ = json.Unmarshal([]byte(p.now.Stdout), &now) // what is no longer JSON has lost every field
	after := flatten(now)
	for path, value := range flatten(was) {
		for _, field := range matchedFields {
			if strings.HasSuffix(path, "."+field) && after[path] != value {
				found = append(found, fmt.Sprintf("%s %s -> %s", field, value, cmp.Or(after[path], "none")))
			}
		}
	}
	return found
}

// editsOf identifies a patch or diff without its comments, which are for people.
func editsOf(format, text string) string {
	if format != "patch" && format != "diff" {
		return ""
	}
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(text)), func(line string) bool { return strings.HasPrefix(line, "#") })
	if len(lines) == 0 {
		return "empty"
	}
	return hash(lines...)[:8]
}

// breaksOf is what follows the name of a run in the list of corrections. It is empty for a compatible run.
func breaksOf(pairs []pair) string {
	var all []string
	for _, p := range pairs {
		all = append(all, p.breaks()...)
	}
	for _, d := range differencesOf(pairs) {
		switch d.kind {
		case lostField:
			all = append(all, "lost "+d.what)
		case changedShape:
			all = append(all, d.what)
		}
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), "; ")
}

// readCorrections returns the accepted breaks of each run. Without a file, there are none.
func readCorrections(file string) (map[string]string, error) {
	if file == "" {
		return nil, nil
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	accepted := map[string]string{}
	hasReason := false
	for i, line := range strings.Split(string(data), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			hasReason = line != ""
			continue
		}
		name, breaks, ok := strings.Cut(line, ": ")
		if !ok || !hasReason {
			return nil, fmt.Errorf("%s:%d: want RUN: CHANGES, below a comment that says why the old result was wrong", file, i+1)
		}
		accepted[name] = breaks
	}
	return accepted, nil
}

// checkBreaks prints the compared runs whose breaks are not exactly the accepted ones, and reports whether there are none.
func checkBreaks(w io.Writer, found, accepted map[string]string) bool {
	compatible := true
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if found[name] == accepted[name] {
			continue
		}
		if compatible {
			fmt.Fprintln(w, "\nChanges that can break a script, and that the list of corrections lacks")
		}
		compatible = false
		fmt.Fprintf(w, "%s: %s\n", name, cmp.Or(found[name], "(the listed correction is gone)"))
	}
	return compatible
}
