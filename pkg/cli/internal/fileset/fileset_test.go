package fileset

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// tree has the texts of files by their paths. A text that begins with "-> " is the target of a link.
type tree map[string]string

func (files tree) write(t *testing.T, dir string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		var err error
		if target, isLink := strings.CutPrefix(text, "-> "); isLink {
			err = os.Symlink(target, path)
		} else {
			err = os.WriteFile(path, []byte(text), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// inTree makes the files the working directory.
func inTree(t *testing.T, files tree) {
	t.Helper()
	t.Chdir(t.TempDir())
	files.write(t, ".")
}

// summary lists the objects, then what was not read, with ? if it counts only when changed, then what was skipped.
func summary(files *Files, err error) string {
	if err != nil {
		return "!" + filepath.ToSlash(err.Error())
	}
	var out []string
	for _, o := range files.Objects {
		name := strings.TrimPrefix(o.Namespace+"/"+o.Name, "/")
		out = append(out, strings.TrimSpace(fmt.Sprint(o.Kind, " ", name, " ", o.Overlay)))
		if o.IsUnknown() {
			out = append(out, fmt.Sprint(o.unknownFields()))
		}
	}
	for _, unread := range files.Unread {
		if unread.OnlyIfChanged {
			out = append(out, "("+unread.ID+")?")
		} else {
			out = append(out, "("+unread.ID+")")
		}
	}
	for _, skipped := range files.Skipped {
		out = append(out, "skipped "+skipped.Path)
	}
	return filepath.ToSlash(strings.Join(out, "; "))
}

// matches compares a summary with what is wanted. Of an error, it compares the beginning.
func matches(got, want string) bool {
	return got == want || (strings.HasPrefix(want, "!") && strings.HasPrefix(got, want))
}

func readAll(names ...string) (*Files, error) { return Read(Options{Names: names, Recursive: true}) }

const (
	service    = "apiVersion: v1\nkind: Service\nmetadata: {name: a}\n"
	deployment = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\nspec: {replicas: 1, template: {spec: {containers: [{name: app, image: web}]}}}\n"
	poolInHCL  = `resource "kubernetes_manifest" "pool" { manifest = {kind = "NodePool", metadata = {name = "a"}} }` + "\n"
)

func TestArguments(t *testing.T) {
	inTree(t, tree{
		"repo/plain.yaml": service, "repo/empty.yaml": "", "repo/variables.tf": `variable "a" {}`,
		"repo/base/kustomization.yaml": "resources: [a.yaml]", "repo/base/a.yaml": service,
		"repo/part/kustomization.yaml": "{apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component, nameSuffix: -x}",
		"repo/prod/kustomization.yaml": "{resources: [../base], components: [../part]}",
		"repo/test/Kustomization":      "{bases: [../base], namePrefix: t-}",
		"empty/kustomization.yaml":     "resources: []", "docs/README.md": "", "main.jsonnet": "local a = 1; a",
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
		{"repo/[pt]*", false, "Service a; Service a-x repo/prod; Service t-a repo/test"},
		{"repo/base/a.yaml", false, "Service a"},
		{"main.jsonnet", false, "!main.jsonnet: not an object in YAML or JSON, but other text; render it with `jsonnet"},
		{"repo/variables.tf", false, "!repo/variables.tf contains no object"},
		{"empty/kustomization.yaml", false, "!empty contains no object"},
		{"docs", false, "!docs contains no object"},
		{"gone", false, "!stat gone: "},
	} {
		if got := summary(Read(Options{Names: []string{c.name}, Recursive: c.recursive})); !matches(got, c.want) {
			t.Errorf("%s, recursive %v: %s, want %s", c.name, c.recursive, got, c.want)
		}
		if _, err := Read(Options{Names: []string{c.name}, Head: &Files{}}); err != nil {
			t.Errorf("%s as a base: %v", c.name, err)
		}
	}
}

func TestEveryFileOfADirectoryIsAccountedFor(t *testing.T) {
	const chart = "apiVersion: v2\nname: a\n"
	for name, c := range map[string]struct {
		files tree
		want  string
	}{
		"unrelated files": {tree{"main.tf": poolInHCL, "policy.json": `{"Version": "2012-10-17"}`, "broken.json": "{", ".github/workflows/a.yml": "on: push",
			"compose.yaml": "a:\n  limits: {}", "terraform.tfvars.json": "{}", ".git/a.yaml": service, ".terraform/b.tf": poolInHCL},
			"NodePool a; skipped .github/workflows/a.yml; skipped broken.json; skipped compose.yaml; skipped policy.json"},
		"values": {tree{"values.yaml": "kind: DaemonSet", "prod.yaml": "resources:\n  limits: {}", "more-values.yaml": "extra: [{apiVersion: v1, kind: Pod}]"},
			"(values file more-values.yaml)?; (values file prod.yaml)?; (values file values.yaml)?"},
		"a nested chart":    {tree{"a.yaml": service, "web/Chart.yaml": chart, "web/templates/a.yaml": service}, "Service a; (Helm chart web)"},
		"templates":         {tree{"a.yaml": "kind: Pod\nspec: {{ .Values.spec }}", "b.jsonnet": "{}"}, "(template a.yaml); (template b.jsonnet)?"},
		"a broken manifest": {tree{"a.yaml": service, "b.yaml": "kind: Pod\nspec: [", "c.yaml": "apiVersion: v1\nmetadata: {}"}, "Service a; (invalid input b.yaml); (invalid input c.yaml)"},
		"joined objects":    {tree{"a.yaml": service + deployment}, "(invalid input a.yaml)"},
		"an empty overlay":  {tree{"a/kustomization.yaml": "resources: []", "b/kustomization.yaml": "", "c.yaml": service}, "Service a"},
		"a broken overlay":  {tree{"a/kustomization.yaml": "resources: [gone.yaml]", "c.yaml": service}, "Service a; (invalid input a)"},
		"a cycle":           {tree{"a/kustomization.yaml": "resources: [../b]", "b/kustomization.yaml": "resources: [../a]"}, "(invalid input a)"},
		"beside a kustomization": {tree{"kustomization.yaml": "resources: [a.yaml]", "a.yaml": service, "off.yaml": deployment, "main.tf": poolInHCL, "apps/web.yaml": deployment},
			"NodePool a; Service a .; (unreferenced manifest apps/web.yaml)?; skipped off.yaml"},
		"an unused component": {tree{"a/kustomization.yaml": "{apiVersion: kustomize.config.k8s.io/v1alpha1, kind: Component}"}, "(unreferenced manifest a)?"},
		"links": {tree{"a.yaml": service, "b.yaml": "-> a.yaml", "c.yaml": "-> gone", "loop": "-> .", "other": "-> .terraform", ".terraform/a.yaml": service},
			"Service a; (linked directory other); skipped c.yaml"},
		"a Flux variable": {tree{"a.yaml": "kind: EC2NodeClass\nmetadata: {name: a}\nspec:\n  role: ${role}\n  tags:\n    a: ${cluster}\n    b: c"},
			"EC2NodeClass a; [[spec role] [spec tags a]]"},
	} {
		inTree(t, c.files)
		if got := summary(readAll(".")); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestAChartAsTheArgumentSaysHowToRenderIt(t *testing.T) {
	inTree(t, tree{"chart/Chart.yaml": "name: a"})
	files, err := readAll("chart")
	if err != nil || !strings.Contains(fmt.Sprint(files.Err()), "`helm template chart`") {
		t.Errorf("%s: %v", summary(files, err), files.Err())
	}
}

func TestOnlyAnInvalidInputOfTheWantedKindIsAnError(t *testing.T) {
	inTree(t, tree{"a.yaml": "kind: Service\nspec: ["})
	files, err := readAll(".")
	if err != nil {
		t.Fatal(err)
	}
	forPools := files.ErrConcerning("NodePool")
	forServices := files.ErrConcerning("Service")
	if forPools != nil || forServices == nil {
		t.Errorf("for NodePools: %v; for Services: %v", forPools, forServices)
	}
}
