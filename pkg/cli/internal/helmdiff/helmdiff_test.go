package helmdiff

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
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
  template:
    spec:
      containers:
      - name: app
        image: web:%[2]s
        args: [--password, x%[4]s]
        env: [{name: GOMEMLIMIT, value: "%[3]s"}, {name: API_TOKEN, value: t%[4]s}]
        resources: {limits: {memory: %[4]s}}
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
	got, err := Read(strings.NewReader(input(manifest("hunter22", "256Mi", "200MiB")+old, manifest("swordfish", "1Gi", "900MiB")+added)))
	const app = "spec.template.spec.containers[app]."
	want := Preview{Hooks: []string{"Job migrate"}, Objects: []Object{
		{"Deployment web", Changed, []Field{
			{Path: app + "args[1]"}, {app + "env[GOMEMLIMIT].value", Values, `"200MiB"`, `"900MiB"`}, {Path: app + "env[API_TOKEN].value"},
			{Path: app + "image"}, {app + "resources.limits.memory", Values, `"256Mi"`, `"1Gi"`}}},
		{"Secret web", Changed, []Field{{Path: "data.key"}}},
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

// inContainer is a Deployment whose container has these fields.
func inContainer(fields string) string {
	return "{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {template: {spec: {containers: [{name: app, " + fields + "}]}}}}"
}

// changes previews the upgrade from a manifest with one text in place of VALUE to the same with another.
func changes(t *testing.T, manifest, old, updated string) []Object {
	t.Helper()
	preview, err := Read(strings.NewReader(input(strings.ReplaceAll(manifest, "VALUE", old), strings.ReplaceAll(manifest, "VALUE", updated))))
	if err != nil {
		t.Fatalf("%s: %v", manifest, err)
	}
	return preview.Objects
}

func TestWhatAFixChangesIsShown(t *testing.T) {
	const app = "spec.template.spec.containers[app]."
	for _, c := range []struct {
		manifest, old, updated string
		want                   Field
	}{
		{inContainer("image: 'web:VALUE'"), "1", "2", Field{app + "image", Values, `"web:1"`, `"web:2"`}},
		{inContainer("resources: VALUE"), "{}", "{limits: {cpu: 1}}", Field{app + "resources.limits.cpu", Values, None, "1"}},
		{inContainer("command: [java], args: [-Dkey=a, -XmxVALUE]"), "1g", "2g", Field{app + "args[1]", Values, `"-Xmx1g"`, `"-Xmx2g"`}},
		{inContainer("command: [redis-server], args: [--maxmemory, VALUE]"), "1gb", "2gb", Field{app + "args", Settings, `"--maxmemory=1gb"`, `"--maxmemory=2gb"`}},
		{inContainer("env: [{name: JAVA_OPTS, value: -Dkey=a -XmxVALUE}]"), "1g", "2g", Field{app + "env[JAVA_OPTS].value", Settings, `"-Xmx1g ..."`, `"-Xmx2g ..."`}},
		{inContainer("env: VALUE"), "[{name: A}, {name: B}]", "[{name: B}, {name: A}]", Field{Path: app + "env", Shows: Order}},
		{`{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {redis.conf: "requirepass a\nmaxmemory VALUE"}}`, "1gb", "2gb",
			Field{"data.redis.conf", Settings, `"maxmemory 1gb"`, `"maxmemory 2gb"`}},
		{"{apiVersion: monitoring.coreos.com/v1, kind: Prometheus, metadata: {name: a}, spec: {resources: {limits: {memory: VALUE}}}}", "1Gi", "2Gi",
			Field{"spec.resources.limits.memory", Values, `"1Gi"`, `"2Gi"`}},
		{"{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: a}, spec: {maxUnavailable: VALUE}}", "0", "1", Field{"spec.maxUnavailable", Values, "0", "1"}},
		{"{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: a}, spec: {disruption: {consolidateAfter: VALUE}}}", "1h", "1m",
			Field{"spec.disruption.consolidateAfter", Values, `"1h"`, `"1m"`}},
	} {
		got := changes(t, c.manifest, c.old, c.updated)
		if len(got) != 1 || got[0].Fields[len(got[0].Fields)-1] != c.want {
			t.Errorf("%s:\n got %+v\nwant %+v", c.manifest, got, c.want)
		}
	}
}

func TestAnObjectWithTheKeepPolicyIsNotDeleted(t *testing.T) {
	const claim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, annotations: {helm.sh/resource-policy: keep}}}"
	if got := changes(t, inContainer("")+"\n---\nVALUE", claim, ""); len(got) != 1 || got[0].Action != Kept {
		t.Errorf("%+v, want one object that is kept", got)
	}
}

func TestFormsOfInput(t *testing.T) {
	stored := inContainer("image: a")
	next := map[string]any{"manifest": inContainer("image: b")}
	compact, _ := json.Marshal(next)
	indented, _ := json.MarshalIndent(next, "", "  ")
	const pull = "Pulled: example.com/a:1_2\nDigest: sha256:0a\nexample.com/a:1_2 contains an underscore.\n\nSome sentences: about tags (+).\nMore of them: here.\n"
	inUTF16 := []byte("\xff\xfe")
	for _, unit := range utf16.Encode([]rune(stored + "\r\n" + string(compact) + "\r\n")) {
		inUTF16 = append(inUTF16, byte(unit), byte(unit>>8))
	}
	for name, text := range map[string]string{
		"indented": stored + "\n" + string(indented), "a pull with an underscore": stored + "\n" + pull + string(compact), "UTF-16": string(inUTF16),
	} {
		if got, err := Read(strings.NewReader(text)); err != nil || len(got.Objects) != 1 || len(got.Objects[0].Fields) != 1 {
			t.Errorf("%s: %+v, %v; want one changed field", name, got, err)
		}
	}
}
