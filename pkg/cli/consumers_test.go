package cli

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// These tests give each machine-read format to the real program that reads it.

// consume runs a program in a new directory with the files, and returns its output.
func consume(t *testing.T, files map[string]string, program string, args ...string) string {
	t.Helper()
	prerequisite.Program(t, program)
	command := exec.CommandContext(t.Context(), program, args...)
	command.Dir = t.TempDir()
	for name, text := range files {
		path := filepath.Join(command.Dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	var stderr strings.Builder
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		t.Fatalf("%s %v: %v: %s", program, args, err, &stderr)
	}
	return string(out)
}

const webManifest = `apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: shop
spec:
  template:
    spec:
      containers:
      - name: app
        image: app
        resources: {limits: {memory: 300Mi}, requests: {cpu: 100m}}
`

// advisedLimit returns the memory limit that the answer to a question advises.
func advisedLimit(t *testing.T, question []string) string {
	t.Helper()
	limit, _ := run(t, ExitReport, append(question, "-o", `jsonpath={.items[0].answer.fix.changes[?(@.field=="limits.memory")].new}`)...)
	return strings.TrimSpace(limit)
}

// wantLimit checks that a manifest has the new memory limit, and has kept its image and CPU request.
func wantLimit(t *testing.T, manifest, limit string) {
	t.Helper()
	var deployment appsv1.Deployment
	if err := yaml.UnmarshalStrict([]byte(manifest), &deployment); err != nil {
		t.Fatalf("%v in\n%s", err, manifest)
	}
	container := deployment.Spec.Template.Spec.Containers[0]
	if container.Resources.Limits.Memory().String() != limit || container.Resources.Requests.Cpu().String() != "100m" || container.Image != "app" {
		t.Errorf("want only the memory changed, to a limit of %s:\n%s", limit, manifest)
	}
}

func TestSweepKubectlAndKustomizeApplyThePatch(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"flux", "argo"} {
		question := []string{"explain", "deploy/web", "-n", "shop", "--from", "testdata/consumers/" + tool + ".json"}
		limit := advisedLimit(t, question)
		patch, _ := run(t, ExitReport, append(question, "-o", "patch")...)
		item, _ := run(t, ExitReport, append(question, "-o", "kustomize")...)
		itemJSON, err := yaml.YAMLToJSON([]byte(item))
		if err != nil {
			t.Fatal(err)
		}
		t.Run(tool+"/kubectl patch", func(t *testing.T) {
			files := map[string]string{"web.yaml": webManifest, "fix.yaml": patch}
			wantLimit(t, consume(t, files, "kubectl", "patch", "--local", "-f", "web.yaml", "--patch-file", "fix.yaml", "-o", "yaml"), limit)
		})
		withoutNamespace := strings.Replace(webManifest, "  namespace: shop\n", "", 1)
		for name, setup := range map[string]struct{ base, overlay string }{
			"path":                  {webManifest, "patches: [{path: fix.yaml}]"},
			"path and namespace":    {webManifest, "namespace: shop\npatches: [{path: fix.yaml}]"},
			"path and target":       {withoutNamespace, "namespace: shop\npatches: [{path: fix.yaml, target: {kind: Deployment, name: web}}]"},
			"patchesStrategicMerge": {webManifest, "patchesStrategicMerge: [fix.yaml]"},
			"item":                  {webManifest, "patches: [" + string(itemJSON) + "]"},
			"item and namespace":    {withoutNamespace, "namespace: shop\npatches: [" + string(itemJSON) + "]"},
		} {
			t.Run(tool+"/"+name, func(t *testing.T) {
				files := map[string]string{"web.yaml": setup.base, "fix.yaml": patch, "kustomization.yaml": "resources: [web.yaml]\n" + setup.overlay}
				wantLimit(t, consume(t, files, "kubectl", "kustomize", "."), limit)
			})
		}
	}
}

func TestHelmRendersTheValues(t *testing.T) {
	t.Parallel()
	question := []string{"explain", "deploy/store-api", "--from", "demo/helm"}
	values, _ := run(t, ExitReport, append(question, "-o", "values")...)
	head, resources, _ := strings.Cut(webManifest, "resources: ")
	files := map[string]string{
		"chart/Chart.yaml":         "{apiVersion: v2, name: store, version: 1.0.0}",
		"chart/values.yaml":        "api:\n  resources: " + resources,
		"chart/templates/api.yaml": head + "resources: {{ toJson .Values.api.resources }}\n",
		"fix.yaml":                 values,
	}
	wantLimit(t, consume(t, files, "helm", "template", "store", "./chart", "-f", "fix.yaml"), advisedLimit(t, question))
}

func TestJqFindsTheRemovalsOfEachReport(t *testing.T) {
	t.Parallel()
	document, _ := run(t, ExitReport, "explain", "deploy/media", "--from", "demo/removals", "-o", "json")
	const filter = `[.items[] | [.findings[].removals[]?] | length]`
	if got := consume(t, map[string]string{"report.json": document}, "jq", "-c", filter, "report.json"); got != "[3,3,3]\n" {
		t.Errorf("got %s, want 3 removals for each of 3 pods", got)
	}
}

func TestPatchWithAllFixesHasNoNote(t *testing.T) {
	t.Parallel()
	out, note := run(t, ExitReport, "explain", "deploy/checkout", "--from", "demo/shop", "-o", "patch")
	if note != "" || !strings.Contains(out, string(report.ContainerMemoryLimitOOM)) {
		t.Errorf("want the finding's code and no note, got %q and\n%s", note, out)
	}
	out, note = run(t, ExitReport, "explain", "nodepool", "general", "--from", "demo/fleet", "-o", "patch")
	if note != "" || !strings.Contains(out, string(report.PDBBlocks)) || !strings.Contains(out, string(report.BudgetZeroAlways)) {
		t.Errorf("want the fixes of both findings and no note, got %q and\n%s", note, out)
	}
}

func TestKustomizeBuildsThePlan(t *testing.T) {
	t.Parallel()
	items, _ := run(t, ExitReport, "plan", "--from", "demo/fleet", "-o", "kustomize")
	kustomization := "resources: [all.yaml]\npatches:\n"
	for _, item := range strings.Split(items, "---\n")[1:] {
		itemJSON, err := yaml.YAMLToJSON([]byte(item))
		if err != nil {
			t.Fatal(err)
		}
		kustomization += "- " + string(itemJSON) + "\n"
	}
	const pool = "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {name: batch}\nspec: {disruption: {consolidationPolicy: WhenEmpty}}\n"
	built := consume(t, map[string]string{"all.yaml": pool, "kustomization.yaml": kustomization}, "kubectl", "kustomize", ".")
	if !strings.Contains(built, "WhenEmptyOrUnderutilized") {
		t.Errorf("the NodePool has kept its policy:\n%s", built)
	}
}

func TestPatchHasAWorkloadBeforeItsPods(t *testing.T) {
	t.Parallel()
	patch, _ := run(t, ExitReport, "explain", "node", "data-01", "--from", "demo/fleet", "-o", "patch")
	if workload := strings.Index(patch, "kind: StatefulSet\n"); workload < 0 || strings.Index(patch, "kind: Pod\n") < workload {
		t.Errorf("want the StatefulSet, and then its Pod:\n%s", patch)
	}
}
