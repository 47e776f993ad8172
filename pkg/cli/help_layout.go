package cli

import (
	"io"
	"strings"

	"github.com/spf13/pflag"

	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
)

// helpWidth returns the width for help text: the terminal's width up to 120, or 80 if w is not a terminal.
func helpWidth(w io.Writer) int {
	if width := terminalWidth(w); width > 0 {
		return min(width, 120)
	}
	return 80
}

// wrapText wraps text between words. The first line starts with prefix, and the others with indent. A width of 0 disables wrapping.
func wrapText(prefix, indent, text string, width int) string {
	return wrapWords(prefix, indent, strings.Fields(text), width)
}

// wrapWords joins words into lines of the given width, and never splits a word. The first line starts with prefix, and the others with
// indent.
func wrapWords(prefix, indent string, words []string, width int) string {
	var b strings.Builder
	line := prefix
	space := ""
	for _, word := range words {
		overflows := width > 0 && len(line)+len(space)+len(word) > width
		breakGainsRoom := space != "" || len(line) > len(indent)
		if overflows && breakGainsRoom {
			b.WriteString(strings.TrimRight(line, " ") + "\n")
			line = indent
			space = ""
		}
		line = line + space + word
		space = " "
	}
	return b.String() + strings.TrimRight(line, " ") + "\n"
}

// formatTwoColumns formats rows as a table of names and wrapped descriptions. A very long name does not widen the first column.
func formatTwoColumns(rows [][2]string, width int) string {
	return strings.Join(alignColumns(rows, width), "")
}

// alignColumns formats each row as a padded name and a wrapped description, and returns one string per row. Descriptions start two spaces
// after the longest name, not counting names that would take more than two fifths of the width.
func alignColumns(rows [][2]string, width int) (aligned []string) {
	const minIndent = 8 // wrapped lines must be indented further than a flag's name
	column := minIndent
	for _, row := range rows {
		if n := len(row[0]) + 2; width == 0 || n <= width*2/5 {
			column = max(column, n)
		}
	}
	for _, row := range rows {
		aligned = append(aligned, wrapText(row[0]+strings.Repeat(" ", max(2, column-len(row[0]))), strings.Repeat(" ", column), row[1], width))
	}
	return aligned
}

var flagLine = lazyregexp.New(`(?m)^( +-.*?)  +(.*)$`)

// flagRows returns the name and description of each flag, as pflag formats them for the help.
func flagRows(flags *pflag.FlagSet) [][2]string {
	var rows [][2]string
	for _, m := range flagLine().FindAllStringSubmatch(flags.FlagUsages(), -1) {
		rows = append(rows, [2]string{m[1], m[2]})
	}
	return rows
}

// wrapParagraphs wraps each paragraph of text. A paragraph that starts with a tab is a command, and is left unchanged.
func wrapParagraphs(text string, width int) string {
	var out []string
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		if strings.HasPrefix(paragraph, "\t") {
			out = append(out, paragraph+"\n")
		} else {
			out = append(out, wrapText("", "", paragraph, width))
		}
	}
	return strings.Join(out, "\n")
}

// wrapExamples wraps comments, and continues long commands with a backslash so that they can be pasted.
func wrapExamples(text string, width int) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		if comment, ok := strings.CutPrefix(strings.TrimSpace(line), "# "); ok {
			b.WriteString(wrapText("  # ", "  # ", comment, width))
			continue
		}
		command := wrapText("  ", "    ", line, width-len(" \\"))
		b.WriteString(strings.Replace(command, "\n", " \\\n", strings.Count(command, "\n")-1))
	}
	return b.String()
}
