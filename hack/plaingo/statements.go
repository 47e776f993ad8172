package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/passes/inspect"
	"golang.org/x/tools/go/ast/inspector"
)

var (
	tupleAnalyzer = syntaxAnalyzer("tuple", "report assignments of several values, except for swaps and the clauses of a for statement",
		checkTuple, (*ast.AssignStmt)(nil), (*ast.ValueSpec)(nil))
	headerAnalyzer = syntaxAnalyzer("header", "report headers of if and switch statements that do more than declare variables or assign err",
		checkHeader, (*ast.IfStmt)(nil), (*ast.SwitchStmt)(nil), (*ast.TypeSwitchStmt)(nil))
	emptyCaseAnalyzer = syntaxAnalyzer("emptycase", "report empty cases in a switch without a tag",
		checkEmptyCases, (*ast.SwitchStmt)(nil))
	mixedLogicAnalyzer = syntaxAnalyzer("mixedlogic", "report && inside || without parentheses",
		checkMixedLogic, (*ast.BinaryExpr)(nil))
)

// syntaxAnalyzer returns an analyzer that calls check for each node of the given types.
func syntaxAnalyzer(name, doc string, check func(*analysis.Pass, inspector.Cursor), nodeTypes ...ast.Node) *analysis.Analyzer {
	return &analysis.Analyzer{
		Name:     name,
		Doc:      doc,
		Requires: []*analysis.Analyzer{inspect.Analyzer},
		Run: func(pass *analysis.Pass) (any, error) {
			for cursor := range pass.ResultOf[inspect.Analyzer].(*inspector.Inspector).Root().Preorder(nodeTypes...) {
				check(pass, cursor)
			}
			return nil, nil
		},
	}
}

func checkTuple(pass *analysis.Pass, cursor inspector.Cursor) {
	switch node := cursor.Node().(type) {
	case *ast.ValueSpec:
		if len(node.Values) > 1 {
			pass.Reportf(node.Pos(), "declare one value at a time")
		}
	case *ast.AssignStmt:
		_, inForClause := cursor.Parent().Node().(*ast.ForStmt)
		if len(node.Rhs) > 1 && !inForClause && !isSwap(node) {
			pass.Reportf(node.Pos(), "assign one value at a time, or use a struct literal")
		}
	}
}

// isSwap reports whether an assignment has the same operands on both sides.
func isSwap(assignment *ast.AssignStmt) bool {
	return assignment.Tok == token.ASSIGN && slices.Equal(sortedText(assignment.Lhs), sortedText(assignment.Rhs))
}

func sortedText(expressions []ast.Expr) []string {
	var texts []string
	for _, expression := range expressions {
		texts = append(texts, types.ExprString(expression))
	}
	slices.Sort(texts)
	return texts
}

func checkHeader(pass *analysis.Pass, cursor inspector.Cursor) {
	var header ast.Stmt
	switch node := cursor.Node().(type) {
	case *ast.IfStmt:
		header = node.Init
	case *ast.SwitchStmt:
		header = node.Init
	case *ast.TypeSwitchStmt:
		header = node.Init
	}
	if header != nil && hasSideEffect(header) {
		pass.Reportf(header.Pos(), "move this statement out of the header")
	}
}

// hasSideEffect reports whether a statement does more than declare variables or assign err.
func hasSideEffect(statement ast.Stmt) bool {
	assignment, ok := statement.(*ast.AssignStmt)
	if !ok {
		return true
	}
	if assignment.Tok == token.DEFINE {
		return false
	}
	return slices.ContainsFunc(assignment.Lhs, func(target ast.Expr) bool {
		name := types.ExprString(target)
		return name != "err" && name != "_"
	})
}

func checkEmptyCases(pass *analysis.Pass, cursor inspector.Cursor) {
	statement := cursor.Node().(*ast.SwitchStmt)
	if statement.Tag != nil {
		return
	}
	for _, clause := range statement.Body.List {
		if body := clause.(*ast.CaseClause).Body; len(body) == 0 || isLoneBreak(body) {
			pass.Reportf(clause.Pos(), "replace the empty case with an early return or a condition")
		}
	}
}

func isLoneBreak(body []ast.Stmt) bool {
	branch, ok := body[0].(*ast.BranchStmt)
	return ok && branch.Tok == token.BREAK && branch.Label == nil
}

func checkMixedLogic(pass *analysis.Pass, cursor inspector.Cursor) {
	inner := cursor.Node().(*ast.BinaryExpr)
	outer, ok := cursor.Parent().Node().(*ast.BinaryExpr)
	if ok && inner.Op == token.LAND && outer.Op == token.LOR {
		pass.Reportf(inner.Pos(), "name this condition, or put it in parentheses")
	}
}
