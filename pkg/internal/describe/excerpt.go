package describe

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

var (
	stateLine = regexp.MustCompile(`(?m)^[ \t]*(?:Last )?State:[ \t]+(?:Running|Waiting|Terminated)[ \t\r]*$`)
	// ownField is a field that stands directly below a container's name.
	ownField      = regexp.MustCompile(`^( *)(?:State|Last State|Ready|Restart Count|Limits|Requests):`)
	fromLimitsOn  = regexp.MustCompile(`(?m)^ *(?:Limits|Requests|Environment|Mounts):`)
	containerName = regexp.MustCompile(`^ *([a-z0-9][a-z0-9-]{0,62}):$`)
)

// IsExcerpt reports whether a text has the state of a container as kubectl describe prints it.
func IsExcerpt(start []byte) bool { return stateLine.Match(start) }

// AsPod completes the block of one container, as people paste it, to the description of a pod with the given names.
// Of several containers it takes the first.
func AsPod(excerpt, pod, node string) (string, error) {
	lines := strings.Split(strings.ReplaceAll(excerpt, "\r", ""), "\n")
	at := strings.Count(excerpt[:stateLine.FindStringIndex(excerpt)[0]], "\n")
	depth := indentOf(lines[at])
	for _, line := range lines[at:] { // a paste often loses the indentation of its first line
		if m := ownField.FindStringSubmatch(line); m != nil && len(m[1]) > 0 {
			depth = len(m[1])
			break
		}
	}
	lines[at] = strings.Repeat(" ", depth) + strings.TrimSpace(lines[at])
	inside := func(line string) bool {
		endsBlock := strings.TrimSpace(line) == "" || strings.HasPrefix(line, "```") || containerName.MatchString(line)
		return !endsBlock && indentOf(line) >= depth
	}
	first, last := at, at
	for first > 0 && inside(lines[first-1]) {
		first--
	}
	for last+1 < len(lines) && inside(lines[last+1]) {
		last++
	}
	if !fromLimitsOn.MatchString(strings.Join(lines[first:last+1], "\n")) { // no limit, or one that was cut off
		return "", errors.New("the container's description ends before its Limits: paste it up to Environment")
	}
	var name string
	if m := containerName.FindStringSubmatch(lines[max(first-1, 0)]); m != nil {
		name = m[1]
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Name: %s\nNamespace: %s\nNode: %s\nStatus: Running\nContainers:\n  %s:\n", pod, pod, node, cmp.Or(name, pod))
	for _, line := range lines[first : last+1] {
		b.WriteString("    " + line[depth:] + "\n")
	}
	return b.String(), nil
}
