package helmdiff

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func manifest(secret, limit, maxBytes string) string {
	return fmt.Sprintf(`---
# Source: shop/templates/secret.yaml
apiVersion: v1
kind: Secret
metadata: {name: web}
data: {key: %s}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  containers:
  - name: app
    args: [--password, x%[4]s]
    env: [{name: DSN, value: "db/%[2]s"}, {name: MAX_BYTES, value: "%[3]s"}, {name: API_TOKEN, value: t%[4]s}]
    limit: %[4]s
`, base64.StdEncoding.EncodeToString([]byte(secret)), secret, maxBytes, limit)
}

func input(before, after string) string {
	hooks := []any{map[string]any{"kind": "Job", "name": "migrate", "events": []string{"pre-upgrade"}}, map[string]any{"kind": "Pod", "name": "test", "events": []string{"test"}}}
	next, _ := json.Marshal(map[string]any{"namespace": "shop", "manifest": after, "hooks": hooks})
	return before + "\nPulled: example.com/shop:1\n" + string(next) + "\n"
}

func TestPreview(t *testing.T) {
	const (
		old   = "---\n{apiVersion: v1, kind: Service, metadata: {name: old}}\n"
		added = "---\n{apiVersion: v1, kind: Service, metadata: {name: new, namespace: shop}}\n"
	)
	got, err := Read(strings.NewReader(input(manifest("hunter22", "256Mi", "10485760")+old, manifest("swordfish", "1Gi", "1.048576e+07")+added)))
	const app = "spec.containers[app]."
	want := Preview{Hooks: []string{"Job migrate"}, Objects: []Object{
		{"Deployment web", Changed, []Field{
			{Path: app + "args[1]", Hidden: true}, {Path: app + "env[API_TOKEN].value", Hidden: true}, {Path: app + "env[DSN].value", Hidden: true},
			{Path: app + "env[MAX_BYTES].value", Old: `"10485760"`, New: `"1.048576e+07"`}, {Path: app + "limit", Old: `"256Mi"`, New: `"1Gi"`}}},
		{"Secret web", Changed, []Field{{Path: "data.key", Hidden: true}}},
		{"Service new", Created, nil}, {"Service old", Deleted, nil},
	}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v\n got %+v\nwant %+v", err, got, want)
	}
}

// A preview of half the input would read as "nothing changes".
func TestIncompleteInputIsAnError(t *testing.T) {
	whole := manifest("hunter22", "256Mi", "1")
	for name, text := range map[string]string{"nothing": "", "no upgrade": whole, "no manifest": input("", whole), "damaged": input("data: [hunter22", whole)} {
		if _, err := Read(strings.NewReader(text)); err == nil || strings.Contains(err.Error(), "hunter22") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
