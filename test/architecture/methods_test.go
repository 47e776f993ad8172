package architecture

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const maxMethods = 80

// A type with more methods knows too much. The older files do not count, as in the checks of hack/plaingo.
func TestNoTypeHasTooManyMethods(t *testing.T) {
	repository := os.DirFS("../..")
	older, err := fs.ReadFile(repository, "hack/plaingo/older.txt")
	if err != nil {
		t.Fatal(err)
	}
	counts := countMethods(t, repository, strings.Split(string(older), "\n"))
	if len(counts) < 100 {
		t.Fatalf("found %d types with methods, want those of the whole repository", len(counts))
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		if counts[name] > maxMethods {
			t.Errorf("%s has %d methods, want at most %d: move a theme to its own type, or to functions that take only what they need", name, counts[name], maxMethods)
		}
	}
}

func TestCountMethods(t *testing.T) {
	files := fstest.MapFS{
		"a/one.go":          {Data: []byte("package a\nfunc (T) a() {}\nfunc (g *G[K, V]) a() {}\nfunc plain() {}")},
		"a/two.go":          {Data: []byte("package a\nfunc (t *T) b() {}")},
		"a/older.go":        {Data: []byte("package a\nfunc (t *T) c() {}")},
		"a/testdata/bad.go": {Data: []byte("not Go")},
		"b/one.go":          {Data: []byte("package b\nfunc (T) a() {}")},
	}
	got := countMethods(t, files, []string{"a/older.go"})
	if want := map[string]int{"a.T": 2, "a.G": 1, "b.T": 1}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// countMethods returns the number of methods of each type, by its directory and name.
func countMethods(t *testing.T, files fs.FS, skipped []string) map[string]int {
	t.Helper()
	counts := map[string]int{}
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := name != "." && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && (hidden || entry.Name() == "testdata" || entry.Name() == "node_modules") {
			return fs.SkipDir
		}
		if path.Ext(name) != ".go" || slices.Contains(skipped, name) {
			return nil
		}
		source, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, declaration := range file.Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok && function.Recv != nil {
				counts[path.Dir(name)+"."+typeName(function.Recv.List[0].Type)]++
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return counts
}

// typeName returns the name in a receiver's type, without its pointer and type parameters.
func typeName(receiver ast.Expr) string {
	for node := range ast.Preorder(receiver) {
		if name, ok := node.(*ast.Ident); ok {
			return name.Name
		}
	}
	return ""
}
