package snapshot

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// endlessQuantity is a number with an exponent of six digits and more:
// apimachinery's quantities then compute powers of ten for ever, in parsing or
// in the first sum.
var endlessQuantity = lazyregexp.New(`^[+-]?[0-9.]+[eE][+-]?0*[1-9][0-9]{5,}$`)

// quantityFields are the fields of pods, nodes and workloads below which
// quantities stand. A label may look like one: 12e345678.
var quantityFields = []string{"resources", "requests", "limits", "capacity", "allocatable", "allocatedResources", "overhead", "sizeLimit", "divisor", "usage"}

// CheckQuantities refuses JSON with a quantity that cannot be parsed or summed
// in any time. It is for objects of the API that come from strangers.
func CheckQuantities(data []byte) error {
	if !mayBeEndless(data) {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var value any
	if decoder.Decode(&value) != nil {
		return nil // which the decoding proper will refuse
	}
	return checkQuantities(value, false)
}

// digits are how many an exponent has at least that is endless.
const digits = 6

// mayBeEndless reports whether an endlessQuantity may stand in JSON, in escapes
// too. It looks at every sixth byte, and closer where that is a digit.
func mayBeEndless(data []byte) bool {
	for i := digits - 1; i < len(data); i += digits {
		if !isDigit(data[i]) {
			continue
		}
		from, to := i, i+1
		for from > 0 && isDigit(data[from-1]) {
			from--
		}
		for to < len(data) && isDigit(data[to]) {
			to++
		}
		if to-from >= digits && isExponent(data, from) && (to == len(data) || endsNumber(data[to])) {
			return true
		}
		i = to
	}
	for rest := data; ; {
		i := bytes.Index(rest, []byte(`\u00`))
		if i < 0 {
			return false
		}
		rest = rest[i+len(`\u00`):]
		if len(rest) >= 2 && escapesNumber(rest[0], rest[1]) {
			return true
		}
	}
}

// isExponent reports whether digits from an index on may be the exponent of a
// number that is a whole value.
func isExponent(data []byte, from int) bool {
	i := from - 1
	if i >= 0 && (data[i] == '+' || data[i] == '-') {
		i--
	}
	if i < 1 || data[i] != 'e' && data[i] != 'E' || !isDigit(data[i-1]) && data[i-1] != '.' {
		return false
	}
	for i--; i >= 0 && (isDigit(data[i]) || data[i] == '.'); i-- {
	}
	if i >= 0 && (data[i] == '+' || data[i] == '-') {
		i--
	}
	// Space before a number may be an escape, such as \n or \u2003.
	const longest = len(`\u2003`)
	return i < 0 || !isWord(data[i]) || bytes.IndexByte(data[max(0, i+1-longest):i+1], '\\') >= 0
}

// endsNumber reports whether a number can be over before a byte.
func endsNumber(c byte) bool { return !isWord(c) }

// isWord reports whether a byte stands for itself in a string and is no space.
func isWord(c byte) bool {
	return isDigit(c) || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || bytes.IndexByte([]byte("-._/+"), c) >= 0
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// escapesNumber reports whether the last two digits of an escape \u00XX are those
// of a character that numbers are written with.
func escapesNumber(a, b byte) bool {
	switch a {
	case '2':
		return bytes.IndexByte([]byte("bBdDeE"), b) >= 0
	case '3':
		return isDigit(b)
	case '4', '6':
		return b == '5'
	}
	return false
}

func checkQuantities(value any, inside bool) error {
	switch v := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			within := inside || slices.ContainsFunc(quantityFields, func(f string) bool { return strings.EqualFold(f, key) })
			if err := checkQuantities(v[key], within); err != nil {
				return err
			}
		}
	case []any:
		for _, element := range v {
			if err := checkQuantities(element, inside); err != nil {
				return err
			}
		}
	case string, json.Number:
		if text := fmt.Sprint(v); inside && endlessQuantity().MatchString(strings.TrimSpace(text)) {
			return fmt.Errorf("a quantity out of range: %s", quote(text))
		}
	}
	return nil
}
