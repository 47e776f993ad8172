package snapshot

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

// A log larger than other files may be is read, from a folder as from an archive.
func TestLog(t *testing.T) {
	text := bytes.Repeat([]byte("a line\n"), 100)
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "nodes", "n1", "sub.log"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, data := range map[string][]byte{"bundle.json": []byte(`{"formatVersion": 1}`), "nodes/n1/kernel.log": text, "nodes/n1/configz.json": text} {
		if err := os.WriteFile(filepath.Join(dir, filepath.FromSlash(name)), data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	lim := limits{entries: 100, totalBytes: 1000, fileBytes: 600}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	folder, err := newSnapshot(newDirTree(root, lim), lim)
	if err != nil {
		t.Fatal(err)
	}
	tree, err := FromFS(fstest.MapFS{"bundle.json": {Data: []byte(`{"formatVersion": 1}`)}, "nodes/n1/kernel.log": {Data: text}})
	if err != nil {
		t.Fatal(err)
	}
	for name, s := range map[string]*Snapshot{"folder": folder, "tree": tree} {
		file, err := s.Node("n1").Log("kernel.log")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got, err := io.ReadAll(file)
		file.Close()
		if err != nil || !bytes.Equal(got, text) {
			t.Errorf("%s: %d bytes, %v", name, len(got), err)
		}
		if _, err := s.Node("n1").Log("kubelet.log"); !errors.Is(err, ErrNotCollected) {
			t.Errorf("%s, absent: %v", name, err)
		}
		if _, err := s.Node("..").Log("kernel.log"); !errors.Is(err, ErrNotCollected) {
			t.Errorf("%s, of no node: %v", name, err)
		}
	}
	for name, want := range map[string]error{"configz.json": ErrFileTooLarge, "sub.log": errFolder, "../n1/kernel.log": fs.ErrInvalid} {
		if _, err := folder.Node("n1").Log(name); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", name, err, want)
		}
	}
	lim.totalBytes = 600
	small, err := newSnapshot(newDirTree(root, lim), lim)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := small.Node("n1").Log("kernel.log"); !errors.Is(err, ErrTooManyBytes) {
		t.Errorf("more than all files together may have: %v", err)
	}
}
