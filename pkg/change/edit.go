package change

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
)

// Type is how an edit is applied.
type Type string

// The first three are the patch types of kubectl patch.
const (
	TypeMerge     Type = "merge"
	TypeJSON      Type = "json"
	TypeStrategic Type = "strategic"
	TypeCreate    Type = "create"
	TypeDelete    Type = "delete"
)

// Edit is one change to one object.
type Edit struct {
	Object
	Subresource string `json:"subresource,omitempty"`
	Type        Type   `json:"type"`
	// CopyOf, for TypeCreate, names the object of the same kind and namespace that is copied. Patch is then a strategic patch of it.
	CopyOf string `json:"copyOf,omitempty"`
	// Patch is the whole object for any other TypeCreate, and empty for TypeDelete.
	Patch json.RawMessage `json:"patch,omitempty"`
	// AsMerge is the merge patch with the same effect as a TypeJSON patch, if the object was read.
	AsMerge json.RawMessage `json:"-"`
	// Opaque marks a JSON patch of a list that a snapshot keeps only in part, so that it cannot be applied to one.
	Opaque bool `json:"-"`
}

// Op is one operation of a JSON patch (RFC 6902).
type Op struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value any    `json:"value,omitempty"`
}

// Field nests a value below a path: Field(1, "spec", "replicas") is {"spec":{"replicas":1}}.
// In a merge patch a nil value removes the field.
func Field(value any, path ...string) any {
	for _, key := range slices.Backward(path) {
		value = map[string]any{key: value}
	}
	return value
}

// encode panics on a value that has no JSON form: patches are built by this program, not read from input.
func encode(value any) json.RawMessage {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		panic(fmt.Sprintf("change: %v", err))
	}
	return bytes.TrimSpace(b.Bytes())
}
