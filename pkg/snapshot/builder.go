package snapshot

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
)

// Builder fills a snapshot in memory, within the limits of a bundle. It is safe
// for concurrent use.
type Builder struct {
	mu    sync.Mutex
	tree  *memTreeBuilder
	total int64
	gaps  []FailedRead

	objects  savedObjects
	deflater deflater
}

// NewBuilder is an empty one.
func NewBuilder() *Builder { return &Builder{tree: newMemTreeBuilder(standardLimits())} }

// Add puts a file at a bundle path. The data are the builder's from then on.
func (b *Builder) Add(path string, data []byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := checkPath(path); err != nil {
		return pathError("add", path, err)
	}
	switch {
	case len(data) > MaxFileBytes:
		return pathError("add", path, ErrFileTooLarge)
	case b.total+int64(len(data)) > MaxTotalBytes:
		return pathError("add", path, ErrTooManyBytes)
	case len(b.tree.tree.files) >= MaxEntries:
		return pathError("add", path, ErrTooManyEntries)
	}
	if err := b.tree.addFile(path, data); err != nil {
		return pathError("add", path, err)
	}
	if len(data) >= deflateFrom && len(data) <= deflateTo {
		b.tree.tree.files[path], b.tree.tree.deflated[path] = b.deflater.deflate(data), len(data)
	}
	b.total += int64(len(data))
	return nil
}

// Gap notes what was wanted and could not be had. A gap of a file that was added
// says that the file holds a part of what there is.
func (b *Builder) Gap(g Gap) { b.FailedRead(FailedRead{Gap: g}) }

// Build ends it: a snapshot that is the same, to the byte, as the bundle written
// from it. The builder must not be used again.
func (b *Builder) Build(m Manifest) (*Snapshot, error) {
	if err := b.addVariants(); err != nil {
		return nil, err
	}
	decoded, err := b.addObjectLists()
	if err != nil {
		return nil, err
	}
	m.FormatVersion = formatVersion
	manifest, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", manifestName, err)
	}
	gaps := append([]FailedRead{}, b.gaps...)
	slices.SortFunc(gaps, func(x, y FailedRead) int {
		return cmp.Or(cmp.Compare(x.Path, y.Path), cmp.Compare(x.Reason, y.Reason), cmp.Compare(x.Detail, y.Detail),
			cmp.Compare(y.Request, x.Request), cmp.Compare(x.Node, y.Node))
	})
	var distinct []FailedRead // a gap without a request follows the same gap with one
	for i, g := range gaps {
		if i == 0 || (g != gaps[i-1] && (g.Gap != gaps[i-1].Gap || g.Request != "")) {
			distinct = append(distinct, g)
		}
	}
	list, err := json.Marshal(append(gaps[:0], distinct...))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", gapsName, err)
	}
	for name, data := range map[string][]byte{manifestName: manifest, gapsName: list} {
		if err := b.Add(name, append(data, '\n')); err != nil {
			return nil, err
		}
	}
	s, err := newSnapshot(b.tree.build("."), standardLimits())
	if err == nil {
		s.decoded = decoded
	}
	return s, err
}
