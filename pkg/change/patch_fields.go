package change

import (
	"encoding/json"
	"slices"
	"strings"
)

// Touches reports whether the patch has a field of this name, at any depth.
func (e Edit) Touches(field string) bool {
	return e.anyField(func(name string, _ any) bool { return name == field })
}

// RemovesField reports whether the patch sets a field to null, which removes it in a merge or strategic patch.
func (e Edit) RemovesField() bool {
	return e.anyField(func(_ string, value any) bool { return value == nil })
}

// Reaches is [Edit.Touches] that also finds the field in the paths of a JSON patch.
func (e Edit) Reaches(field string) bool {
	return e.anyField(func(name string, value any) bool {
		path, _ := value.(string)
		return name == field || (e.Type == TypeJSON && name == "path" && slices.Contains(strings.Split(path, "/"), field))
	})
}

func (e Edit) anyField(matches func(name string, value any) bool) bool {
	var patch any
	return json.Unmarshal(e.Patch, &patch) == nil && anyFieldIn(patch, matches)
}

func anyFieldIn(value any, matches func(name string, value any) bool) bool {
	switch v := value.(type) {
	case map[string]any:
		for name, below := range v {
			if matches(name, below) || anyFieldIn(below, matches) {
				return true
			}
		}
	case []any:
		for _, item := range v {
			if anyFieldIn(item, matches) {
				return true
			}
		}
	}
	return false
}
