package snapshot

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
)

// A list of events that exceeds the limit keeps the newest ones. Any other list is useless without some of its items.

// eventAges has the newest timestamp of each event of a list, which sorts as text.
type eventAges struct {
	times []string
	// dropped counts the events that were left out. None of them is newer than cutoff.
	dropped int
	cutoff  string
}

// makeRoomForEvent drops the oldest events if the list is full, and reports whether the item is new enough to be added.
func (l *builtList) makeRoomForEvent(item objectstream.Item, state *objectCopy) bool {
	state.latest = max(state.latest, objectstream.String(item.JSON, "series", "lastObservedTime"), objectstream.String(item.JSON, "eventTime"))
	if l.count == maxListItems {
		l.dropOldestEvents(maxListItems / 4)
	}
	if state.latest < l.ages.cutoff {
		l.ages.dropped++
		return false
	}
	return true
}

// dropOldestEvents removes that many events, and the copies that others have replaced.
func (l *builtList) dropOldestEvents(count int) {
	byAge := make([]int, l.count)
	for i := range byAge {
		byAge[i] = i
	}
	slices.SortStableFunc(byAge, func(left, right int) int { return cmp.Compare(l.ages.times[left], l.ages.times[right]) })
	l.ages.cutoff = l.ages.times[byAge[count-1]]
	l.ages.dropped += count
	gone := l.replaced
	for _, index := range byAge[:count] {
		gone[index] = true
	}
	kept := slices.DeleteFunc(slices.Sorted(slices.Values(byAge)), func(index int) bool { return gone[index] })
	maps.DeleteFunc(l.current, func(_ objectName, event *objectCopy) bool { return gone[event.index] })
	for _, event := range l.current {
		event.index, _ = slices.BinarySearch(kept, event.index)
	}
	l.replaced = map[int]bool{}
	l.count = len(kept)
	l.ages.times = withoutIndexes(l.ages.times, gone)
	l.items = withoutIndexes(l.items, gone)
	l.size = 0
	for _, item := range l.items {
		l.size += len(",") + len(item)
	}
	l.decoder.drop(gone)
}

func (a eventAges) failedRead(path string) FailedRead {
	detail := fmt.Sprintf("the input has more than the limit of %d; save only the events of one namespace, or only warnings", maxListItems)
	return FailedRead{Path: path, Reason: ReasonTooLarge, Detail: detail, Request: fmt.Sprintf("read the %d oldest events", a.dropped)}
}
