package fileset

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// variableMark begins an unknown value: a variable of Flux, or a Terraform expression.
const variableMark = "${"

// unknownFields returns the paths of the fields whose values are unknown. A list with such a value, and a map with such a key, are
// unknown as a whole.
func (o *Object) unknownFields() [][]string {
	var object map[string]any
	if !bytes.Contains(o.JSON, []byte(variableMark)) || json.Unmarshal(o.JSON, &object) != nil {
		return nil
	}
	return unknownBelow(object, nil)
}

// unknownBelow returns the paths of the unknown fields in object, which is at path.
func unknownBelow(object map[string]any, path []string) (unknown [][]string) {
	keys := slices.Sorted(maps.Keys(object))
	if slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(key, variableMark) }) {
		return [][]string{path}
	}
	for _, key := range keys {
		fieldPath := append(slices.Clip(path), key)
		if below, isObject := object[key].(map[string]any); isObject {
			unknown = append(unknown, unknownBelow(below, fieldPath)...)
		} else if bytes.Contains(toJSON(object[key]), []byte(variableMark)) {
			unknown = append(unknown, fieldPath)
		}
	}
	return unknown
}

// IsUnknown reports whether a variable or an expression sets the field at path, one of its children or one of its parents.
func (o *Object) IsUnknown(path ...string) bool {
	return slices.ContainsFunc(o.unknownFields(), func(unknown []string) bool {
		n := min(len(unknown), len(path))
		return slices.Equal(unknown[:n], path[:n])
	})
}

// DependsOnExpression is [Object.IsUnknown] for Terraform only. In other files, ${...} is often a variable of a shell script.
func (o *Object) DependsOnExpression(path ...string) bool {
	return o.terraformLabel != "" && o.IsUnknown(path...)
}

// UnknownAdvice returns a message that lists the unknown fields, and says how to render them.
func (o *Object) UnknownAdvice() string {
	const maxNamed = 3
	unknown := o.unknownFields()
	var names []string
	for _, path := range unknown[:min(len(unknown), maxNamed)] {
		names = append(names, strings.Join(path, "."))
	}
	if more := len(unknown) - maxNamed; more > 0 {
		names = append(names, fmt.Sprintf("%d more fields", more))
	}
	if o.terraformLabel == "" {
		return "variables set " + strings.Join(names, ", ") + ": " + renderAdvice("flux envsubst")
	}
	return "Terraform expressions set " + strings.Join(names, ", ") + ": " + renderAdvice(terraformCommand)
}

// FillUnknown replaces each unknown field of the object with its value in stored, the JSON of another version of the object. It removes
// the field if stored lacks it. The name is never taken from stored: it is kept, or derived from the Terraform resource's name if an
// expression sets it.
func (o *Object) FillUnknown(stored []byte) error {
	unknown := o.unknownFields()
	if len(unknown) == 0 {
		return nil
	}
	var object, from map[string]any
	if err := errors.Join(json.Unmarshal(o.JSON, &object), json.Unmarshal(stored, &from)); err != nil {
		return err
	}
	if o.DependsOnExpression("metadata", "name") {
		o.Name = strings.ReplaceAll(strings.ToLower(o.terraformLabel), "_", "-")
	}
	for _, path := range unknown {
		if len(path) == 0 {
			return errors.New("a variable sets one of its top-level keys")
		}
		value, found, _ := unstructured.NestedFieldNoCopy(from, path...)
		if !found {
			unstructured.RemoveNestedField(object, path...)
		} else if err := unstructured.SetNestedField(object, value, path...); err != nil {
			return err
		}
	}
	err := unstructured.SetNestedField(object, o.Name, "metadata", "name")
	o.JSON = toJSON(object)
	return err
}
