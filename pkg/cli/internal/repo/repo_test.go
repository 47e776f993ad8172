package repo

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/values"
	"github.com/noderes/kubectl-noderes/pkg/internal/revision"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const apiManifest = `apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  template:
    spec:
      containers:
      - name: app
        image: api:1
        args: [--workers, "4"]
        resources:
          limits:
            memory: 256Mi
`

const (
	limitValues = "resources:\n  limits:\n    memory: 256Mi\n"
	limitPatch  = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: api}\nspec: {template: {spec: {containers: [{name: app, resources: {limits: {memory: 256Mi}}}]}}}\n"
	chartYAML   = "apiVersion: v2\nname: api\nversion: 1.0.0\n"
	originYAML  = "[remote \"origin\"]\n\turl = git@git.example.com:acme/gitops.git\n"
)

var (
	apiDeployment = change.Object{APIVersion: "apps/v1", Kind: "Deployment", Namespace: "prod", Name: "api"}
	limitFix      = Fix{Edits: change.StrategicPatch(apiDeployment, change.Field([]any{document{"name": "app", "resources": change.Field("1Gi", "limits", "memory")}},
		"spec", "template", "spec", "containers")).Edits()}
)

func applicationSet(generator, source string) string {
	return "apiVersion: argoproj.io/v1alpha1\nkind: ApplicationSet\nmetadata: {name: apps, namespace: argocd}\nspec:\n  generators: [" + generator +
		"]\n  template:\n    metadata: {name: '{{name}}'}\n    spec:\n      destination: {namespace: '{{name}}'}\n      source: {repoURL: '" + repositoryURL + "', " + source + "}\n"
}

// TestPlaces asks for a higher limit of the Deployment that Application prod deploys.
func TestPlaces(t *testing.T) {
	const (
		folder    = "path: prod"
		withFile  = "path: chart, helm: {valueFiles: [prod.yaml]}"
		parameter = "chart: api, helm: {parameters: [{name: memoryLimit, value: 256Mi}]}"
		inline    = "chart: api, helm: {valuesObject: {resources: {limits: {memory: 256Mi}}}}"
	)
	chart := files{"chart/Chart.yaml": chartYAML, "chart/values.yaml": limitValues}
	with := func(base, more files) files {
		all := maps.Clone(base)
		maps.Copy(all, more)
		return all
	}
	plain := files{"prod/api.yaml": apiManifest}
	tests := []struct {
		name, source string
		files        files
		// file is the one that the diff changes. Without one, the reason has the text of declined.
		file, declined string
	}{
		{name: "remote by another protocol", source: folder, files: with(plain, files{".git/config": originYAML}), file: "prod/api.yaml"},
		{name: "another repository", source: folder, files: with(plain, files{".git/config": strings.Replace(originYAML, "gitops", "other", 1)}), declined: "not a remote"},
		{name: "another environment's branch", source: folder + ", targetRevision: main", declined: "branch staging",
			files: with(plain, files{".git/HEAD": "ref: refs/heads/staging", ".git/packed-refs": "a refs/remotes/origin/main\nb refs/remotes/origin/staging\n"})},
		{name: "new branch", source: folder + ", targetRevision: main", file: "prod/api.yaml",
			files: with(plain, files{".git/HEAD": "ref: refs/heads/fix", ".git/refs/heads/main": "a"})},
		{name: "folder of two Applications", source: folder, files: with(plain, files{"apps/dev.yaml": application("dev", folder)}), declined: "Application dev"},
		{name: "overlay that is another's base", source: folder, declined: "also read by staging",
			files: with(plain, files{"prod/kustomization.yaml": "resources: [api.yaml]", "staging/kustomization.yaml": "resources: [../prod]"})},
		{name: "overlay of two Applications", source: folder, file: "apps/prod.yaml", files: with(plain, files{"prod/kustomization.yaml": "resources: [api.yaml]",
			"apps/prod.yaml": application("prod", folder), "apps/dev.yaml": application("dev", folder)})},
		{name: "root that applies itself", source: inline, file: "apps/prod.yaml", files: files{"apps/kustomization.yaml": "resources: [root.yaml, prod.yaml]",
			"apps/root.yaml": application("root", "path: apps"), "apps/prod.yaml": application("prod", inline)}},
		{name: "JSON on one line", source: folder, files: files{"prod/api.json": string(revision.Encode(decode(t, apiManifest)))}, file: "prod/api.json"},
		{name: "folder of every cluster", source: folder, files: with(plain, files{"set.yaml": applicationSet("{clusters: {}}", folder)}), declined: "also read by"},
		{name: "folder for each cluster", source: folder, files: with(plain, files{"set.yaml": applicationSet("{clusters: {}}", "path: '{{name}}'")}), file: "prod/api.yaml"},
		{name: "plugin", source: folder + ", plugin: {name: envsubst}", files: plain, declined: "plugin"},
		{name: "signed by SOPS", source: folder, files: files{"prod/api.yaml": apiManifest + "sops: {mac: x}\n"}, declined: "no single value"},
		{name: "credential after the line", source: folder, files: files{"prod/api.yaml": apiManifest + "        env: [{name: A, value: 'postgres://u:hunter2@db/x'}]\n"}, declined: "credential"},
		{name: "patch of a remote base", source: folder, file: "prod/size.yaml",
			files: files{"prod/size.yaml": limitPatch, "prod/kustomization.yaml": "resources: ['https://example.invalid/api.yaml']\npatches: [{path: size.yaml}]\n"}},
		{name: "remote base", source: folder, files: files{"prod/kustomization.yaml": "resources: ['https://example.invalid/api.yaml']\n"}, file: "prod/kustomization.yaml"},
		{name: "inflated chart", source: folder, file: "prod/values.yaml",
			files: files{"prod/values.yaml": limitValues, "prod/kustomization.yaml": "helmCharts: [{name: api, valuesFile: values.yaml}]\n"}},
		{name: "patch over an inflated chart", source: folder, file: "prod/size.yaml", files: files{"prod/values.yaml": limitValues, "prod/size.yaml": limitPatch,
			"prod/kustomization.yaml": "helmCharts: [{name: api, valuesFile: values.yaml}]\npatches: [{path: size.yaml}]\n"}},
		{name: "defaults of the only release", source: "path: chart, helm: {}", files: with(chart, files{"apps/prod.yaml": application("prod", "path: chart, helm: {}")}), file: "chart/values.yaml"},
		{name: "defaults of unseen releases", source: withFile, files: with(chart, files{"chart/prod.yaml": "# empty\n"}), file: "chart/prod.yaml"},
		{name: "flat parameter", source: parameter, files: files{"apps/prod.yaml": application("prod", parameter)}, file: "apps/prod.yaml"},
		{name: "inline values outside the checkout", source: inline, files: plain, declined: "does not define"},
		{name: "generator's file", source: inline, file: "tenants/prod.json", files: files{
			"tenants/prod.json": `{"name": "prod", "memory": "256Mi"}`, "tenants/dev.json": `{"name": "dev", "memory": "256Mi"}`,
			"set.yaml": applicationSet("{git: {repoURL: '"+repositoryURL+"', files: [{path: 'tenants/*.json'}]}}", strings.Replace(inline, "256Mi", "'{{memory}}'", 1))}},
		{name: "literal of a template", source: inline, declined: "Application dev", files: files{"set.yaml": applicationSet("{list: {elements: [{name: prod}, {name: dev}]}}", inline)}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			dir := test.files.save(t)
			diff, err := diffOf(t, dir, limitFix, decode(t, application("prod", test.source)), trackedBy("prod", decode(t, apiManifest)))
			if test.file == "" {
				if err == nil || !strings.Contains(err.Error(), test.declined) {
					t.Fatalf("got error %v, want one with %q:\n%s", err, test.declined, diff.Patch())
				}
				return
			}
			noError(t, err)
			if len(diff.Files) != 1 || diff.Files[0].Path != test.file || !strings.Contains(diff.Patch(), "1Gi") {
				t.Fatalf("got this diff, want one that sets 1Gi in %s:\n%s", test.file, diff.Patch())
			}
			gitApply(t, dir, diff)
		})
	}
}

// The values have a mapping named containers, which a patch must not take for a pod's list.
func TestInheritedValuesOfHelmReleaseGetPatch(t *testing.T) {
	const (
		release = "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: api}\n" +
			"spec: {values: {containers: {app: {resources: {limits: {memory: 256Mi}}}}}}\n"
		kustomization = "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: prod, namespace: prod}\n" +
			"spec: {path: ./prod, sourceRef: {kind: GitRepository, name: git}}\n"
	)
	appliedBy := func(group, name, manifest string) document {
		metadata := document{"namespace": "prod", "labels": document{group + ".toolkit.fluxcd.io/name": name, group + ".toolkit.fluxcd.io/namespace": "prod"}}
		return values.Merge(decode(t, manifest), document{"metadata": metadata})
	}
	dir := files{"base/release.yaml": release, "base/kustomization.yaml": "resources: [release.yaml]\n",
		"prod/kustomization.yaml": "namespace: prod\nresources: [../base]\n", "dev/kustomization.yaml": "namespace: dev\nresources: [../base]\n"}.save(t)
	diff, err := diffOf(t, dir, limitFix, decode(t, kustomization), appliedBy("kustomize", "prod", release), appliedBy("helm", "api", apiManifest))
	noError(t, err)
	if len(diff.Files) != 1 || diff.Files[0].Path != "prod/kustomization.yaml" || !diff.InChart {
		t.Errorf("got this diff, want a patch of the values in prod:\n%s", diff.Patch())
	}
}

func TestLinkedFileIsShared(t *testing.T) {
	dir := files{"prod/api.yaml": apiManifest}.save(t)
	noError(t, os.Symlink("prod", filepath.Join(dir, "staging")))
	if diff, err := diffOf(t, dir, limitFix, decode(t, application("prod", "path: prod")), trackedBy("prod", decode(t, apiManifest))); err == nil {
		t.Errorf("got a diff of a file that staging links to:\n%s", diff.Patch())
	}
}

func TestKeyOfTwoWorkloadsIsDeclined(t *testing.T) {
	source := "path: chart, helm: {valueFiles: [prod.yaml]}"
	dir := files{"chart/Chart.yaml": chartYAML, "chart/prod.yaml": limitValues}.save(t)
	worker := revision.MapAt(withValue(decode(t, apiManifest), []string{"metadata", "name"}, "worker"))
	_, err := diffOf(t, dir, limitFix, decode(t, application("prod", source)), trackedBy("prod", decode(t, apiManifest)), trackedBy("prod", worker))
	if err == nil || !strings.Contains(err.Error(), "Deployment worker") {
		t.Errorf("got error %v, want one that names the other Deployment", err)
	}
}

func TestSettingsArePartOfTheFix(t *testing.T) {
	dir := files{"prod/api.yaml": apiManifest}.save(t)
	cluster := []document{decode(t, application("prod", "path: prod")), trackedBy("prod", decode(t, apiManifest))}
	fix := Fix{Edits: limitFix.Edits, Workload: apiDeployment, Container: "app", Settings: []report.Setting{{Name: "--workers", Was: "4", Value: "2", Source: "args"}}}
	diff, err := diffOf(t, dir, fix, cluster...)
	noError(t, err)
	if patch := diff.Patch(); !strings.Contains(patch, `+        args: [--workers, "2"]`) || !strings.Contains(patch, "1Gi") {
		t.Errorf("got this diff, want the flag and the limit:\n%s", patch)
	}
	fix.Settings[0].Source = "image"
	if diff, err := diffOf(t, dir, fix, cluster...); err == nil {
		t.Errorf("got a diff of a part of the fix:\n%s", diff.Patch())
	}
}

func TestContextStopsBeforeCredentials(t *testing.T) {
	for _, secret := range []string{"password: hunter2\n", "- name: DB_PASSWORD\n  value: hunter2\n", "- --token\n- hunter2\n", "apiKey: |\n  hunter2\n", "note: \x1b[2Jhunter2\n"} {
		old := strings.SplitAfter("a: 1\n"+secret+"memory: 256Mi\nb: 2\n"+secret, "\n")
		next := strings.SplitAfter(strings.Replace(strings.Join(old, ""), "256Mi", "1Gi", 1), "\n")
		hunks, isSafe := hunksOf(diffLines(old[:len(old)-1], next[:len(next)-1]))
		patch := Diff{Files: []FileDiff{{Path: "values.yaml", Hunks: hunks}}}
		if !isSafe || strings.Contains(patch.Patch(), "hunter2") || countWithout(hunks[0].Lines, screen.Kept) != 2 {
			t.Fatalf("safe: %t, want the change without the credential:\n%s", isSafe, patch.Patch())
		}
		gitApply(t, files{"values.yaml": strings.Join(old, "")}.save(t), patch)
	}
}

func TestOpenRejectsFoldersWithoutManifests(t *testing.T) {
	dir := files{"README.md": "text", "package.json": "{}"}.save(t)
	for _, name := range []string{".", "missing", "README.md"} {
		if _, err := Open(filepath.Join(dir, name)); err == nil {
			t.Errorf("%s opens as a checkout", name)
		}
	}
}

// Without a deployer, only the content says which overlay is the source.
func TestSourceByContent(t *testing.T) {
	base := files{"base/api.yaml": apiManifest, "base/kustomization.yaml": "resources: [api.yaml]\n", ".git/HEAD": "ref: refs/heads/main",
		"staging/kustomization.yaml": "resources: [../base]\n"}
	const prod = "namespace: prod\nresources: [../base]\n"
	for _, test := range []struct{ name, prod, folder, file string }{
		{name: "the overlay with the namespace", prod: prod, file: "prod/kustomization.yaml"},
		{name: "that overlay is ahead of the cluster", prod: prod + "images: [{name: api, newTag: '2'}]\n"},
		{name: "only the base is given", prod: prod, folder: "base"},
	} {
		t.Run(test.name, func(t *testing.T) {
			checkout := maps.Clone(base)
			checkout["prod/kustomization.yaml"] = test.prod
			stored := revision.MapAt(withValue(decode(t, apiManifest), []string{"metadata", "namespace"}, "prod"))
			diff, err := diffOf(t, filepath.Join(checkout.save(t), test.folder), limitFix, stored)
			var edited string
			for _, file := range diff.Files {
				edited += file.Path
			}
			if edited != test.file {
				t.Errorf("the diff edits %q, want %q: %v", edited, test.file, err)
			}
		})
	}
}

// The new request equals the old limit, so the shortest diff would keep that line and hide the old limit.
func TestReplacedValueStandsBesideTheOldOne(t *testing.T) {
	next := []string{"limits:", "  memory: 1Gi", "requests:", "  memory: 256Mi"}
	for want, old := range map[string][]string{
		" -+ -+": {"limits:", "  memory: 256Mi", "requests:", "  memory: 128Mi"},
		" -+++":  {"limits:", "  memory: 256Mi"},
	} {
		var signs string
		for _, line := range diffLines(old, next) {
			signs += string(line.Sign)
		}
		if signs != want {
			t.Errorf("from %q: the signs are %q, want %q", old, signs, want)
		}
	}
}
