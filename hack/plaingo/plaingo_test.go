package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/analysis/analysistest"
	"golang.org/x/tools/go/packages"
)

func TestAnalyzers(t *testing.T) {
	for _, analyzer := range analyzers {
		t.Run(analyzer.Name, func(t *testing.T) {
			analysistest.Run(t, analysistest.TestData(), analyzer, analyzer.Name)
		})
	}
}

func TestFilesWithoutImportsAreCheckedUnlessOlder(t *testing.T) {
	root := t.TempDir()
	sources := map[string]string{
		"new.go": "package p\nimport v1 \"example.com/absent\"\nfunc f(c *v1.Pod, p *v1.Pod) {}\n",
		"old.go": "package p\nvar a, b = 1, 2\n",
	}
	var names []string
	for name, source := range sources {
		path := filepath.Join(root, name)
		if err := os.WriteFile(path, []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		names = append(names, path)
	}
	pkg, err := loadWithoutImports(names)
	if err != nil {
		t.Fatal(err)
	}
	got, err := check([]*packages.Package{pkg}, root, map[string]bool{"old.go": true})
	if err != nil {
		t.Fatal(err)
	}
	if want := []string{"new.go:3:8: c is a Pod: name it after what it is (letter)"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOldIdiomsAreReportedUnlessOlder(t *testing.T) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, source := range map[string]string{
		"go.mod": "module example.com/p\ngo 1.27\n",
		"new.go": "package p\nvar a interface{}\n",
		"old.go": "package p\nvar b interface{}\n",
	} {
		if err := os.WriteFile(filepath.Join(root, name), []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	loaded, err := loadModule(root, "./...")
	if err != nil {
		t.Fatal(err)
	}
	got, err := check(loaded, root, map[string]bool{"old.go": true})
	if err != nil || len(got) != 1 || !strings.HasPrefix(got[0], "new.go:2:") {
		t.Errorf("got %q (%v), want one problem in new.go", got, err)
	}
}
