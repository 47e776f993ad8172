package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/input/intake"
	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
)

// skippedItems records the items of a list that could not be read.
type skippedItems struct {
	count    int
	examples []string
	// nodes has the nodes of the skipped pods. The empty name means any node.
	nodes map[string]bool
	// oversized is set if one of them exceeds the size of an object.
	oversized bool
}

const maxNamedLosses = 3

// add records an unreadable item, unless err is nil. source names its file if that is not the list's own file.
func (s *skippedItems) add(source string, item objectstream.Item, err error) error {
	switch {
	case err == nil:
		return nil
	case s.count >= maxListItems:
		return ErrTooManyEntries
	}
	s.count++
	s.oversized = s.oversized || errors.Is(err, objectstream.ErrItemTooLarge)
	if s.nodes == nil {
		s.nodes = map[string]bool{}
	}
	s.nodes[objectstream.String(item.JSON, "spec", "nodeName")] = true
	if len(s.examples) == maxNamedLosses {
		return nil
	}
	place := fmt.Sprintf("line %d", item.Line)
	if source != "" {
		place = printable(source) + ", " + place
	}
	if item.Name != "" {
		place = fmt.Sprintf("%s (%s)", printable(cut(strings.TrimPrefix(item.Namespace+"/"+item.Name, "/"), 100)), place)
	}
	s.examples = append(s.examples, place+": "+harmless(intake.NameInvalidQuantity(item.JSON, err)).Error())
	return nil
}

// merge adds the skipped items of other to s. It keeps the descriptions of at most maxNamedLosses items.
func (s *skippedItems) merge(other *skippedItems) {
	if s.nodes == nil {
		s.nodes = map[string]bool{}
	}
	s.count += other.count
	s.examples = append(s.examples, other.examples[:min(len(other.examples), maxNamedLosses-len(s.examples))]...)
	maps.Copy(s.nodes, other.nodes)
}

func (s *skippedItems) String() string {
	text := "skipped " + strings.Join(s.examples, "; ")
	if more := s.count - len(s.examples); more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}

// toGap returns a gap for path that describes the skipped items.
func (s *skippedItems) toGap(path string) Gap {
	return Gap{Path: path, Reason: ReasonUnreadable, Detail: s.String()}
}

// gapAfterRead returns the Gap that describes what could not be parsed in the list at path, given the error from reading it. It returns
// false if everything was parsed, or if the list itself is missing.
func (s *skippedItems) gapAfterRead(path string, err error) (Gap, bool) {
	switch {
	case err == nil:
		return s.toGap(path), s.count > 0
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, ErrNotCollected), errors.As(err, new(*GapError)):
		return Gap{}, false
	}
	return Gap{Path: path, Reason: Reason(err), Detail: strings.TrimPrefix(err.Error(), path+": ")}, true
}

// affectsNode reports whether a skipped pod may be one of the node's.
func (s *skippedItems) affectsNode(node string) bool { return s.nodes[node] || s.nodes[""] }

func nodePodsPath(node string) string { return "nodes/" + node + "/pods.json" }

// skippedItemsGap returns the Gap that describes the unreadable items of a list, or of a node's pods if path is nodes/NODE/pods.json.
// It returns false if no such item was skipped.
func (s *Snapshot) skippedItemsGap(path string) (Gap, bool) {
	list := path
	node, isNodePods := strings.CutPrefix(strings.TrimSuffix(path, "/pods.json"), "nodes/")
	isNodePods = isNodePods && path == nodePodsPath(node)
	if isNodePods {
		list = listPath("pods")
	}
	read := s.losses[list]
	if read == nil {
		return Gap{}, false
	}
	lost, err := read()
	if err != nil || lost.count == 0 {
		return Gap{}, false
	}
	if isNodePods && !lost.affectsNode(node) {
		return Gap{}, false
	}
	return lost.toGap(path), true
}

// Unreadable returns a [Gap] for each list in cluster/ that exists but could not be read, as a whole or in part. It reads all lists.
func (s *Snapshot) Unreadable() []Gap {
	var gaps []Gap
	all, _ := s.Gaps()
	for _, g := range all {
		if g.Reason == ReasonUnreadable && strings.HasPrefix(g.Path, "cluster/") {
			gaps = append(gaps, g)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(s.losses)) {
		lost, err := s.losses[path]()
		recorded := err != nil && slices.ContainsFunc(gaps, func(g Gap) bool { return g.Path == path })
		if gap, ok := lost.gapAfterRead(path, err); ok && !recorded {
			gaps = append(gaps, gap)
		}
	}
	return gaps
}

// FailedParses returns an entry for each list that has been accessed so far and could not be parsed, as a whole or in part. Unlike
// [Snapshot.Unreadable], it reads no list itself.
func (s *Snapshot) FailedParses() []FailedRead {
	var reads []FailedRead
	for _, value := range s.seenLosses.Range {
		if gap, ok := value.(Gap); ok {
			reads = append(reads, FailedRead{Gap: gap, Request: defaultRequestText(gap)})
		}
	}
	slices.SortFunc(reads, func(left, right FailedRead) int { return strings.Compare(left.Path, right.Path) })
	return reads
}
