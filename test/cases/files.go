package cases

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const bundleManifest = "bundle.json"

// Bundles returns the names of the case's own bundles, such as "memory/python-leak/bundle".
func (c *Case) Bundles() []string {
	var names []string
	for _, file := range c.inline {
		if folder, rest, _ := strings.Cut(file.Name, "/"); rest == bundleManifest {
			names = append(names, c.Name+"/"+folder)
		}
	}
	for _, archive := range c.archives {
		if name := path.Base(archive); strings.HasPrefix(name, "bundle") {
			names = append(names, c.Name+"/"+strings.TrimSuffix(name, archiveExtension))
		}
	}
	slices.Sort(names)
	return names
}

// Archives returns the paths of the archives that the case names.
func (c *Case) Archives() []string {
	var paths []string
	for _, archive := range c.archives {
		paths = append(paths, filepath.Join(filepath.Dir(c.file), filepath.FromSlash(archive)))
	}
	return paths
}

func (c *Case) archiveNamed(input string) (string, bool) {
	for _, archive := range c.Archives() {
		if filepath.Base(archive) == input+archiveExtension {
			return archive, true
		}
	}
	return "", false
}

// Extract writes the case's input to a directory, in which its commands can then run.
func (c *Case) Extract(dir string) error {
	files := map[string][]byte{}
	for _, file := range c.inline {
		files[file.Name] = file.Data
	}
	for _, archive := range c.Archives() {
		data, err := os.ReadFile(archive)
		if err != nil {
			return err
		}
		files[filepath.Base(archive)] = data
	}
	return WriteFiles(dir, files)
}

// WriteFiles writes files below a directory, which it creates.
func WriteFiles(dir string, files map[string][]byte) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, data := range files {
		file := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(file, data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// TempDir extracts the case to a directory that the end of the test removes.
func (c *Case) TempDir(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	if err := c.Extract(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

// Files returns the files of one of the project's bundles, such as "memory/python-leak/bundle", by their paths within it.
func Files(bundle string) (map[string][]byte, error) {
	c, err := read(Dir, path.Dir(bundle))
	if err != nil {
		return nil, err
	}
	if archive, ok := c.archiveNamed(path.Base(bundle)); ok {
		return Unpack(archive)
	}
	files := map[string][]byte{}
	for _, file := range c.inline {
		if name, ok := strings.CutPrefix(file.Name, path.Base(bundle)+"/"); ok {
			files[name] = file.Data
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("case %s has no %s", c.Name, path.Base(bundle))
	}
	return files, nil
}

// Path returns where a test can open an input of a case, such as "memory/python-leak/bundle". The path of an archive is relative, so
// that a golden file can contain it.
func Path(t testing.TB, input string) string {
	t.Helper()
	c := Get(t, path.Dir(input))
	archive, ok := c.archiveNamed(path.Base(input))
	if !ok {
		return filepath.Join(c.TempDir(t), path.Base(input))
	}
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	relative, err := filepath.Rel(dir, archive)
	if err != nil {
		t.Fatal(err)
	}
	return relative
}
