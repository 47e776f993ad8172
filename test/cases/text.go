package cases

import (
	"regexp"
	"strconv"
	"strings"
)

var (
	numberWithUnit = regexp.MustCompile(`([0-9]) ?(?:(%)|([KMGT]i)B?\b|(kB|m?s|µs)\b)`)
	dottedNumber   = regexp.MustCompile(`[0-9]+(?:\.[0-9]+)+`)
)

// normalized gives figures one spelling: "2 GiB" becomes "2Gi", and "5.40" becomes "5.4".
func normalized(text string) string {
	if !strings.ContainsAny(text, "0123456789") {
		return text
	}
	text = numberWithUnit.ReplaceAllString(text, "$1$2$3$4")
	return dottedNumber.ReplaceAllStringFunc(text, func(number string) string {
		if isVersion := strings.Count(number, ".") > 1; isVersion {
			return number
		}
		return strings.TrimSuffix(strings.TrimRight(number, "0"), ".")
	})
}

func unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }

// containsWhole reports whether text has part, other than within a longer word, number or list: 14 is in neither 140 nor 13-14.
func containsWhole(text, part string) bool {
	// Normalizing is slow, and leaves the characters before the first digit as they are.
	if digit := strings.IndexAny(part+"0", "0123456789"); !strings.Contains(text, part[:digit]) {
		return false
	}
	const margin = "  "
	text = margin + normalized(text) + margin
	part = normalized(part)
	for start := len(margin); start+len(part)+len(margin) <= len(text); start++ {
		end := start + len(part)
		if text[start:end] != part {
			continue
		}
		isPercentage := isDigit(text[end-1]) && text[end] == '%'
		if !isPercentage && !continues(text[start], text[start-1], text[start-2]) && !continues(text[end-1], text[end], text[end+1]) {
			return true
		}
	}
	return false
}

// continues reports whether the two characters beyond an end of a match belong to the same word or number.
func continues(end, next, afterNext byte) bool {
	if isWordCharacter(end) && isWordCharacter(next) {
		return true
	}
	return isDigit(end) && strings.IndexByte(".,-", next) >= 0 && isDigit(afterNext)
}

func isDigit(b byte) bool { return '0' <= b && b <= '9' }

func isWordCharacter(b byte) bool {
	return isDigit(b) || ('a' <= b && b <= 'z') || ('A' <= b && b <= 'Z') || b == '_'
}

// treeContains searches the keys and scalars of a JSON value. It skips the undo, which has the old values.
func treeContains(tree any, part string) bool {
	switch tree := tree.(type) {
	case map[string]any:
		for key, child := range tree {
			if key != "undo" && (containsWhole(key, part) || treeContains(child, part)) {
				return true
			}
		}
	case []any:
		for _, child := range tree {
			if treeContains(child, part) {
				return true
			}
		}
	case string:
		return containsWhole(tree, part)
	case float64:
		return containsWhole(strconv.FormatFloat(tree, 'f', -1, 64), part)
	}
	return false
}
