package screen

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// maxNames is the length up to which the default screen shows a whole list.
const maxNames = 3

// Lists has the long lists of names that the sentences of a report spell out, by their text.
type Lists map[string][]string

// Join returns all names, such as "a, b and c", and records them if they are too many for the default screen.
func (l *Lists) Join(names []string) string {
	text := JoinFirst(names, len(names))
	if len(names) > maxNames {
		if *l == nil {
			*l = Lists{}
		}
		(*l)[text] = names
	}
	return text
}

// Shorten abbreviates the lists in a screen.
func (l Lists) Shorten(screen *Screen) {
	var pairs []string
	longestFirst := func(left, right string) int { return cmp.Compare(len(right), len(left)) }
	for _, text := range slices.SortedFunc(maps.Keys(l), longestFirst) {
		pairs = append(pairs, text, Abbreviate(l[text]))
	}
	replacer := strings.NewReplacer(pairs...)
	screen.Headline = replacer.Replace(screen.Headline)
	for _, rows := range [][]Row{screen.Facts, screen.Notes} {
		for i := range rows {
			rows[i].Text = replacer.Replace(rows[i].Text)
		}
	}
}

// Abbreviate joins a few names, or the first ones and a count, such as "a, b and 5 more".
func Abbreviate(names []string) string {
	if len(names) <= maxNames {
		return FirstNames(names)
	}
	return JoinFirst(names, maxNames-1)
}
