package fileset

import (
	"math"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// A Terraform value is nil, a bool, a float64, a string, a list, a map or [encoded]. An unknown value is a placeholder in a string.
// The placeholder has a digest of the expression and of what it depends on, and is a plain scalar wherever it stands in YAML.

const unknownPrefix = "noderes-unknown("

var unknownPattern = lazyregexp.New(`noderes-unknown\(([\w.-]*)\)\(([0-9a-f]{16})\)`)

// The names of unknown values that stand for more than a reference.
const (
	expressionName = "expression"
	directiveName  = "directive" // %{ if } or %{ for }, which can change the structure of a text
)

var plainName = lazyregexp.New(`^[\w.-]{1,100}$`)

// unknownValue returns the placeholder string for a value that cannot be evaluated. name is shown to users. definition is everything that
// determines the value, and is included as a digest.
func unknownValue(name string, definition ...any) string {
	if !plainName().MatchString(name) {
		name = expressionName
	}
	return unknownPrefix + name + ")(" + digestOf(toJSON(definition))[:16] + ")"
}

// isUnknown reports whether a value is a string that contains an unknown value. It is false for a list or map, even if that has unknown
// items.
func isUnknown(value any) bool {
	text, _ := value.(string)
	return strings.Contains(text, unknownPrefix)
}

// withVariables rewrites the placeholders of unknown Terraform values in JSON as ${...}, the form that all unknown values have.
func withVariables(data []byte) []byte {
	return unknownPattern().ReplaceAll(data, []byte("$${$1#$2}"))
}

// encoded is the result of yamlencode or jsonencode. Its exact text is not known, so it counts only where it is decoded again.
type encoded struct{ Value any }

// MarshalJSON writes it as an unknown string.
func (e encoded) MarshalJSON() ([]byte, error) {
	return toJSON(unknownValue(expressionName, e.Value)), nil
}

// asText converts a primitive value as a template does.
func asText(value any) (text string, isPrimitive bool) {
	switch value := value.(type) {
	case string:
		return value, true
	case bool:
		return strconv.FormatBool(value), true
	case float64:
		return strconv.FormatFloat(value, 'f', -1, 64), true
	}
	return "", false
}

// fromCty converts a primitive value.
func fromCty(value cty.Value) any {
	switch {
	case !value.IsKnown() || value.IsNull():
		return nil
	case value.Type() == cty.String:
		return value.AsString()
	case value.Type() == cty.Bool:
		return value.True()
	}
	number, _ := value.AsBigFloat().Float64()
	if math.IsInf(number, 0) {
		return unknownValue(expressionName, number > 0)
	}
	return number
}

// toCty converts a known primitive value, and returns null for any other.
func toCty(value any) (converted cty.Value, isKnownPrimitive bool) {
	switch value := value.(type) {
	case string:
		return cty.StringVal(value), !isUnknown(value)
	case bool:
		return cty.BoolVal(value), true
	case float64:
		return cty.NumberFloatVal(value), true
	}
	return cty.NullVal(cty.DynamicPseudoType), false
}
