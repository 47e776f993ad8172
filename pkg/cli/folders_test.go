package cli

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// repoFiles has the text of each file by its path.
type repoFiles map[string]string

func (r repoFiles) write(tb testing.TB) string {
	tb.Helper()
	root := tb.TempDir()
	for name, text := range r {
		file := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
			tb.Fatal(err)
		}
	}
	return root
}

func (r repoFiles) below(folder string) repoFiles {
	moved := repoFiles{}
	for name, text := range r {
		moved[folder+name] = text
	}
	return moved
}

func limitRangeWith(bounds string) string {
	return "apiVersion: v1\nkind: LimitRange\nmetadata: {name: sizes}\nspec: {limits: [{type: Container, " + bounds + "}]}\n"
}

func deploymentWith(name, limit, fields string) string {
	return fmt.Sprintf("apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: %s}\nspec:\n  template:\n    spec:\n"+
		"      containers:\n      - {name: app, resources: {limits: {memory: %s}}, %s}\n", name, limit, fields)
}

// javaDeployment has a heap of 1Gi.
func javaDeployment(name, limit string) string {
	return deploymentWith(name, limit, "image: eclipse-temurin, env: [{name: JAVA_TOOL_OPTIONS, value: -Xmx1g}]")
}

func overlayFiles(name, overlay, limit string) repoFiles {
	return repoFiles{
		"base/app.yaml": javaDeployment(name, "6Gi"), "base/kustomization.yaml": "resources: [app.yaml]",
		overlay + "/size.yaml": deploymentWith(name, limit, ""), overlay + "/kustomization.yaml": "resources: [../base]\npatches: [{path: size.yaml}]",
	}
}

// randomRepository has one workload with the limit, among sound ones and other files.
func randomRepository(random *rand.Rand, name, limit string) repoFiles {
	const kubelet = "kind: KubeletConfiguration\n"
	here := []string{"dev", "staging", "secrets"}[random.IntN(3)]
	subject := javaDeployment(name, limit)
	twin := javaDeployment(name, "6Gi")
	layouts := []repoFiles{
		{name + "/app.yml": subject},
		{here + ".yaml": subject + "---\n" + twin},
		{here + "/omitted.yaml": subject, here + "/app.yaml": twin, here + "/kustomization.yaml": "resources: [app.yaml]"},
		{here + "/app.yaml": subject, here + "/kustomization.yaml": "resources: [app.yaml, missing.yaml]"},
		{here + "/patch.yaml": subject, here + "/kustomization.yaml": "resources: [https://example.invalid/base]\npatches: [{path: patch.yaml}]"},
		overlayFiles(name, here, limit),
		{ // one environment is the base of another
			"eu/app.yaml": subject, "eu/kustomization.yaml": "namespace: eu\nresources: [app.yaml]",
			"us/size.yaml": deploymentWith(name, "5Gi", ""), "us/kustomization.yaml": "namespace: us\nresources: [../eu]\npatches: [{path: size.yaml}]",
		},
		{ // a base has a placeholder
			"base/app.yaml": javaDeployment(name, "64Mi"), "base/kustomization.yaml": "namespace: shop\nresources: [app.yaml]",
			"site/size.yaml": deploymentWith(name, limit, ""), "site/kustomization.yaml": "resources: [../base]\npatches: [{path: size.yaml}]",
		},
		{name + "/app.yaml": strings.Replace(subject, "memory: "+limit, "cpu: 1", 1), name + "/limits.yaml": limitRangeWith("default: {memory: " + limit + "}")},
	}
	files := layouts[random.IntN(len(layouts))]
	if random.IntN(2) == 0 {
		files = files.below("k8s/apps/team/one/")
	}
	for _, neighbor := range []repoFiles{
		{"prod/app.yaml": twin},
		overlayFiles(name, "qa", "5Gi").below("others/"),
		{"sandbox/limits.yaml": limitRangeWith("max: {memory: 64Mi}")},
		{"charts/db/Chart.yaml": "name: db", "charts/db/templates/db.yaml": javaDeployment("db", "4Gi") + "---\n{{ include \"db\" . }}: ["},
		repoFiles{
			"variable.yaml": javaDeployment("other", "'${LIMIT}'"), "failing/kustomization.yaml": "resources: [missing.yaml]",
			"node.yaml": "{apiVersion: v1, kind: Node, metadata: {name: one}}",
		}.below("test/e2e/data/odd/"),
		repoFiles{
			"broken.yaml": subject + "---\n\t}", "job.yaml": strings.Replace(javaDeployment("job", "much"), "apps/v1\nkind: Deployment", "batch/v1\nkind: Job", 1),
		}.below("test/e2e/data/bad/"),
		{"vendor/example.com/a/b/app.yaml": javaDeployment("theirs", "64Mi"), "node_modules/a/app.yaml": javaDeployment("theirs", "64Mi")},
		{"pools/a.yaml": kubelet + "maxPods: 58", "pools/b.yaml": kubelet + "maxPods: {{ pods }"},
		{"pools/50.conf": kubelet + "cpuManagerPolicy: static"},
		{"lscpu.txt": "# CPU,Core,Socket\n0,0,0\n1,"},
		{"chart/Chart.yaml": "name: x", "chart/templates/app.yaml": "{{ if .Values.on }}\nkind: Deployment\n{{ end }}"},
		{"package.json": `{"name": "web"}`, "README.md": "Set cpuManagerPolicy."},
	} {
		if random.IntN(3) == 0 {
			maps.Copy(files, neighbor)
		}
	}
	return files
}

func TestSweepLayoutChangesNoVerdict(t *testing.T) {
	for seed := range uint64(60) {
		for limit, want := range map[string]int{"4Gi": ExitReport, "768Mi": ExitFinding} {
			random := rand.New(rand.NewPCG(seed, 0))
			name := []string{"ledger", "token-service"}[random.IntN(2)]
			files := randomRepository(random, name, limit)
			root := files.write(t)
			if _, isBroken := files["test/e2e/data/bad/broken.yaml"]; isBroken && want == ExitReport {
				want = ExitError // a manifest that does not parse may have the problem
			}
			for _, command := range []string{"scan", "explain"} {
				out, errOut, status := runWithInput(t, "", command, "--fail-on=warning", "-f", root)
				if status != want || (want == ExitFinding && !strings.Contains(out, name)) {
					t.Fatalf("seed %d, %s of %q: status %d, want %d\n%s%s", seed, command, files, status, want, out, errOut)
				}
			}
		}
	}
}

func TestEachManifestOfOneNameIsChecked(t *testing.T) {
	const (
		pod  = "apiVersion: v1\nkind: Pod\nmetadata: {name: api}\nspec: {containers: [{name: app, resources: {limits: {memory: %s}}}]}"
		pool = "apiVersion: karpenter.sh/v1\nkind: NodePool\nmetadata: {name: api}\nspec: {template: {spec: {}}, disruption: {consolidateAfter: 5m, budgets: [{nodes: '%s'}]}}"
	)
	configured := deploymentWith("api", "1Gi", "image: eclipse-temurin, envFrom: [{configMapRef: {name: jvm}}]") +
		"---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: jvm}\ndata: {JAVA_TOOL_OPTIONS: -Xmx%s}"
	for text, values := range map[string][2]string{javaDeployment("api", "%s"): {"512Mi", "4Gi"}, pod: {"512m", "1Gi"}, pool: {"0", "10%"}, configured: {"2g", "256m"}} {
		root := repoFiles{"faulty.yaml": fmt.Sprintf(text, values[0]), "sound.yaml": fmt.Sprintf(text, values[1])}.write(t)
		faulty := filepath.Join(root, "faulty.yaml")
		sound := filepath.Join(root, "sound.yaml")
		html, _ := run(t, ExitReport, "scan", "-f", root, "-o", "html")
		for _, from := range [][]string{{"-f", root}, {"-f", faulty, "-f", sound}, {"-f", sound, "-f", faulty, "-f", root}, {"-f", textFile(t, html)}} {
			if rows := simulated(t, append([]string{"scan"}, from...)...).Scan.Rows; len(rows) != 1 || rows[0].Subject.File != faulty {
				t.Errorf("%v in %v: rows %+v", values, from, rows)
			}
			if out, _ := run(t, ExitFinding, append([]string{"explain", "--fail-on=warning"}, from...)...); !strings.Contains(out, "faulty.yaml") {
				t.Errorf("%v in %v: the file is not named:\n%s", values, from, out)
			}
		}
	}
}

func TestManifestsOfOneNameHaveOneSeriesAndNoPatch(t *testing.T) {
	root := repoFiles{"a.yaml": javaDeployment("api", "512Mi"), "b.yaml": javaDeployment("api", "768Mi")}.write(t)
	if out, _ := run(t, ExitReport, "scan", "-f", root, "-o", "prometheus"); strings.Count(out, "noderes_cause_pods{") != 1 {
		t.Error(out)
	}
	for _, format := range []string{"patch", "kustomize"} {
		if out, _ := run(t, ExitReport, "explain", "-f", root, "-o", format); strings.Count(out, "# ") != 2 || strings.Count(out, "\n") != 2 {
			t.Errorf("want only a comment for each file:\n%s", out)
		}
	}
}

func TestFilesThatAreNotReadAreListed(t *testing.T) {
	faulty := javaDeployment("api", "512Mi")
	root := repoFiles{
		"outside/app.yaml": faulty, "outside/kustomization.yaml": "resources: [app.yaml]",
		"repo/app.yaml": javaDeployment("web", "4Gi"), "repo/keys.yaml": faulty,
		"repo/kustomization.yaml":         "resources: [app.yaml]\nsecretGenerator: [{name: keys, files: [k=keys.yaml], envs: [absent.env]}]",
		"repo/escapes/kustomization.yaml": "resources: [../../outside/app.yaml]",
		"repo/linked/kustomization.yaml":  "resources: [../link]",
		"repo/a/b/c/d/deep.yaml":          faulty + "\t}", "repo/.k8s/app.yaml": faulty, "repo/app.yaml.j2": faulty,
		"repo/broken.yaml": faulty + "\t}", "repo/chart/Chart.yaml": "name: x",
		"repo/secret.yaml": "kind: Secret\nstringData: {password: *hunter2}", "repo/.github/ci.yaml": "on: push", "repo/package.json": "{}",
	}.write(t) + "/repo/"
	if err := os.Symlink("../outside", root+"link"); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, unread := range simulated(t, "scan", "-f", root).Scan.NotRead {
		got = append(got, strings.TrimPrefix(unread.File, root))
	}
	want := []string{".k8s/app.yaml", "a/b/c/d/deep.yaml", "app.yaml.j2", "broken.yaml", "chart", "escapes/kustomization.yaml", "link", "linked/kustomization.yaml"}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("not read: %q, want %q", got, want)
	}
	for _, command := range []string{"scan", "explain"} {
		for _, format := range []string{"text", "wide", "markdown", "html"} {
			if out, errOut := run(t, ExitReport, command, "-f", root, "-o", format); !strings.Contains(out, "8 files") || strings.Contains(out+errOut, "hunter2") {
				t.Errorf("%s -o %s: %.2000s%s", command, format, out, errOut)
			}
		}
	}
}

func TestUnreadSettingsGetNoDefault(t *testing.T) {
	pods := "-f=" + textFile(t, "spec: {containers: [{name: a, resources: {limits: {cpu: 2, memory: 1Gi}}}]}")
	toml := "--from=" + textFile(t, "[settings.kubernetes]\ncpu-manager-policy = \"static\"\n")
	for _, command := range []string{"placement", "whatif"} {
		args := []string{command, pods, "--fail-on=warning", "--from=" + exampleMachine + "lscpu.txt"}
		for _, settings := range []string{toml, "-f=" + exampleMachine + "kubelet.yaml", "-f=" + repoFiles{"gke.yaml": "kubeletConfig: {cpuManagerPolicy: static}"}.write(t)} {
			if out, _ := run(t, ExitError, append(args, settings)...); !strings.Contains(out, "/proxy/configz") {
				t.Error(out)
			}
		}
		if out, _ := run(t, ExitReport, append(args, "-f="+repoFiles{"app.jsonnet": "{}"}.write(t))...); !strings.Contains(out, "1 file not read") {
			t.Error(out)
		}
		run(t, ExitReport, append(args, toml, "--set=cpuManagerPolicy=static,reservedSystemCPUs=0,16")...)
		run(t, ExitReport, append(args, toml, "--from="+exampleMachine+"kubelet.yaml")...)
	}
}

func TestTextGetsAnAnswerOrOneCommand(t *testing.T) {
	const (
		klog     = "E0302 10:15:07.412233    1822 kubelet.go:2320] "
		smt      = klog + `"Failed to admit pod" pod="shop/api" err="SMT Alignment Error: requested 3 cpus not multiple cpus per core = 2"` + "\n"
		wholePod = "-o yaml | kubectl noderes explain -f -"
	)
	for text, want := range map[string]string{
		"CPUThrottlingHigh is firing\n":                     "kubectl noderes explain pod POD",
		"resources:\n  limits:\n    cpu: 200m\n":            "kubectl noderes explain pod POD",
		"Karpenter: why: no consolidation?":                 "> cluster.json",
		klog + "node a cannot be removed\n":                 "> cluster.json",
		"Waited for 1s due to client-side throttling":       wholePod,
		"api-0   0/1   UnexpectedAdmissionError   0   1m\n": wholePod,
		"api-0   0/1   OutOfcpu   0   1m\n":                 "OutOfcpu",
		smt:                                                 "SMTAlignmentError",
		"```\n" + smt + "```\n```\napiVersion: v1\nkind: Pod\nmetadata: {name: api}\nspec: {containers: [{name: a}]}\n```\n": "SMTAlignmentError",
	} {
		if out, errOut, _ := runWithInput(t, text, "explain", "-f", "-"); !strings.Contains(out+errOut, want) || strings.Contains(errOut, "yaml:") {
			t.Errorf("%q: want %s, got\n%s%s", text, want, out, errOut)
		}
	}
}

func TestManifestsAreCheckedBesideACluster(t *testing.T) {
	const (
		livePod = "apiVersion: v1\nkind: Pod\nmetadata: {name: %s, uid: p}\nspec: {nodeName: one, containers: [{name: app}]}\nstatus: {phase: Running}"
		barePod = "apiVersion: v1\nkind: Pod\nmetadata: {name: api}\nspec: {containers: [{name: app, resources: {limits: {memory: %s}}}]}"
	)
	clusters := []string{
		fmt.Sprintf(livePod, "db"), fmt.Sprintf(livePod, "api-0"),
		"apiVersion: v1\nkind: Node\nmetadata: {name: one}\nstatus: {conditions: [{type: Ready, status: 'True'}]}",
	}
	manifests := map[string]int{
		javaDeployment("api", "4Gi"): ExitReport, javaDeployment("api", "512Mi"): ExitFinding,
		fmt.Sprintf(barePod, "1Gi"): ExitReport, fmt.Sprintf(barePod, "512m"): ExitFinding,
	}
	for _, cluster := range clusters {
		for manifest, want := range manifests {
			root := repoFiles{"cluster.yaml": cluster, "manifest.yaml": manifest}.write(t)
			saved := filepath.Join(root, "cluster.yaml")
			written := filepath.Join(root, "manifest.yaml")
			html, _ := run(t, ExitReport, "scan", "-f", root, "-o", "html")
			for _, from := range [][]string{{"-f", root}, {"-f", saved, "-f", written}, {"-f", written, "-f", saved}, {"-f", textFile(t, html)}} {
				for _, command := range []string{"scan", "explain"} {
					if out, errOut, status := runWithInput(t, "", append([]string{command, "--fail-on=warning"}, from...)...); status != want {
						t.Errorf("%s %v: status %d, want %d\n%s\n%s\n%s%s", command, from, status, want, cluster, manifest, out, errOut)
					}
				}
			}
		}
	}
}

func TestNamedManifestThatIsNotValidFailsAGate(t *testing.T) {
	sound := textFile(t, javaDeployment("api", "4Gi"))
	for text, want := range map[string]int{javaDeployment("web", "4Gi") + "\t}": ExitError, "# Services\n\nApply these with kubectl.": ExitReport} {
		other := textFile(t, text)
		for _, command := range []string{"scan", "explain"} {
			run(t, want, command, "--fail-on=warning", "-f", sound, "-f", other)
			run(t, want, command, "--fail-on=warning", "-f", other, "-f", sound)
			run(t, ExitReport, command, "-f", other, "-f", sound)
		}
	}
}

func TestWhatIsLeftOutIsListedAndHidesNothingElse(t *testing.T) {
	const deep = "k8s/apps/books/overlays/prod/"
	faulty := javaDeployment("api", "512Mi")
	invalid := strings.Replace(javaDeployment("web", "4Gi"), "spec:\n", "spec:\n  replicas: ${N}\n", 1)
	for name, test := range map[string]struct {
		files  repoFiles
		status int
	}{
		"fixture":         {repoFiles{"pkg/check/heap/testdata/bad.yaml": faulty}, ExitReport},
		"upper case":      {repoFiles{"api.YAML": faulty}, ExitReport},
		"deep upper case": {repoFiles{deep + "api.YML": faulty}, ExitReport},
		"invalid sibling": {repoFiles{"api.yaml": faulty, "web.yaml": invalid, "kustomization.yaml": "resources: [api.yaml, web.yaml]"}.below(deep), ExitFinding},
	} {
		t.Run(name, func(t *testing.T) {
			test.files["sound.yaml"] = javaDeployment("sound", "4Gi")
			root := test.files.write(t)
			run(t, test.status, "scan", "--fail-on=warning", "-f", root)
			if unread := simulated(t, "scan", "-f", root).Scan.NotRead; len(unread) != 1 {
				t.Errorf("not read: %+v, want one entry", unread)
			}
		})
	}
}
