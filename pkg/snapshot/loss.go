package snapshot

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/objectstream"
)

// skippedItems records the items of a list that could not be read.
type skippedItems struct {
	count int
	first []string
	// nodes has the nodes of the skipped pods. The empty name means any node.
	nodes map[string]bool
}

const maxNamedLosses = 3

// add records an unreadable item, unless err is nil. source names its file if that is not the list's own file.
func (l *skippedItems) add(source string, item objectstream.Item, err error) error {
	switch {
	case err == nil:
		return nil
	case l.count >= maxListItems:
		return ErrTooManyEntries
	}
	if l.count++; l.nodes == nil {
		l.nodes = map[string]bool{}
	}
	l.nodes[objectstream.String(item.JSON, "spec", "nodeName")] = true
	if len(l.first) == maxNamedLosses {
		return nil
	}
	place := fmt.Sprintf("line %d", item.Line)
	if source != "" {
		place = printable(source) + ", " + place
	}
	if item.Name != "" {
		place = fmt.Sprintf("%s (%s)", printable(cut(strings.TrimPrefix(item.Namespace+"/"+item.Name, "/"), 100)), place)
	}
	l.first = append(l.first, place+": "+harmless(err).Error())
	return nil
}

func (l *skippedItems) merge(other *skippedItems) {
	if l.nodes == nil {
		l.nodes = map[string]bool{}
	}
	l.count += other.count
	l.first = append(l.first, other.first[:min(len(other.first), maxNamedLosses-len(l.first))]...)
	maps.Copy(l.nodes, other.nodes)
}

func (l *skippedItems) String() string {
	text := "skipped " + strings.Join(l.first, "; ")
	if more := l.count - len(l.first); more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}

// toGap returns a gap for path that describes the skipped items.
func (l *skippedItems) toGap(path string) Gap {
	return Gap{Path: path, Reason: ReasonUnreadable, Detail: l.String()}
}

// gapAfterRead returns the Gap that describes what could not be parsed in the list at path, given the error from reading it. It returns
// false if everything was parsed, or if the list itself is missing.
func (l *skippedItems) gapAfterRead(path string, err error) (Gap, bool) {
	switch {
	case err == nil:
		return l.toGap(path), l.count > 0
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, ErrNotCollected), errors.As(err, new(*GapError)):
		return Gap{}, false
	}
	return Gap{Path: path, Reason: Reason(err), Detail: strings.TrimPrefix(err.Error(), path+": ")}, true
}

// affectsNode reports whether a skipped pod may be one of the node's.
func (l *skippedItems) affectsNode(node string) bool { return l.nodes[node] || l.nodes[""] }

func nodePodsPath(node string) string { return "nodes/" + node + "/pods.json" }

// skippedItemsGap returns the Gap that describes the unreadable items of a list, or of a node's pods if path is nodes/NODE/pods.json.
// It returns false if no such item was skipped.
func (s *Snapshot) skippedItemsGap(path string) (Gap, bool) {
	list := path
	node, isNodePods := strings.CutPrefix(strings.TrimSuffix(path, "/pods.json"), "nodes/")
	if isNodePods = isNodePods && path == nodePodsPath(node); isNodePods {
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
	slices.SortFunc(reads, func(a, b FailedRead) int { return strings.Compare(a.Path, b.Path) })
	return reads
}
