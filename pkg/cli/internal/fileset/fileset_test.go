package fileset

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// inTree makes the files the working directory.
func inTree(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func summary(files *Files, err error) string {
	if err != nil {
		return "!" + filepath.ToSlash(err.Error())
	}
	var out []string
	for _, o := range files.Objects {
		out = append(out, strings.TrimSpace(fmt.Sprint(o.Kind, " ", o.Name, " ", filepath.ToSlash(o.Overlay))))
		if len(o.Unknown) > 0 {
			out = append(out, fmt.Sprint(o.Unknown))
		}
	}
	for _, u := range files.Unread {
		out = append(out, "render "+filepath.ToSlash(u.Name))
	}
	return strings.Join(out, "; ")
}

const service = "apiVersion: v1\nkind: Service\nmetadata: {name: a}\n"

func TestRead(t *testing.T) {
	inTree(t, map[string]string{
		"repo/plain.yaml": service, "repo/empty.yaml": "", "repo/variables.tf": `variable "a" {}`,
		"repo/base/kustomization.yaml": "resources: [a.yaml]", "repo/base/a.yaml": service,
		"repo/part/kustomization.yaml": "{apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component, nameSuffix: -x}",
		"repo/prod/kustomization.yaml": "{resources: [../base], components: [../part]}", "repo/prod/patches/unused.yaml": "- op: remove",
		"repo/test/Kustomization": "{bases: [../base], namePrefix: t-}",
		"chart/Chart.yaml":        "name: a", "main.jsonnet": "local a = 1; a",
		"flux.yaml": "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: a}}\n",
	})
	for _, c := range []struct {
		name      string
		recursive bool
		want      string
	}{
		{"repo", false, "Service a"},
		{"repo", true, "Service a; Service a-x repo/prod; Service t-a repo/test"},
		{"repo/prod", true, "Service a-x repo/prod"},
		{"repo/prod/kustomization.yaml", false, "Service a-x repo/prod"},
		{"repo/base/*.yaml", false, "Service a repo/base"},
		{"repo/base/a.yaml", false, "Service a"},
		{"flux.yaml", false, "HelmRelease a"},
		{"chart", false, "!chart is a Helm chart: render it with `helm template chart`"},
		{"main.jsonnet", false, "!main.jsonnet: not an object in YAML or JSON, but other text; render it with `jsonnet"},
		{"repo/variables.tf", false, "!repo/variables.tf contains no object"},
	} {
		got := summary(Read(Options{Names: []string{c.name}, Recursive: c.recursive}))
		if got != c.want && (c.want[0] != '!' || !strings.HasPrefix(got, c.want)) {
			t.Errorf("%s, recursive %v: %s, want %s", c.name, c.recursive, got, c.want)
		}
	}
}

func TestAKustomizationUsesNoNetwork(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s was requested", r.URL) }))
	defer server.Close()
	for _, field := range []string{
		"resources: [URL]", "bases: [URL]", "components: [URL]", "resources: ['git::URL']", "crds: [URL]", "configurations: [URL]", "openapi: {path: URL}",
		"patches: [{path: URL}]", "patchesStrategicMerge: [URL]", "patchesJson6902: [{path: URL, target: {name: a}}]", "replacements: [{path: URL}]",
		"configMapGenerator: [{name: a, files: [k=URL]}]", "secretGenerator: [{name: a, env: URL}]", "helmCharts: [{name: a, repo: URL}]",
		`transformers: ["{apiVersion: builtin, kind: PatchTransformer, metadata: {name: a}, path: 'URL'}"]`,
	} {
		inTree(t, map[string]string{"top/kustomization.yaml": "resources: [../base]", "base/kustomization.yaml": strings.ReplaceAll(field, "URL", server.URL+"/org/repo")})
		if got := summary(Read(Options{Names: []string{"top"}})); !strings.Contains(got, "`kubectl kustomize top`") {
			t.Errorf("%s: %s", field, got)
		}
	}
}

func TestTerraform(t *testing.T) {
	resource := func(kind, body string) string { return "resource \"" + kind + "\" \"my_pool\" {\n" + body + "\n}\n" }
	heredoc := func(text string) string {
		return resource("kubectl_manifest", "yaml_body = <<-EOT\nkind: NodePool\nmetadata: {name: a}\nspec:\n"+text+"\nEOT")
	}
	const (
		object     = `{kind = "NodePool", metadata = {name = "a"}, spec = `
		unrendered = "render kubectl_manifest.my_pool in main.tf"
	)
	for text, want := range map[string]string{
		resource("kubernetes_manifest", "manifest = "+object+`{weight = 1, "limits" = {cpu = var.cpu}}}`):   "NodePool a; [[spec limits cpu]]",
		resource("kubernetes_manifest", `manifest = {kind = "NodePool", metadata = {name = each.key}}`):     "NodePool my-pool; [[metadata name]]",
		resource("kubernetes_manifest", "manifest = "+object+`{(var.key) = 1}}`):                            "NodePool a; [[spec]]",
		resource("kubectl_manifest", "yaml_body = yamlencode("+object+`{list = [1, local.a], on = true}})`): "NodePool a; [[spec list]]",
		resource("kubectl_manifest", `yaml_body = templatefile("pool.yaml", {})`):                           unrendered,
		resource("kubectl_manifest", "count = 0\nyaml_body = file(\"a\")") + resource("helm_release", ""):   "render helm_release.my_pool in main.tf",

		heredoc("  a: $${kept}"):                                    "NodePool a",
		heredoc("  a: x-${var.a}\n  b: 1"):                          "NodePool a; [[spec a]]",
		heredoc("  a:\n    ${indent(4, yamlencode(var.a))}"):        "NodePool a; [[spec a]]",
		heredoc("  a: 1\n%{ if var.b }\n  b: 2\n%{ endif }"):        unrendered,
		heredoc("  a: 1\n---\nkind: NodePool\nmetadata: {name: b}"): unrendered,
		"a = " + strings.Repeat("(", 100_000):                       "!main.tf: its expressions are nested too deeply",
	} {
		inTree(t, map[string]string{"main.tf": text})
		if got := summary(Read(Options{Names: []string{"main.tf"}})); got != want {
			t.Errorf("%.300s: %s, want %s", text, got, want)
		}
	}
}
