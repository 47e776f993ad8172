package fileset

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// evaluation is the reading of one root module. It evaluates what the files alone decide, and runs no provider.
type evaluation struct {
	reader *reader
	root   *module
	// steps counts the work, because a few locals can expand to any size.
	steps int
	depth int
}

func (e *evaluation) isExhausted() bool { return e.steps > maxTerraformSteps }

// countSteps adds the size of a value to the evaluation's step count, which bounds the total work.
func (e *evaluation) countSteps(value any) {
	const bytesPerStep = 16
	e.steps++
	if e.isExhausted() {
		return
	}
	switch value := value.(type) {
	case string:
		e.steps += len(value) / bytesPerStep
	case encoded:
		e.countSteps(value.Value)
	case []any:
		for _, item := range value {
			e.countSteps(item)
		}
	case map[string]any:
		for key, item := range value {
			e.countSteps(key)
			e.countSteps(item)
		}
	}
}

// scope is where an expression is evaluated: one instance of a module, with the names that a resource or a template adds.
type scope struct {
	*moduleInstance
	// names has each, count, and the variables of a template file.
	names map[string]any
}

// with returns a copy of the scope in which name is bound to value, unless it is already bound.
func (s scope) with(name string, value any) scope {
	names := map[string]any{name: value}
	maps.Copy(names, s.names)
	return scope{moduleInstance: s.moduleInstance, names: names}
}

// evaluate returns the value of an HCL expression. Each part that cannot be determined from the files becomes an unknown value.
func (s scope) evaluate(expression hclsyntax.Expression) any {
	const maxDepth = 10 * maxTerraformNesting // references add to the nesting of one expression
	s.steps++
	s.depth++
	defer func() { s.depth-- }()
	if s.depth > maxDepth {
		s.steps = maxTerraformSteps + 1 // exhausts the evaluation, which ends it
	}
	if s.isExhausted() {
		return nil
	}
	if value, ok := s.tryEvaluate(expression); ok {
		return value
	}
	return unknownValue(expressionName, s.fingerprint(expression))
}

// tryEvaluate evaluates an HCL expression of a supported type. It returns false for other types, such as for expressions.
func (s scope) tryEvaluate(expression hclsyntax.Expression) (value any, ok bool) {
	switch e := expression.(type) {
	case *hclsyntax.LiteralValueExpr:
		literal := fromCty(e.Val)
		s.countSteps(literal)
		return literal, true
	case *hclsyntax.ParenthesesExpr:
		return s.evaluate(e.Expression), true
	case *hclsyntax.TemplateWrapExpr:
		return s.evaluate(e.Wrapped), true
	case *hclsyntax.TemplateExpr:
		return s.evaluateTemplate(e), true
	case *hclsyntax.TupleConsExpr:
		return s.evaluateAll(e.Exprs), true
	case *hclsyntax.ObjectConsExpr:
		return s.evaluateObject(e), true
	case *hclsyntax.ScopeTraversalExpr:
		return s.reference(traversalKeys(e.Traversal)), true
	case *hclsyntax.RelativeTraversalExpr:
		return valueAt(s.evaluate(e.Source), traversalKeys(e.Traversal)), true
	case *hclsyntax.IndexExpr:
		return valueAt(s.evaluate(e.Collection), []string{textOrUnknown(s.evaluate(e.Key))}), true
	case *hclsyntax.FunctionCallExpr:
		return s.evaluateCall(e), true
	case *hclsyntax.ConditionalExpr:
		return s.evaluateConditional(e), true
	case *hclsyntax.UnaryOpExpr:
		return applyOperator(e.Op, s.evaluate(e.Val)), true
	case *hclsyntax.BinaryOpExpr:
		return applyOperator(e.Op, s.evaluate(e.LHS), s.evaluate(e.RHS)), true
	}
	return nil, false
}

func (s scope) evaluateAll(expressions []hclsyntax.Expression) []any {
	values := make([]any, len(expressions))
	for i, expression := range expressions {
		values[i] = s.evaluate(expression)
	}
	return values
}

func (s scope) evaluateObject(e *hclsyntax.ObjectConsExpr) map[string]any {
	fields := map[string]any{}
	for _, item := range e.Items {
		fields[s.objectKey(item.KeyExpr)] = s.evaluate(item.ValueExpr)
	}
	return fields
}

// objectKey returns the key of an item in an object, which is a bare word or an expression.
func (s scope) objectKey(expression hclsyntax.Expression) string {
	if key, isKey := expression.(*hclsyntax.ObjectConsKeyExpr); isKey {
		if word := hcl.ExprAsKeyword(key.Wrapped); word != "" && !key.ForceNonLiteral {
			return word
		}
		expression = key.Wrapped
	}
	return textOrUnknown(s.evaluate(expression))
}

// textOrUnknown returns a primitive value as text, and any other value as an unknown value.
func textOrUnknown(value any) string {
	if text, isPrimitive := asText(value); isPrimitive {
		return text
	}
	return unknownValue(expressionName, value)
}

// evaluateTemplate renders a string template. An unknown directive is marked as such, because it can change the structure of the text.
func (s scope) evaluateTemplate(e *hclsyntax.TemplateExpr) string {
	var text strings.Builder
	for _, part := range e.Parts {
		value := textOrUnknown(s.evaluate(part))
		if isDirective(part) && isSinglePlaceholder(value) {
			value = unknownValue(directiveName, value)
		}
		text.WriteString(value)
	}
	return text.String()
}

// isSinglePlaceholder reports whether text consists of exactly one placeholder for an unknown value.
func isSinglePlaceholder(text string) bool {
	return unknownPattern().FindString(text) == text && text != ""
}

// isDirective reports whether a part of a template is %{ for }, or %{ if } around whole lines.
func isDirective(part hclsyntax.Expression) bool {
	if _, isLoop := part.(*hclsyntax.TemplateJoinExpr); isLoop {
		return true
	}
	conditional, isConditional := part.(*hclsyntax.ConditionalExpr)
	return isConditional && conditional.Range().Start.Line != conditional.Range().End.Line
}

// evaluateConditional returns the selected branch, or an unknown value if the condition is unknown.
func (s scope) evaluateConditional(e *hclsyntax.ConditionalExpr) any {
	condition := s.evaluate(e.Condition)
	switch condition {
	case true:
		return s.evaluate(e.TrueResult)
	case false:
		return s.evaluate(e.FalseResult)
	}
	return unknownValue(expressionName, "if", condition, s.evaluate(e.TrueResult), s.evaluate(e.FalseResult))
}

var operations = []*hclsyntax.Operation{
	hclsyntax.OpLogicalOr, hclsyntax.OpLogicalAnd, hclsyntax.OpLogicalNot, hclsyntax.OpEqual, hclsyntax.OpNotEqual,
	hclsyntax.OpGreaterThan, hclsyntax.OpGreaterThanOrEqual, hclsyntax.OpLessThan, hclsyntax.OpLessThanOrEqual,
	hclsyntax.OpAdd, hclsyntax.OpSubtract, hclsyntax.OpMultiply, hclsyntax.OpDivide, hclsyntax.OpModulo, hclsyntax.OpNegate,
}

// applyOperator applies an HCL operator to its operands. The result is an unknown value if an operand is unknown or the operation fails.
func applyOperator(operation *hclsyntax.Operation, operands ...any) any {
	// The index in operations identifies the operator in the digest of an unknown result.
	unknown := unknownValue(expressionName, slices.Index(operations, operation), operands)
	var arguments []cty.Value
	for _, operand := range operands {
		argument, isKnown := toCty(operand)
		if !isKnown {
			return unknown
		}
		arguments = append(arguments, argument)
	}
	result, err := operation.Impl.Call(arguments)
	if err != nil {
		return unknown
	}
	return fromCty(result)
}

func traversalKeys(traversal hcl.Traversal) (keys []string) {
	for _, step := range traversal {
		switch step := step.(type) {
		case hcl.TraverseRoot:
			keys = append(keys, step.Name)
		case hcl.TraverseAttr:
			keys = append(keys, step.Name)
		case hcl.TraverseIndex:
			keys = append(keys, textOrUnknown(fromCty(step.Key)))
		}
	}
	return keys
}

// valueAt returns the part of a value at a path of attributes and indexes, or an unknown value if there is no such part.
func valueAt(value any, keys []string) any {
	for i, key := range keys {
		fields, _ := value.(map[string]any)
		items, _ := value.([]any)
		index, err := strconv.Atoi(key)
		if field, found := fields[key]; found {
			value = field
		} else if err == nil && 0 <= index && index < len(items) {
			value = items[index]
		} else {
			return unknownValue(nameOfPart(value, keys[i:]), value, keys[i:])
		}
	}
	return value
}

// nameOfPart returns the name to show for the part of value at keys. If value is the placeholder of an unknown reference such as var.pool,
// the result is that name followed by the keys, as in var.pool.limit. Otherwise it is expressionName.
func nameOfPart(value any, keys []string) string {
	text, _ := value.(string)
	match := unknownPattern().FindStringSubmatch(text) // the whole placeholder, then its name
	if match == nil || match[0] != text || match[1] == expressionName {
		return expressionName
	}
	return match[1] + "." + strings.Join(keys, ".")
}

// fingerprint describes an expression that is not evaluated, such as a for expression: its structure, and the values of its
// references and calls. Comments and formatting do not count.
func (s scope) fingerprint(expression hclsyntax.Expression) []any {
	walker := &fingerprinter{scope: s}
	_ = hclsyntax.Walk(expression, walker) // the walker reports nothing
	return walker.parts
}

type fingerprinter struct {
	scope scope
	parts []any
	// skipDepth counts the open nodes below one that was evaluated as a whole.
	skipDepth int
}

// Enter adds a node's type to the fingerprint, and its value if it can be evaluated. The children of an evaluated node are skipped.
func (f *fingerprinter) Enter(node hclsyntax.Node) hcl.Diagnostics {
	if f.skipDepth > 0 {
		f.skipDepth++
		return nil
	}
	f.parts = append(f.parts, fmt.Sprintf("%T", node))
	if loop, isLoop := node.(*hclsyntax.ForExpr); isLoop {
		f.parts = append(f.parts, loop.KeyVar, loop.ValVar, loop.Group)
	}
	if expression, isExpression := node.(hclsyntax.Expression); isExpression {
		if value, ok := f.scope.tryEvaluate(expression); ok {
			f.parts = append(f.parts, value)
			f.skipDepth = 1
		}
	}
	return nil
}

// Exit marks the end of a node in the fingerprint, unless the node was evaluated or skipped.
func (f *fingerprinter) Exit(hclsyntax.Node) hcl.Diagnostics {
	if f.skipDepth > 0 {
		f.skipDepth--
	} else {
		f.parts = append(f.parts, "end")
	}
	return nil
}
