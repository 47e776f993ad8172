package scaledown

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// constantsOf returns the values of the string constants of a type, from the source of a package below pkg/disruption.
func constantsOf(t *testing.T, dir, typeName string) (values []string) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join("../../../disruption", dir, "*.go"))
	for _, path := range paths {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(file) {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || len(spec.Values) != 1 {
				continue
			}
			name, typed := spec.Type.(*ast.Ident)
			if literal, ok := spec.Values[0].(*ast.BasicLit); ok && typed && name.Name == typeName {
				value, _ := strconv.Unquote(literal.Value)
				values = append(values, value)
			}
		}
	}
	if len(values) < 5 {
		t.Fatalf("found only %v for type %s", values, typeName)
	}
	return values
}

func TestEveryCheckHasARow(t *testing.T) {
	for dir, typeName := range map[string]string{".": "Check", "placement": "Why", "autoscaler": "Reason"} {
		for _, name := range constantsOf(t, dir, typeName) {
			if BlockerOf(name).Name == "" {
				t.Errorf("%s %q has no row in blocker_table.go", typeName, name)
			}
		}
	}
}

func TestRowsAreComplete(t *testing.T) {
	for name, row := range blockers {
		if _, known := report.Lookup(row.Code); row.Code != "" && !known {
			t.Errorf("%s: the catalogue has no code %s", name, row.Code)
		}
		if listed := row.Code.Has(report.Blocker) && !row.Code.Has(report.Need); listed && row.Ends == "" {
			t.Errorf("%s: the row does not say what ends the blocker", name)
		}
	}
}
