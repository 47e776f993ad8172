package architecture

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// callers names, for each step of the route of a fix, the only functions that may take it. A name that ends in a dot is a package.
var callers = map[string][]string{
	"change.SetResources":  {"fix.", "plan."},
	"change.EditArguments": {"fix.edit"},
	"fix.followUpOf":       {"fix.editTemplate", "fix.notRolledOut", "fix.withPending", "fix.unchanged"},
	"fix.CheckChange":      {"diagnose.checkPodFixes"},
	"managed.Route":        {"managed.Deliver"},
	"fix.Undo":             {"managed.Deliver"},
	"managed.Deliver":      {"diagnose.settleFixes", "plan.propose"},
	"fix.Changes":          {"diagnose.settleFixes", "managed.inOperator"},
}

func TestEveryFixTakesOneRoute(t *testing.T) {
	called := map[string]bool{}
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		eachFunction(p, func(function string, n ast.Node) {
			name, _ := n.(*ast.Ident)
			f, ok := p.TypesInfo.Uses[name].(*types.Func)
			if !ok || f.Pkg() == nil || !strings.HasPrefix(f.Pkg().Path(), module) {
				return
			}
			step := f.Pkg().Name() + "." + f.Name()
			called[step] = true
			if allowed := callers[step]; allowed != nil && !slices.Contains(allowed, function) && !slices.Contains(allowed, p.Name+".") {
				report(n, function+" calls "+step+"; only "+strings.Join(allowed, " and ")+" may")
			}
		})
	})
	for step := range callers {
		if !called[step] {
			t.Errorf("nothing calls %s; update the table", step)
		}
	}
}

// Changes and the undo follow from the steps, so that they cannot disagree with the command.
func TestChangesAndUndoAreDerived(t *testing.T) {
	writers := map[string][]string{"Remedy.Changes": {"check", "diagnose", "fix", "managed"}, "Remedy.Undo": {"check", "managed"}, "Remedy.Intent": {"fix"}}
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		eachWrite(p, func(n ast.Node, field string, _ bool) {
			if allowed := writers[field]; allowed != nil && !slices.Contains(allowed, p.Name) {
				report(n, "writes "+field+"; set Steps")
			}
		})
	})
}

// Rules and the route work on a check.Remedy. The report's type is filled from that, in one place.
func TestRemedyIsOutputOnly(t *testing.T) {
	filled := 0
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		if p.Name == "report" || p.Name == "bundletest" {
			return
		}
		eachFunction(p, func(function string, n ast.Node) {
			e, ok := n.(ast.Expr)
			if !ok || p.TypesInfo.TypeOf(e) == nil || p.TypesInfo.TypeOf(e).String() != module+"pkg/report.Remedy" {
				return
			}
			_, literal := e.(*ast.CompositeLit)
			belowDriver := strings.HasPrefix(p.PkgPath, internal) && p.Name != "check" && p.Name != "scaledown"
			switch {
			case literal && function == "check.Output":
				filled++
			case literal, belowDriver && !slices.Contains(readsReports, function):
				report(n, function+" has a report.Remedy; use check.Remedy")
			}
		})
	})
	if filled != 1 {
		t.Errorf("check.Output fills %d remedies", filled)
	}
}

// readsReports are the functions below the driver that take something from a finished remedy.
var readsReports = []string{"fix.WantedDryRuns", "plan.propose"}
