package screen

import (
	"fmt"
	"strings"
)

// JoinFirst lists up to maxNamed names and counts the rest, as in "a, b and c" or "a, b and 5 more".
func JoinFirst(names []string, maxNamed int) string {
	last := len(names) - 1
	switch {
	case len(names) > maxNamed:
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNamed], ", "), len(names)-maxNamed)
	case last < 1:
		return strings.Join(names, "")
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// FirstNames lists the first few names and counts the rest, as in "a, b, c and 2 more".
func FirstNames(names []string) string { return JoinFirst(names, maxNames) }
