package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/pkg/diagnose"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// maxListedBytes limits the total length of the names listed in a message.
const maxListedBytes = 60

// describeBundle summarizes a bundle: "17 pods in namespace shop; node smt2".
func describeBundle(s *snapshot.Snapshot) string {
	var parts []string
	if pods, err := s.Pods(); err == nil && len(pods) > 0 {
		namespaces := map[string]bool{}
		for i := range pods {
			namespaces[pods[i].Namespace] = true
		}
		text := formatCount(len(pods), "pod")
		delete(namespaces, "")
		if len(namespaces) > 0 { // a pasted manifest may have none
			text += " in " + formatNames("namespace", slices.Sorted(maps.Keys(namespaces)))
		}
		parts = append(parts, text)
	}
	if nodes := s.NodeNames(); len(nodes) > 0 {
		parts = append(parts, formatNames("node", nodes))
	}
	if pools, err := diagnose.NodePools(s, diagnose.Options{}); err == nil && len(pools) > 0 {
		parts = append(parts, formatNames("nodepool", pools))
	}
	if len(parts) == 0 {
		return "no pods, nodes or NodePools"
	}
	return strings.Join(parts, "; ")
}

// formatCount returns a number with its noun, such as "1 pod" or "3 pods".
func formatCount(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// formatNames returns a noun with its names, such as "nodes a, b", or "9 nodes, such as a, b" if the list is too long.
// names must not be empty.
func formatNames(noun string, names []string) string {
	room := maxListedBytes - len(names[0])
	shown := names[:1]
	for _, name := range names[1:] {
		room -= len(name) + len(", ")
		if room < 0 {
			return fmt.Sprintf("%s, such as %s", formatCount(len(names), noun), strings.Join(shown, ", "))
		}
		shown = append(shown, name)
	}
	if len(names) > 1 {
		noun += "s"
	}
	return noun + " " + strings.Join(names, ", ")
}

// errNothingToExplain tells an input without a subject from one whose objects are unreadable. A warning has named those.
func errNothingToExplain(s *snapshot.Snapshot) error {
	if _, errs := s.Templates(); len(errs) > 0 {
		return errors.Join(errs...)
	}
	if note := unrenderedPoolsNote(s); note != "" {
		return errors.New(note)
	}
	if len(s.Unreadable())+len(diagnose.UnreadFiles(s)) == 0 {
		return errors.New("the input has no pods, workloads, nodes or NodePools; add them with another -f")
	}
	return errors.Join(errors.New("no workload or NodePool in the input could be read, as the warning says"),
		errors.New("if it is a template or a Helm release, render it and pipe the output to: "+commandName+" explain -f -"))
}

// unrenderedPoolsNote names the NodePools that a variable keeps from being read, or returns "".
func unrenderedPoolsNote(s *snapshot.Snapshot) string {
	names := s.UnrenderedNodePools()
	if len(names) == 0 {
		return ""
	}
	return "an unrendered variable keeps " + formatNames("NodePool", names) + " from being checked; render it first, for example with flux envsubst"
}

// defaultNode returns the node to use if none is named: a demo recording's node, or the only node in the bundle. If some nodes' files were
// collected, only those nodes count.
func (o *sourceOptions) defaultNode() (string, error) {
	if name, isDemo := o.recording(); isDemo {
		recording, err := demo.Find(name)
		if s, openErr := o.open(); openErr == nil && recording.Node != "" && len(s.NodeNames()) > 1 {
			printMessage(o.errOut(), fmt.Sprintf("note: this is %s, one of the recording's %d nodes; name a node to see another", recording.Node, len(s.NodeNames())))
		}
		return recording.Node, err
	}
	s, err := o.open()
	if err != nil {
		return "", err
	}
	nodes := s.ReadNodes()
	if len(nodes) == 0 {
		nodes = s.NodeNames()
	}
	switch len(nodes) {
	case 0:
		return "", fmt.Errorf("--from=%s has no node", strings.Join(o.inputs(), ","))
	case 1:
		return nodes[0], nil
	}
	return "", fmt.Errorf("specify a node: --from=%s has %s", strings.Join(o.inputs(), ","), formatNames("node", nodes))
}
