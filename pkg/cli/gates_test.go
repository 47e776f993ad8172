package cli

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/input/unwrap/unwraptest"
)

func TestBrokenManifestInAFolderFailsAGate(t *testing.T) {
	const deep = "k8s/apps/books/overlays/prod/"
	sound := javaDeployment("web", "4Gi")
	for name, test := range map[string]struct {
		text   string
		status int
	}{
		"web.yaml":                {sound + "\t}", ExitError},
		deep + "web.yaml":         {sound + "\t}", ExitError},
		deep + "amount.yaml":      {javaDeployment("web", "4 GB"), ExitError},
		"web.json":                {`{"apiVersion": "apps/v1", "kind": "Deployment" "spec": {}}`, ExitError},
		"settings.yaml":           {"apiVersion: v1\nkind: ConfigMap\ndata:\n   a: '{{ b }}'\n  c: d\n", ExitError},
		"prod/kustomization.yaml": {"resources: [web.yaml\n", ExitError},
		"template.yaml":           {"apiVersion: apps/v1\nkind: Deployment\nmetadata:\n  name: {{ .Name }}\n", ExitReport},
		deep + "variable.yaml":    {javaDeployment("web", `"${MEMORY}"`), ExitReport},
		"values.yaml":             {"controller:\n  kind: DaemonSet\n  containers: []\n", ExitReport},
		"workflow.yaml":           {"on: push\n  jobs: [\n", ExitReport},
		".hidden/web.yaml":        {sound + "\t}", ExitReport},
	} {
		t.Run(name, func(t *testing.T) {
			root := repoFiles{"api.yaml": javaDeployment("api", "4Gi"), name: test.text}.write(t)
			for _, command := range []string{"scan", "explain"} {
				run(t, test.status, command, "--fail-on=warning", "-f", root)
				run(t, ExitReport, command, "-f", root)
			}
		})
	}
}

func TestDroppedInputFailsAGate(t *testing.T) {
	manifest := textFile(t, javaDeployment("api", "4Gi"))
	run(t, ExitReport, "scan", "--fail-on=warning", "-f", manifest)
	if out, _ := run(t, ExitError, "scan", "--fail-on=warning", "-f", "demo/shop", "-f", manifest, "-o", "junit"); !strings.Contains(out, "demo/shop") {
		t.Errorf("the dropped input is not named: %s", out)
	}
}

func TestSavedScanThatADefaultCutShortFailsAGate(t *testing.T) {
	for census, want := range map[string]int{`,"nodesBeyondDefault":10`: ExitError, `,"nodesBeyondDefault":0`: ExitReport, "": ExitError} {
		files := repoFiles{
			"bundle.json":         `{"formatVersion":1,"capturedAt":"2027-01-04T10:00:00Z"}`,
			"cluster/census.json": `{"of":"pods of all namespaces","pods":60` + census + `}`,
			"cluster/pods.json":   `{"kind":"PodList","apiVersion":"v1","items":[]}`,
		}
		for i := range 50 {
			files[fmt.Sprintf("nodes/n%d/stats-summary.json", i)] = "{}"
		}
		bundle := files.write(t)
		run(t, want, "scan", "--fail-on=warning", "--from", bundle)
		run(t, ExitReport, "scan", "--fail-on=warning", "--max-nodes=50", "--from", bundle)
		run(t, ExitReport, "scan", "--from", bundle)
	}
}

func TestInvalidNamespaceIsAnError(t *testing.T) {
	for _, namespace := range []string{"shop,pay", "Shop", "shop pay", "*"} {
		if out, _ := run(t, ExitError, "scan", "-n", namespace, "--fail-on=warning", "--from", "demo/shop"); out != "" {
			t.Errorf("%s: %s", namespace, out)
		}
	}
}

func TestPriorityClassOfAChangeMustExist(t *testing.T) {
	naming := func(class string) []fileEdit {
		return edits(inWeb("      containers:", "      priorityClassName: "+class+"\n      containers:"))
	}
	classes := edits(storedList("priorityclasses", `{"apiVersion":"scheduling.k8s.io/v1","kind":"PriorityClass","metadata":{"name":"high"},"value":1000}`))
	runScenes(t, map[string]pullScene{
		"mistyped": {stored: classes, head: naming("hihg"), want: "pending"},
		"unused":   {stored: classes, head: naming("high"), want: "passes"},
		"built in": {head: naming("system-cluster-critical"), want: "passes"},
		"not read": {head: naming("high"), want: "unknown"},
	})
}

func TestConfigMapOfAChangeIsChecked(t *testing.T) {
	const tooLarge = "finding:memory-near-limit"
	withHeap := func(size string) []fileEdit {
		return edits(inWeb("          resources:", "          envFrom: [{configMapRef: {name: jvm}}]\n          resources:"),
			newFile("jvm.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: jvm, namespace: shop}, data: {JAVA_TOOL_OPTIONS: -Xmx"+size+"}}"))
	}
	inJVM := func(old, with string) []fileEdit { return edits(fileEdit{"jvm.yaml", old, with}) }
	stored := edits(storedList("configmaps", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"jvm","namespace":"shop"},"data":{"JAVA_TOOL_OPTIONS":"-Xmx8g"}}`))
	readsInCluster := edits(fileEdit{"cluster/deployments.json", `"image"`, `"envFrom":[{"configMapRef":{"name":"jvm"}}],"image"`})
	otherChange := edits(inWeb("replicas: 2", "replicas: 1"))
	runScenes(t, map[string]pullScene{
		"heap above the limit":     {base: withHeap("3g"), head: inJVM("3g", "8g"), want: tooLarge},
		"heap within the limit":    {base: withHeap("3g"), head: inJVM("3g", "4g"), want: "passes"},
		"limit below the heap":     {base: withHeap("4g"), head: edits(inWeb("memory: 6Gi", "memory: 4Gi")), want: tooLarge},
		"old mistake":              {base: withHeap("8g"), stored: append(stored, readsInCluster...), head: otherChange, want: "passes"},
		"old mistake, unread":      {base: withHeap("8g"), head: otherChange, want: "passes", withoutBase: tooLarge},
		"workload in another repo": {base: append(withHeap("3g"), deleted("web.yaml")), stored: readsInCluster, head: inJVM("3g", "8g"), want: tooLarge},
	})
}

func TestKubeletConfigurationInEveryWrapper(t *testing.T) {
	config, err := os.ReadFile(exampleMachine + "kubelet.yaml")
	if err != nil {
		t.Fatal(err)
	}
	pods := textFile(t, "spec: {containers: [{name: a, resources: {limits: {cpu: 2, memory: 1Gi}}}]}")
	place := func(text string) string {
		out, _, _ := runWithInput(t, text, "placement", "-f", pods, "--from", exampleMachine+"lscpu.txt", "--from", "-")
		return out
	}
	want := place(string(config))
	if !strings.Contains(want, "admitted") {
		t.Fatal(want)
	}
	unwraptest.Each(string(config), 20, rand.New(rand.NewPCG(1, 2)).IntN, func(name, wrapped string) {
		if got := place(wrapped); got != want {
			t.Errorf("%s:\n%s", name, got)
		}
	})
}

func TestObjectPastTheLimitIsRefusedWithIt(t *testing.T) {
	large := textFile(t, `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"`+strings.Repeat("x", 5<<20)+`"}}`)
	for _, others := range [][]string{nil, {"-f", textFile(t, javaDeployment("api", "4Gi"))}} {
		if _, errOut := run(t, ExitError, append([]string{"explain", "-f", large}, others...)...); !strings.Contains(errOut, "4 MiB") || strings.Contains(errOut, "unknown format") {
			t.Error(errOut)
		}
	}
}

func TestHintsNameACommandThatWorks(t *testing.T) {
	for line, want := range map[string]string{
		"status":                     "kubectl noderes scan\n",
		"events -n shop":             "kubectl noderes scan -n shop\n",
		"events deploy/web":          "kubectl noderes explain deploy/web\n",
		"auth can-i get pods":        "kubectl auth can-i --list\n",
		"upgrade 1.35":               "kubectl noderes plan --upgrade\n",
		"upgrade general v1.35":      "kubectl noderes plan general --upgrade\n",
		"scan --exclude-namespace a": "--field-selector metadata.namespace!=NAME\n",
	} {
		if _, errOut := run(t, ExitError, strings.Fields(line)...); !strings.Contains(errOut, want) {
			t.Errorf("%s: %s", line, errOut)
		}
	}
}

// A live scan stores few healthy pods, and a workload may have none.
func TestLiveGateFindsHealthyObjects(t *testing.T) {
	config := clusterOf(t, map[string]string{
		"deployments": controllerJSON("Deployment", "idle", "", 0, 0),
		"pods": `{"apiVersion":"v1","kind":"Pod","metadata":{"name":"web","namespace":"shop","uid":"web","labels":{"team":"front"}},
			"spec":{"nodeName":"n1","containers":[{"name":"app","image":"app"}]},"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}],
			"containerStatuses":[{"name":"app","ready":true,"state":{"running":{}}}]}}`,
	})
	unfiltered := filepath.Join(t.TempDir(), "all.tar.gz")
	run(t, ExitReport, "scan", "-n", "shop", "--max-nodes=0", "--kubeconfig", config, "--save-bundle", unfiltered)
	for filter, want := range map[string]string{
		"pod/web": "", "deploy/idle": "", "idle": "", "--owner=shop": "", "--owner-label=team --owner=front": "",
		"deploy/web": "deployment/web", "wbe": "wbe", "--owner=shpo": "owner shpo", "--owner-label=team --owner=frnot": "team frnot",
	} {
		bundle := filepath.Join(t.TempDir(), "scan.tar.gz")
		scan := strings.Fields("scan -n shop --max-nodes=0 -o jsonpath={.scan.notFound[*]} " + filter)
		live, _ := run(t, ExitReport, slices.Concat(scan, []string{"--kubeconfig", config, "--save-bundle", bundle})...)
		saved, _ := run(t, ExitReport, slices.Concat(scan, []string{"--from", bundle})...)
		if live != want || saved != want {
			t.Errorf("%s: the live scan misses %q and the saved one %q, want %q", filter, live, saved, want)
		}
		if strings.Contains(filter, "idle") { // only a scan that is asked about it looks for a workload without pods
			continue
		}
		if later, _ := run(t, ExitReport, slices.Concat(scan, []string{"--from", unfiltered})...); later != want {
			t.Errorf("%s: a scan that was saved without it misses %q, want %q", filter, later, want)
		}
	}
}
