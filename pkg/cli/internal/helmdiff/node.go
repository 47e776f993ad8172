package helmdiff

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// node is a part of an object, with what the allowlist of bundles keeps of that part. The zero node is absent.
type node struct{ value, redacted any }

func (n node) field(key string) node {
	fields, _ := n.value.(tree)
	keptFields, _ := n.redacted.(tree)
	return node{value: fields[key], redacted: keptFields[key]}
}

func (n node) keys() []string {
	fields, _ := n.value.(tree)
	return slices.Collect(maps.Keys(fields))
}

// items are those of a list. The key of an item is its name, or its index if it has no name of its own.
type items struct {
	keys  []string
	byKey map[string]node
}

// items returns the items of a list, each paired with its redacted form. They are keyed by name, or by index if the name is missing or
// repeated.
func (n node) items() items {
	list, _ := n.value.([]any)
	if len(list) == 0 {
		return items{}
	}
	kept, _ := n.redacted.([]any)
	all := items{byKey: map[string]node{}}
	for i, item := range pairWithRedacted(list, kept) {
		name, _ := item.field("name").value.(string)
		key := "name " + name
		if _, isTaken := all.byKey[key]; isTaken || name == "" {
			key = "index " + strconv.Itoa(i)
		}
		all.keys = append(all.keys, key)
		all.byKey[key] = item
	}
	return all
}

// pairWithRedacted pairs each item of a list with its counterpart in kept, the redacted list. Strings are matched by value, because
// redaction drops and moves arguments. Other items are matched by index, and only if both lists have the same length.
func pairWithRedacted(list, kept []any) []node {
	keptWords := map[string]any{}
	for _, item := range kept {
		if word, isWord := item.(string); isWord {
			keptWords[word] = word
		}
	}
	pairs := make([]node, len(list))
	for i, value := range list {
		pairs[i].value = value
		if word, isWord := value.(string); isWord {
			pairs[i].redacted = keptWords[word]
		} else if len(kept) == len(list) {
			pairs[i].redacted = kept[i]
		}
	}
	return pairs
}

func (n node) isCollection() bool {
	switch n.value.(type) {
	case tree, []any:
		return true
	}
	return false
}

func (n node) hasChildren() bool {
	fields, _ := n.value.(tree)
	list, _ := n.value.([]any)
	return len(fields)+len(list) > 0
}

// leafText is the JSON of a scalar or of an empty collection, and None for anything else.
func (n node) leafText() string {
	if n.value == nil || n.hasChildren() {
		return None
	}
	return jsonText(n.value)
}

func jsonText(value any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // it was decoded from JSON
	return strings.TrimSuffix(text.String(), "\n")
}
