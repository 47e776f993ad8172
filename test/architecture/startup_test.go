package architecture

import (
	"go/ast"
	"go/types"
	"testing"

	"golang.org/x/tools/go/packages"
)

// A package-level variable is initialized for every command, whether or not the command uses it.
func TestNoPatternIsCompiledAtStartUp(t *testing.T) {
	all, err := packages.Load(&packages.Config{Mode: packages.NeedName | packages.NeedFiles | packages.NeedCompiledGoFiles | packages.NeedSyntax}, module+"pkg/...")
	if err != nil || len(all) < 10 {
		t.Fatalf("%d packages loaded: %v", len(all), err)
	}
	for _, p := range all {
		if p.Name == "bundletest" {
			continue
		}
		inspectOutsideFunctions(p, func(n ast.Node) {
			if call, ok := n.(*ast.CallExpr); ok && types.ExprString(call.Fun) == "regexp.MustCompile" {
				t.Errorf("%s: got regexp.MustCompile for a package-level variable, want lazyregexp.New", p.Fset.Position(call.Pos()))
			}
		})
	}
}

func inspectOutsideFunctions(p *packages.Package, visit func(ast.Node)) {
	for _, file := range p.Syntax {
		ast.Inspect(file, func(n ast.Node) bool {
			switch n.(type) {
			case *ast.FuncDecl, *ast.FuncLit:
				return false
			}
			visit(n)
			return true
		})
	}
}
