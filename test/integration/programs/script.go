package main

import (
	"regexp"
	"slices"
	"strings"
)

var (
	quotedText = regexp.MustCompile(`'[^']*'`)
	notInWord  = regexp.MustCompile(`[^\w=-]`)
	// inNamespace matches a command without shell syntax that reads or changes a workload of the lab.
	inNamespace = regexp.MustCompile(`^kubectl -n ` + namespace +
		` (get|set resources|set env|patch|delete pod|create job|rollout undo|rollout restart|rollout resume)((?: [\w./=,:+@%-]+)+)$`)
	// inCopy matches the later commands of the pipeline that copies a Job or a pod.
	inCopy = regexp.MustCompile(`^kubectl (patch --local -f - -o yaml -p [\w=-]+|create -f -)$`)
	// otherTarget matches the flags that select another cluster, user or namespace, or a file.
	otherTarget = regexp.MustCompile(` (--(kubeconfig|context|cluster|server|user|as|namespace|all-namespaces|filename|kustomize|raw)\b|-[snAfk])`)
)

// changesLab reports whether a script changes workloads in the lab's namespace, and does nothing else. Any other command, such as ssh
// to the node's name, could reach beyond the lab.
func changesLab(script string) bool {
	script = quotedText.ReplaceAllStringFunc(script, func(text string) string {
		return notInWord.ReplaceAllString(text[1:len(text)-1], "_")
	})
	changes := false
	for command := range strings.SplitSeq(strings.ReplaceAll(script, " |\n", "\n"), "\n") {
		switch m := inNamespace.FindStringSubmatch(command); {
		case inCopy.MatchString(command):
			changes = true
		case m == nil, otherTarget.MatchString(m[2]):
			return false
		case m[1] != "get":
			changes = true
		}
	}
	return changes
}

// script is the fix's command if the lab may run it, and otherwise "".
func (f fix) script() string {
	if !changesLab(f.Command) {
		return ""
	}
	return f.Command
}

func (f fix) empty() bool { return f.script() == "" && len(f.manualSettings()) == 0 && !f.forNextJob() }

func (f fix) manualSettings() []setting {
	return slices.DeleteFunc(slices.Clone(f.Settings), func(s setting) bool { return s.ByCommand })
}

// skipped returns what the screen says and the lab does not do: a command that it may not run, and manual steps without a setting.
func (f fix) skipped() []string {
	if f.forNextJob() {
		return nil
	}
	var steps []string
	for _, s := range f.Steps {
		if s.Manual != "" {
			steps = append(steps, s.Manual)
		}
	}
	places := map[string]bool{}
	for _, s := range f.manualSettings() {
		places[s.Where] = true
	}
	steps = steps[min(len(places), len(steps)):] // settings come first, with one step for each place
	if f.Command != f.script() {
		steps = append(steps, f.Command)
	}
	return steps
}

// forNextJob reports whether the fix is an edit for the manifest of a Job that has completed. It has no command.
func (f fix) forNextJob() bool {
	return f.Command == "" && len(f.Edits) == 1 && f.Edits[0].Kind == "Job"
}

// keepsPod reports whether the pod under test stays: the fix resizes it in place, or changes only other workloads.
func (f fix) keepsPod(workload string) bool {
	for _, e := range f.Edits {
		if e.Subresource != "resize" && strings.HasPrefix(e.Name, workload) {
			return false
		}
	}
	return len(f.Edits) > 0
}
