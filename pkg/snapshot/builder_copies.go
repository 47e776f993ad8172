package snapshot

import (
	"bytes"
	"slices"
	"strconv"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/input/objectstream"
)

// This file decides which of several objects with one name a list keeps.

// objectCopy describes one occurrence of an object in the input.
type objectCopy struct {
	// index is its position in its list, and call the call of AddObjects that brought it.
	index, call int
	// ofDump is set if that call named the kind of its list.
	ofDump bool
	isLive bool
	uid    string
	// version is the resourceVersion or 0, and latest the newest timestamp.
	version uint64
	latest  string
}

func newObjectCopy(item objectstream.Item, call int, ofDump bool) objectCopy {
	found := objectCopy{call: call, ofDump: ofDump, uid: objectstream.String(item.JSON, "metadata", "uid"), latest: latestTimestamp(item.JSON)}
	found.version, _ = strconv.ParseUint(objectstream.String(item.JSON, "metadata", "resourceVersion"), 10, 64)
	found.isLive = found.uid != "" || found.version > 0 || hasObservedState(item)
	return found
}

func hasObservedState(item objectstream.Item) bool {
	if item.Kind == "Node" || item.Kind == "Event" {
		return true
	}
	return objectstream.String(item.JSON, "status", "phase") != "" || bytes.Contains(item.JSON, []byte(`"containerStatuses":[{`))
}

// latestTimestamp returns the newest time that an object has in the API's form, which sorts as text.
func latestTimestamp(object []byte) string {
	const length = len(time.DateTime)
	var latest []byte
	for part := range bytes.SplitSeq(object, []byte(`Z"`)) {
		start := len(part) - length
		isTime := start > 0 && part[start-1] == '"' && part[start+len("2006")] == '-' && part[start+len(time.DateOnly)] == 'T'
		if isTime && bytes.Compare(part[start:], latest) > 0 {
			latest = part[start:]
		}
	}
	return string(latest)
}

// isOlderThan compares two states of a live object.
func (c objectCopy) isOlderThan(other objectCopy) bool {
	if c.uid == other.uid && min(c.version, other.version) > 0 && c.version != other.version {
		return c.version < other.version
	}
	return c.latest < other.latest
}

type copyChoice int

const (
	keepBoth copyChoice = iota
	keepEarlier
	keepLater
)

// chooseCopy decides between two objects of one name, in the order in which they were read.
func chooseCopy(kind string, earlier, later objectCopy) copyChoice {
	sameCall := earlier.call == later.call
	ofDump := earlier.ofDump || later.ofDump
	bothLive := earlier.isLive && later.isLive
	inOneList := sameCall && bothLive
	switch {
	case earlier.uid != later.uid && (ofDump || inOneList), sameCall && kind == "Event":
		return keepBoth
	case ofDump && !sameCall: // a dump's files are of one moment
		return keepEarlier
	case earlier.isLive && !later.isLive, bothLive && later.isOlderThan(earlier):
		return keepEarlier
	}
	return keepLater
}

// keptJSON returns the list without the items that a later copy has replaced.
func (l *builtList) keptJSON() []byte {
	parts := [][]byte{[]byte(listHead)}
	comma := []byte(",")
	for i, item := range withoutIndexes(l.items, l.replaced) {
		if i > 0 {
			parts = append(parts, comma)
		}
		parts = append(parts, item)
	}
	return bytes.Join(append(parts, []byte(listEnd)), nil)
}

// withoutIndexes removes items in place.
func withoutIndexes[T any](items []T, indexes map[int]bool) []T {
	if len(indexes) == 0 {
		return items
	}
	kept := items[:0]
	for i := range items {
		if !indexes[i] {
			kept = append(kept, items[i])
		}
	}
	return slices.Clip(kept)
}
