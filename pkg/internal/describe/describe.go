// Package describe rebuilds pods, nodes and their events from the output of kubectl describe. What that output leaves out stays
// unset. An object with a value that cannot be parsed is left out whole, because an unset limit would mean that there is none.
package describe

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Result is what a text describes.
type Result struct {
	Pods   []corev1.Pod
	Nodes  []corev1.Node
	Events []corev1.Event
	// Now is when the text was printed, zero if that is not known. Events have times only if it is.
	Now time.Time
	// NowFrom is what Now was derived from.
	NowFrom string
	// Broken are the objects that were left out, and Other counts those of other kinds.
	Broken []Broken
	Other  int
}

// Broken is an object that could not be rebuilt.
type Broken struct {
	Kind, Name string
	Err        error
}

var (
	firstLines = regexp.MustCompile(`(?m)(?:^|\A\s+)Name:[ \t]+\S+[ \t\r]*\n[ \t]*(?:Namespace|Roles?):`)
	nameLine   = regexp.MustCompile(`^Name:[ \t]+\S+$`)
)

// Begins reports whether the start of a text looks like the output of kubectl describe, perhaps after some lines of other text.
func Begins(start []byte) bool { return firstLines.Match(start) }

// Parse reads the objects of a text. fallback is taken as the time of printing if the text does not give one; it may be zero.
func Parse(text string, fallback time.Time) Result {
	var r Result
	var all []*object
	for _, lines := range split(text) {
		o := &object{top: blocks(lines)}
		var kind string
		switch {
		case o.top.has("Node") && o.top.has("Namespace") && !o.top.has("Selector"):
			kind, o.pod = "Pod", o.readPod()
		case o.top.has("Roles") || o.top.has("Role"):
			kind, o.node = "Node", o.readNode()
		default:
			r.Other++
			continue
		}
		o.readEvents()
		if o.err != nil {
			r.Broken = append(r.Broken, Broken{kind, o.top.value("Name"), o.err})
			continue
		}
		all = append(all, o)
		if now, from := o.printedAt(); now.After(r.Now) {
			r.Now, r.NowFrom = now, from
		}
	}
	if r.Now.IsZero() {
		r.Now = fallback
	}
	for _, o := range all {
		if r.NowFrom != "" && o.newest.After(r.Now) { // ages are rounded down
			r.Now = o.newest
		}
	}
	for _, o := range all {
		r.Events = append(r.Events, o.eventsAt(r.Now)...)
		if o.pod != nil {
			o.finishPod(r.Now)
			r.Pods = append(r.Pods, *o.pod)
		} else {
			r.Nodes = append(r.Nodes, *o.node)
		}
	}
	return r
}

// split returns the lines of each object, without the indentation that all of them have.
func split(text string) [][]string {
	lines := strings.Split(strings.TrimLeft(text, "\r\n"), "\n")
	margin := ""
	if content := strings.TrimLeft(lines[0], " \t"); strings.HasPrefix(content, "Name:") {
		margin = strings.TrimSuffix(lines[0], content)
	}
	for i, line := range lines {
		lines[i] = strings.TrimRight(strings.TrimPrefix(line, margin), " \t\r")
	}
	var objects [][]string
	for i := 0; i < len(lines); i++ {
		line := lines[i]
		if nameLine.MatchString(line) {
			objects = append(objects, nil)
		}
		if n := valueLines(lines[i:]); n > 1 {
			line, i = strings.Join(lines[i:i+n], "\n"), i+n-1
		}
		if last := len(objects) - 1; last >= 0 && line != "" {
			objects[last] = append(objects[last], line)
		}
	}
	return objects
}

var execProbe = regexp.MustCompile(`^    (?:Liveness|Readiness|Startup): +exec \[`)

// valueLines counts the lines of a termination message or of a probe's script, which are printed as they are, without indentation.
func valueLines(lines []string) int {
	const maxLines = 200
	message := strings.HasPrefix(lines[0], "      Message:")
	if !message && !execProbe.MatchString(lines[0]) {
		return 1
	}
	for n, line := range lines[:min(len(lines), maxLines)] {
		switch {
		case message && strings.HasPrefix(line, "      Exit Code:"):
			return n
		case !message && strings.Contains(line, "] delay="):
			return n + 1
		}
	}
	return 1
}

// object is one described object while it is read.
type object struct {
	top    section
	pod    *corev1.Pod
	node   *corev1.Node
	events []event
	// newest is the latest time that the object names, and renewed that of a node's lease.
	newest, renewed time.Time
	// deleted is for how long the pod has been terminating; nil if it is not.
	deleted *time.Duration
	err     error // the first
}

func (o *object) fail(what, value string) {
	if o.err == nil {
		o.err = fmt.Errorf("%s %.60q cannot be parsed", what, value)
	}
}

// printedAt derives the time of printing from a time that is given both as a date and as an age, or from the lease of a ready node,
// which is renewed every 10 seconds.
func (o *object) printedAt() (time.Time, string) {
	if o.node != nil {
		for _, c := range o.node.Status.Conditions {
			if c.Type == corev1.NodeReady && c.Status != corev1.ConditionUnknown {
				return o.renewed, "the node's lease"
			}
		}
		return time.Time{}, ""
	}
	for _, e := range o.events {
		if e.Reason == "Scheduled" && e.aged && o.pod.Status.StartTime != nil {
			return o.pod.Status.StartTime.Add(e.last), "Start Time plus the age of the Scheduled event"
		}
	}
	return time.Time{}, ""
}

func (o *object) missing(section string) {
	if o.err == nil {
		o.err = fmt.Errorf("no %s: the text may be cut off", section)
	}
}
