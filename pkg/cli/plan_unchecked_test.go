package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

func TestWhatTerraformReplaces(t *testing.T) {
	t.Parallel()
	web, err := os.ReadFile(smallClusters + "repo/web.yaml")
	if err != nil {
		t.Fatal(err)
	}
	file := func(name, text string) fileEdit { return fileEdit{name, "", text} }
	inMain := func(old, with string) fileEdit { return fileEdit{"main.tf", old, with} }
	moved := func(from, to string) fileEdit { return file("moved.tf", "moved {\nfrom = "+from+"\nto = "+to+"\n}") }
	removed := func(from, destroy string) fileEdit {
		return file("main.tf", "removed {\nfrom = "+from+"\nlifecycle { destroy = "+destroy+" }\n}")
	}
	resource := "resource \"kubectl_manifest\" \"a\" {\nforce_new = false\nyaml_body = <<YAML\n" + string(web) + "YAML\n}\n"
	base := edits(deleted("web.yaml"), file("main.tf", resource))
	forced := slices.Concat(base, edits(inMain("false", "true")))
	renamed := inMain(`"a"`, `"b"`)
	keyed := inMain("force_new = false", `for_each = toset(["x"])`)
	callsModule := file("main.tf", `module "m" { source = "./m" }`)
	scene := func(want string, head ...fileEdit) pullScene {
		return pullScene{base: base, head: head, want: want, withoutBase: "passes"}
	}
	group := edits(file("main.tf", "resource \"google_container_node_pool\" \"a\" {\nversion = \"1.34.1\"\n}"))
	release := edits(file("main.tf", `resource "helm_release" "a" { set = [{name = "image.tag", value = "v1"}, {name = "workers", value = 3}] }`))
	addon := edits(file("main.tf", "resource \"aws_eks_addon\" \"a\" {\naddon_version = \"v1\"\nconfiguration_values = jsonencode({replicaCount = 3})\n}"))
	runScenes(t, map[string]pullScene{
		"the values of an add-on":      {base: addon, head: edits(inMain("3", "9")), want: "unrendered"},
		"the version of an add-on":     {base: addon, head: edits(inMain("v1", "v2")), want: "passes", withoutBase: "unrendered"},
		"renamed":                      scene("unknown", renamed),
		"moved":                        scene("passes", renamed, moved("kubectl_manifest.a", "kubectl_manifest.b")),
		"moved in JSON":                scene("passes", renamed, file("moved.tf.json", `{"moved":[{"from":"kubectl_manifest.a","to":"kubectl_manifest.b"}]}`)),
		"moved to an index":            scene("passes", renamed, inMain("force_new = false", "count = 1"), moved("kubectl_manifest.a", "kubectl_manifest.b[0]")),
		"for_each":                     scene("unknown", keyed),
		"moved to a key":               scene("passes", keyed, moved("kubectl_manifest.a", `kubectl_manifest.a["x"]`)),
		"in a module":                  scene("unknown", callsModule, file("m/main.tf", resource)),
		"moved to a module":            scene("passes", callsModule, file("m/main.tf", resource), moved("kubectl_manifest.a", "module.m.kubectl_manifest.a")),
		"in another file":              scene("passes", deleted("main.tf"), file("web.tf", resource)),
		"in another root module":       scene("unknown", deleted("main.tf"), file("other/main.tf", resource)),
		"out of Terraform":             scene("unknown", deleted("main.tf"), file("web.yaml", string(web))),
		"forgotten for a file":         scene("passes", removed("kubectl_manifest.a", "false"), file("web.yaml", string(web))),
		"destroyed for a file":         scene("unknown", removed("kubectl_manifest.a", "true"), file("web.yaml", string(web))),
		"a forgotten node group":       {base: group, head: edits(removed("google_container_node_pool.a", "false")), want: "passes"},
		"an edit":                      scene("passes", inMain("web:1.0", "web:1.1")),
		"an edit with force_new":       {base: forced, head: edits(inMain("web:1.0", "web:1.1")), want: "unknown"},
		"no edit with force_new":       {base: forced, want: "passes"},
		"accepted":                     {base: base, head: edits(renamed), flags: []string{"--accept", "unknown"}, want: "(unknown)", withoutBase: "passes"},
		"a node group's patch version": {base: group, head: edits(inMain("34.1", "34.2")), want: "unknown"},
		"a moved node group":           {base: group, head: edits(renamed, moved("google_container_node_pool.a", "google_container_node_pool.b")), want: "passes", withoutBase: "unknown"},
		"an image tag in set":          {base: release, head: edits(inMain("v1", "v2")), want: "passes", withoutBase: "unrendered"},
		"another value in set":         {base: release, head: edits(inMain("3", "9")), want: "unrendered"},
	})
}

func TestASyncedPathIsSimulated(t *testing.T) {
	t.Parallel()
	base := editedCopy(t, t.TempDir(), newFile(".git", ""),
		newFile("prod/apps.yaml", "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps}, spec: {path: ./apps}}"))
	if err := os.CopyFS(filepath.Join(base, "apps"), os.DirFS(smallClusters+"repo")); err != nil {
		t.Fatal(err)
	}
	for want, edit := range map[string]fileEdit{"passes": newImage, "drift": newAMI, "deletion": inKarpenter("name: general", "name: apps")} {
		edit.file = "apps/" + edit.file
		out, _ := run(t, statusOf(want), "plan", "-R", "-f", filepath.Join(editedCopy(t, base, edit), "prod"), "--base", filepath.Join(base, "prod"),
			"--from", smallClusters+"karpenter", "--fail-on", "warning", "-o", "json")
		if got, _ := outcomeOf(t, out); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAMissingBaseIsUnknown(t *testing.T) {
	t.Parallel()
	missing := []string{"--base", filepath.Join(t.TempDir(), "gone")}
	runScenes(t, map[string]pullScene{
		"fails":    {flags: missing, want: "unknown"},
		"accepted": {flags: append(missing, "--accept", "unknown"), want: "(unknown)"},
	})
}

// The recipe's ClusterRole does not grant pods/proxy.
func TestTheCheckNeedsNoPermissionForPrices(t *testing.T) {
	t.Parallel()
	arguments, base := pullScene{head: edits(cpuRequest("100m"), replicas(3))}.arguments(t)
	cluster := arguments[slices.Index(arguments, "--from")+1]
	if err := os.Remove(filepath.Join(cluster, "cluster/karpenter-metrics.txt")); err != nil {
		t.Fatal(err)
	}
	for reason, status := range map[string]int{snapshot.ReasonForbidden: ExitReport, snapshot.ReasonTimeout: ExitError} {
		gaps := fmt.Appendf(nil, `[{"path":"cluster/karpenter-metrics.txt","reason":%q,"detail":"needs get pods/proxy","request":"get pods/proxy"}]`, reason)
		if err := os.WriteFile(filepath.Join(cluster, "gaps.json"), gaps, 0o600); err != nil {
			t.Fatal(err)
		}
		run(t, status, append(arguments, "--base", base)...)
	}
}
