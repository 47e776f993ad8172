package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	reports "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

var generatedApps = flag.Int("apps", 12, "how many apps TestOnlyTheEditIsReported applies and edits, from -seed")

// TestOnlyTheEditIsReported applies generated files to a control plane with its controllers, its scheduler and a webhook that injects a
// sidecar. The files must then change nothing, and one edit among them must be all that is reported, with and without --base.
func TestOnlyTheEditIsReported(t *testing.T) {
	const nodes = 2
	h := startHungry(t)
	h.serveMetricsAPI(t)
	g := &guarded{cluster: h.cluster}
	g.addWebhook(t)
	for i := range nodes {
		h.addLargeNode(t, fmt.Sprint("node-", i))
	}
	h.grant(t, "ci", pullRequestRole(t)...)
	random := rand.New(rand.NewPCG(*generatedSeed, 0)) //nolint:gosec // a reproducible sample
	var apps []appFiles
	for i := range *generatedApps {
		apps = append(apps, generateApp(random, i))
	}
	base := writeApps(t, apps)
	admin := h.terminalOf(t, "admin", "system:masters")
	for _, app := range apps {
		labels := map[string]string{}
		if app.hasSidecar {
			labels[addsSidecar] = "true"
		}
		_, err := h.admin.CoreV1().Namespaces().Create(t.Context(), &corev1.Namespace{Name: app.name, Labels: labels}, metav1.CreateOptions{})
		noError(t, err)
		admin.must(t, fmt.Sprintf("kubectl apply --validate=false -n %s -f %s", app.name, filepath.Join(base, app.name)))
	}
	for _, app := range apps {
		h.awaitApp(t, app, nodes)
	}

	h.expectOnly(t, fileChange{name: "no edit"}, base, base)
	counts := map[string]int{}
	for i, app := range apps {
		edit := pickOne(random, leastTried(app.edits(), counts)...)
		counts[edit.name]++
		edited := slices.Clone(apps)
		edited[i] = edit.app
		h.expectOnly(t, edit, writeApps(t, edited), base)
	}
	t.Logf("seed %d, edits: %v", *generatedSeed, counts)
}

// leastTried returns the edits with the lowest count, so that a small sample has many kinds.
func leastTried(edits []fileChange, counts map[string]int) []fileChange {
	rarest := slices.MinFunc(edits, func(left, right fileChange) int { return counts[left.name] - counts[right.name] })
	return slices.DeleteFunc(edits, func(edit fileChange) bool { return counts[edit.name] > counts[rarest.name] })
}

func (h *hungry) addLargeNode(t *testing.T, name string) {
	t.Helper()
	size := corev1.ResourceList{"cpu": resource.MustParse("96"), "memory": resource.MustParse("768Gi"), "pods": resource.MustParse("500")}
	_, err := h.admin.CoreV1().Nodes().Create(t.Context(), &corev1.Node{Name: name, Labels: map[string]string{corev1.LabelHostname: name},
		Status: corev1.NodeStatus{Capacity: size, Allocatable: size, Conditions: nodeReady()}}, metav1.CreateOptions{})
	noError(t, err)
}

// writeApps writes a repository with a directory for each app.
func writeApps(t *testing.T, apps []appFiles) string {
	t.Helper()
	root := t.TempDir()
	for _, app := range apps {
		noError(t, os.Mkdir(filepath.Join(root, app.name), 0o700))
		noError(t, os.WriteFile(filepath.Join(root, app.name, "app.yaml"), []byte(app.String()), 0o600))
	}
	return root
}

// awaitApp waits until the controllers are at rest, and then gives each running container its usage.
func (h *hungry) awaitApp(t *testing.T, app appFiles, nodes int) {
	t.Helper()
	pods := h.until(t, app.name, "the pods of "+app.workload()+" exist", func(pods []corev1.Pod) bool {
		isStarting := func(pod corev1.Pod) bool { return !app.isPending && !isReady(&pod) }
		return len(pods) == app.pods(nodes) && !slices.ContainsFunc(pods, isStarting)
	})
	for _, pod := range pods {
		if hasSidecar := len(pod.Spec.Containers) == 2; hasSidecar != app.hasSidecar {
			t.Fatalf("%s has %d containers, want a sidecar: %t", pod.Name, len(pod.Spec.Containers), app.hasSidecar)
		}
		if !app.isPending {
			h.post(t, podMetricsPath(app.name), fmt.Sprintf(`{"apiVersion":"metrics.k8s.io/v1beta1","kind":"PodMetrics","metadata":{"name":%q},"containers":[`+
				`{"name":"app","usage":{"cpu":"10m","memory":"%dMi"}},{"name":"mesh","usage":{"cpu":"1m","memory":"10Mi"}}]}`, pod.Name, appUsageMiB))
		}
	}
}

// expectOnly checks the files of head, as the CI job would, against the base revision and against the cluster.
func (h *hungry) expectOnly(t *testing.T, edit fileChange, head, base string) {
	t.Helper()
	kubeconfig, err := h.Kubeconfig("ci")
	noError(t, err)
	wantStatus := 0
	if edit.failure != "" {
		wantStatus = 2
	}
	want := fmt.Sprintf("status %d, changed [%s], failures [%s], 0 unchecked", wantStatus, edit.object, edit.failure)
	for _, flags := range [][]string{{"--base", base}, nil} {
		out, errOut, err := plane.Noderes(t.Context(), h.plugin, t.TempDir(), kubeconfig, append([]string{"plan", "-R", "-f", head, "--fail-on", "warning", "-o", "json"}, flags...)...)
		status := 0
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
			status = exit.ExitCode()
		}
		var result reports.Report
		if err := json.Unmarshal(out, &result); err != nil || bytes.Contains(out, []byte("hush")) {
			t.Fatalf("%s: want a report without private values: %v\n%s\n%s", edit.name, err, errOut, out)
		}
		applied := result.Plan.Applied
		var changed, failures []string
		for _, change := range applied.Changed {
			changed = append(changed, change.Object)
		}
		for _, consequence := range applied.Consequences {
			if consequence.Severity != "" {
				failures = append(failures, cmp.Or(string(consequence.Code), string(consequence.Kind)))
			}
		}
		if got := fmt.Sprintf("status %d, changed %v, failures %v, %d unchecked", status, changed, failures, len(applied.Unchecked)); got != want {
			t.Errorf("%s %v:\ngot  %s\nwant %s\n%s\n%+v\n%+v", edit.name, flags, got, want, edit.app, applied, result.Incomplete)
		}
	}
}
