package unwrap

import (
	"bytes"
	"regexp"
	"slices"
)

// FindNear is FindSubmatch for a pattern whose matches begin in a line with one of the hints, and end in the next line that is not blank
// at the latest. It skips the other lines, on which a pattern without a literal prefix spends about a second per megabyte.
func FindNear(pattern *regexp.Regexp, text []byte, hints ...string) [][]byte {
	from := 0
	to := 0
	afterHint := false
	for line := range bytes.Lines(text) {
		to += len(line)
		switch {
		case slices.ContainsFunc(hints, func(hint string) bool { return bytes.Contains(line, []byte(hint)) }):
			afterHint = true
		case !afterHint:
			from = to
		case len(bytes.TrimSpace(line)) > 0:
			if match := pattern.FindSubmatch(text[from:to]); match != nil {
				return match
			}
			from = to
			afterHint = false
		}
	}
	return pattern.FindSubmatch(text[from:])
}
