package manifest

import (
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// unknownField is a field that an object has but its kind does not define.
type unknownField struct {
	Path string // spec.containers[0].resources.limit
	// Suggestion is the known field that was probably meant. If it is "", a newer API version may define the field.
	Suggestion string
}

// CheckFields rejects unknown fields that resemble a known one, and returns the other unknown fields, which a newer version may
// define. path is the object's position in its document.
func CheckFields(data []byte, path string, kind any) (others []string, err error) {
	var misspelled []string
	for _, f := range unknownFields(data, path, kind) {
		if f.Suggestion == "" {
			others = append(others, f.Path)
		} else {
			misspelled = append(misspelled, fmt.Sprintf("unknown field %s: did you mean %s?", f.Path, f.Suggestion))
		}
	}
	if len(misspelled) > 0 {
		return others, errors.New(strings.Join(misspelled, " "))
	}
	return others, nil
}

func unknownFields(data []byte, path string, kind any) []unknownField {
	var object any
	if json.Unmarshal(data, &object) != nil {
		return nil // the decoder gives a better error
	}
	return findUnknownFields(object, path, reflect.TypeOf(kind))
}

// unmarshalers are types whose fields their own code decides.
var unmarshalers = []reflect.Type{reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler]()}

// findUnknownFields returns the fields in a decoded JSON value that the Go type t does not define, each with the field that was probably
// meant.
func findUnknownFields(value any, path string, t reflect.Type) []unknownField {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if slices.ContainsFunc(unmarshalers, reflect.PointerTo(t).Implements) {
		return nil
	}
	var out []unknownField
	switch value := value.(type) {
	case []any:
		if t.Kind() == reflect.Slice {
			for i, item := range value {
				out = append(out, findUnknownFields(item, fmt.Sprintf("%s[%d]", path, i), t.Elem())...)
			}
		}
	case map[string]any:
		if t.Kind() == reflect.Struct {
			return findUnknownStructFields(value, path, t)
		}
		if t.Kind() == reflect.Map {
			for _, key := range slices.Sorted(maps.Keys(value)) {
				out = append(out, findUnknownFields(value[key], path+"["+key+"]", t.Elem())...)
			}
		}
	}
	return out
}

// findUnknownStructFields returns the fields of a JSON object, at any depth, that the struct type t does not define.
func findUnknownStructFields(object map[string]any, path string, t reflect.Type) (out []unknownField) {
	fields := jsonFieldsOf(t)
	for _, key := range slices.Sorted(maps.Keys(object)) {
		fieldPath := strings.TrimPrefix(path+"."+key, ".")
		if fieldType, known := fields[key]; known {
			out = append(out, findUnknownFields(object[key], fieldPath, fieldType)...)
		} else {
			out = append(out, unknownField{Path: fieldPath, Suggestion: suggestField(object, key, fields)})
		}
	}
	return out
}

// suggestField returns the known field that an unknown key of an object probably means, or "". It does not suggest a similar field that the
// object already has.
func suggestField(object map[string]any, key string, fields map[string]reflect.Type) string {
	similar := workload.Nearest(slices.Sorted(maps.Keys(fields)), key)
	if len(similar) == 0 {
		return nestedPathOf(fields, key)
	}
	if object[similar[0]] != nil {
		return ""
	}
	return similar[0]
}

// nestedPathOf returns the path of a key that was written one level too high, such as resources.limits for limits. It returns "" unless
// exactly one nested struct has that key.
func nestedPathOf(fields map[string]reflect.Type, key string) string {
	found := ""
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		fieldType := fields[name]
		for fieldType.Kind() == reflect.Pointer {
			fieldType = fieldType.Elem()
		}
		if fieldType.Kind() != reflect.Struct || slices.ContainsFunc(unmarshalers, reflect.PointerTo(fieldType).Implements) {
			continue
		}
		if _, has := jsonFieldsOf(fieldType)[key]; has {
			if found != "" {
				return ""
			}
			found = name + "." + key
		}
	}
	return found
}

// jsonFieldsOf returns the types of a struct's fields by their JSON names, including those of inlined structs.
func jsonFieldsOf(t reflect.Type) map[string]reflect.Type {
	out := map[string]reflect.Type{}
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "-" || !f.IsExported():
			continue
		case name == "" && (f.Anonymous || strings.Contains(options, "inline")):
			maps.Copy(out, jsonFieldsOf(f.Type))
		case name == "":
			out[f.Name] = f.Type
		default:
			out[name] = f.Type
		}
	}
	return out
}
