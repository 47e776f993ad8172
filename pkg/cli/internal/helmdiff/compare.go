package helmdiff

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Action is what an upgrade does to an object.
type Action string

// The actions of an upgrade.
const (
	Created Action = "created"
	Changed Action = "changed"
	Deleted Action = "deleted"
	// Kept is for an object that leaves the release and stays in the cluster.
	Kept Action = "removed from the release, but not deleted (helm.sh/resource-policy: keep)"
)

// Object is an object that the upgrade creates, changes or removes.
type Object struct {
	Title  string
	Action Action
	Fields []Field
}

// Field is a change in an object.
type Field struct {
	Path  string
	Shows Detail
	// Old and New are JSON, or None. They are set for Values and Settings.
	Old, New string
}

// Detail is what a [Field] shows of its change.
type Detail int

const (
	// Nothing is for values that are not known to be harmless.
	Nothing Detail = iota
	Values
	// Settings are the parts of a text or a command line that size a program. Other parts may change too.
	Settings
	// Order is for a list whose items change places.
	Order
)

// None is the value of a field that is not set.
const None = "<none>"

// diffObjects returns the objects that differ between two revisions of a release, sorted by title.
func diffObjects(before, after map[identity]tree) (objects []Object) {
	all := maps.Clone(before)
	maps.Copy(all, after)
	secrets := slices.Concat(secretValues(before), secretValues(after))
	for _, id := range slices.SortedFunc(maps.Keys(all), func(left, right identity) int {
		return cmp.Or(cmp.Compare(left.title(), right.title()), cmp.Compare(left.group, right.group))
	}) {
		old := before[id]
		updated := after[id]
		switch {
		case old == nil:
			objects = append(objects, Object{Title: id.title(), Action: Created})
		case updated == nil:
			objects = append(objects, Object{Title: id.title(), Action: removalOf(old)})
		case !reflect.DeepEqual(old, updated):
			comparison := &comparison{secrets: secrets, isSecret: isSecret(id)}
			comparison.compare("", withRedacted(id, old), withRedacted(id, updated))
			if len(comparison.fields) > 0 {
				objects = append(objects, Object{Title: id.title(), Action: Changed, Fields: comparison.fields})
			}
		}
	}
	return objects
}

func removalOf(object tree) Action {
	if (node{value: object}).field("metadata").field("annotations").field("helm.sh/resource-policy").value == "keep" {
		return Kept
	}
	return Deleted
}

// comparison collects the changes of one object.
type comparison struct {
	// secrets are the values of the release's Secrets, which a chart may repeat anywhere.
	secrets  []string
	isSecret bool
	fields   []Field
}

// compare records the differences between two versions of the value at path, recursively.
func (c *comparison) compare(path string, old, updated node) {
	c.compareLeaves(path, old, updated)
	keys := slices.Concat(old.keys(), updated.keys())
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		c.compare(strings.TrimPrefix(path+"."+c.shownKey(key), "."), old.field(key), updated.field(key))
	}
	c.compareItems(path, old, updated)
}

// compareLeaves records a change of a scalar, or of an empty mapping or list.
func (c *comparison) compareLeaves(path string, old, updated node) {
	oldText := old.leafText()
	newText := updated.leafText()
	// A collection that gains its first child or loses its last one is reported through those children.
	isFilledOrEmptied := old.isCollection() && updated.isCollection() && old.hasChildren() != updated.hasChildren()
	switch {
	case oldText == newText || isFilledOrEmptied:
		return
	case c.mayShow(path, old) && c.mayShow(path, updated):
		c.fields = append(c.fields, Field{Path: path, Shows: Values, Old: oldText, New: newText})
	default:
		// The values must stay hidden. Show their sizing settings if possible, and otherwise only the path.
		if !c.addSettings(path, old.settings(), updated.settings()) {
			c.fields = append(c.fields, Field{Path: path, Shows: Nothing})
		}
	}
}

// addSettings records a change of the sizing settings within a hidden value, and reports whether it did. It does not if they are equal or
// unsafe to print.
func (c *comparison) addSettings(path, old, updated string) bool {
	if old == updated || !c.isPrintable(old) || !c.isPrintable(updated) {
		return false
	}
	c.fields = append(c.fields, Field{Path: path, Shows: Settings, Old: old, New: updated})
	return true
}

// compareItems records the differences between two versions of a list: removed, added and changed items, and a new order. Items are
// matched by name if they have one, so that inserting an item does not shift the others.
func (c *comparison) compareItems(path string, old, updated node) {
	oldItems := old.items()
	newItems := updated.items()
	var oldOrder, newOrder []string // the keys that both lists have
	fieldsBefore := len(c.fields)
	for i, key := range oldItems.keys {
		if _, stays := newItems.byKey[key]; stays {
			oldOrder = append(oldOrder, key)
		} else {
			c.compare(c.itemPath(path, oldItems.byKey[key], i), oldItems.byKey[key], node{})
		}
	}
	for i, key := range newItems.keys {
		if _, existed := oldItems.byKey[key]; existed {
			newOrder = append(newOrder, key)
		}
		c.compare(c.itemPath(path, newItems.byKey[key], i), oldItems.byKey[key], newItems.byKey[key])
	}
	// The list may be a command line. If the change of an item is hidden, show at least the sizing settings of the whole list.
	if slices.ContainsFunc(c.fields[fieldsBefore:], func(field Field) bool { return field.Shows == Nothing }) {
		c.addSettings(path, old.argumentSettings(), updated.argumentSettings())
	}
	if !slices.Equal(oldOrder, newOrder) {
		c.fields = append(c.fields, Field{Path: path, Shows: Order})
	}
}

// itemPath returns the path of a list item, with the item's name if that is safe to print, and otherwise its index.
func (c *comparison) itemPath(path string, item node, index int) string {
	name, _ := item.field("name").value.(string)
	if name == "" || item.field("name").redacted != name || !c.isPlainName(name) {
		name = strconv.Itoa(index)
	}
	return path + "[" + name + "]"
}
