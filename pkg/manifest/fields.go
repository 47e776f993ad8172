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

// field is one that an object has and its kind does not.
type field struct {
	Path string // spec.containers[0].resources.limit
	// Near is the known field that is probably meant, "" where none is: a newer version may know it then.
	Near string
}

// CheckFields rejects unknown fields that resemble a known one, and returns the other unknown fields, which a newer version may
// define. path is the object's position in its document.
func CheckFields(data []byte, path string, kind any) (others []string, err error) {
	var misspelled []string
	for _, f := range unknownFields(data, path, kind) {
		if f.Near == "" {
			others = append(others, f.Path)
		} else {
			misspelled = append(misspelled, fmt.Sprintf("unknown field %s: did you mean %s?", f.Path, f.Near))
		}
	}
	if len(misspelled) > 0 {
		return others, errors.New(strings.Join(misspelled, " "))
	}
	return others, nil
}

func unknownFields(data []byte, path string, kind any) []field {
	var object any
	if json.Unmarshal(data, &object) != nil {
		return nil // the decoder gives a better error
	}
	return unknown(object, path, reflect.TypeOf(kind))
}

// unmarshalers are types whose fields their own code decides.
var unmarshalers = []reflect.Type{reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[encoding.TextUnmarshaler]()}

func unknown(value any, path string, t reflect.Type) []field {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if slices.ContainsFunc(unmarshalers, reflect.PointerTo(t).Implements) {
		return nil
	}
	var out []field
	switch value := value.(type) {
	case []any:
		if t.Kind() == reflect.Slice {
			for i, item := range value {
				out = append(out, unknown(item, fmt.Sprintf("%s[%d]", path, i), t.Elem())...)
			}
		}
	case map[string]any:
		keys := slices.Sorted(maps.Keys(value))
		if t.Kind() == reflect.Map {
			for _, key := range keys {
				out = append(out, unknown(value[key], path+"["+key+"]", t.Elem())...)
			}
		}
		if t.Kind() != reflect.Struct {
			break
		}
		fields := fieldsOf(t)
		for _, key := range keys {
			at := strings.TrimPrefix(path+"."+key, ".")
			if of, known := fields[key]; known {
				out = append(out, unknown(value[key], at, of)...)
				continue
			}
			f := field{Path: at}
			// A similar field is not suggested if the object already has it.
			if near := workload.Nearest(slices.Sorted(maps.Keys(fields)), key); len(near) > 0 && value[near[0]] == nil {
				f.Near = near[0]
			} else if len(near) == 0 {
				f.Near = inside(fields, key)
			}
			out = append(out, f)
		}
	}
	return out
}

// inside is where a field belongs that stands a level too high, such as resources.limits; "" where that is not one place.
func inside(fields map[string]reflect.Type, key string) string {
	found := ""
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		of := fields[name]
		for of.Kind() == reflect.Pointer {
			of = of.Elem()
		}
		if of.Kind() != reflect.Struct || slices.ContainsFunc(unmarshalers, reflect.PointerTo(of).Implements) {
			continue
		}
		if _, has := fieldsOf(of)[key]; has {
			if found != "" {
				return ""
			}
			found = name + "." + key
		}
	}
	return found
}

// fieldsOf are the fields of a struct by their names in JSON.
func fieldsOf(t reflect.Type) map[string]reflect.Type {
	out := map[string]reflect.Type{}
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "-" || !f.IsExported():
			continue
		case name == "" && (f.Anonymous || strings.Contains(options, "inline")):
			maps.Copy(out, fieldsOf(f.Type))
		case name == "":
			out[f.Name] = f.Type
		default:
			out[name] = f.Type
		}
	}
	return out
}
