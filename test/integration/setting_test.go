package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// configuredDeployment has a container with further fields, which mounts the ConfigMap "config".
func configuredDeployment(fields string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}},
		spec: {nodeSelector: {for: NAMESPACE}, volumes: [{name: config, configMap: {name: config}}],
		containers: [{name: app, image: app.invalid/app, volumeMounts: [{name: config, mountPath: /etc/app}], resources: %s, %s}]}}}}`, usual, fields)
}

func gunzipped(t *testing.T, path string) string {
	t.Helper()
	packed, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	data, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// TestSettingOutcome: a setting is changed where the pod has it, its neighbours stay, and no secret beside it is printed or stored.
func TestSettingOutcome(t *testing.T) {
	const config = `{apiVersion: v1, kind: ConfigMap, metadata: {name: config}, data: {users: hush, my.cnf: "password=hush\ninnodb_buffer_pool_size=1G # hush\n"}}`
	h := startHungry(t)
	for name, c := range map[string]struct{ fields, before, after, manual string }{
		"setting-in-args": {fields: `command: [memcached], args: [-Y, hush, -m, "1024", -c, "1024"]`, before: "-Y hush -m 1024 -c 1024", after: "-Y hush -m 128 -c 1024"},
		"setting-in-file": {fields: `command: [mariadbd], args: [--user=hush]`, before: "--user=hush", after: "--user=hush",
			manual: "In ConfigMap config, key my.cnf, replace 'innodb_buffer_pool_size=1G' with 'innodb_buffer_pool_size=128M'."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			admin, user := h.prepare(t, name, setUp{policy: config, workload: strings.Join(strings.Fields(configuredDeployment(c.fields)), " ")})
			killed := h.until(t, name, "the pod is killed", func(pods []corev1.Pod) bool { return !isReady(&pods[0]) })[0]
			time.Sleep(2 * time.Second) // the controller writes the Deployment's status
			bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
			out, errs, err := h.noderes(t, user.kubeconfig, "explain", "pod", killed.Name, "-n", name, "--sample=0", "-o", "json", "--save-bundle", bundle)
			if err != nil {
				t.Fatalf("%v\n%s", err, errs)
			}
			stored := gunzipped(t, bundle)
			if !strings.Contains(stored, "innodb_buffer_pool_size=1G") || strings.Contains(string(out)+string(errs)+stored, "hush") {
				t.Error("the bundle lacks the setting, or a secret was kept")
			}
			fix := mustJSON[struct{ Answer struct{ Fix printedFix } }](t, out).Answer.Fix
			if !strings.Contains(string(out), c.manual) || fix.Command == "" {
				t.Fatalf("want a command and %q:\n%s", c.manual, out)
			}
			// replaced waits for a pod with these arguments that did not exist before.
			known := []string{killed.Name}
			replaced := func(args string) {
				isNew := func(p corev1.Pod) bool {
					return !slices.Contains(known, p.Name) && strings.Join(p.Spec.Containers[0].Args, " ") == args
				}
				pods := h.until(t, name, "a new pod has "+args, func(pods []corev1.Pod) bool { return slices.ContainsFunc(pods, isNew) })
				known = append(known, pods[slices.IndexFunc(pods, isNew)].Name)
			}
			user.must(t, fix.Command)
			replaced(c.after)
			if c.manual != "" {
				return
			}
			if _, err := user.run(t.Context(), fix.Command); err == nil {
				t.Error("the patch applies although the old value is gone")
			}
			user.must(t, fix.Undo.Command)
			if got, err := admin.run(t.Context(), "kubectl get deploy/web -o jsonpath='{.spec.template.spec.containers[0].args[*]}'"); err != nil || got != c.before {
				t.Errorf("after the undo, the args are %q: %v", got, err)
			}
		})
	}
}
