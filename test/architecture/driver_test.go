package architecture

import (
	"go/ast"
	"go/types"
	"regexp"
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

// A question rewords a check.Draft. Nothing else makes an answer, and only check.Incomplete changes one afterwards.
// Package brief adds what the screen shows of it.
func TestOneFunctionBuildsAnAnswer(t *testing.T) {
	builders := map[string]string{"Answer": "check.NewAnswer", "Fix": "report.AsFix"}
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		eachFunction(p, func(function string, n ast.Node) {
			for name, builder := range builders {
				if literal, ok := n.(*ast.CompositeLit); ok && isReportType(p.TypesInfo.TypeOf(literal), name) && function != builder {
					report(n, "builds a report."+name+"; only "+builder+" does")
				}
			}
			// The rows of a scan show findings that do not lead.
			allowed := []string{"check.Answer", "scan.answerForRow", "scan.unreadyPodRows", "scan.rowOfCause"}
			if name, ok := n.(*ast.Ident); ok && uses(p, name, "NewAnswer") && !slices.Contains(allowed, function) {
				report(n, "calls NewAnswer; ask a check.Question")
			}
		})
		eachWrite(p, func(n ast.Node, field string, literal bool) {
			withdraws := strings.HasSuffix(p.Fset.Position(n.Pos()).Filename, "check/incomplete.go") || (p.Name == "brief" && (field == "Answer.Brief" || field == "Answer.Table"))
			// A pool's answer counts all its blockers, and a row of a scan shows it for one of them.
			narrows := p.Name == "scan" && field == "Answer.Headline"
			if inDiagnose(p) && !literal && !withdraws && !narrows && ((strings.HasPrefix(field, "Answer.") && field != "Answer.More") || (strings.HasPrefix(field, "Fix.") && p.Name != "check")) {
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

var definesTiers = regexp.MustCompile(`pkg/diagnose/(lead|internal/scaledown/answers/lead_\w+)\.go$`)

// check.Lead chooses by the tiers of the lead files, and only the pipeline marks its choice.
func TestOneFunctionChoosesTheLead(t *testing.T) {
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		eachFunction(p, func(function string, n ast.Node) {
			name, ok := n.(*ast.Ident)
			switch {
			case !ok:
				return
			case uses(p, name, "Lead") && function != "check.leadIndex" && !definesTiers.MatchString(p.Fset.Position(n.Pos()).Filename):
				report(n, "chooses a lead; give the check.Question its Tiers")
			case uses(p, name, "Mark") && function != "check.Answer" && function != "diagnose.scanPools": // which keeps the pool's lead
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

// A code is a conclusion, and facts only observe.
func TestFactsNameNoCode(t *testing.T) {
	references := 0
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		inspect(p, func(n ast.Node) {
			if !namesCode(p, n) {
				return
			}
			references++
			if strings.HasPrefix(p.PkgPath, internal+"facts") {
				report(n, "names a finding's code; let a rule draw the conclusion")
			}
		})
	})
	if references == 0 {
		t.Error("no reference was found, so the search is broken")
	}
}

func namesCode(p *packages.Package, n ast.Node) bool {
	switch e := n.(type) {
	case *ast.Ident:
		constant, ok := p.TypesInfo.Uses[e].(*types.Const)
		return ok && isReportType(constant.Type(), "Code")
	case *ast.BasicLit:
		return e.Value != `""` && isReportType(p.TypesInfo.TypeOf(e), "Code")
	}
	return false
}
