package check

import (
	"reflect"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// A field that is added to Remedy must reach the report, and come back from it.
func TestOutputKeepsEveryField(t *testing.T) {
	var r Remedy
	for field, value := range reflect.ValueOf(&r).Elem().Fields() {
		switch value.Kind() {
		case reflect.String:
			value.SetString(field.Name)
		case reflect.Bool:
			value.SetBool(true)
		case reflect.Float64:
			value.SetFloat(1)
		case reflect.Slice:
			value.Set(reflect.MakeSlice(field.Type, 1, 1))
		case reflect.Struct:
			for inner, text := range value.Fields() {
				text.SetString(inner.Name)
			}
		case reflect.Pointer:
			value.Set(reflect.New(field.Type.Elem()))
		default:
			if field.Name != "Intent" {
				t.Fatalf("no sample for %s", field.Name)
			}
		}
	}
	// These only order the fixes of one rule.
	r.Relocates = false
	r.CutsCPU = false
	r.Decision = ""
	r.GoesBack = false
	r.Guarded = false // it only keeps the delivery of one report from guarding a fix twice
	r.Steps = change.ExplainNode("n1")
	out := r.Output()
	if back := RemedyFromReport(out); !reflect.DeepEqual(back, r) || out.Command != r.Steps.String() {
		t.Errorf("%+v became %+v, with the command %q", r, back, out.Command)
	}
}
