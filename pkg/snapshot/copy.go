package snapshot

import (
	"errors"
	"strings"
)

// CopyNode copies a node's files and gaps to a builder.
func (s *Snapshot) CopyNode(name string, to *Builder) error { return s.copyBelow("nodes/"+name, to) }

// copyBelow copies the files and gaps under a folder to a builder. "." copies all.
func (s *Snapshot) copyBelow(below string, to *Builder) error {
	paths, err := s.listBelow(below)
	if err != nil {
		return err
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "/") || path == manifestName || path == gapsName {
			continue // an empty folder, or what the builder writes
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
		if below == "." || gap.Path == below || strings.HasPrefix(gap.Path, below+"/") {
			to.FailedRead(s.gaps.entry(i))
		}
	}
	return nil
}

// WithFile is a copy of the snapshot with one more file.
func (s *Snapshot) WithFile(name string, data []byte) (*Snapshot, error) {
	b := NewBuilder()
	if err := errors.Join(s.copyBelow(".", b), b.Add(name, data)); err != nil {
		return nil, err
	}
	return b.Build(s.manifest)
}
