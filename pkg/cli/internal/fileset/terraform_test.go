package fileset

import (
	"strings"
	"testing"
)

func resource(kind, body string) string {
	return "resource \"" + kind + "\" \"my_pool\" {\n" + body + "\n}\n"
}

func heredoc(spec string) string {
	return resource("kubectl_manifest", "yaml_body = <<-EOT\nkind: NodePool\nmetadata: {name: a}\nspec:\n"+spec+"\nEOT")
}

func TestTerraformExpressions(t *testing.T) {
	const (
		object   = `{kind = "NodePool", metadata = {name = "a"}, spec = `
		named    = `manifest = {kind = "NodePool", metadata = {name = `
		body     = "yaml_body = \"{kind: Pod, metadata: {name: a, namespace: b}}\"\n"
		notRead  = "(Terraform resource kubectl_manifest.my_pool)"
		perCount = "(Terraform resource kubernetes_manifest.my_pool count)?"
	)
	for text, want := range map[string]string{
		resource("kubernetes_manifest", "manifest = "+object+`{weight = 1, "limits" = {cpu = var.cpu}}}`):   "NodePool a; [[spec limits cpu]]",
		resource("kubernetes_manifest", "manifest = "+object+`{(var.key) = 1}}`):                            "NodePool a; [[spec]]",
		resource("kubectl_manifest", "yaml_body = yamlencode("+object+`{list = [1, local.a], on = true}})`): "NodePool a; [[spec list]]",
		resource("kubectl_manifest", `yaml_body = templatefile("gone.yaml", {})`):                           notRead,
		resource("kubectl_manifest", "count = 0\n"+body) + resource("helm_release", ""):                     "(Terraform resource helm_release.my_pool)",
		resource("kubectl_manifest", body+`override_namespace = "edge"`):                                    "Pod edge/a",
		resource("kubectl_manifest", body+`override_namespace = null`):                                      "Pod b/a",
		resource("kubectl_manifest", `yaml_body = "a: ["`):                                                  "!kubectl_manifest.my_pool in main.tf: yaml: line 1",

		resource("kubernetes_manifest", "for_each = toset([\"x\", \"y\"])\n"+named+"each.key}}"):                        "NodePool x; NodePool y",
		resource("kubernetes_manifest", "count = 1 + 1\n"+named+`"n${count.index}"}}`):                                  "NodePool n0; NodePool n1",
		resource("kubernetes_manifest", "count = var.n\n"+named+`"a"}}`):                                                "NodePool a; " + perCount,
		resource("kubernetes_manifest", named+"local.b.name}}") + "locals {\na = \"x\"\nb = merge({name = local.a})\n}": "NodePool x",
		heredoc("  a: ${local.a}") + "locals {\na = local.b\nb = local.a\n}":                                            "NodePool a; [[spec a]]",

		heredoc("  a: x-${var.a}\n  b: 1"):                                  "NodePool a; [[spec a]]",
		heredoc("  a: {b: ${var.a}, c: 1}"):                                 "NodePool a; [[spec a b]]",
		heredoc("  a: ${var.a ? 1 : 2}"):                                    "NodePool a; [[spec a]]",
		heredoc("  a:\n    ${indent(4, yamlencode(var.a))}"):                "NodePool a; [[spec a]]",
		heredoc("  a: 1\n%{ if var.b }\n  b: 2\n%{ endif }"):                notRead,
		heredoc("  a: 1\n%{ if true }\n  b: 2\n%{ endif }"):                 "NodePool a",
		heredoc("  a: 1\n---\nkind: NodePool\nmetadata: {name: b}"):         notRead,
		"# a comment\r" + strings.ReplaceAll(heredoc("  a: 1"), "\n", "\r"): "NodePool a",
	} {
		inTree(t, tree{"main.tf": text})
		if got := summary(readAll("main.tf")); !matches(got, want) {
			t.Errorf("%.300s: %s, want %s", text, got, want)
		}
	}
}

func TestAnUnknownNamespaceIsNotTheDefault(t *testing.T) {
	inTree(t, tree{"main.tf": resource("kubectl_manifest", "override_namespace = var.namespace\nyaml_body = \"{kind: Pod, metadata: {name: a}}\"")})
	if got := summary(readAll(".")); !strings.HasPrefix(got, "Pod ${var.namespace#") {
		t.Error(got)
	}
}

func TestTerraformFiles(t *testing.T) {
	const (
		call   = "module \"pools\" {\nsource = \"../modules/pools\"\nname = \"x\"\n}\n"
		child  = "variable \"name\" {}\nvariable \"suffix\" { default = \"y\" }\n" + `resource "kubectl_manifest" "a" { yaml_body = templatefile("${path.module}/pool.yaml", {name = "${var.name}-${var.suffix}"}) }`
		inJSON = `{"locals": {"n": "j"}, "resource": {"kubernetes_manifest": {"a": {"manifest": {"kind": "NodePool", "metadata": {"name": "${local.n}"}, "spec": {"weight": 1}}}}}}`
	)
	versioned := func(name string) string {
		return strings.Replace(poolInHCL, `"a"`, "local.name", 1) + `locals { name = "` + name + `" }`
	}
	withModule := tree{".git/HEAD": "", "root/main.tf": call, "modules/pools/main.tf": child, "modules/pools/pool.yaml": "kind: NodePool\nmetadata:\n  name: ${name}\n"}
	for name, c := range map[string]struct {
		files          tree
		argument, want string
	}{
		"a local module":               {withModule, "root", "NodePool x-y"},
		"a module that is also listed": {withModule, ".", "NodePool x-y"},
		"a missing module":             {tree{"root/main.tf": call}, "root", "(Terraform module module.pools)"},
		"a remote module":              {tree{"main.tf": `module "eks" { source = "example/eks/aws" }`}, ".", "(Terraform module module.eks)"},
		"a module that calls itself":   {tree{"main.tf": `module "a" { source = "./" }`}, ".", "(Terraform module module.a)"},
		"OpenTofu":                     {tree{"a.tofu": poolInHCL}, ".", "NodePool a"},
		"OpenTofu replaces Terraform":  {tree{"a.tofu": poolInHCL, "a.tf": resource("helm_release", "")}, ".", "NodePool a"},
		"JSON":                         {tree{"a.tf.json": inJSON}, ".", "NodePool j"},
		"an override":                  {tree{"z.tf": poolInHCL, "a_override.tf": strings.Replace(poolInHCL, `"a"`, `"b"`, 1)}, ".", "NodePool b"},
		"one file of a module":         {tree{"a.tf": poolInHCL, "b.tf": resource("helm_release", ""), "c.tf": "{"}, "a.tf", "NodePool a"},
		"two versions of a file":       {tree{"a.tf": versioned("new"), "b.tf": versioned("old")}, "a.tf", "NodePool new"},
		"a broken file":                {tree{"a.tf": poolInHCL, "c.tf": "{"}, ".", "NodePool a; (invalid input c.tf)"},
	} {
		inTree(t, c.files)
		if got := summary(readAll(c.argument)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestKubernetesManifestConvertsTypes(t *testing.T) {
	for _, c := range []struct{ apiVersion, kind, spec, want string }{
		{"karpenter.sh/v1", "NodePool", `{weight = "5", limits = {cpu = 100}, disruption = {budgets = [{nodes = 1}]}}`,
			`{"disruption":{"budgets":[{"nodes":"1"}]},"limits":{"cpu":100},"weight":5}`},
		{"apps/v1", "Deployment", `{replicas = "3", paused = "true", template = {spec = {containers = [{args = [1], env = [{value = true}]}]}}}`,
			`{"paused":true,"replicas":3,"template":{"spec":{"containers":[{"args":["1"],"env":[{"value":"true"}]}]}}}`},
		{"policy/v1", "PodDisruptionBudget", `{maxUnavailable = 0, minAvailable = "10%", future = 1}`, `{"future":1,"maxUnavailable":0,"minAvailable":"10%"}`},
		{"karpenter.k8s.aws/v1", "EC2NodeClass", `{kubelet = {maxPods = "58"}, detailedMonitoring = "false"}`, `{"detailedMonitoring":false,"kubelet":{"maxPods":58}}`},
	} {
		inTree(t, tree{"main.tf": resource("kubernetes_manifest",
			`manifest = {apiVersion = "`+c.apiVersion+`", kind = "`+c.kind+`", metadata = {name = 1}, spec = `+c.spec+"}")})
		files, err := readAll("main.tf")
		if err != nil {
			t.Errorf("%s: %v", c.kind, err)
		} else if got := string(files.Objects[0].JSON); !strings.HasSuffix(got, `{"name":"1"},"spec":`+c.want+"}") {
			t.Errorf("%s, want the spec %s", got, c.want)
		}
	}
}
