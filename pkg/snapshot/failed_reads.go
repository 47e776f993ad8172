package snapshot

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strings"

	kjson "sigs.k8s.io/json"

	"github.com/noderes/kubectl-noderes/pkg/input/mask"
)

// FailedRead is a [Gap] caused by a request that failed, as opposed to data that was skipped or does not exist.
type FailedRead struct {
	Gap
	// Request is what was tried, such as "list events in namespace shop". If it is empty, the entry is an ordinary gap.
	Request string `json:"request,omitempty"`
	// Node is set if the request was made only for that node.
	Node string `json:"node,omitempty"`
}

// FailedReads returns the failed reads in gaps.json, in file order.
func (s *Snapshot) FailedReads() []FailedRead {
	if s.gaps == nil {
		return nil
	}
	return slices.Clone(s.gaps.failed)
}

// FailedRead records that data is missing from the snapshot, with the request that failed.
func (b *Builder) FailedRead(read FailedRead) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gaps = append(b.gaps, read)
}

// WithFailedReads returns a copy of the snapshot with these failed reads added.
func (s *Snapshot) WithFailedReads(reads []FailedRead) (*Snapshot, error) {
	b := NewBuilder()
	if err := s.copyDir(".", b); err != nil {
		return nil, err
	}
	for _, read := range reads {
		b.FailedRead(read)
	}
	return b.Build(s.manifest)
}

// WithDroppedInput returns the snapshot with a failed read that is none of its own. Unlike [Snapshot.WithFailedReads], it copies no file,
// and the bundle writers do not store the read.
func (s *Snapshot) WithDroppedInput(read FailedRead) *Snapshot {
	view := *s
	view.gaps = new(*cmp.Or(s.gaps, indexGaps(nil)))
	view.gaps.failed = append(s.FailedReads(), read)
	return &view
}

// indexFailedReads records which of the gaps are failed requests. data is the gaps.json that they were parsed from.
func (g *gapIndex) indexFailedReads(data []byte) error {
	if bytes.Contains(data, []byte(`"request"`)) {
		if err := kjson.UnmarshalCaseSensitivePreserveInts(data, &g.recorded); err != nil {
			return harmless(err)
		}
	}
	for i := range g.all {
		read := g.entry(i)
		if read.Request == "" && isFailedList(read.Gap) { // older bundles do not name the request
			read.Request = defaultRequestText(read.Gap)
		}
		if read.Request == "" {
			continue
		}
		if below, ok := strings.CutPrefix(read.Path, "nodes/"); ok {
			read.Node, _, _ = strings.Cut(below, "/")
		}
		read.Request = mask.Text(read.Request)
		g.failed = append(g.failed, read)
		if g.byPath[read.Path].Reason == ReasonRefused { // a failure is more informative than "only selected objects"
			g.byPath[read.Path] = new(read.Gap)
		}
	}
	return nil
}

// entry returns the i-th record of missing data, with the failed request and node that gaps.json gives for it, if any.
func (g *gapIndex) entry(i int) FailedRead {
	if i >= len(g.recorded) {
		return FailedRead{Gap: g.all[i]}
	}
	return FailedRead{Gap: g.all[i], Request: g.recorded[i].Request, Node: g.recorded[i].Node}
}

// isFailedList reports whether a gap is for a list in cluster/ that was forbidden, timed out or was unreadable.
func isFailedList(g Gap) bool {
	failed := g.Reason == ReasonForbidden || g.Reason == ReasonTimeout || g.Reason == ReasonUnreadable
	return failed && strings.HasPrefix(g.Path, "cluster/") && strings.Count(g.Path, "/") == 1 && path.Ext(g.Path) == ".json"
}

// defaultRequestText describes the failed request for a list, such as "read pods", for a Gap that has no request recorded.
func defaultRequestText(g Gap) string {
	return "read " + strings.TrimSuffix(path.Base(g.Path), ".json")
}
