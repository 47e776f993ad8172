package render

import (
	"strings"
	"unicode"

	"charm.land/lipgloss/v2"
)

// wrap breaks escaped text at spaces into lines of at most width cells; 0 is
// unlimited. Blank text has no line.
func wrap(text string, width int) []string {
	text = trimRight(text)
	if width <= 0 || lipgloss.Width(text) <= width {
		return appendLine(nil, text)
	}
	return WrapWords("", "", strings.Split(text, " "), width)
}

// WrapWords joins words into lines of at most width cells; 0 is unlimited. The
// first line starts with prefix, and the others with indent. A word is never
// split, so that paths and names can be copied. An empty word is an extra space.
func WrapWords(prefix, indent string, words []string, width int) []string {
	var lines []string
	line := prefix
	space := ""
	for _, word := range words {
		overflows := width > 0 && lipgloss.Width(line+space+word) > width
		breakGainsRoom := space != "" || len(line) > len(indent)
		if overflows && breakGainsRoom {
			lines = appendLine(lines, line)
			line = indent
			space = ""
		}
		if followsBreak := space == "" && len(lines) > 0; followsBreak && word == "" {
			continue
		}
		line += space + word
		space = " "
	}
	return appendLine(lines, line)
}

func appendLine(lines []string, line string) []string {
	if line = trimRight(line); line == "" {
		return lines
	}
	return append(lines, line)
}

func trimRight(s string) string { return strings.TrimRightFunc(s, unicode.IsSpace) }

// pad fills s with blanks up to width cells, before it or behind it.
func pad(s string, width int, right bool) string {
	blanks := strings.Repeat(" ", max(0, width-displayWidth(s)))
	if right {
		return blanks + s
	}
	return s + blanks
}
