package bundletest

import (
	"bytes"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"
)

// Tree is a bundle's files as an fs.FS. Unlike fstest.MapFS it indexes its folders, and does not search all files for a path that is none.
type Tree struct {
	Files   map[string][]byte
	folders map[string][]fs.DirEntry // sorted
}

func newTree(files int) Tree {
	return Tree{make(map[string][]byte, files), map[string][]fs.DirEntry{".": nil}}
}

// Add adds or replaces a file.
func (t Tree) Add(file string, data []byte) {
	t.Files[file] = data
	// List the file in its folder, and then each new folder in its parent.
	for isDir := false; ; isDir = true {
		folder := "."
		name := file
		if i := strings.LastIndexByte(file, '/'); i >= 0 {
			folder = file[:i]
			name = file[i+1:]
		}
		entries, known := t.folders[folder]
		if i, listed := slices.BinarySearchFunc(entries, name, func(e fs.DirEntry, name string) int { return strings.Compare(e.Name(), name) }); !listed {
			t.folders[folder] = slices.Insert(entries, i, fs.DirEntry(&entry{name: name, isDir: isDir}))
		}
		if known {
			return
		}
		file = folder
	}
}

// With returns a copy of the tree in which an existing file has the given data.
func (t Tree) With(file string, data []byte) Tree {
	t.Files = maps.Clone(t.Files)
	t.Files[file] = data
	return t
}

// Without returns a copy of the tree without the given files, and without the folders that become empty.
func (t Tree) Without(files ...string) Tree {
	out := newTree(len(t.Files))
	for file, data := range t.Files {
		if !slices.Contains(files, file) {
			out.Add(file, data)
		}
	}
	return out
}

func (t Tree) Stat(name string) (fs.FileInfo, error) { return t.stat("stat", name) }

func (t Tree) stat(op, name string) (fs.FileInfo, error) {
	if data, ok := t.Files[name]; ok {
		return &entry{name: path.Base(name), size: len(data)}, nil
	}
	if _, ok := t.folders[name]; ok {
		return &entry{name: path.Base(name), isDir: true}, nil
	}
	return nil, &fs.PathError{Op: op, Path: name, Err: fs.ErrNotExist}
}

func (t Tree) ReadDir(name string) ([]fs.DirEntry, error) {
	if entries, ok := t.folders[name]; ok {
		return slices.Clone(entries), nil
	}
	return nil, &fs.PathError{Op: "readdir", Path: name, Err: fs.ErrNotExist}
}

func (t Tree) Open(name string) (fs.File, error) {
	info, err := t.stat("open", name)
	if err != nil {
		return nil, err
	}
	return openFile{bytes.NewReader(t.Files[name]), info}, nil
}

type openFile struct {
	*bytes.Reader
	info fs.FileInfo
}

func (f openFile) Stat() (fs.FileInfo, error) { return f.info, nil }
func (f openFile) Close() error               { return nil }

// entry is an fs.FileInfo and an fs.DirEntry. In a listing it has no size.
type entry struct {
	name  string
	size  int
	isDir bool
}

func (e *entry) Name() string               { return e.name }
func (e *entry) Size() int64                { return int64(e.size) }
func (e *entry) IsDir() bool                { return e.isDir }
func (e *entry) Mode() fs.FileMode          { return e.Type() | 0o555 }
func (e *entry) ModTime() time.Time         { return time.Time{} }
func (e *entry) Sys() any                   { return nil }
func (e *entry) Info() (fs.FileInfo, error) { return e, nil }
func (e *entry) Type() fs.FileMode {
	if e.isDir {
		return fs.ModeDir
	}
	return 0
}
