package change

import "encoding/json"

// Touches reports whether the patch has a field of this name, at any depth.
func (e Edit) Touches(field string) bool {
	return e.anyField(func(name string, _ any) bool { return name == field })
}

// RemovesField reports whether the patch sets a field to null, which removes it in a merge or strategic patch.
func (e Edit) RemovesField() bool {
	return e.anyField(func(_ string, value any) bool { return value == nil })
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
