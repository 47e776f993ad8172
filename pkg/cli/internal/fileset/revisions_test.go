package fileset

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// mixedRepository has one of each input. Each @ is a place whose edit can change the cluster, and each ~ one whose edit cannot.
var mixedRepository = tree{
	".git/config": "~", "README.md": "~", ".github/workflows/ci.yaml": "name: x~",

	"deploy/plain.yaml":      "# ~\nkind: Service\nmetadata: {name: a@}\n",
	"deploy/values.yaml":     "# ~\nreplicaCount: 1@\n",
	"deploy/template.yaml":   "kind: Pod\nspec: {{ .Values.spec@ }}\n",
	"deploy/broken.yaml":     "kind: Pod\nspec: [@",
	"deploy/main.jsonnet":    "{a: 1@}",
	"deploy/linked":          "-> ../elsewhere",
	"elsewhere/service.yaml": "kind: Service\nmetadata: {name: b@}\n",

	"deploy/chart/Chart.yaml": "# ~\nversion: 1@", "deploy/chart/values.yaml": "a: 1@\n# {{ .@ }}", "deploy/chart/templates/a.yaml": "@", "deploy/chart/README.md": "~",

	"deploy/flux.yaml":    "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: a}, spec: {path: ./apps}}",
	"apps/flux.yaml":      "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: b}, spec: {path: ./nested}}",
	"nested/service.yaml": "# ~\nkind: Service\nmetadata: {name: c@}\n",
	"deploy/argo.yaml": "{apiVersion: argoproj.io/v1alpha1, kind: ApplicationSet, metadata: {name: a}, spec: {template: {spec: " +
		"{sources: [{helm: {valueFiles: ['$values/settings/{{name}}.yaml', $values/deploy/prod.yaml]}}]}}}}",
	"settings/one.yaml": "a: 1@", "deploy/prod.yaml": "a: 1@",

	"deploy/overlay/kustomization.yaml": `# ~
namespace: shop@
resources: [../../base, ../../shared/service.yaml]
patches: [{path: remote.yaml}, {target: {kind: Job}, path: ops.yaml}]
patchesStrategicMerge: [both.yaml]
replicas: [{name: remote, count: 1@}]
patchesJson6902: [{target: {group: batch, version: v1, kind: Job, name: remote@}, path: ops.yaml}]
configMapGenerator: [{name: remote, behavior: merge, envs: [remote.env]}]
helmCharts: [{name: web, version: 1.0.@, valuesFile: chart.yaml}]
generators: [plugin.yaml]`,
	"deploy/overlay/remote.yaml": "# ~\n{apiVersion: apps/v1, kind: Deployment, metadata: {name: remote}, spec: {replicas: 1@}}",
	"deploy/overlay/ops.yaml":    "- {op: add, path: /a, value: 1@}",
	"deploy/overlay/both.yaml": "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 1@}}\n---\n" +
		"{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: remote}, spec: {minReadySeconds: 1@}}",
	"deploy/overlay/remote.env": "A=1@", "deploy/overlay/chart.yaml": "# ~\na: 1@", "deploy/overlay/secret.enc.yaml": "a: 1@",
	"deploy/overlay/plugin.yaml": "{apiVersion: example.com/v1, kind: Decrypt, metadata: {name: a@}, files: [secret.enc.yaml]}",
	"base/kustomization.yaml":    "resources: [web.yaml, 'https://example.invalid/org/repo?ref=v1@']", "base/web.yaml": deployment,
	"shared/service.yaml": "{apiVersion: v1, kind: Service, metadata: {name: d@}}",

	"deploy/unbuilt/kustomization.yaml": "resources: [a.yaml, gone.yaml]", "deploy/unbuilt/a.yaml": "a: 1@",

	"deploy/infra/main.tf": `# ~
variable "size" {
  default     = "1@"
  description = "~"
}
variable "enabled" { default = 1@ }
locals {
  zones  = [for zone in ["a@"] : upper(zone)]
  unused = "~"
}
data "aws_ami" "node" { owners = ["1@"] }
data "kubectl_path_documents" "all" { pattern = "${path.module}/documents/*.txt" }
resource "aws_iam_role" "node" {
  name        = "node@"
  description = "~"
}
resource "kubernetes_manifest" "pool" {
  count    = var.enabled > 0 ? 1 : 0
  manifest = {kind = "A", metadata = {name = "a"}, spec = {size = var.size, zones = local.zones, image = data.aws_ami.node.id, role = aws_iam_role.node.name}}
}
resource "kubectl_manifest" "documents" {
  for_each  = toset(data.kubectl_path_documents.all.documents)
  yaml_body = each.value
}
resource "kubectl_manifest" "loop" { yaml_body = templatefile("loop.txt", {items = var.items, prefix = "p@"}) }
resource "helm_release" "web" {
  chart  = "../../local-chart"
  values = [file("release.yaml"), yamlencode({a = 1@})]
  set {
    name  = "b"
    value = 1@
  }
}
resource "kubernetes_deployment_v1" "typed" {
  spec { replicas = 1@ }
}
module "remote" {
  source  = "example/eks/aws"
  version = "1@"
}
module "local" {
  source = "../../modules/pool"
  limit  = 1@
}`,
	"deploy/infra/env/prod.tfvars": "size = 2@\nother = \"~\"", "deploy/infra/documents/a.txt": "@", "deploy/infra/release.yaml": "# ~\na: 1@",
	"deploy/infra/loop.txt":  "kind: A\nmetadata: {name: a}\nspec:\n%{ for item in items }\n  ${prefix}${item}: 1@\n%{ endfor }\n",
	"modules/pool/any.txt":   "@",
	"local-chart/Chart.yaml": "version: 1@",
	"modules/pool/main.tf": `variable "limit" {}
variable "options" {
  type    = object({weight = optional(number, 1@)})
  default = {}
}
resource "kubectl_manifest" "any" { yaml_body = file(format("%s/any.txt", path.module)) }
resource "kubernetes_manifest" "pool" { manifest = {kind = "B", metadata = {name = "b@"}, spec = {limit = var.limit, weight = var.options.weight}} }`,
}

// state is what a comparison of two revisions sees.
func state(t *testing.T, files tree, head *Files) (*Files, []string) {
	t.Helper()
	root := t.TempDir()
	written := tree{}
	for name, text := range files {
		if head == nil || !strings.HasPrefix(name, ".git/") { // a base can be an archive
			written[name] = strings.NewReplacer("@", "", "~", "").Replace(text)
		}
	}
	written.write(t, root)
	read, err := Read(Options{Names: []string{filepath.Join(root, "deploy")}, Recursive: true, Synced: true, Head: head})
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, o := range read.Objects {
		lines = append(lines, o.Source+" "+string(o.JSON))
	}
	for _, unread := range read.Unread {
		lines = append(lines, unread.ID+" "+unread.Digest)
	}
	return read, lines
}

// Another checkout of the same files is equal, and differs exactly after an edit that can change the cluster.
func TestEveryEditThatMattersIsSeen(t *testing.T) {
	head, want := state(t, mixedRepository, nil)
	if _, got := state(t, mixedRepository, head); !slices.Equal(got, want) {
		t.Fatalf("another checkout has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if !slices.ContainsFunc(head.Objects, func(o Object) bool { return o.Kind == "Deployment" && o.Namespace == "shop" }) {
		t.Errorf("the overlay was not built without its missing parts: %s", summary(head, nil))
	}
	for name, text := range mixedRepository {
		for i, marker := range []byte(text) {
			if marker != '@' && marker != '~' {
				continue
			}
			edited := maps.Clone(mixedRepository)
			edited[name] = text[:i] + "7" + text[i:]
			if _, got := state(t, edited, head); slices.Equal(got, want) != (marker == '~') {
				t.Errorf("%s, after %q: seen %v, want %v", name, text[max(i-30, 0):i], marker == '~', marker == '@')
			}
		}
	}
}

func TestAPatchOfALocalObjectLeavesARemoteBaseUnchanged(t *testing.T) {
	digest := func(replicas string) string {
		inTree(t, tree{"web.yaml": deployment, "kustomization.yaml": "resources: [web.yaml, github.com/org/repo]\n" +
			"patches: [{patch: '{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: " + replicas + "}}'}]"})
		files, err := readAll(".")
		const want = "Deployment web .; (remote base . . github.com/org/repo)"
		if got := summary(files, err); got != want {
			t.Fatalf("%s, want %s", got, want)
		}
		return files.Unread[0].Digest
	}
	before := digest("2")
	if after := digest("3"); before != after {
		t.Errorf("the digest changes from %s to %s", before, after)
	}
}

func TestAnOutputOfARemoteModuleChangesWithTheArgumentOfItsName(t *testing.T) {
	objectWith := func(role, queue string) string {
		inTree(t, tree{"main.tf": `module "nodes" {
  source     = "example/nodes/aws"
  role_name  = "` + role + `"
  queue_name = "` + queue + `"
}
resource "kubernetes_manifest" "class" { manifest = {kind = "A", metadata = {name = "a"}, spec = {role = module.nodes.role_name}} }`})
		files, err := readAll(".")
		if err != nil || len(files.Objects) != 1 {
			t.Fatalf("got %s, want one object", summary(files, err))
		}
		return string(files.Objects[0].JSON)
	}
	before := objectWith("node", "events")
	if after := objectWith("worker", "events"); after == before {
		t.Errorf("another role leaves the object as it was: %s", after)
	}
	if after := objectWith("node", "notices"); after != before {
		t.Errorf("another queue gives %s, want %s", after, before)
	}
}
