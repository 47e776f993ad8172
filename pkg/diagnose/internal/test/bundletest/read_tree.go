package bundletest

import (
	"io/fs"
)

// ReadTree notes which files are read.
type ReadTree struct {
	Tree
	Read map[string]bool
}

func (t ReadTree) Open(name string) (fs.File, error) {
	t.Read[name] = true
	return t.Tree.Open(name)
}
