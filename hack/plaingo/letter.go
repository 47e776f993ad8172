package main

import (
	"go/ast"
	"go/types"
	"strings"
	"unicode"

	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/ast/inspector"
)

var letterAnalyzer = syntaxAnalyzer("letter", "report one-letter variables whose named type has no word that starts with that letter",
	checkLetter, (*ast.Ident)(nil))

func checkLetter(pass *analysis.Pass, cursor inspector.Cursor) {
	ident := cursor.Node().(*ast.Ident)
	variable, ok := pass.TypesInfo.Defs[ident].(*types.Var)
	if !ok || variable.IsField() || len(ident.Name) != 1 || ident.Name == "_" {
		return
	}
	name := typeName(variable.Type())
	if field, ok := cursor.Parent().Node().(*ast.Field); ok && name == "" {
		name = importedTypeName(field.Type)
	}
	if name != "" && !strings.Contains(initials(name), strings.ToLower(ident.Name)) {
		pass.Reportf(ident.Pos(), "%s is a %s: name it after what it is", ident.Name, name)
	}
}

// typeName returns the name of a declared type or of a pointer to one. It is empty for other types.
func typeName(t types.Type) string {
	switch t := t.(type) {
	case *types.Pointer:
		return typeName(t.Elem())
	case *types.Named:
		return declaredName(t.Obj())
	case *types.Alias:
		return declaredName(t.Obj())
	}
	return ""
}

// declaredName is empty for the predeclared error and any, which say as little about a value as int does.
func declaredName(object *types.TypeName) string {
	if object.Pkg() == nil {
		return ""
	}
	return object.Name()
}

// importedTypeName reads the name from the source, for a type whose package was not loaded.
func importedTypeName(expression ast.Expr) string {
	switch expression := expression.(type) {
	case *ast.StarExpr:
		return importedTypeName(expression.X)
	case *ast.SelectorExpr:
		return expression.Sel.Name
	}
	return ""
}

// initials returns the first letter of each word of a name in lower case, such as "cs" for CPUSet.
func initials(name string) string {
	letters := []rune(name)
	var found []rune
	for i, letter := range letters {
		afterLower := i > 0 && !unicode.IsUpper(letters[i-1])
		beforeLower := i+1 < len(letters) && unicode.IsLower(letters[i+1])
		if i == 0 || (unicode.IsUpper(letter) && (afterLower || beforeLower)) {
			found = append(found, unicode.ToLower(letter))
		}
	}
	return string(found)
}
