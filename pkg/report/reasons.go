package report

import (
	"slices"
	"strings"
)

// KubernetesReasons lists the reasons of statuses and events that some code explains, sorted.
func KubernetesReasons() []string {
	var names []string
	for _, e := range catalogue {
		names = append(names, strings.Fields(e.Reasons)...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Explaining returns the catalogue entries that explain a Kubernetes reason or, if there are none, those with a title such as "CPU
// throttled". word is user input, so case is ignored.
func Explaining(word string) []Entry {
	matches := func(name string) bool { return strings.EqualFold(name, strings.TrimPrefix(word, "Init:")) }
	var byReason, byTitle []Entry
	for _, e := range catalogue {
		title := titleOfEntry(e)
		if slices.ContainsFunc(strings.Fields(e.Reasons), matches) {
			byReason = append(byReason, e)
		} else if matches(title) || (e.Heading != "" && matches(e.Heading)) {
			byTitle = append(byTitle, e)
		}
	}
	if len(byReason) > 0 {
		return byReason
	}
	return byTitle
}

// titleOfEntry returns the title for a catalogue entry's state. The blockers of Cluster Autoscaler, whose codes start with "ca-", have a
// title in its own terms.
func titleOfEntry(e Entry) string {
	if strings.HasPrefix(string(e.Code), "ca-") && titleByState()[e.State].category == CategoryBlocked {
		return TitleScaleDownBlocked
	}
	return TitleOf(e.State)
}
