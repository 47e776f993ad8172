package change

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"slices"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
)

var errNotRead = errors.New("an old value was not read")

// goTypeOf returns a zero value of the object's Go type, whose field tags hold the merge keys for strategic patches. It returns nil for
// other kinds.
func goTypeOf(o Object) any {
	switch o.Kind {
	case "Pod":
		return corev1.Pod{}
	case "Deployment":
		return appsv1.Deployment{}
	case "StatefulSet":
		return appsv1.StatefulSet{}
	case "DaemonSet":
		return appsv1.DaemonSet{}
	case "ReplicaSet":
		return appsv1.ReplicaSet{}
	case "ReplicationController":
		return corev1.ReplicationController{}
	case "Job":
		return batchv1.Job{}
	case "CronJob":
		return batchv1.CronJob{}
	}
	return nil
}

// inverse returns the edit that restores the fields which e sets to their values in before, and whether e changes any of them. It follows
// the patch instead of comparing two objects, because a stored object lacks fields that the real one has.
func (e Edit) inverse(before, after []byte, exact func(path []string, old any) bool) (_ Edit, changes bool, err error) {
	patch := []byte(e.Patch)
	out := Edit{Object: e.Object, Subresource: e.Subresource, Type: e.Type}
	var keys strategicpatch.LookupPatchMeta
	switch e.Type {
	case TypeJSON:
		out.Type = TypeMerge
		patch, err = jsonpatch.CreateMergePatch(before, after)
	case TypeStrategic:
		keys, err = strategicpatch.NewPatchMetaFromStruct(goTypeOf(e.Object))
	}
	if err != nil {
		return out, false, err
	}
	fields := decodeObject(patch)
	old := decodeObject(before)
	if fields == nil || old == nil {
		return out, false, errNotRead
	}
	inverse, err := inverter(exact).invertObject(nil, fields, old, keys)
	out.Patch = encode(inverse)
	return out, !reflect.DeepEqual(inverse, fields), err
}

// decodeObject decodes a JSON object and keeps its numbers as written. It returns nil if data is not an object.
func decodeObject(data []byte) (object map[string]any) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if d.Decode(&object) != nil {
		return nil
	}
	return object
}

// An inverter reports whether an old value is exact, see [Store].
type inverter func(path []string, old any) bool

// openMaps can hold keys of other writers, so only the keys that a patch added are removed from them.
var openMaps = []string{"metadata", "annotations", "labels", "requests", "limits"}

// invertObject returns the patch that reverts one object level of a patch to the values in old. keys is nil for a merge patch.
func (exact inverter) invertObject(path []string, patch, old map[string]any, keys strategicpatch.LookupPatchMeta) (map[string]any, error) {
	out := map[string]any{}
	for name, value := range patch {
		at := append(slices.Clip(path), name)
		fields, isObject := value.(map[string]any)
		oldFields, wasObject := old[name].(map[string]any)
		items, isList := value.([]any)
		below, mergeKey := lookUpMergeKeys(keys, name, isList)
		createsOpenMap := old[name] == nil && slices.Contains(openMaps, name)
		var err error
		switch {
		case isObject && (wasObject || createsOpenMap): // revert key by key, which keeps the keys of other writers
			out[name], err = exact.invertObject(at, fields, oldFields, below)
		case mergeKey != "":
			oldItems, _ := old[name].([]any)
			var order []any
			out[name], order, err = exact.invertList(at, items, oldItems, mergeKey, below)
			if order != nil {
				out["$setElementOrder/"+name] = order
			}
		case exact(at, old[name]): // the old value is known exactly
			out[name] = old[name]
		default:
			err = errNotRead
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// invertList returns the patch items that revert a list which a strategic patch merges by a key: changed items are restored, and added
// items are deleted. If the patch reorders items, order is the old order, which matters for variables that refer to each other.
func (exact inverter) invertList(path []string, patch, old []any, mergeKey string, keys strategicpatch.LookupPatchMeta) (out, order []any, err error) {
	keyOf := func(item any) any {
		fields, _ := item.(map[string]any)
		return fields[mergeKey]
	}
	oldIndex := func(item any) int {
		return slices.IndexFunc(old, func(was any) bool { return reflect.DeepEqual(keyOf(was), keyOf(item)) })
	}
	var restored, deletions []any
	for _, item := range patch {
		fields, _ := item.(map[string]any)
		at := oldIndex(item)
		// An item with a directive is not inverted. An item that the stored list lacks is new only if that list is known to be complete.
		if fields["$patch"] != nil || (at < 0 && !exact(path, nil)) {
			return nil, nil, errNotRead
		}
		if at < 0 {
			deletions = append(deletions, map[string]any{mergeKey: keyOf(item), "$patch": "delete"})
			continue
		}
		oldFields, _ := old[at].(map[string]any)
		fields, err = exact.invertObject(path, fields, oldFields, keys)
		if err != nil {
			return nil, nil, err
		}
		restored = append(restored, fields)
	}
	if byOldIndex := func(a, b any) int { return oldIndex(a) - oldIndex(b) }; !slices.IsSortedFunc(restored, byOldIndex) {
		slices.SortFunc(restored, byOldIndex)
		for _, item := range old {
			order = append(order, map[string]any{mergeKey: keyOf(item)})
		}
	}
	return append(restored, deletions...), order, nil
}

// lookUpMergeKeys returns the patch metadata below a field and, if the field is a merged list, its merge key.
func lookUpMergeKeys(keys strategicpatch.LookupPatchMeta, name string, isList bool) (below strategicpatch.LookupPatchMeta, mergeKey string) {
	if keys == nil {
		return nil, ""
	}
	find := keys.LookupPatchMetadataForStruct
	if isList {
		find = keys.LookupPatchMetadataForSlice
	}
	below, meta, err := find(name)
	switch {
	case err != nil:
		return nil, ""
	case isList:
		return below, meta.GetPatchMergeKey()
	}
	return below, ""
}
