package main

import (
	"slices"
	"testing"
)

func TestLostFieldsAndChangedShapesAreToldApart(t *testing.T) {
	for _, c := range []struct {
		format, was, now string
		want             []difference
	}{
		{"json", `{"answer":{"figures":[{"name":"a"}]}}`, `{"answer":{}}`, []difference{{lostField, "json .answer.figures"}}},
		{"json", `{"more":1}`, `{"more":"1"}`, []difference{{changedShape, "json .more: float64 -> string"}}},
		{"json", `{"items":[{"a":1},{"a":2}]}`, `{"items":[{"a":3,"b":4}]}`, nil},
		{"patch", "---\nkind: Deployment\n", "---\npatch: x\ntarget: {kind: Deployment}\n", []difference{{lostField, "patch .kind"}}},
		{"patch", "---\n# Old.\nkind: Pod\n", "---\n# New.\nkind: Pod\n", nil},
		{"csv", "code\n", "name,code\n", []difference{{changedShape, "csv .code: column 1 -> column 2"}}},
		{"prometheus", "# TYPE pods gauge\n", "", []difference{{lostField, "prometheus .pods"}}},
		{"text", "a: b", "c", nil},
	} {
		if got := (pair{c.format, output{Stdout: c.was}, output{Stdout: c.now}}).shapeDifferences(); !slices.Equal(got, c.want) {
			t.Errorf("%q to %q: got %v, want %v", c.was, c.now, got, c.want)
		}
	}
}
