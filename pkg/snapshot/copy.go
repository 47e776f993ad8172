package snapshot

import (
	"errors"
	"maps"
	"slices"
	"strings"
)

// CopyNode copies a node's files, and the records of its missing data, to a builder.
func (s *Snapshot) CopyNode(name string, to *Builder) error { return s.copyDir("nodes/"+name, to) }

// copyDir copies the files under dir, and the records of missing data there, to a builder. "." copies everything.
// It leaves out the paths in except.
func (s *Snapshot) copyDir(dir string, to *Builder, except ...string) error {
	paths, err := s.listBelow(dir)
	if err != nil {
		return err
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "/") || path == manifestName || path == gapsName {
			continue // an empty folder, or what the builder writes
		}
		if slices.Contains(except, path) {
			continue
		}
		data, err := s.tree.ReadFile(path)
		if err != nil {
			return pathError("open", path, err)
		}
		if err := to.Add(path, data); err != nil {
			return err
		}
	}
	gaps, _ := s.Gaps()
	for i, gap := range gaps {
		inDir := dir == "." || gap.Path == dir || strings.HasPrefix(gap.Path, dir+"/")
		if inDir && !slices.Contains(except, gap.Path) {
			to.FailedRead(s.gaps.entry(i))
		}
	}
	return nil
}

// WithFile returns a copy of the snapshot with one file added.
func (s *Snapshot) WithFile(name string, data []byte) (*Snapshot, error) {
	b := NewBuilder()
	if err := errors.Join(s.copyDir(".", b), b.Add(name, data)); err != nil {
		return nil, err
	}
	return b.Build(s.manifest)
}

// WithCompleteFiles returns a copy of the snapshot in which these files replace any earlier ones, and have no gaps.
func (s *Snapshot) WithCompleteFiles(files map[string][]byte) (*Snapshot, error) {
	b := NewBuilder()
	err := s.copyDir(".", b, slices.Collect(maps.Keys(files))...)
	for name, data := range files {
		err = errors.Join(err, b.Add(name, data))
	}
	if err != nil {
		return nil, err
	}
	return b.Build(s.manifest)
}
