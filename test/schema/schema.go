// Package schema generates docs/report.schema.json from the report types, and validates the plugin's output against it.
package schema

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"testing"

	generator "github.com/invopop/jsonschema"
	validator "github.com/santhosh-tekuri/jsonschema/v6"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// generate returns the schema. The published one allows unknown fields, because later releases add some.
func generate(t *testing.T, allowUnknown bool) []byte {
	t.Helper()
	r := generator.Reflector{Anonymous: true, AllowAdditionalProperties: allowUnknown, Mapper: func(of reflect.Type) *generator.Schema {
		switch of {
		case reflect.TypeFor[metav1.Time]():
			return &generator.Schema{Type: "string", Format: "date-time"}
		case reflect.TypeFor[report.Limit]():
			return &generator.Schema{OneOf: []*generator.Schema{{Type: "integer"}, {Const: "unlimited"}}}
		}
		return nil
	}}
	root := generator.Schema{Version: generator.Version, Title: "Output of kubectl noderes -o json", Definitions: generator.Definitions{}}
	for _, document := range []any{report.Report{}, report.List{}, report.Top{}} {
		s := r.Reflect(document)
		root.AnyOf = append(root.AnyOf, &generator.Schema{Ref: s.Ref})
		maps.Copy(root.Definitions, s.Definitions)
	}
	// encoding/json writes a nil slice as null, unless it may omit the field.
	for _, definition := range root.Definitions {
		for _, name := range definition.Required {
			if field, _ := definition.Properties.Get(name); field.Type == "array" {
				definition.Properties.Set(name, &generator.Schema{AnyOf: []*generator.Schema{field, {Type: "null"}}})
			}
		}
	}
	// Without this, a broken Report would pass as a Top, which requires little.
	kind, _ := root.Definitions["Top"].Properties.Get("kind")
	kind.Const = report.TopReport
	data, err := json.MarshalIndent(root, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	return append(data, '\n')
}

// Strict returns the schema without unknown fields, so that it also proves that every field is described.
func Strict(t *testing.T) *validator.Schema {
	t.Helper()
	document, err := validator.UnmarshalJSON(bytes.NewReader(generate(t, false)))
	if err != nil {
		t.Fatal(err)
	}
	c := validator.NewCompiler()
	c.AssertFormat()
	if err := c.AddResource("report.json", document); err != nil {
		t.Fatal(err)
	}
	s, err := c.Compile("report.json")
	if err != nil {
		t.Fatal(err)
	}
	return s
}
