package render

import (
	"github.com/charmbracelet/lipgloss"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// commandLines breaks a command between its words, as a shell reads them, so that it
// can still be pasted: a line that goes on ends in a backslash. A word is never broken.
// Width 0 breaks nothing.
func commandLines(command string, width int) []string {
	var lines []string
	for _, words := range change.Words(command) {
		line := ""
		for i, word := range words {
			more := 0 // cells of " \\", which the last line does without
			if i < len(words)-1 {
				more = 2
			}
			switch {
			case line == "":
				line = word
			case width == 0, word == "|", lipgloss.Width(line)+1+lipgloss.Width(word)+more <= width:
				line += " " + word
			default:
				lines = append(lines, line+" \\")
				line = word
			}
		}
		if line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// commandWidth is the width at which commands are broken, 0 for none.
func (s Style) commandWidth(indent int) int {
	if s.UnbrokenCommands {
		return 0
	}
	return max(1, s.Width-indent)
}
