package collect

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func draServer(t testing.TB) *server {
	s := newServer(t)
	s.objects["pods"][0]["spec"].(map[string]any)["resourceClaims"] = []any{map[string]any{"name": "gpu", "resourceClaimName": "mine"}}
	config := []any{map[string]any{"opaque": map[string]any{"parameters": "hush"}}}
	for _, name := range []string{"mine", "unrelated"} {
		s.add(resourceClaims, "shop", name, map[string]any{"spec": map[string]any{"devices": map[string]any{"config": config}}})
	}
	for _, node := range []string{"n1", "n2"} {
		s.add(resourceSlices, "", "of-"+node, map[string]any{"spec": map[string]any{"nodeName": node, "devices": []any{map[string]any{"name": "gpu-0", "attributes": map[string]any{
			"resource.kubernetes.io/numaNode": map[string]any{"int": 1}, "serial": map[string]any{"string": "hush"}, "numa": map[string]any{"string": "hush"},
		}}}}})
	}
	s.add(deviceClasses, "", "gpu.example.com", map[string]any{"spec": map[string]any{"config": config}})
	return s
}

func TestDRAObjectsOfTheNode(t *testing.T) {
	got := draServer(t).collect(t, web)
	for resource, want := range map[string]string{resourceClaims: `"mine"`, resourceSlices: `"resource.kubernetes.io/numaNode":{"int":1}`, deviceClasses: "gpu.example.com"} {
		data, err := got.CustomList(resource)
		if text := string(data); err != nil || !strings.Contains(text, want) || strings.Contains(text, "hush") || strings.Contains(text, "unrelated") || strings.Contains(text, "of-n2") {
			t.Errorf("%s: %v: %s", resource, err, data)
		}
	}
	plain := newServer(t)
	plain.collect(t, web)
	if plain.used["list resourceslices"] || plain.used["list deviceclasses"] {
		t.Errorf("without claims: %v", plain.used)
	}
}

func TestDRAGaps(t *testing.T) {
	for code, want := range map[int]string{http.StatusNotFound: "does not serve resource.k8s.io/v1", http.StatusForbidden: "needs "} {
		s := draServer(t)
		s.answer = func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.HasPrefix(r.URL.Path, draAPI) {
				return false
			}
			refuse(w, code)
			return true
		}
		got := s.collect(t, web)
		for _, resource := range []string{resourceClaims, resourceSlices} {
			var gap *snapshot.GapError
			if _, err := got.CustomList(resource); !errors.As(err, &gap) || !strings.Contains(gap.Detail, want) {
				t.Errorf("%d, %s: %v", code, resource, err)
			}
		}
	}
}
