// Package schema generates docs/report.schema.json from the report types, and validates the plugin's output against it.
package schema

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	generator "github.com/invopop/jsonschema"
	validator "github.com/santhosh-tekuri/jsonschema/v6"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/pkg/cli"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/cases"
)

var update = flag.Bool("update", false, "rewrite the schema")

const published = "../../docs/report.schema.json"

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
		for name, definition := range s.Definitions {
			root.Definitions[name] = definition
		}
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

func TestPublished(t *testing.T) {
	want := generate(t, true)
	if *update {
		if err := os.WriteFile(published, want, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(published); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s is out of date, run make update-golden: %v", published, err)
	}
}

// strict is the schema without unknown fields, so that it also proves that every field is described.
func strict(t *testing.T) *validator.Schema {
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

func output(t *testing.T, args ...string) any {
	t.Helper()
	streams, _, out, errOut := genericiooptions.NewTestIOStreams()
	cli.Main(t.Context(), append(slices.Clone(args), "-o", "json"), streams)
	document, err := validator.UnmarshalJSON(out)
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, errOut)
	}
	return document
}

func TestEveryCommand(t *testing.T) {
	s := strict(t)
	for _, command := range []string{
		"explain pod oom --from demo", "explain pods -n shop --from demo", "explain node --from demo", "placement --from demo/numa4",
		"whatif pod/reject-topology -n shop --from demo", "scan --from demo", "verify pod/oom --from demo", "top pods --from demo", "top nodes --from demo",
		"top cgroups --from demo/shop", "top cgroups pod/burst --from demo", "whatif pod/burst --from demo",
		"explain nodepool --from demo/karpenter", "budgets --for 7d --from demo/karpenter", "plan --from demo/karpenter",
	} {
		if err := s.Validate(output(t, strings.Fields(command)...)); err != nil {
			t.Errorf("%s: %v", command, err)
		}
	}
	broken, _ := output(t, "explain", "pod", "oom", "--from", "demo").(map[string]any)
	broken["findings"] = []any{map[string]any{"code": 1}}
	if s.Validate(broken) == nil {
		t.Error("a finding with a number as its code is valid")
	}
}

func TestRecordedCasesValidate(t *testing.T) {
	s := strict(t)
	for _, c := range cases.All() {
		t.Run(c.Name, func(t *testing.T) {
			t.Chdir(c.TempDir(t))
			for _, run := range c.Runs {
				if run.MayFail() {
					continue
				}
				if err := s.Validate(output(t, run.Args...)); err != nil {
					t.Errorf("%v: %v", run.Args, err)
				}
			}
		})
	}
}
