package render

import "charm.land/lipgloss/v2"

// Style says what the reader's terminal can show.
type Style struct {
	Color bool
	// Width is in cells of the display. 0 is unlimited: nothing is wrapped or
	// folded.
	Width int
	// Unicode allows separators, rules and signs of arithmetic beyond ASCII. What a
	// name or a message holds is shown either way.
	Unicode bool
	// UnbrokenCommands keeps each command on one line, for shells in which a backslash does not continue a line.
	UnbrokenCommands bool
}

// maxProse is the width that prose is wrapped at on wider terminals.
const maxProse = 100

// prose gives the width for prose, 0 for unlimited.
func (s Style) prose() int { return max(0, min(s.Width, maxProse)) }

// separator stands between the parts of a heading.
func (s Style) separator() string {
	if s.Unicode {
		return " · "
	}
	return " | "
}

// rule is what lines between reports are made of.
func (s Style) rule() string {
	if s.Unicode {
		return "─"
	}
	return "-"
}

// palette holds the few styles in use. Colour only repeats what words say. lipgloss writes escape codes for any style that is set, so no
// other code derives a style.
type palette struct {
	plain, strong, faint, command     lipgloss.Style
	critical, warning, info, doubtful lipgloss.Style
	good, added, removed              lipgloss.Style
}

// newPalette returns styles in 16 colors, or styles that add nothing.
func newPalette(color bool) palette {
	if !color {
		return palette{}
	}
	plain := lipgloss.NewStyle()
	return palette{
		plain:    plain,
		strong:   plain.Bold(true),
		faint:    plain.Faint(true),
		command:  plain.Foreground(lipgloss.Cyan),
		critical: plain.Bold(true).Foreground(lipgloss.Red),
		warning:  plain.Bold(true).Foreground(lipgloss.Yellow),
		info:     plain.Bold(true).Foreground(lipgloss.Cyan),
		doubtful: plain.Foreground(lipgloss.Yellow),
		good:     plain.Bold(true).Foreground(lipgloss.Green),
		added:    plain.Foreground(lipgloss.Green),
		removed:  plain.Foreground(lipgloss.Red),
	}
}
