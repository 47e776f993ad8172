package repo

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/mask"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
)

// FileDiff is the change of one file.
type FileDiff struct {
	Path  string
	Hunks []Hunk
}

// Hunk is a run of lines, each with its line end. OldStart and NewStart count the lines before it.
type Hunk struct {
	OldStart, NewStart int
	Lines              []screen.DiffLine
}

// Patch returns the diff as git apply reads it. It has no "diff --git" lines, with which git would skip the files of a subdirectory.
func (d Diff) Patch() string {
	var b strings.Builder
	for _, f := range d.Files {
		name := f.Path
		if strings.Contains(name, " ") {
			name += "\t"
		}
		fmt.Fprintf(&b, "--- a/%s\n+++ b/%s\n", name, name)
		for _, hunk := range f.Hunks {
			fmt.Fprintf(&b, "@@ -%s +%s @@\n", hunk.span(hunk.OldStart, screen.Added), hunk.span(hunk.NewStart, screen.Removed))
			for _, line := range hunk.Lines {
				b.WriteString(string(line.Sign) + line.Text)
				if !strings.HasSuffix(line.Text, "\n") {
					b.WriteString("\n\\ No newline at end of file\n")
				}
			}
		}
	}
	return b.String()
}

func (h Hunk) span(start int, without screen.DiffSign) string {
	count := countWithout(h.Lines, without)
	return fmt.Sprintf("%d,%d", start+min(count, 1), count)
}

func countWithout(lines []screen.DiffLine, sign screen.DiffSign) (count int) {
	for _, line := range lines {
		if line.Sign != sign {
			count++
		}
	}
	return count
}

func (c *Cluster) fileDiffs(edited map[string][]byte) (diffs []FileDiff, err error) {
	for _, name := range slices.Sorted(maps.Keys(edited)) {
		before, err := c.checkout.Read(name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if bytes.Equal(before, edited[name]) {
			continue
		}
		if hasControl(name) || strings.ContainsAny(name, "\"\\\t\r\n") {
			return nil, fmt.Errorf("the name %q cannot stand in a diff", name)
		}
		hunks, isSafe := hunksOf(diffLines(slices.Collect(strings.Lines(string(before))), slices.Collect(strings.Lines(string(edited[name])))))
		if !isSafe {
			return nil, fmt.Errorf("a diff of %s would show what may be a credential", name)
		}
		diffs = append(diffs, FileDiff{Path: name, Hunks: hunks})
	}
	return diffs, nil
}

// diffLines returns all lines of two texts that differ in few places.
func diffLines(old, next []string) (lines []screen.DiffLine) {
	for len(old)+len(next) > 0 {
		removed, added := nearestMatch(old, next)
		for _, text := range old[:removed] {
			lines = append(lines, screen.DiffLine{Sign: screen.Removed, Text: text})
		}
		for _, text := range next[:added] {
			lines = append(lines, screen.DiffLine{Sign: screen.Added, Text: text})
		}
		old = old[removed:]
		next = next[added:]
		if len(old) > 0 && len(next) > 0 && old[0] == next[0] {
			lines = append(lines, screen.DiffLine{Sign: screen.Kept, Text: old[0]})
			old = old[1:]
			next = next[1:]
		}
	}
	return lines
}

// nearestMatch returns the fewest lines to skip in two texts until both start with the same line, or else their lengths. A line with a new
// value counts as replaced, even if its old text occurs further down.
func nearestMatch(old, next []string) (removed, added int) {
	if len(old) > 0 && len(next) > 0 && differInValue(old[0], next[0]) {
		return 1, 1
	}
	for distance := range len(old) + len(next) {
		for removed := max(distance-len(next)+1, 0); removed <= distance && removed < len(old); removed++ {
			if old[removed] == next[distance-removed] {
				return removed, distance - removed
			}
		}
	}
	return len(old), len(next)
}

func differInValue(old, next string) bool {
	oldKey, oldValue, _ := strings.Cut(old, ": ")
	key, value, _ := strings.Cut(next, ": ")
	return key == oldKey && value != oldValue
}

// hunksOf shows up to three lines around each change, and stops before one that may hold a credential. git apply needs one line after a
// change, so isSafe is false if that line, or a changed one, may not be shown.
func hunksOf(lines []screen.DiffLine) (hunks []Hunk, isSafe bool) {
	const contextLines = 3
	shown := make([]bool, len(lines))
	for i, line := range lines {
		if line.Sign == screen.Kept {
			continue
		}
		if isSensitive(lines, i) || (i+1 < len(lines) && isSensitive(lines, i+1)) {
			return nil, false
		}
		shown[i] = true
		for _, direction := range []int{-1, 1} {
			for j := i + direction; j >= max(i-contextLines, 0) && j < min(i+contextLines+1, len(lines)) && !isSensitive(lines, j); j += direction {
				shown[j] = true
				if strings.HasPrefix(lines[j].Text, "---") { // the next document may be a Secret
					break
				}
			}
		}
	}
	for i, line := range lines {
		if !shown[i] {
			continue
		}
		if i == 0 || !shown[i-1] {
			hunks = append(hunks, Hunk{OldStart: countWithout(lines[:i], screen.Added), NewStart: countWithout(lines[:i], screen.Removed)})
		}
		last := &hunks[len(hunks)-1]
		last.Lines = append(last.Lines, line)
	}
	return hunks, true
}

var (
	// nameLine is the name of a variable or parameter, or a flag whose value is the next item.
	nameLine  = lazyregexp.New(`^[\s-]*name:\s*["']?([\w.-]+)|^\s*- ["']?(--?[\w.-]+)["']?\s*$`)
	valueLine = lazyregexp.New(`^[\s-]*value:\s*(\S.*)|^\s*- ([^-\s][^:]*)$`)
	keyLine   = lazyregexp.New(`^\s*["']?([\w.-]+)["']?:\s*(?:[|>][-+]?\s*)?$`)
)

// isSensitive reports whether a line may hold a credential, by its own text or by the name that a line beside or above it gives it.
// Characters that control a terminal count too.
func isSensitive(lines []screen.DiffLine, i int) bool {
	text := strings.TrimRight(lines[i].Text, "\r\n")
	if hasControl(text) || mask.Message(text, len(text)+len(mask.Masked)) != text {
		return true
	}
	isSecretName := func(name string) bool { return mask.Text(name+"=some-value") != name+"=some-value" }
	if valueLine().MatchString(text) {
		for _, beside := range lines[max(i-1, 0):min(i+2, len(lines))] {
			if match := nameLine().FindStringSubmatch(beside.Text); match != nil && isSecretName(match[1]+match[2]) {
				return true
			}
		}
	}
	for _, above := range slices.Backward(lines[:i]) {
		if strings.TrimSpace(above.Text) != "" && indentOf(above.Text) < indentOf(text) {
			match := keyLine().FindStringSubmatch(above.Text)
			return match != nil && isSecretName(match[1])
		}
	}
	return false
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

func hasControl(text string) bool {
	return strings.ContainsFunc(text, func(char rune) bool {
		return (unicode.IsControl(char) && char != '\t') || unicode.Is(unicode.Bidi_Control, char)
	})
}
