package cases

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Extension ends the name of a case's file.
const Extension = ".txtar"

// Root is the repository. It is found at the start, because tests change the working directory.
var Root = findRoot()

// Dir holds the project's cases, in a folder for each question.
var Dir = DirOf(Root)

// DirOf returns the directory of the cases in a checkout.
func DirOf(root string) string { return filepath.Join(root, "test", "cases", "testdata") }

func findRoot() string {
	dir, _ := os.Getwd()
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(DirOf(dir)); err == nil {
			break
		}
	}
	return dir
}

// Load reads all cases below a directory.
func Load(dir string) ([]*Case, error) {
	var all []*Case
	err := fs.WalkDir(os.DirFS(dir), ".", func(file string, _ fs.DirEntry, err error) error {
		name, isCase := strings.CutSuffix(file, Extension)
		if err != nil || !isCase {
			return err
		}
		c, err := read(dir, name)
		all = append(all, c)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cases in %s: %w", dir, err)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no cases in %s", dir)
	}
	return all, nil
}

func read(dir, name string) (*Case, error) {
	file := filepath.Join(dir, filepath.FromSlash(name)+Extension)
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	c, err := Parse(name, data)
	if err != nil {
		return nil, err
	}
	c.file = file
	return c, nil
}

// All returns the project's cases. It panics if one is malformed, since a test that left it out would pass by mistake.
var All = sync.OnceValue(func() []*Case {
	all, err := Load(Dir)
	if err != nil {
		panic(err)
	}
	return all
})

// Get returns the project's case of that name.
func Get(t testing.TB, name string) *Case {
	t.Helper()
	c, err := read(Dir, name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// Runs returns the runs of all of the project's cases.
func Runs() []Run {
	var runs []Run
	for _, c := range All() {
		runs = append(runs, c.Runs...)
	}
	return runs
}

// Bundles returns the names of the bundles of all of the project's cases.
func Bundles() []string {
	var names []string
	for _, c := range All() {
		names = append(names, c.Bundles()...)
	}
	return names
}
