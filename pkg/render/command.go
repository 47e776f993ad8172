package render

import (
	"encoding/json"
	"strings"

	"charm.land/lipgloss/v2"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// commandLines wraps a command between its shell words and ends continued lines with a backslash, so that it can still be pasted. A flag
// stays with its value. A width of 0 disables wrapping.
func commandLines(command string, width int) (lines []string) {
	for _, words := range change.Words(command) {
		next := wrapWords(joinFlagsWithValues(words, width), width)
		if len(lines) > 0 && len(next) > 0 && continuesPipeline(lines[len(lines)-1], next[0], width) {
			lines[len(lines)-1] += " " + next[0]
			next = next[1:]
		}
		lines = append(lines, next...)
	}
	return lines
}

// continuesPipeline reports whether line ends with a pipe and has room for next.
func continuesPipeline(line, next string, width int) bool {
	return strings.HasSuffix(line, " |") && lipgloss.Width(line)+1+lipgloss.Width(next) <= width
}

// wrapWords wraps the words of one command to a width. Long quoted JSON is broken inside its quotes.
func wrapWords(words []string, width int) (lines []string) {
	line := ""
	for i, word := range words {
		continuationWidth := 0 // the last line needs no backslash
		if i < len(words)-1 {
			continuationWidth = len(` \`)
		}
		parts := wrapJSONPatch(word, width)
		if parts == nil {
			parts = wrapJSONObject(word, width)
		}
		switch {
		case len(parts) > 1: // a line break inside quotes needs no backslash
			if line != "" {
				lines = append(lines, line+" \\")
			}
			lines = append(lines, parts[:len(parts)-1]...)
			line = parts[len(parts)-1]
		case line == "":
			line = word
		case width == 0, isOperator(word), lipgloss.Width(line)+1+lipgloss.Width(word)+continuationWidth <= width:
			line += " " + word
		default:
			lines = append(lines, line+" \\")
			line = word
		}
	}
	return appendLine(lines, line)
}

// wrapJSONPatch splits a quoted JSON patch that is wider than width before each operation and, if needed, before an operation's value. JSON
// allows whitespace there. It returns nil for any other word.
func wrapJSONPatch(word string, width int) (lines []string) {
	flag, patch, found := strings.Cut(word, "'[")
	body, closed := strings.CutSuffix(patch, "]'")
	isQuotedList := found && closed && !strings.Contains(body, "'")
	if !isQuotedList || width == 0 || lipgloss.Width(word) <= width {
		return nil
	}
	var operations []json.RawMessage
	if json.Unmarshal([]byte("["+body+"]"), &operations) != nil {
		return nil
	}
	for i, op := range operations {
		// The operations are aligned below each other. The first opens the quoted list, and the last closes it.
		before := strings.Repeat(" ", len(flag)+len("'["))
		after := ","
		if i == 0 {
			before = flag + "'["
		}
		if i == len(operations)-1 {
			after = "]'"
		}
		line := before + string(op) + after
		if head, value, ok := strings.Cut(line, `","value":`); ok && lipgloss.Width(line) > width {
			lines = append(lines, head+`",`)
			line = strings.Repeat(" ", len(before)+1) + `"value":` + value
		}
		lines = append(lines, wrapJSON(line, strings.Repeat(" ", len(before)+len(` "value":{`)), width)...)
	}
	return lines
}

// wrapJSONObject wraps a quoted JSON object that contains spaces, because a pager or chat tool would otherwise break it inside a value. It
// returns nil for any other word.
func wrapJSONObject(word string, width int) []string {
	flag, object, found := strings.Cut(word, "'{")
	body, closed := strings.CutSuffix(object, "'")
	if !found || !closed || width == 0 || !strings.Contains(body, " ") || strings.Contains(body, "'") || !json.Valid([]byte("{"+body)) {
		return nil
	}
	return wrapJSON(word, strings.Repeat(" ", len(flag)+1), width)
}

// wrapJSON breaks a line after commas that are outside strings, where white space does not change the value.
func wrapJSON(line, indent string, width int) (lines []string) {
	end := jsonBreakOffset(line, width)
	if lipgloss.Width(line) <= width || end == 0 || end == len(line) {
		return []string{line}
	}
	return append([]string{line[:end]}, wrapJSON(indent+line[end:], indent, width)...)
}

// jsonBreakOffset returns the offset after the last comma that fits in width, or after the first comma if none fits. It ignores commas in
// strings, and returns 0 if there is no other.
func jsonBreakOffset(line string, width int) int {
	inString := false
	escaped := false
	end := 0
	for i, r := range line {
		switch {
		case escaped:
			escaped = false
		case r == '\\':
			escaped = true
		case r == '"':
			inString = !inString
		case r == ',' && !inString && (end == 0 || lipgloss.Width(line[:i+1]) <= width):
			end = i + 1
		}
	}
	return end
}

// joinFlagsWithValues joins each flag with its value into one word, so that they stay on one line. They remain separate if joining them
// would cause an overflow.
func joinFlagsWithValues(words []string, width int) (joined []string) {
	const continuation = len(` \`)
	for i := 0; i < len(words); i++ {
		word := words[i]
		if i+1 < len(words) && isFlagAndValue(word, words[i+1]) {
			pair := word + " " + words[i+1]
			wrapsAnyway := strings.HasPrefix(words[i+1], "'") && lipgloss.Width(words[i+1]) > width
			if wrapsAnyway || lipgloss.Width(pair)+continuation <= width {
				word = pair
				i++
			}
		}
		joined = append(joined, word)
	}
	return joined
}

func isFlagAndValue(word, next string) bool {
	isFlag := func(s string) bool { return len(s) > 1 && s[0] == '-' }
	takesValue := isFlag(word) && !strings.Contains(word, "=")
	return takesValue && !isFlag(next) && !isOperator(next)
}

// isOperator reports whether a word ends a line whose command goes on in the next one.
func isOperator(word string) bool { return word == "|" || word == "&&" }

// commandWidth is the width at which commands are broken, 0 for none.
func (s Style) commandWidth(indent int) int {
	if s.UnbrokenCommands || s.Width <= 0 {
		return 0
	}
	return max(1, s.Width-indent)
}
