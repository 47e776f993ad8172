package describe

import (
	"errors"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// kubectl describes a custom resource without its schema. It capitalizes the words of each key, sorts the keys, and marks neither a list
// nor the start of an item. These tables restore the schema of a NodePool.
var (
	listsOfObjects = []string{"budgets", "requirements", "taints", "startupTaints", "conditions"}
	listsOfStrings = []string{"reasons", "values"}
	mapsOfStrings  = []string{"labels", "annotations", "limits", "resources"}
	integerFields  = []string{"weight", "replicas", "minValues", "observedGeneration", "nodeClassObservedGeneration"}
)

// maxNodePoolDepth is more than the levels of a NodePool.
const maxNodePoolDepth = 8

// parseNodePool builds o.nodePool from kubectl describe nodepool output.
func (o *object) parseNodePool() {
	spec := o.top.subsection("Spec")
	hasEnd := o.top.has("Status") || o.top.has("Events")
	if !spec.has("Template") || !hasEnd || o.top.has(cutKey) {
		o.err = errors.New("lines are left out, so a budget may be missing: pass the output of kubectl get nodepool -o yaml")
		return
	}
	described := o.top.subsection("Status")
	status := o.parseFields(described, 0)
	if described.has("Nodes") { // a budget has a string of that name
		status["nodes"] = o.parseInt32(described.value("Nodes"))
	}
	meta := o.parseObjectMeta()
	meta.ResourceVersion = o.top.subsection("Metadata").value("Resource Version")
	o.nodePool = map[string]any{"apiVersion": o.top.value("API Version"), "kind": "NodePool", "metadata": meta, "spec": o.parseFields(spec, 0), "status": status}
}

func (o *object) parseFields(fields section, depth int) map[string]any {
	parsed := map[string]any{}
	for _, field := range fields {
		if depth > maxNodePoolDepth {
			o.fail("the field", field.key)
			break
		}
		if value := o.parseField(field, depth+1); value != nil {
			parsed[fieldName(field.key)] = value
		}
	}
	return parsed
}

// parseField returns nil for a field without a value.
func (o *object) parseField(field block, depth int) any {
	switch name := fieldName(field.key); {
	case field.value == "<nil>":
		return nil
	case slices.Contains(listsOfStrings, name):
		return append([]string{}, section{field}.valueLines(field.key)...)
	case slices.Contains(listsOfObjects, name):
		items := []any{}
		for _, item := range splitItems(parseBlocks(field.lines)) {
			items = append(items, o.parseFields(item, depth))
		}
		return items
	case slices.Contains(mapsOfStrings, name):
		entries := map[string]string{}
		for _, entry := range parseBlocks(field.lines) {
			entries[fieldName(entry.key)] = entry.value
		}
		return entries
	case slices.Contains(integerFields, name):
		return o.parseInt32(field.value)
	case len(field.lines) > 0:
		return o.parseFields(parseBlocks(field.lines), depth)
	case field.value == "":
		return nil
	}
	return field.value
}

// splitItems divides the fields of a list into its items. The keys of an item are sorted, so a key that is out of order starts the next.
func splitItems(fields section) (items []section) {
	for i, field := range fields {
		if i == 0 || field.key <= fields[i-1].key {
			items = append(items, nil)
		}
		items[len(items)-1] = append(items[len(items)-1], field)
	}
	return items
}

// fieldName turns "Consolidate After" back into consolidateAfter, and "Ephemeral - Storage" into ephemeral-storage.
func fieldName(key string) string {
	if strings.ContainsAny(key, "./_0123456789") { // kubectl leaves such a key as it is
		return key
	}
	words := strings.Fields(key)
	for i := range words {
		if i == 0 || words[i-1] == "-" {
			words[i] = strings.ToLower(words[i])
		}
	}
	return strings.Join(words, "")
}

func (r *Result) addNodePool(o *object, events []corev1.Event) {
	r.NodePools = append(r.NodePools, o.nodePool)
	for i := range events {
		events[i].InvolvedObject = corev1.ObjectReference{Kind: "NodePool", Name: o.top.value("Name")}
	}
	r.AddEvents(events)
}
