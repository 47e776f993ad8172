package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// pair is the output of both builds in one format.
type pair struct {
	format   string
	was, now output
}

// kind is a kind of difference, the most important first.
type kind int

const (
	exitStatus kind = iota
	lostFix
	changedShape
	lostField
	lead
	fixEdits
	otherJSON
	textOnly
)

var headings = []string{
	exitStatus:   "Exit status",
	lostFix:      "Fixes that lost their edits or their command",
	changedShape: "Changed shape, which can break a script",
	lostField:    "Lost fields, with the same lead",
	lead:         "Lead: code, reason, confidence",
	fixEdits:     "Edits of the fix",
	otherJSON:    "Other JSON fields (+ added, - removed, ~ changed)",
	textOnly:     "Text, with the same lead and edits",
}

type difference struct {
	kind kind
	what string
}

// summary lists the runs that show each difference.
type summary map[difference][]string

func (s summary) add(name string, pairs []pair) {
	for _, d := range differencesOf(pairs) {
		s[d] = append(s[d], name)
	}
}

// differencesOf returns how one run differs. Another lead or fix changes most of a report, so what follows from it is left out.
func differencesOf(pairs []pair) []difference {
	found := map[difference]bool{}
	kinds := map[kind]bool{}
	for _, p := range pairs {
		for _, d := range p.differences() {
			found[d] = true
			kinds[d.kind] = true
		}
	}
	hasOtherAnswer := kinds[exitStatus] || kinds[lead] || kinds[fixEdits]
	return slices.DeleteFunc(slices.Collect(maps.Keys(found)), func(d difference) bool {
		return (d.kind >= otherJSON && hasOtherAnswer) || (d.kind == lostField && kinds[lead])
	})
}

func (s summary) print(w io.Writer, all bool) {
	order := slices.SortedFunc(maps.Keys(s), func(left, right difference) int {
		return cmp.Or(cmp.Compare(left.kind, right.kind), cmp.Compare(len(s[right]), len(s[left])), cmp.Compare(left.what, right.what))
	})
	for i, d := range order {
		if i == 0 || order[i-1].kind != d.kind {
			fmt.Fprintln(w, headings[d.kind])
		}
		names := s[d]
		if !all {
			names = names[:1]
		}
		fmt.Fprintf(w, "%6d  %s  (%s)\n", len(s[d]), d.what, strings.Join(names, " "))
	}
}

func (p pair) differences() []difference {
	if p.was.Status != p.now.Status {
		message, _, _ := strings.Cut(cmp.Or(p.now.Stderr, p.was.Stderr), "\n")
		return []difference{{exitStatus, fmt.Sprintf("%d -> %d %s", p.was.Status, p.now.Status, message)}}
	}
	found := p.shapeDifferences()
	var was, now any
	if p.format == "json" && json.Unmarshal([]byte(p.was.Stdout), &was) == nil && json.Unmarshal([]byte(p.now.Stdout), &now) == nil {
		found = append(found, jsonDifferences(flatten(was), flatten(now))...)
	}
	if len(found) > 0 {
		return found
	}
	return []difference{{textOnly, p.format}}
}

// fields are the scalars of a JSON document by path. A list item is named by what identifies it, so that an
// inserted finding does not shift the others: ".findings[oom#0].remedies[#1].summary".
type fields map[string]string

func flatten(document any) fields {
	out := fields{}
	out.add("", document)
	return out
}

func (f fields) add(path string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for key, item := range v {
			f.add(path+"."+key, item)
		}
	case []any:
		seen := map[string]int{}
		var order strings.Builder
		for _, item := range v {
			id := identity(item)
			order.WriteString(id + " ")
			f.add(fmt.Sprintf("%s[%s#%d]", path, id, seen[id]), item)
			seen[id]++
		}
		if len(seen) > 1 {
			f[path+orderField] = order.String()
		}
	default:
		f[path] = fmt.Sprint(v)
	}
}

const orderField = " (members or order)"

// identity is the name of a report or a figure, the subject of a scan row, or the code of a finding.
func identity(item any) string {
	object, _ := item.(map[string]any)
	if metadata, ok := object["metadata"].(map[string]any); ok {
		return fmt.Sprint(metadata["namespace"], "/", metadata["name"])
	}
	if subject, ok := object["subject"].(map[string]any); ok && object["answer"] != nil {
		return fmt.Sprint(subject["namespace"], "/", subject["name"])
	}
	code, _ := object["code"].(string)
	name, _ := object["name"].(string)
	return cmp.Or(code, name)
}

var (
	listIndex = regexp.MustCompile(`\[[^\]]*\]`)
	editField = regexp.MustCompile(`^\.fix\.(edits|settings)`)
)

func jsonDifferences(was, now fields) (found []difference) {
	answers := map[string]bool{}
	paths := maps.Clone(was)
	maps.Copy(paths, now)
	for path := range paths {
		before, inBefore := was[path]
		after, inAfter := now[path]
		sign := "~"
		switch {
		case !inBefore:
			sign = "+"
		case !inAfter:
			sign = "-"
		case before == after:
			continue
		}
		what := sign + listIndex.ReplaceAllString(strings.TrimPrefix(path, "."), "[]")
		if strings.HasSuffix(what, "[].code") {
			what += "=" + cmp.Or(after, before)
		}
		found = append(found, difference{otherJSON, what})
		if owner, _, ok := strings.Cut(path, ".answer."); ok {
			answers[owner+".answer"] = true
		}
	}
	for answer := range answers {
		if lost := lostPart(was, now, answer); lost != "" {
			found = append(found, difference{lostFix, lost + ": " + was[answer+".code"] + " -> " + cmp.Or(now[answer+".code"], "none")})
		}
		before := was.edits(answer)
		after := now.edits(answer)
		a := was.lead(answer)
		b := now.lead(answer)
		if a != b {
			found = append(found, difference{lead, a + " -> " + b})
		} else if !maps.Equal(before, after) {
			found = append(found, difference{fixEdits, now[answer+".code"] + ": " + before.without(after) + " -> " + after.without(before)})
		}
	}
	return found
}

// lostPart names what the fix of an answer no longer has, or returns "". A command that only reads does not count.
func lostPart(was, now fields, answer string) string {
	command := answer + ".fix.command"
	switch {
	case len(was.edits(answer)) > 0 && len(now.edits(answer)) == 0:
		return "edits"
	case was[command] != "" && now[command] == "" && was[answer+".action"] != "Next":
		return "command"
	}
	return ""
}

func (f fields) lead(answer string) string {
	return cmp.Or(strings.Join(strings.Fields(f[answer+".code"]+" "+f[answer+".reason"]+" "+f[answer+".confidence"]), " "), "none")
}

func (f fields) edits(answer string) fields {
	out := fields{}
	for path, value := range f {
		if rest, ok := strings.CutPrefix(path, answer); ok && editField.MatchString(rest) {
			out[rest] = value
		}
	}
	return out
}

// without abbreviates the values that other lacks, those of patches first: "limits.memory=256Mi".
func (f fields) without(other fields) string {
	const most = 3
	var patched, rest []string
	for _, path := range slices.Sorted(maps.Keys(f)) {
		if value, ok := other[path]; ok && value == f[path] {
			continue
		}
		names := strings.Split(listIndex.ReplaceAllString(path, ""), ".")
		item := fmt.Sprintf("%s=%.40s", strings.Join(names[len(names)-2:], "."), f[path])
		if slices.Contains(names, "patch") && names[len(names)-1] != "name" {
			patched = append(patched, item)
		} else {
			rest = append(rest, item)
		}
	}
	items := slices.Concat(patched, rest)
	if len(items) > most {
		items = append(items[:most], "...")
	}
	return cmp.Or(strings.Join(items, " "), "none")
}

func printDiffs(work string, r run, pairs []pair) error {
	for _, p := range pairs {
		fmt.Printf("=== %s: in %s: %s\n", r.name, r.dir, strings.Join(r.argsFor(p.format), " "))
		write := func(name string, o output) error {
			return os.WriteFile(filepath.Join(work, name), fmt.Appendf(nil, "%s%sexit status %d\n", o.Stdout, o.Stderr, o.Status), 0o644)
		}
		if err := errors.Join(write("was", p.was), write("now", p.now)); err != nil {
			return err
		}
		diff := exec.Command("diff", "-u", "-L", "old", "-L", "new", "was", "now")
		diff.Dir = work
		diff.Stdout = os.Stdout
		diff.Stderr = os.Stderr
		if err := diff.Run(); diff.ProcessState.ExitCode() != 1 { // 1 means that the files differ
			return err
		}
	}
	return nil
}
