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

// callers names, for each step of the route of a fix, the only functions that may take it. A name that ends in a dot is a package.
var callers = map[string][]string{
	"change.SetResources":    {"fix.", "managed.setResources"},
	"fix.SetRequests":        {"sizes.fixOf"},
	"change.EditArguments":   {"fix.templateEditSteps"},
	"change.OrderContainers": {"fix."},
	"change.InTemplate":      {"fix."},
	"change.StrategicPatch":  {"fix.", "managed."},
	"fix.followUpOf":         {"fix.EditTemplate", "fix.Tolerate", "fix.planRollout", "fix.withRollout", "fix.planReplacement", "fix.withPendingChanges", "fix.planRestart", "fix.stepsAfterSource", "fix.resizeAgainstRollback", "fix.stepAgainstRollback"},
	"fix.CheckChange":        {"diagnose.checkPodFixes"},
	"managed.Route":          {"managed.Deliver"},
	"fix.Undo":               {"managed.Deliver"},
	"managed.Deliver":        {"diagnose.deliverFixes", "plan.fillPlan"},
	"fix.Changes":            {"diagnose.deliverFixes", "managed.routeToOperator"},
	// For a scale-down fix, the planner takes the place of admission.
	"scaledown.AfterFix":         {"plan.Try"},
	"scaledown.Forecast":         {"plan.", "scaledown.Settlement", "scaledown.RecordedForecast", "scaledown.ForecastAfterTimers"},
	"scaledown.RecordedForecast": {"plan.", "scaledown.Settlement"},
	"scaledown.Judge":            {"plan."},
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

// The other ways to build a patch take any path, so outside package fix only a NodePool's may name a template.
func TestOnlyFixPatchesAPodTemplate(t *testing.T) {
	patches := 0
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		if strings.HasPrefix(p.PkgPath, internal+"fix") {
			return
		}
		text := ownText{p: p}
		patched := map[string]ast.Node{}
		templates := map[string]bool{}
		eachFunction(p, func(function string, n ast.Node) {
			if e, ok := n.(ast.Expr); ok && templatePath.MatchString(text.constant(e)) {
				templates[function] = true
			}
			call, ok := n.(*ast.CallExpr)
			if !ok || !slices.Contains([]string{"change.MergePatch", "change.JSONPatch"}, text.callee(call)) {
				return
			}
			if object, ok := call.Args[0].(*ast.CallExpr); !ok || text.callee(object) != "change.NodePool" {
				patched[function] = n
				patches++
			}
		})
		for function, n := range patched {
			if templates[function] {
				report(n, function+" patches a pod template; use fix.EditTemplate")
			}
		}
	})
	if patches == 0 {
		t.Error("no patch was found, so the search is broken")
	}
}

var templatePath = regexp.MustCompile(`^(template|jobTemplate)$|^/spec/(template|jobTemplate)(/|$)`)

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
// Package brief chooses the screen from the finished report.
func TestRemedyIsOutputOnly(t *testing.T) {
	filled := 0
	eachPackage(t, func(p *packages.Package, report func(ast.Node, string)) {
		if p.Name == "report" || p.Name == "bundletest" {
			return
		}
		eachFunction(p, func(function string, n ast.Node) {
			e, ok := n.(ast.Expr)
			if !ok {
				return
			}
			named, ok := p.TypesInfo.TypeOf(e).(*types.Named)
			if !ok || named.Obj().Name() != "Remedy" || named.Obj().Pkg().Path() != module+"pkg/report" {
				return
			}
			_, literal := e.(*ast.CompositeLit)
			belowDriver := strings.HasPrefix(p.PkgPath, internal) && !slices.Contains([]string{"check", "scaledown", "brief"}, p.Name)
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
var readsReports = []string{"fix.WantedDryRuns", "plan.fillPlan"}
