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

// charge counts the size of a value that is used once more.
func (e *evaluation) charge(value any) {
	const bytesPerStep = 16
	e.steps++
	if e.isExhausted() {
		return
	}
	switch value := value.(type) {
	case string:
		e.steps += len(value) / bytesPerStep
	case encoded:
		e.charge(value.Value)
	case []any:
		for _, item := range value {
			e.charge(item)
		}
	case map[string]any:
		for key, item := range value {
			e.charge(key)
			e.charge(item)
		}
	}
}

// scope is where an expression is evaluated: one instance of a module, with the names that a resource or a template adds.
type scope struct {
	*instance
	// names has each, count, and the variables of a template file.
	names map[string]any
}

// with returns a scope that has one more name.
func (s scope) with(name string, value any) scope {
	names := map[string]any{name: value}
	maps.Copy(names, s.names)
	return scope{instance: s.instance, names: names}
}

// value evaluates an expression. Each part that the files do not decide becomes a mark.
func (s scope) value(expression hclsyntax.Expression) any {
	const maxDepth = 10 * maxTerraformNesting // references add to the nesting of one expression
	s.steps++
	s.depth++
	defer func() { s.depth-- }()
	if s.depth > maxDepth {
		s.steps = maxTerraformSteps + 1
	}
	if s.isExhausted() {
		return nil
	}
	if value, isDecided := s.decide(expression); isDecided {
		return value
	}
	return mark(expressionName, s.fingerprint(expression))
}

// decide returns false for the kinds of expression that are not evaluated.
func (s scope) decide(expression hclsyntax.Expression) (value any, isDecided bool) {
	switch e := expression.(type) {
	case *hclsyntax.LiteralValueExpr:
		literal := fromCty(e.Val)
		s.charge(literal)
		return literal, true
	case *hclsyntax.ParenthesesExpr:
		return s.value(e.Expression), true
	case *hclsyntax.TemplateWrapExpr:
		return s.value(e.Wrapped), true
	case *hclsyntax.TemplateExpr:
		return s.template(e), true
	case *hclsyntax.TupleConsExpr:
		return s.values(e.Exprs), true
	case *hclsyntax.ObjectConsExpr:
		return s.object(e), true
	case *hclsyntax.ScopeTraversalExpr:
		return s.reference(traversalKeys(e.Traversal)), true
	case *hclsyntax.RelativeTraversalExpr:
		return pick(s.value(e.Source), traversalKeys(e.Traversal)), true
	case *hclsyntax.IndexExpr:
		return pick(s.value(e.Collection), []string{keyText(s.value(e.Key))}), true
	case *hclsyntax.FunctionCallExpr:
		return s.call(e), true
	case *hclsyntax.ConditionalExpr:
		return s.conditional(e), true
	case *hclsyntax.UnaryOpExpr:
		return operate(e.Op, s.value(e.Val)), true
	case *hclsyntax.BinaryOpExpr:
		return operate(e.Op, s.value(e.LHS), s.value(e.RHS)), true
	}
	return nil, false
}

func (s scope) values(expressions []hclsyntax.Expression) []any {
	values := make([]any, len(expressions))
	for i, expression := range expressions {
		values[i] = s.value(expression)
	}
	return values
}

func (s scope) object(e *hclsyntax.ObjectConsExpr) map[string]any {
	fields := map[string]any{}
	for _, item := range e.Items {
		fields[s.objectKey(item.KeyExpr)] = s.value(item.ValueExpr)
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
	return keyText(s.value(expression))
}

func keyText(value any) string {
	if text, isPrimitive := asText(value); isPrimitive {
		return text
	}
	return mark(expressionName, value)
}

func (s scope) template(e *hclsyntax.TemplateExpr) string {
	var text strings.Builder
	for _, part := range e.Parts {
		value := keyText(s.value(part))
		if isDirective(part) && markPattern().FindString(value) == value && value != "" {
			value = mark(directiveName, value)
		}
		text.WriteString(value)
	}
	return text.String()
}

// isDirective reports whether a part of a template is %{ for }, or %{ if } around whole lines.
func isDirective(part hclsyntax.Expression) bool {
	if _, isLoop := part.(*hclsyntax.TemplateJoinExpr); isLoop {
		return true
	}
	conditional, isConditional := part.(*hclsyntax.ConditionalExpr)
	return isConditional && conditional.Range().Start.Line != conditional.Range().End.Line
}

func (s scope) conditional(e *hclsyntax.ConditionalExpr) any {
	condition := s.value(e.Condition)
	switch condition {
	case true:
		return s.value(e.TrueResult)
	case false:
		return s.value(e.FalseResult)
	}
	return mark(expressionName, "if", condition, s.value(e.TrueResult), s.value(e.FalseResult))
}

var operations = []*hclsyntax.Operation{
	hclsyntax.OpLogicalOr, hclsyntax.OpLogicalAnd, hclsyntax.OpLogicalNot, hclsyntax.OpEqual, hclsyntax.OpNotEqual,
	hclsyntax.OpGreaterThan, hclsyntax.OpGreaterThanOrEqual, hclsyntax.OpLessThan, hclsyntax.OpLessThanOrEqual,
	hclsyntax.OpAdd, hclsyntax.OpSubtract, hclsyntax.OpMultiply, hclsyntax.OpDivide, hclsyntax.OpModulo, hclsyntax.OpNegate,
}

func operate(operation *hclsyntax.Operation, operands ...any) any {
	unknown := mark(expressionName, slices.Index(operations, operation), operands)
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
			keys = append(keys, keyText(fromCty(step.Key)))
		}
	}
	return keys
}

// pick returns the part of a value at a path of attributes and indexes.
func pick(value any, keys []string) any {
	for i, key := range keys {
		fields, _ := value.(map[string]any)
		items, _ := value.([]any)
		index, err := strconv.Atoi(key)
		if field, found := fields[key]; found {
			value = field
		} else if err == nil && 0 <= index && index < len(items) {
			value = items[index]
		} else {
			return mark(nameOfPart(value, keys[i:]), value, keys[i:])
		}
	}
	return value
}

// nameOfPart extends the name of an unknown reference, as in var.pool.limit.
func nameOfPart(value any, keys []string) string {
	text, _ := value.(string)
	match := markPattern().FindStringSubmatch(text)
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
	// inside counts the open nodes below one that was evaluated as a whole.
	inside int
}

// Enter describes a node.
func (f *fingerprinter) Enter(node hclsyntax.Node) hcl.Diagnostics {
	if f.inside > 0 {
		f.inside++
		return nil
	}
	f.parts = append(f.parts, fmt.Sprintf("%T", node))
	if loop, isLoop := node.(*hclsyntax.ForExpr); isLoop {
		f.parts = append(f.parts, loop.KeyVar, loop.ValVar, loop.Group)
	}
	if expression, isExpression := node.(hclsyntax.Expression); isExpression {
		if value, isDecided := f.scope.decide(expression); isDecided {
			f.parts = append(f.parts, value)
			f.inside = 1
		}
	}
	return nil
}

// Exit ends a node.
func (f *fingerprinter) Exit(hclsyntax.Node) hcl.Diagnostics {
	if f.inside > 0 {
		f.inside--
	} else {
		f.parts = append(f.parts, "end")
	}
	return nil
}
