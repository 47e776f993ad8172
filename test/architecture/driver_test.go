package architecture

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// eachFunction visits every node with the name of the function around it, such as "check.NewAnswer".
func eachFunction(p *packages.Package, visit func(function string, n ast.Node)) {
	for _, file := range p.Syntax {
		for _, decl := range file.Decls {
			name := p.Name + "."
			if f, ok := decl.(*ast.FuncDecl); ok {
				name += f.Name.Name
			}
			ast.Inspect(decl, func(n ast.Node) bool { visit(name, n); return true })
		}
	}
}

func isReportType(t types.Type, name string) bool {
	return t != nil && types.Unalias(t).String() == module+"pkg/report."+name
}

func inDiagnose(p *packages.Package) bool { return strings.HasPrefix(p.PkgPath, module+"pkg/diagnose") }

// A question rewords a check.Draft. Nothing else makes an answer, or changes one afterwards.
func TestOneFunctionBuildsAnAnswer(t *testing.T) {
	builders := map[string]string{"Answer": "check.NewAnswer", "Fix": "check.FixOf"}
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		eachFunction(p, func(function string, n ast.Node) {
			for name, builder := range builders {
				if literal, ok := n.(*ast.CompositeLit); ok && isReportType(p.TypesInfo.TypeOf(literal), name) && function != builder {
					report(n, "builds a report."+name+"; only "+builder+" does")
				}
			}
			// The rows of a scan show findings that do not lead.
			if name, ok := n.(*ast.Ident); ok && uses(p, name, "NewAnswer") && function != "check.Answer" && function != "scan.causes" {
				report(n, "calls NewAnswer; ask a check.Question")
			}
		})
		eachWrite(p, func(n ast.Node, field string, literal bool) {
			if inDiagnose(p) && !literal && (strings.HasPrefix(field, "Answer.") && field != "Answer.More" || strings.HasPrefix(field, "Fix.") && p.Name != "check") {
				report(n, "changes "+field+"; reword the check.Draft")
			}
		})
	})
}

// uses reports whether an identifier refers to a function of package check.
func uses(p *packages.Package, name *ast.Ident, function string) bool {
	f, ok := p.TypesInfo.Uses[name].(*types.Func)
	return ok && f.FullName() == module+"pkg/diagnose/internal/check."+function
}

// check.Lead chooses by the tiers of lead.go, and only the pipeline marks its choice.
func TestOneFunctionChoosesTheLead(t *testing.T) {
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		eachFunction(p, func(function string, n ast.Node) {
			name, ok := n.(*ast.Ident)
			switch {
			case !ok:
			case uses(p, name, "Lead") && function != "check.lead" && !strings.HasSuffix(p.Fset.Position(n.Pos()).Filename, "pkg/diagnose/lead.go"):
				report(n, "chooses a lead; give the check.Question its Tiers")
			case uses(p, name, "Mark") && function != "check.Answer" && function != "diagnose.pools": // which keeps the pool's lead
				report(n, "marks a lead; ask a check.Question")
			}
		})
		eachWrite(p, func(n ast.Node, field string, _ bool) {
			if field == "Finding.Lead" && p.Name != "check" && p.Name != "scan" { // a scan has no lead, and clears the mark
				report(n, "sets Finding.Lead; ask a check.Question")
			}
		})
	})
}

// What the driver, the commands and the renderers need to know of a code is a trait in its catalogue row.
func TestFewReferencesNameACode(t *testing.T) {
	const most = 20
	owners := []string{rules, module + "pkg/diagnose/internal/facts", module + "pkg/diagnose/internal/plan"}
	var references []string
	eachPackage(t, func(p *packages.Package, _ func(ast.Node, string)) {
		if slices.ContainsFunc(owners, func(prefix string) bool { return strings.HasPrefix(p.PkgPath, prefix) }) {
			return
		}
		inspect(p, func(n ast.Node) {
			var named bool
			switch e := n.(type) {
			case *ast.Ident:
				constant, ok := p.TypesInfo.Uses[e].(*types.Const)
				named = ok && isReportType(constant.Type(), "Code")
			case *ast.BasicLit:
				named = e.Value != `""` && isReportType(p.TypesInfo.TypeOf(e), "Code")
			}
			if named {
				references = append(references, p.Fset.Position(n.Pos()).String())
			}
		})
	})
	t.Logf("%d references", len(references))
	if len(references) == 0 || len(references) > most {
		t.Errorf("%d references name a single code, want 1 to %d; use a trait:\n%s", len(references), most, strings.Join(references, "\n"))
	}
}
