// Package architecture checks the rules of ARCHITECTURE.md that a compiler does not.
package architecture

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/tools/go/packages"
)

const (
	module   = "github.com/noderes/kubectl-noderes/"
	internal = module + "pkg/diagnose/internal/"
	rules    = internal + "rules/"
)

var load = sync.OnceValues(func() ([]*packages.Package, error) {
	mode := packages.NeedName | packages.NeedImports | packages.NeedSyntax | packages.NeedTypes | packages.NeedTypesInfo
	return packages.Load(&packages.Config{Mode: mode}, module+"pkg/diagnose/...", module+"pkg/render/...", module+"pkg/cli")
})

// eachPackage reports what find returns for each package outside the test helpers.
func eachPackage(t *testing.T, find func(p *packages.Package, report func(ast.Node, string))) {
	t.Helper()
	all, err := load()
	if err != nil || len(all) < 10 {
		t.Fatalf("%d packages loaded: %v", len(all), err)
	}
	for _, p := range all {
		if len(p.Errors) > 0 {
			t.Fatal(p.Errors[0])
		}
		if p.Name == "bundletest" {
			continue
		}
		find(p, func(n ast.Node, what string) {
			at := p.Fset.Position(n.Pos())
			t.Errorf("%s:%d: %s", at.Filename[max(0, strings.LastIndex(at.Filename, "/pkg/")+1):], at.Line, what)
		})
	}
}

func inspect(p *packages.Package, visit func(ast.Node)) {
	for _, file := range p.Syntax {
		ast.Inspect(file, func(n ast.Node) bool { visit(n); return true })
	}
}

// Only the driver and scaledown/answers import rule packages, and commands reach them only through the driver.
func TestImports(t *testing.T) {
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		inspect(p, func(n ast.Node) {
			spec, ok := n.(*ast.ImportSpec)
			if !ok {
				return
			}
			path := strings.Trim(spec.Path.Value, `"`)
			below, inside := strings.CutPrefix(path, module+"pkg/diagnose/")
			switch {
			case strings.HasPrefix(path, rules) && p.PkgPath != module+"pkg/diagnose" && p.PkgPath != internal+"scaledown/answers":
				report(n, "imports the rule package "+below+"; what two packages need belongs in facts, fix or diagnosis")
			case inside && !strings.HasPrefix(p.PkgPath, module+"pkg/diagnose") && below != "scan" && below != "top":
				report(n, "imports "+below+" instead of pkg/diagnose")
			}
		})
	})
}

// field is "Type.Field" for a selector or a key of a struct literal, and "" for anything else.
func field(p *packages.Package, owner types.Type, name *ast.Ident) string {
	if v, ok := p.TypesInfo.ObjectOf(name).(*types.Var); !ok || !v.IsField() || owner == nil {
		return ""
	}
	if pointer, ok := owner.Underlying().(*types.Pointer); ok {
		owner = pointer.Elem()
	}
	if named, ok := types.Unalias(owner).(*types.Named); ok && named.Obj().Pkg() != nil && strings.HasPrefix(named.Obj().Pkg().Path(), module) {
		return named.Obj().Name() + "." + name.Name
	}
	return ""
}

func selected(p *packages.Package, e ast.Expr) string {
	if s, ok := ast.Unparen(e).(*ast.SelectorExpr); ok {
		return field(p, p.TypesInfo.TypeOf(s.X), s.Sel)
	}
	return ""
}

// eachWrite visits the fields that are assigned, and those that are set in a literal.
func eachWrite(p *packages.Package, visit func(n ast.Node, field string, literal bool)) {
	inspect(p, func(n ast.Node) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for _, left := range n.Lhs {
				visit(left, selected(p, left), false)
			}
		case *ast.CompositeLit:
			for _, element := range n.Elts {
				if pair, ok := element.(*ast.KeyValueExpr); ok {
					if key, ok := pair.Key.(*ast.Ident); ok {
						visit(key, field(p, p.TypesInfo.TypeOf(n), key), true)
					}
				}
			}
		}
	})
}

// Commands and patches come from pkg/change alone; package check copies them into the report.
func TestCommandsAreBuiltByChange(t *testing.T) {
	derived := []string{"Remedy.Command", "Remedy.Patch", "Remedy.Edits", "Fix.Command", "Fix.Edits"}
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		eachWrite(p, func(n ast.Node, field string, literal bool) {
			if !mayDerive(p, field, literal) && slices.Contains(derived, field) {
				report(n, "writes "+field+"; set Steps")
			}
		})
	})
}

// mayDerive reports whether a write of a derived field is check's, or the copy that Remedy.AsFix makes.
func mayDerive(p *packages.Package, field string, literal bool) bool {
	copiesRemedy := p.Name == "report" && literal && strings.HasPrefix(field, "Fix.")
	return p.Name == "check" || copiesRemedy
}

// Confidence is given once and can only be lowered.
func TestConfidenceIsOnlyCapped(t *testing.T) {
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		eachWrite(p, func(n ast.Node, field string, literal bool) {
			if !literal && (field == "Finding.Confidence" || field == "Answer.Confidence") {
				report(n, "assigns "+field+"; pass it to NewFinding, or call Cap")
			}
		})
	})
}
