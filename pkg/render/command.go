package render

import (
	"encoding/json"
	"strings"

	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// commandLines breaks a command between its words, as a shell reads them, so that it
// can still be pasted: a line that goes on ends in a backslash. A word is never broken, and a flag stays with its value.
// Width 0 breaks nothing.
func commandLines(command string, width int) (lines []string) {
	for _, words := range change.Words(command) {
		next := linesOfWords(withValues(words, width), width)
		if len(lines) > 0 && len(next) > 0 && continuesPipeline(lines[len(lines)-1], next[0], width) {
			lines[len(lines)-1] += " " + next[0]
			next = next[1:]
		}
		lines = append(lines, next...)
	}
	return lines
}

// continuesPipeline reports whether the next command of a pipeline starts on the line of the one before it.
func continuesPipeline(line, next string, width int) bool {
	return strings.HasSuffix(line, " |") && lipgloss.Width(line)+1+lipgloss.Width(next) <= width
}

// linesOfWords breaks one command.
func linesOfWords(words []string, width int) (lines []string) {
	line := ""
	for i, word := range words {
		more := 0 // the last line needs no backslash
		if i < len(words)-1 {
			more = len(` \`)
		}
		parts := patchLines(word, width)
		if parts == nil {
			parts = objectLines(word, width)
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
		case width == 0, isOperator(word), lipgloss.Width(line)+1+lipgloss.Width(word)+more <= width:
			line += " " + word
		default:
			lines = append(lines, line+" \\")
			line = word
		}
	}
	return appendLine(lines, line)
}

// patchLines breaks a quoted JSON patch that is too wide before each operation, and an operation that is still too wide before its
// value. JSON allows white space there. It is nil for any other word.
func patchLines(word string, width int) (lines []string) {
	flag, patch, found := strings.Cut(word, "'[")
	body, closed := strings.CutSuffix(patch, "]'")
	var operations []json.RawMessage
	if !found || !closed || width == 0 || lipgloss.Width(word) <= width || strings.Contains(body, "'") || json.Unmarshal([]byte("["+body+"]"), &operations) != nil {
		return nil
	}
	for i, op := range operations {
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

// objectLines breaks a quoted JSON object that is too wide and has blanks in its values, at which a pager or a chat would break it. It is
// nil for any other word.
func objectLines(word string, width int) []string {
	flag, object, found := strings.Cut(word, "'{")
	body, closed := strings.CutSuffix(object, "'")
	if !found || !closed || width == 0 || !strings.Contains(body, " ") || strings.Contains(body, "'") || !json.Valid([]byte("{"+body)) {
		return nil
	}
	return wrapJSON(word, strings.Repeat(" ", len(flag)+1), width)
}

// wrapJSON breaks a line after commas that are outside strings, where white space does not change the value.
func wrapJSON(line, indent string, width int) (lines []string) {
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
	if lipgloss.Width(line) <= width || end == 0 || end == len(line) {
		return []string{line}
	}
	return append([]string{line[:end]}, wrapJSON(indent+line[end:], indent, width)...)
}

// withValues joins each flag with the word after it, unless only that makes a line too wide.
func withValues(words []string, width int) (joined []string) {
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
