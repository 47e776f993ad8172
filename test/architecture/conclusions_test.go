package architecture

import (
	"go/ast"
	"go/types"
	"slices"
	"testing"

	"golang.org/x/tools/go/packages"
)

// scaleDownPackages answer the questions about scale-down, or describe those answers.
var scaleDownPackages = []string{internal + "scaledown/answers", rules + "karpenter", rules + "autoscaler", rules + "turnover", rules + "drain"}

// A draft exists only after ranking. So no function that gets one, and none that such a function calls, may set a title or a state.
func TestScaleDownAnswersKeepTheTitleOfTheirFinding(t *testing.T) {
	describers := 0
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		if !slices.Contains(scaleDownPackages, p.PkgPath) {
			return
		}
		for _, body := range runAfterRanking(p) {
			describers++
			ast.Inspect(body, func(n ast.Node) bool {
				if setsConclusion(p, n) {
					report(n, "sets a title, state or code after ranking; conclude it in the finding")
				}
				return true
			})
		}
	})
	if describers < 40 {
		t.Errorf("only %d functions describe an answer, so the search is broken", describers)
	}
}

// runAfterRanking returns the bodies of the functions that get a draft. In scaledown/answers, it adds the functions that those call. Rule
// packages are not followed, because a description may run rules, which title their own findings.
func runAfterRanking(p *packages.Package) (bodies []ast.Node) {
	declared := map[types.Object]ast.Node{}
	inspect(p, func(n ast.Node) {
		switch function := n.(type) {
		case *ast.FuncDecl:
			declared[p.TypesInfo.Defs[function.Name]] = function.Body
			if getsDraft(p, function.Type) {
				bodies = append(bodies, function.Body)
			}
		case *ast.FuncLit:
			if getsDraft(p, function.Type) {
				bodies = append(bodies, function.Body)
			}
		}
	})
	for i := 0; p.Name == "answers" && i < len(bodies); i++ {
		ast.Inspect(bodies[i], func(n ast.Node) bool {
			name, _ := n.(*ast.Ident)
			if callee := declared[p.TypesInfo.Uses[name]]; callee != nil && !slices.Contains(bodies, callee) {
				bodies = append(bodies, callee)
			}
			return true
		})
	}
	return bodies
}

func getsDraft(p *packages.Package, function *ast.FuncType) bool {
	return slices.ContainsFunc(function.Params.List, func(parameter *ast.Field) bool {
		return p.TypesInfo.TypeOf(parameter.Type).String() == "*"+internal+"check.Draft"
	})
}

func setsConclusion(p *packages.Package, n ast.Node) bool {
	fields := []string{"Draft.Title", "Draft.State", "Draft.Code", "Draft.Finding", "Finding.Title", "Finding.State", "Finding.Code"}
	switch n := n.(type) {
	case *ast.AssignStmt:
		return slices.ContainsFunc(n.Lhs, func(left ast.Expr) bool { return slices.Contains(fields, selected(p, left)) })
	case *ast.SelectorExpr:
		return n.Sel.Name == "SetState"
	}
	return false
}
