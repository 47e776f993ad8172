package change

import (
	"cmp"
	"strings"
)

// recordTolerations records the tolerations as one value. A patch replaces the whole list, and several items may have the same key.
func (w *fieldWalker) recordTolerations(path []segment, old any, patch []any) {
	oldItems, _ := old.([]any)
	c := FieldChange{Object: w.edit.Object, New: tolerationsText(patch)}
	c.Container, c.Field = fieldName(path)
	if w.objectRead && w.isExact(namesOf(path), old) {
		c.Old = tolerationsText(oldItems)
	}
	if c.Old != c.New {
		w.changes = append(w.changes, c)
	}
}

// tolerationsText writes tolerations as kubectl writes taints: KEY=VALUE:EFFECT.
func tolerationsText(items []any) string {
	var texts []string
	for _, item := range items {
		fields, _ := item.(map[string]any)
		key, _ := fields["key"].(string)
		text := cmp.Or(key, "*")
		if value, _ := fields["value"].(string); value != "" {
			text += "=" + value
		}
		if effect, _ := fields["effect"].(string); effect != "" {
			text += ":" + effect
		}
		texts = append(texts, text)
	}
	return cmp.Or(strings.Join(texts, ", "), None)
}
