package change

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
)

// None is the value of a field that is not set.
const None = "<none>"

// FieldChange is one field that a fix changes.
type FieldChange struct {
	// Object is empty for a setting of a program.
	Object    Object `json:"object,omitzero"`
	Container string `json:"container,omitempty"`
	// Field is named as people do, such as "limits.memory" or "env JAVA_OPTS".
	Field string `json:"field"`
	// Old is empty if the value was not read. Both are "<none>" for a field that is not set.
	Old string `json:"old,omitempty"`
	New string `json:"new"`
	// OldIsDefault is set if the template does not have the old value, which its pods get from a LimitRange or from their limit.
	OldIsDefault bool `json:"oldIsDefault,omitempty"`
}

// Changes lists the fields that the steps change, with their old values from a store.
func (s Steps) Changes(store Store) (out []FieldChange) {
	for _, step := range s {
		if step.Sets != nil {
			out = append(out, *step.Sets)
		}
		if step.Enables {
			continue
		}
		for _, e := range step.Edits {
			out = append(out, e.changes(store)...)
		}
	}
	return out
}

// changes returns the fields that the edit changes, with their old values from the store.
func (e Edit) changes(store Store) []FieldChange {
	source := e.Object
	if e.CopyOf != "" {
		source.Name = e.CopyOf
	}
	before, err := store.ObjectJSON(source)
	if err != nil {
		before = nil
	}
	w := fieldWalker{edit: e, objectRead: before != nil, isExact: func(path []string, old any) bool { return store.Exact(source, path, old) }}
	old := decodeObject(before)
	patch := decodeObject(e.Patch)
	switch {
	case e.Type == TypeDelete, e.Opaque:
		return nil
	case e.CopyOf != "": // the patch's metadata only serves to make the API server accept the copy
		w.changes = append(w.changes, FieldChange{Object: e.Object, Field: "name", Old: e.CopyOf, New: e.Name})
		patch = withoutGenerated(patch)
	case e.Type == TypeCreate: // a new object is known to have no old values
		old = nil
		patch = map[string]any{"spec": patch["spec"]}
		w.objectRead = true
		w.isExact = func([]string, any) bool { return true }
	case e.Type == TypeJSON:
		resolved, err := e.Resolved(before)
		if err != nil || resolved.AsMerge == nil {
			return e.operationChanges(old)
		}
		patch = decodeObject(resolved.AsMerge)
	}
	if patched, err := e.Apply(before, goTypeOf(source)); e.Type == TypeStrategic && err == nil {
		// A strategic patch names only parts of a list, so the walker also needs the result.
		w.after = decodeObject(patched)
	}
	w.walk(nil, old, patch, false)
	return w.changes
}

// withoutGenerated removes from the patch of a copy what the API server generates again.
func withoutGenerated(patch map[string]any) map[string]any {
	spec, _ := patch["spec"].(map[string]any)
	template, _ := spec["template"].(map[string]any)
	delete(template, "metadata")
	delete(spec, "selector")
	delete(spec, "ephemeralContainers")
	return map[string]any{"spec": spec}
}

// operationChanges returns the field changes of a JSON patch from its operations alone, for a patch that cannot be applied to the stored
// object. stored may be nil.
func (e Edit) operationChanges(stored map[string]any) []FieldChange {
	w := fieldWalker{edit: e}
	ops, _ := decodeObject([]byte(`{"ops":` + string(e.Patch) + "}"))["ops"].([]any)
	for _, item := range ops {
		op, _ := item.(map[string]any)
		pointer, _ := op["path"].(string)
		if op["op"] == "test" {
			continue
		}
		w.walk(pathOf(pointer, stored), nil, op["value"], false)
	}
	return w.changes
}

// pathOf converts a JSON pointer to path segments. A list item is identified by its name if object contains it, and otherwise by its index.
func pathOf(pointer string, object any) (path []segment) {
	for name := range strings.SplitSeq(strings.TrimPrefix(pointer, "/"), "/") {
		index, err := strconv.Atoi(name)
		if isItem := err == nil || name == "-"; !isItem || len(path) == 0 {
			fields, _ := object.(map[string]any)
			name = strings.NewReplacer("~1", "/", "~0", "~").Replace(name)
			path = append(path, segment{name: name})
			object = fields[name]
			continue
		}
		items, _ := object.([]any)
		object = nil
		if err == nil && index >= 0 && index < len(items) {
			object = items[index]
		}
		path[len(path)-1].item = cmp.Or(itemKey(object), strings.ReplaceAll(name, "-", "new")) // the index "-" appends an item
	}
	return path
}

// segment is a field in a path, and the name or index of an item if the field is a list.
type segment struct{ name, item string }

type fieldWalker struct {
	edit       Edit
	objectRead bool
	isExact    func(path []string, old any) bool
	// after is the object with a strategic patch applied, if it was read.
	after map[string]any
	// inNewItem is set below an item that its list is known to lack, so that all of its fields are known to be absent.
	inNewItem bool
	changes   []FieldChange
}

// patchedList returns the list at a path after the edit was applied. The patch itself is not enough, because a strategic patch names only
// the changed fields of an item.
func (w *fieldWalker) patchedList(path []segment) (list []any, ok bool) {
	var value any = w.after
	for _, s := range path {
		fields, _ := value.(map[string]any)
		value = fields[s.name]
		if s.item != "" {
			items, _ := value.([]any)
			i := slices.IndexFunc(items, func(item any) bool { return itemKey(item) == s.item })
			if i < 0 {
				return nil, false
			}
			value = items[i]
		}
	}
	list, ok = value.([]any)
	return list, ok
}

// walk compares a part of the patch with the old object. If replaced is set, old fields that the patch lacks are removed.
func (w *fieldWalker) walk(path []segment, old, patch any, replaced bool) {
	switch value := patch.(type) {
	case map[string]any:
		w.walkObject(path, old, value, replaced)
	case []any:
		w.walkList(path, old, value)
	default:
		w.recordChange(path, old, patch)
	}
}

// walkObject records the changes that a patch makes to each field of the object at path. If replaced is set, old fields that the patch
// lacks are removed.
func (w *fieldWalker) walkObject(path []segment, old any, patch map[string]any, replaced bool) {
	oldFields, _ := old.(map[string]any)
	if patch["$patch"] == "delete" {
		w.recordChange(path, old, nil)
		return
	}
	fields := maps.Clone(patch)
	if replaced && fields != nil {
		for name := range oldFields {
			fields[name] = patch[name] // nil, which means removed, if the patch lacks the field
		}
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		isItemKey := len(path) > 0 && fields[name] == path[len(path)-1].item && slices.Contains(itemKeys, name)
		isDirective := strings.HasPrefix(name, "$") // such as $setElementOrder
		if !isItemKey && !isDirective {
			w.walk(append(slices.Clip(path), segment{name: name}), oldFields[name], fields[name], replaced)
		}
	}
}

// itemKeys are the fields that identify the items of a list.
var itemKeys = []string{"mountPath", "name", "containerName", "key"}

func itemKey(item any) string {
	fields, _ := item.(map[string]any)
	for _, key := range itemKeys {
		if text, _ := fields[key].(string); text != "" {
			return text
		}
	}
	return ""
}

// walkList records the changes that a patch makes to the list at path. It matches items by their key if all have one, and otherwise by
// position or content. A list of scalars is recorded as one value.
func (w *fieldWalker) walkList(path []segment, old any, patch []any) {
	oldItems, _ := old.([]any)
	unkeyed := func(item any) bool { return itemKey(item) == "" }
	isScalar := func(item any) bool { _, isObject := item.(map[string]any); return !isObject }
	if result, ok := w.patchedList(path); ok && slices.ContainsFunc(patch, unkeyed) {
		patch = result // items without a key can only be compared as whole lists
	}
	switch all := slices.Concat(oldItems, patch); {
	case len(path) == 0:
		return
	case path[len(path)-1].name == "tolerations":
		w.recordTolerations(path, old, patch)
	case len(all) > 0 && !slices.ContainsFunc(all, unkeyed):
		w.walkItemsByKey(path, oldItems, patch)
	case len(all) == 0, slices.ContainsFunc(all, isScalar):
		w.recordChange(path, old, patch)
	case looksEditedInPlace(oldItems, patch):
		w.walkItemsByPosition(path, oldItems, patch)
	default:
		w.recordAddedAndRemoved(func(item string) []segment { return pathToItem(path, item) }, oldItems, patch)
	}
}

// pathToItem returns the path of an item, given by its key or index, in the list at path.
func pathToItem(path []segment, item string) []segment {
	return append(slices.Clone(path[:len(path)-1]), segment{path[len(path)-1].name, item})
}

// walkItemsByKey compares each item of the patch with an old item that has the same key. Old items that the patch lacks are recorded as
// removed, unless the patch is a strategic one, which keeps them.
func (w *fieldWalker) walkItemsByKey(path []segment, oldItems, patch []any) {
	replacesList := w.edit.Type != TypeStrategic && w.edit.CopyOf == ""
	// Items can share a key, as the two bounds of a requirement do. So each is matched once, and those that stay the same are left out.
	unmatched := itemsNotIn(patch, oldItems)
	for _, item := range itemsNotIn(oldItems, patch) {
		wasInNewItem := w.inNewItem
		var old any
		if i := slices.IndexFunc(unmatched, func(other any) bool { return itemKey(other) == itemKey(item) }); i >= 0 {
			old = unmatched[i]
			unmatched = slices.Delete(unmatched, i, i+1)
		}
		if old == nil && !wasInNewItem {
			// The item is certainly new only if the stored list is known to lack no names.
			w.inNewItem = w.objectRead && w.isExact(append(namesOf(path), "name"), nil)
		}
		w.walk(pathToItem(path, itemKey(item)), old, item, replacesList)
		w.inNewItem = wasInNewItem
	}
	if replacesList {
		for _, item := range unmatched {
			w.recordChange(pathToItem(path, itemKey(item)), item, nil)
		}
	}
}

// itemsNotIn returns the items that a list lacks.
func itemsNotIn(list, items []any) []any {
	return slices.DeleteFunc(slices.Clone(items), func(item any) bool { return hasItem(list, item) })
}

// looksEditedInPlace reports whether a list has kept its length, or has grown while one of its old items has changed.
func looksEditedInPlace(oldItems, newItems []any) bool {
	changed := func(item any) bool { return !hasItem(newItems, item) }
	return len(oldItems) == len(newItems) || (len(oldItems) < len(newItems) && slices.ContainsFunc(oldItems, changed))
}

// walkItemsByPosition compares each item of the patch with the old item at the same index, and records further items as appended.
func (w *fieldWalker) walkItemsByPosition(path []segment, oldItems, patch []any) {
	for i, item := range patch {
		if i < len(oldItems) {
			w.walk(pathToItem(path, strconv.Itoa(i)), oldItems[i], item, true)
		} else {
			w.recordChange(pathToItem(path, strconv.Itoa(i)), nil, item)
		}
	}
}

func hasItem(list []any, item any) bool {
	return slices.ContainsFunc(list, func(other any) bool { return reflect.DeepEqual(other, item) })
}

// recordAddedAndRemoved records the items that only one of two lists has. The items have no key, so they are compared by content.
func (w *fieldWalker) recordAddedAndRemoved(itemPath func(item string) []segment, old, patch []any) {

	for i, item := range old {
		if !hasItem(patch, item) {
			w.recordChange(itemPath(strconv.Itoa(i)), item, nil)
		}
	}
	for i, item := range patch {
		if !hasItem(old, item) {
			w.recordChange(itemPath(strconv.Itoa(i)), nil, item)
		}
	}
}

// recordChange records the change of the field at path, unless its value stays the same. It omits the old value if that is not known
// exactly.
func (w *fieldWalker) recordChange(path []segment, old, value any) {
	if len(path) == 0 {
		return
	}
	c := FieldChange{Object: w.edit.Object, Old: valueText(old), New: valueText(value)}
	c.Container, c.Field = fieldName(path)
	known := w.inNewItem || (w.objectRead && w.isExact(namesOf(path), old))
	if (known || old != nil) && sameValue(c.Old, c.New) {
		return
	}
	if !known {
		c.Old = ""
	}
	w.changes = append(w.changes, c)
}

func namesOf(path []segment) []string {
	names := make([]string, len(path))
	for i, s := range path {
		names[i] = s.name
	}
	return names
}

func sameValue(a, b string) bool {
	left, leftErr := resource.ParseQuantity(a)
	right, rightErr := resource.ParseQuantity(b)
	return a == b || (leftErr == nil && rightErr == nil && left.Equal(right))
}

// valueText writes a value as YAML's flow style would, without quotes.
func valueText(value any) string {
	var parts []string
	switch v := value.(type) {
	case nil:
		return None
	case string:
		if v == "" {
			return `""`
		}
		return v
	case []any:
		for _, item := range v {
			parts = append(parts, valueText(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, name+": "+valueText(v[name]))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return string(encode(value))
}

// fieldName shortens a path to the name that people use, such as "limits.memory", "env JAVA_OPTS" or "template label app". For a field of
// a container, it returns the container's name separately.
func fieldName(path []segment) (container, field string) {
	inTemplate := false
	for len(path) > 1 && slices.Contains([]string{"spec", "template", "jobTemplate", "jobTargetRef", "metadata"}, path[0].name) {
		inTemplate = inTemplate || path[0].name == "template"
		path = path[1:]
	}
	if list := path[0]; len(path) > 1 && list.item != "" && (list.name == "containers" || list.name == "initContainers") {
		container = list.item
		path = path[1:]
		if len(path) > 1 && path[0].name == "resources" {
			path = path[1:]
		}
	}
	switch first := path[0]; {
	case first.name == "env" && first.item != "":
		return container, "env " + first.item
	case len(path) == 2 && (first.name == "annotations" || first.name == "labels"):
		field = strings.TrimSuffix(first.name, "s") + " " + path[1].name
		if inTemplate {
			field = "template " + field
		}
		return container, field
	}
	var parts []string
	for _, s := range path {
		if s.item != "" {
			s.name += "[" + s.item + "]"
		}
		parts = append(parts, s.name)
	}
	return container, strings.Join(parts, ".")
}
