// Package writers reads managedFields: which programs wrote an object's spec, and which fields kubectl has edited since.
package writers

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/input/mask"
)

// fieldSet is a node of fieldsV1. Its key "." means that the manager created the node.
type fieldSet = map[string]any

const apply = string(metav1.ManagedFieldsOperationApply)

// entry is one item of managedFields.
type entry struct {
	manager string
	applies bool
	scales  bool
	spec    fieldSet
}

func (e entry) isKubectl() bool {
	return e.manager == "kubectl" || strings.HasPrefix(e.manager, "kubectl-")
}

// created reports whether kubectl created the object. No edit can take over a selector or the spec itself. Other kinds show it only
// by a command that takes a whole manifest, and by the lack of another tool.
func (e entry) created(onlyKubectl bool) bool {
	fromManifest := e.applies || e.manager == "kubectl-create" || e.manager == "kubectl-client-side-apply"
	return e.spec["f:selector"] != nil || e.spec["."] != nil || (fromManifest && onlyKubectl)
}

// Reduce keeps of decoded managedFields the managers of the spec, which images they own, which amounts they apply, and the names of the fields that kubectl has
// edited. Reducing the result again changes nothing.
func Reduce(managedFields []any) (kept []any) {
	var entries []entry
	for _, item := range managedFields {
		fields, _ := item.(fieldSet)
		set, _ := fields["fieldsV1"].(fieldSet)
		spec, wroteSpec := set["f:spec"].(fieldSet)
		manager, named := fields["manager"].(string)
		e := entry{manager: manager, applies: fields["operation"] == apply, scales: fields["subresource"] == "scale", spec: spec}
		if named && wroteSpec && (fields["subresource"] == nil || (e.scales && e.isKubectl())) {
			entries = append(entries, e)
		}
	}
	var applied []fieldSet
	for _, e := range entries {
		if e.applies && !e.isKubectl() {
			applied = append(applied, e.spec)
		}
	}
	onlyKubectl := !slices.ContainsFunc(entries, func(e entry) bool { return !e.isKubectl() })
	for _, e := range entries {
		spec := fieldSet{}
		created := e.created(onlyKubectl)
		// What kubectl created is no edit, but it conflicts with a tool that has adopted the object by server-side apply.
		if e.isKubectl() && (!created || len(applied) > 0) {
			spec = pruner{onlyRendered: created}.prune(nil, e.spec, applied)
		} else if !e.isKubectl() {
			spec = images(nil, e.spec, e.applies)
		}
		item := fieldSet{"manager": mask.Text(e.manager), "fieldsV1": fieldSet{"f:spec": spec}}
		if e.applies {
			item["operation"] = apply
		}
		kept = append(kept, item)
	}
	return kept
}

// Reduced is [Reduce] for typed entries.
func Reduced(entries []metav1.ManagedFieldsEntry) (kept []metav1.ManagedFieldsEntry) {
	var decoded []any
	if len(entries) > 0 && convert(entries, &decoded) && convert(Reduce(decoded), &kept) {
		return kept
	}
	return nil
}

func convert(from, to any) bool {
	data, err := json.Marshal(from)
	return err == nil && json.Unmarshal(data, to) == nil
}

// images cuts a field set down to the images of containers, and with amounts to their requests and limits too.
func images(path []string, set fieldSet, amounts bool) fieldSet {
	kept := fieldSet{}
	for key, value := range set {
		below, isSet := value.(fieldSet)
		at := append(slices.Clip(path), key)
		switch e, complete := editAt(at); {
		case !isSet:
			continue
		case complete && e.Container != "" && e.Field == "image", complete && amounts && e.IsAmount():
			kept[key] = fieldSet{}
		case !complete:
			below = images(at, below, amounts)
			if len(below) > 0 && mask.Text(key) == key {
				kept[key] = below
			}
		}
	}
	return kept
}

// pruner cuts a field set down to the fields that an [Edit] names.
type pruner struct {
	// onlyRendered keeps only images and resources. The creator of an object also owns the defaults, which no chart sets.
	onlyRendered bool
}

// prune takes the sets that other managers have applied at the same path.
func (p pruner) prune(path []string, set fieldSet, applied []fieldSet) fieldSet {
	kept := fieldSet{}
	for key, value := range set {
		below, isSet := value.(fieldSet)
		if !isSet || key == "." || mask.Text(key) != key {
			continue
		}
		at := append(slices.Clip(path), key)
		theirs := descend(applied, key)
		switch e, complete := editAt(at); {
		case !complete:
			addedContainer := e.Container != "" && e.Field == "" && below["."] != nil && !p.onlyRendered
			below = p.prune(at, below, theirs)
			if len(below) > 0 && !addedContainer {
				kept[key] = below
			}
		case e.IsAmount(): // a fix changes these, so they conflict even if they were added or are shared
			kept[key] = fieldSet{}
		case changed(below, theirs) && (!p.onlyRendered || e.Field == "image"):
			kept[key] = fieldSet{}
		}
	}
	return kept
}

func descend(sets []fieldSet, key string) (below []fieldSet) {
	for _, set := range sets {
		if child, ok := set[key].(fieldSet); ok {
			below = append(below, child)
		}
	}
	return below
}

// changed reports whether a field may differ from its source. An upgrade keeps what was added, and a shared field has the same value.
func changed(set fieldSet, applied []fieldSet) bool {
	if len(set) == 0 {
		return len(applied) == 0
	}
	if set["."] != nil {
		return false
	}
	for key, value := range set {
		if below, _ := value.(fieldSet); key != "f:kubectl.kubernetes.io/restartedAt" && changed(below, descend(applied, key)) {
			return true
		}
	}
	return false
}

// Edit is a field that kubectl has set.
type Edit struct {
	// Container is empty for a field of the object or of its pods.
	Container string
	// Field is such as "replicas", "image", "limits.memory" or "env NAME".
	Field string
}

// IsAmount reports whether the field is a container's request or limit.
func (e Edit) IsAmount() bool {
	return e.Container != "" && (strings.HasPrefix(e.Field, "limits.") || strings.HasPrefix(e.Field, "requests."))
}

// editAt names the field at a path below the spec. complete is false if the path is too short for that.
func editAt(path []string) (e Edit, complete bool) {
	for len(path) > 0 && slices.Contains([]string{"f:jobTemplate", "f:template", "f:spec", "f:metadata"}, path[0]) {
		path = path[1:]
	}
	var names []string
	for _, key := range path {
		names = append(names, nameOf(key))
	}
	switch {
	case len(names) == 0:
		return e, false
	case names[0] != "containers" && names[0] != "initContainers":
		return Edit{Field: names[0]}, true
	case len(names) == 1:
		return e, false
	}
	e.Container = names[1]
	names = names[2:]
	switch {
	case len(names) == 0:
		return e, false
	case names[0] == "resources":
		e.Field = strings.Join(names[1:], ".")
		if len(names) == 1 {
			e.Field = names[0]
		}
		return e, len(names) == 3
	case names[0] == "env":
		e.Field = strings.Join(names, " ")
		return e, len(names) == 2
	}
	e.Field = names[0]
	return e, true
}

// nameOf is the name of a field, or of an item in a list.
func nameOf(key string) string {
	var item struct{ Name string }
	if text, isItem := strings.CutPrefix(key, "k:"); isItem && json.Unmarshal([]byte(text), &item) == nil {
		return item.Name
	}
	return strings.TrimPrefix(key, "f:")
}

// KubectlEdits lists the fields that kubectl has set, and that the tool which applies the object may set too.
func KubectlEdits(entries []metav1.ManagedFieldsEntry) []Edit {
	return fieldsOf(slices.DeleteFunc(Reduced(entries), func(e metav1.ManagedFieldsEntry) bool { return !entry{manager: e.Manager}.isKubectl() }))
}

// ImageOwners lists the managers that are known to own a container's image.
func ImageOwners(entries []metav1.ManagedFieldsEntry, container string) (managers []string) {
	for _, e := range Reduced(entries) {
		if slices.Contains(fieldsOf([]metav1.ManagedFieldsEntry{e}), Edit{container, "image"}) {
			managers = append(managers, e.Manager)
		}
	}
	return managers
}

// Appliers lists the managers whose next server-side apply meets an edit of a container. For a manager whose requests and limits are
// not known, or for an edit of other fields, that is any which applies the container.
func Appliers(entries []metav1.ManagedFieldsEntry, container string, amounts []string) (managers []string) {
	for _, m := range Reduced(entries) {
		owned := slices.DeleteFunc(fieldsOf([]metav1.ManagedFieldsEntry{m}), func(e Edit) bool { return e.Container != container })
		meets := len(owned) > 0 || entry{manager: m.Manager}.isKubectl()
		if len(amounts) > 0 && slices.ContainsFunc(owned, Edit.IsAmount) {
			meets = slices.ContainsFunc(owned, func(e Edit) bool { return slices.Contains(amounts, e.Field) })
		}
		if meets && m.Operation == metav1.ManagedFieldsOperationApply {
			managers = append(managers, m.Manager)
		}
	}
	return managers
}

func fieldsOf(reduced []metav1.ManagedFieldsEntry) (edits []Edit) {
	var visit func(path []string, set fieldSet)
	visit = func(path []string, set fieldSet) {
		if e, complete := editAt(path); complete && !slices.Contains(edits, e) {
			edits = append(edits, e)
		}
		for _, key := range slices.Sorted(maps.Keys(set)) {
			below, _ := set[key].(fieldSet)
			visit(append(slices.Clip(path), key), below)
		}
	}
	for _, e := range reduced {
		var set fieldSet
		if convert(e.FieldsV1, &set) {
			visit(nil, set)
		}
	}
	return edits
}
