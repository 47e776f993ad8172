package cli

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/test/printed"
	"github.com/noderes/kubectl-noderes/test/tlstest"
)

// notFound begins an answer of liveCluster that is the message of a 404.
const notFound = "404 "

// liveCluster serves one pod on one node over TLS, to whom the kubeconfig's
// token shows; it gives the path of the kubeconfig. Extra answers replace ours.
func liveCluster(t *testing.T, extra map[string]string) string {
	t.Helper()
	const pod = `{"metadata":{"name":"web-0","namespace":"shop","uid":"u1"},"spec":{"nodeName":"n1","containers":[{"name":"app","image":"app"}]},
		"status":{"phase":"Running","containerStatuses":[{"name":"app","restartCount":3,"state":{"running":{}},"lastState":{"terminated":{"exitCode":137,"reason":"OOMKilled","finishedAt":"2026-07-14T08:59:00Z"}}}]}}`
	answers := map[string]string{
		"/version":                                `{"gitVersion":"v1.37.2"}`,
		"/api/v1/namespaces/shop/pods/web-0":      pod,
		"/api/v1/nodes/n1":                        `{"metadata":{"name":"n1","uid":"n-1"},"status":{"nodeInfo":{"kubeletVersion":"v1.37.2"},"capacity":{"cpu":"4","memory":"8Gi"},"allocatable":{"cpu":"4","memory":"8Gi"}}}`,
		"/api/v1/pods":                            `{"kind":"PodList","metadata":{},"items":[` + pod + `]}`,
		"/api/v1/namespaces/shop/pods":            `{"kind":"PodList","metadata":{},"items":[` + pod + `]}`,
		"/api/v1/namespaces/shop/events":          `{"metadata":{},"items":[]}`,
		"/api/v1/namespaces/default/events":       `{"metadata":{},"items":[]}`,
		"/api/v1/nodes/n1/proxy/configz":          `{"kubeletconfig":{"cpuManagerPolicy":"none","memoryManagerPolicy":"None"}}`,
		"/api/v1/nodes/n1/proxy/stats/summary":    `{"node":{"nodeName":"n1"},"pods":[]}`,
		"/api/v1/nodes/n1/proxy/metrics/cadvisor": `container_cpu_usage_seconds_total{id="/"} 1` + "\n",
	}
	for path, answer := range extra {
		answers[path] = answer
	}
	server := tlstest.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Date", "Tue, 14 Jul 2026 09:00:00 GMT")
		answer, ok := answers[r.URL.Path]
		switch {
		case r.Header.Get("Authorization") != "Bearer sesame" || answer == "403":
			w.WriteHeader(http.StatusForbidden)
			answer = `{"kind":"Status","message":"no"}`
		case !ok:
			w.WriteHeader(http.StatusNotFound)
		case strings.HasPrefix(answer, notFound):
			w.WriteHeader(http.StatusNotFound)
			answer = fmt.Sprintf(`{"kind":"Status","message":%q}`, answer[len(notFound):])
		}
		fmt.Fprint(w, answer)
	}))
	return configOf(t, server.URL, server.Certificate())
}

// configOf is a kubeconfig for a server whose certificate is trusted, if it is not
// nil.
func configOf(t *testing.T, server string, certificate *x509.Certificate) string {
	t.Helper()
	cluster := map[string]any{"server": server}
	if certificate != nil {
		cluster["certificate-authority-data"] = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Raw})
	}
	of, err := json.Marshal(cluster)
	if err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(t.TempDir(), "config")
	write(t, config, fmt.Sprintf(`{"apiVersion":"v1","kind":"Config","current-context":"c",
		"clusters":[{"name":"k","cluster":%s}],
		"users":[{"name":"u","user":{"token":"sesame"}},{"name":"nobody","user":{}},
			{"name":"without","user":{"exec":{"apiVersion":"client.authentication.k8s.io/v1","interactiveMode":"Never","command":"no-such-command"}}}],
		"contexts":[{"name":"c","context":{"cluster":"k","user":"u","namespace":"shop"}},{"name":"elsewhere","context":{"cluster":"k","user":"u","namespace":"other"}}]}`, of))
	return config
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func run(t *testing.T, want int, args ...string) (out, errOut string) {
	t.Helper()
	var o, e bytes.Buffer
	if got := Main(t.Context(), args, genericiooptions.IOStreams{In: strings.NewReader(""), Out: &o, ErrOut: &e}); got != want {
		t.Fatalf("%v: status %d, want %d: %s", args, got, want, e.String())
	}
	return o.String(), e.String()
}

// The live report and that of the collected bundle are the same bytes.
func TestLiveIsWhatTheBundleTells(t *testing.T) {
	config := liveCluster(t, nil)
	bundle := filepath.Join(t.TempDir(), "b.tar.gz")
	_, note := run(t, ExitReport, "collect", "pod/web-0", "node/n1", "-o", bundle, "--kubeconfig", config, "--access=api")
	if !strings.Contains(note, "with 33 requests") {
		t.Errorf("note %q", note)
	}
	if entries, err := os.ReadDir(filepath.Dir(bundle)); err != nil || len(entries) != 1 {
		t.Errorf("left behind: %v, %v", entries, err)
	}
	for _, c := range [][]string{{"explain", "pod", "web-0"}, {"explain", "pod/web-0"}, {"explain", "node", "n1"}, {"explain", "node/n1"}, {"placement", "n1"}} {
		for _, format := range []string{"text", "wide", "markdown", "json"} {
			args := append(append([]string{}, c...), "-o", format)
			live, errOut := run(t, ExitReport, append(args, "--kubeconfig", config, "--access=api")...)
			from, _ := run(t, ExitReport, append(args, asLive(bundle, config, "--access=api")...)...)
			if !printed.SameButForFrom(live, from) || errOut != "" || format != "text" && !strings.Contains(live, "n1") {
				t.Errorf("%v: %s\nlive:\n%s\nfrom:\n%s", args, errOut, live, from)
			}
		}
	}
}

// The bundle that a report is kept with gives the same report, also where the
// cluster has changed since.
func TestSaveBundle(t *testing.T) {
	config := liveCluster(t, nil)
	dir := t.TempDir()
	bundle := filepath.Join(dir, "b.tar.gz")
	for _, c := range [][]string{{"explain", "pod", "web-0", "-o", "wide"}, {"explain", "node", "n1", "-o", "json"}, {"placement", "n1", "-o", "wide"}} {
		live, errOut := run(t, ExitReport, append(c, "--kubeconfig", config, "--access=api", "--save-bundle", bundle)...)
		from, _ := run(t, ExitReport, append(c, asLive(bundle, config, "--access=api")...)...)
		if live != from || errOut != "" || !strings.Contains(live, "n1") {
			t.Errorf("%v: %s\nlive:\n%s\nfrom:\n%s", c, errOut, live, from)
		}
	}
	for _, c := range [][]string{{"scan", "-A"}, {"scan", "-o", "json"}, {"scan", "web-0"}} {
		live, errOut := run(t, ExitReport, append(c, "--kubeconfig", config, "--save-bundle", bundle)...)
		from, _ := run(t, ExitReport, append(c, asLive(bundle, config)...)...)
		if c[1] == "-o" { // the bundle is of one namespace, and is asked for it
			from, _ = run(t, ExitReport, append(append(c, "-n", "shop"), asLive(bundle, config)...)...)
		}
		if !printed.SameButForFrom(live, from) || errOut != "" || !strings.Contains(live, "web-0") {
			t.Errorf("%v: %s\nlive:\n%s\nfrom:\n%s", c, errOut, live, from)
		}
	}
	before, err := os.ReadFile(bundle)
	if err != nil {
		t.Fatal(err)
	}
	run(t, ExitError, "explain", "pod", "web-0", "gone", "--kubeconfig", config, "--access=api", "--save-bundle", bundle)
	if after, err := os.ReadFile(bundle); err != nil || !bytes.Equal(before, after) {
		t.Errorf("the bundle of another report was replaced: %v", err)
	}
	for _, wrong := range [][]string{{"--from", bundle, "--save-bundle", "other"}, {"--from", bundle, "--dry-run=client"}, {"--kubeconfig", config, "--save-bundle", "-"}, {"--kubeconfig", config, "--save-bundle", dir}, {"--kubeconfig", config, "--save-bundle", filepath.Join(dir, "none", "b")}} {
		if out, errOut := run(t, ExitError, append([]string{"explain", "pod", "web-0"}, wrong...)...); out != "" || strings.Count(errOut, "\n") != 1 {
			t.Errorf("%v: %s%s", wrong, out, errOut)
		}
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("left behind: %v, %v", entries, err)
	}
}

// Where the bundle cannot be written, as on a full disk, the answer is there all the same. Here the name of its temporary file is too long.
func TestSaveBundleFails(t *testing.T) {
	config := liveCluster(t, nil)
	dir := t.TempDir()
	bundle := filepath.Join(dir, strings.Repeat("b", 250))
	for _, c := range []struct {
		args   []string
		status int
	}{
		{[]string{"explain", "pod", "web-0"}, ExitReport},
		{[]string{"explain", "node", "n1"}, ExitReport},
		{[]string{"placement", "n1"}, ExitReport},
		{[]string{"whatif", "pod/web-0", "--node", "n1"}, ExitReport},
		{[]string{"explain", "pod", "web-0", "--fail-on", "info"}, ExitFinding},
	} {
		args := append(c.args, "--kubeconfig", config, "--access=api")
		want, _ := run(t, c.status, args...)
		got, errOut := run(t, ExitError, append(args, "--save-bundle", bundle)...)
		if got != want || got == "" || !strings.Contains(errOut, "the bundle was not saved: ") {
			t.Errorf("%v: %s\ngot:\n%s\nwant:\n%s", c.args, errOut, got, want)
		}
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 0 {
		t.Errorf("left behind: %v, %v", entries, err)
	}
}

// onNode is what is said before a pod is made on node n1.
const onNode = "Starting a short-lived debug pod on node n1, in namespace default. Use --access=api to avoid this.\n"

// Of a workload the live report and that of the collected bundle are the same,
// and those of a selector but for the remark that a bundle holds a part.
func TestLiveSelection(t *testing.T) {
	const owned = `"labels":{"app":"web"},"ownerReferences":[{"apiVersion":"apps/v1","kind":"StatefulSet","name":"web","uid":"s1","controller":true}]`
	pod := func(n int) string {
		return fmt.Sprintf(`{"metadata":{"name":"web-%d","namespace":"shop","uid":"u%d",%s},"spec":{"nodeName":"n1","containers":[{"name":"app","image":"app"}]},
			"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}],"containerStatuses":[{"name":"app","restartCount":%d,"state":{"running":{}}}]}}`, n, n, owned, n)
	}
	list := fmt.Sprintf(`{"metadata":{},"items":[%s,%s,%s]}`, pod(0), pod(1), pod(2))
	config := liveCluster(t, map[string]string{
		"/apis/apps/v1/namespaces/shop/statefulsets/web": `{"metadata":{"name":"web","namespace":"shop","uid":"s1"},"spec":{"selector":{"matchLabels":{"app":"web"}}},"status":{"replicas":3}}`,
		"/api/v1/namespaces/shop/pods":                   list, "/api/v1/pods": list,
	})
	bundle := filepath.Join(t.TempDir(), "b.tar.gz")
	run(t, ExitReport, "collect", "sts/web", "-o", bundle, "--max-pods", "2", "--kubeconfig", config)
	for _, args := range [][]string{{"sts/web"}, {"sts/web", "-o", "json"}, {"pod", "-l", "app=web", "-n", "shop", "-o", "jsonpath={.items[*].metadata.name}"}} {
		args = append([]string{"explain", "--max-pods", "2"}, args...)
		live, errOut := run(t, ExitReport, append(args, "--kubeconfig", config)...)
		from, _ := run(t, ExitReport, append(args, asLive(bundle, config)...)...)
		want := onNode
		if strings.Contains(strings.Join(args, " "), " -o ") { // for a program
			want = ""
		}
		if want != "" {
			want += "note: to see the other pods, run: kubectl noderes explain pods sts/web --max-pods 3 --kubeconfig " + config + " -n shop\n"
		}
		if live != from || errOut != want || !strings.Contains(live, "web-2") {
			t.Errorf("%v: %s\nlive:\n%s\nfrom:\n%s", args, errOut, live, from)
		}
	}
	if out, _ := run(t, ExitReport, "explain", "sts/web", "--dry-run=client", "--kubeconfig", config); !strings.Contains(out, "nodeName: n1") {
		t.Errorf("--dry-run: %s", out)
	}
	out, _ := run(t, ExitReport, "explain", "pod", "-A", "--max-pods", "1", "-o", "jsonpath={.items[*].metadata.name} {.selection.pods} {.selection.partial}", "--kubeconfig", config)
	if out != "web-2 3 " {
		t.Errorf("-A: %q", out)
	}
}

// A type without a name is all of it, as for kubectl get.
func TestLiveCollectType(t *testing.T) {
	pod := func(n int, labels string) string {
		return fmt.Sprintf(`{"metadata":{"name":"web-%d","namespace":"shop","uid":"u%d","labels":{%s}},"spec":{"nodeName":"n1","containers":[{"name":"app","image":"app"}]},"status":{"phase":"Running"}}`, n, n, labels)
	}
	config := liveCluster(t, map[string]string{
		"/api/v1/namespaces/shop/pods": fmt.Sprintf(`{"metadata":{},"items":[%s,%s]}`, pod(0, ""), pod(1, `"app":"web"`)),
		"/api/v1/nodes":                `{"metadata":{},"items":[{"metadata":{"name":"n1"}}]}`,
	})
	bundle := filepath.Join(t.TempDir(), "b.tar.gz")
	for _, c := range []struct {
		args              []string
		status            int
		err, subject, has string
	}{
		{[]string{"pods"}, ExitReport, "", "pods", "pod/web-0\npod/web-1\n"},
		{[]string{"po", "--max-pods", "1", "-n", "shop"}, ExitReport, "note: 2 pods match; node data was read for the 1 least", "pods", "pod/web-0\npod/web-1\n"},
		{[]string{"nodes"}, ExitReport, "", "node", "node/n1\n"},
		{[]string{"deploy"}, ExitError, "specify a name: deploy NAME", "", ""},
		{[]string{"nodes", "-A"}, ExitError, "--all-namespaces applies only to pods", "", ""},
		{[]string{"pod/web-0", "-A"}, ExitError, "collect pods -A", "", ""},
		{[]string{"nodepools"}, ExitError, "serves no nodepools.karpenter.sh", "", ""},
	} {
		_, errOut := run(t, c.status, append([]string{"collect", "-o", bundle, "--kubeconfig", config, "--access=api"}, c.args...)...)
		if !strings.Contains(errOut, c.err) {
			t.Errorf("%v: %s", c.args, errOut)
		}
		if c.status != ExitReport {
			continue
		}
		if out, _ := run(t, ExitReport, "explain", c.subject, "--from", bundle, "-o", "name"); out != c.has {
			t.Errorf("%v: %s", c.args, out)
		}
	}
}

// A node is asked about a pod live as its bundle is, and all that a selector
// matches are read.
func TestLiveWhatIf(t *testing.T) {
	config := liveCluster(t, map[string]string{
		"/api/v1/nodes": `{"metadata":{},"items":[{"metadata":{"name":"n1","labels":{"pool":"pinned"}}}]}`,
		"/api/v1/nodes/n1": `{"metadata":{"name":"n1","uid":"n-1","labels":{"pool":"pinned"}},
			"status":{"nodeInfo":{"kubeletVersion":"v1.37.2"},"capacity":{"cpu":"4","memory":"8Gi","pods":"110"},"allocatable":{"cpu":"4","memory":"8Gi","pods":"110"}}}`,
	})
	bundle := filepath.Join(t.TempDir(), "b.tar.gz")
	for _, nodes := range [][]string{{"--node=n1"}, {"-l", "pool=pinned"}} {
		args := append([]string{"whatif", "pod/web-0", "-o", "wide"}, nodes...)
		live, errOut := run(t, ExitReport, append(args, "--kubeconfig", config, "--access=api", "--save-bundle", bundle)...)
		from, _ := run(t, ExitReport, append(args, asLive(bundle, config, "--access=api")...)...)
		if live != from || errOut != "" || !strings.Contains(live, "n1") {
			t.Errorf("%v: %s\nlive:\n%s\nfrom:\n%s", args, errOut, live, from)
		}
	}
	run(t, ExitReport, "collect", "-l", "pool=pinned", "-o", bundle, "--kubeconfig", config, "--access=api")
	run(t, ExitReport, "explain", "node", "n1", "--from", bundle)
	out, _ := run(t, ExitReport, "collect", "-l", "pool=pinned", "-o", bundle, "--kubeconfig", config, "--dry-run=client")
	if !strings.Contains(out, "nodeName: n1") {
		t.Errorf("%s", out)
	}
}

// Tab offers what is in the cluster, as for kubectl's own commands.
func TestLiveCompletion(t *testing.T) {
	const item = `{"items":[{"metadata":{"name":%q}}]}`
	config := liveCluster(t, map[string]string{
		"/api/v1/namespaces/shop/pods": fmt.Sprintf(item, "web-0"), "/api/v1/nodes": fmt.Sprintf(item, "n1"),
		"/api/v1/namespaces": fmt.Sprintf(item, "shop"), "/apis/karpenter.sh/v1/nodepools": fmt.Sprintf(item, "default"),
		"/apis/apps/v1/namespaces/shop/deployments": fmt.Sprintf(item, "web"), "/apis/batch/v1/namespaces/shop/jobs": fmt.Sprintf(item, "import"),
	})
	for want, words := range map[string][]string{
		"web-0": {"explain", "pod", ""}, "n1": {"explain", "node", "n"}, "nodepool/default": {"explain", "nodepool/"}, "shop": {"top", "pods", "-n", ""},
		"pod/web-0": {"collect", "pod/"}, "node/n1": {"collect", "node/"},
		"deploy/web": {"explain", "deploy/"}, "web": {"explain", "deploy", ""}, "deployment/web": {"explain", "pod", "deployment/"}, "job/import": {"collect", "job/"}, "import": {"collect", "jobs", ""},
	} {
		args := append([]string{"__complete", words[0], "--kubeconfig", config}, words[1:]...)
		if out, _ := run(t, ExitReport, args...); !strings.HasPrefix(out, want+"\n") {
			t.Errorf("%q: %s", words, out)
		}
	}
}

// The namespace is that of the flag, else of the context; a pod that is not
// there does not keep the others from being explained.
func TestLiveNamespaceAndErrors(t *testing.T) {
	config := liveCluster(t, nil)
	const code = "-o=jsonpath={.items[0].findings[0].code}"
	for _, c := range []struct {
		args     []string
		status   int
		out, err string
	}{
		{[]string{"explain", "pod", "web-0", "gone", code}, ExitError, "node-oom", `error: pods "gone" not found in namespace "shop"`},
		{[]string{"explain", "pod", "web-0", "-n", "shop", "--context", "elsewhere", "-o=jsonpath={.metadata.node}"}, ExitReport, "n1", ""},
		{[]string{"explain", "pod", "web-0", "--context", "elsewhere"}, ExitError, "", `pods "web-0" not found in namespace "other"`},
		{[]string{"explain", "pod", "web-0", "--user", "nobody"}, ExitError, "", `get pods in namespace "shop"`},
		{[]string{"explain", "pod", "web-0", "--context", "none"}, ExitError, "", "context was not found for specified context: none"},
		{[]string{"explain", "pod", "web-0", "--timeout", "-1s"}, ExitError, "", "must be greater than 0"},
		{[]string{"explain", "node", "n2"}, ExitError, "", `nodes "n2" not found`},
		{[]string{"explain", "nodepool", "p"}, ExitError, "", "serves no nodepools.karpenter.sh"},
		{[]string{"budgets"}, ExitError, "", "serves no nodepools.karpenter.sh"},
		{[]string{"collect", "nodepool/p", "-o", "x"}, ExitError, "", "serves no nodepools.karpenter.sh"},
		{[]string{"collect", "pod/web-0"}, ExitError, "", "-o FILE"},
		{[]string{"collect", "-o", "x"}, ExitError, "", "specify the nodes, pods or NodePools"},
		{[]string{"collect", "-l", "a=b", "-o", "x", "--user", "nobody"}, ExitError, "", "needed: list nodes"},
		{[]string{"collect", "-l", "a in b", "-o", "x"}, ExitError, "", "--selector: "},
		{[]string{"whatif", "pod/gone", "--node=n1"}, ExitError, "", `pods "gone" not found in namespace "shop"`},
		{[]string{"whatif", "pod/web-0", "--node=n2"}, ExitError, "", `nodes "n2" not found`},
		{[]string{"collect", "secret/web", "-o", "x"}, ExitError, "", "must be NODE"},
		{[]string{"collect", "deploy/web", "-o", "x"}, ExitError, "", `deployments.apps "web" not found in namespace "shop"`},
		{[]string{"collect", "deploy/web", "-o", "x", "--max-pods", "501"}, ExitError, "", "between 1 and 500"},
		{[]string{"explain", "deploy/web", "--context", "elsewhere"}, ExitError, "", `deployments.apps "web" not found in namespace "other"`},
		{[]string{"explain", "pod", "-l", "app=x", "--user", "nobody"}, ExitError, "", `list pods in namespace "shop"`},
		{[]string{"explain", "pod", "web-0", "-A"}, ExitError, "", "across all namespaces"},
		{[]string{"collect", "pod/gone", "-o", filepath.Join(t.TempDir(), "x")}, ExitError, "", `pods "gone" not found`},
		{[]string{"collect", "pod/web-0", "-o", filepath.Join(t.TempDir(), "no", "x")}, ExitError, "", "no such file"},
	} {
		out, errOut := run(t, c.status, append(c.args, "--kubeconfig", config)...)
		if !strings.Contains(out, c.out) || c.out == "" && out != "" || !strings.Contains(errOut, c.err) {
			t.Errorf("%v: %q, %q", c.args, out, errOut)
		}
	}
}

// --from reads the bundle and no kubeconfig, not even a broken one.
func TestFromReadsNoKubeconfig(t *testing.T) {
	broken := filepath.Join(t.TempDir(), "config")
	write(t, broken, "{")
	run(t, ExitReport, "explain", "pod", "oom", "-n", "shop", "--from", "demo", "--kubeconfig", broken)
}

// What is refused stands in the report with the permission that would give it.
func TestLiveGapNamesThePermission(t *testing.T) {
	config := liveCluster(t, map[string]string{"/api/v1/nodes/n1/proxy/configz": "403", "/api/v1/pods": "403"})
	out, _ := run(t, ExitReport, "explain", "pod", "web-0", "-o", "wide", "--kubeconfig", config)
	for _, want := range []string{"Forbidden: needs get nodes/proxy", "Forbidden: needs list pods of all namespaces", "nodes/n1/pods.json"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is not in\n%s", want, out)
		}
	}
}

// Without the right to make a node pod the report says so; the dry run prints the
// pod and makes none; options that cannot be are refused before anything is asked.
func TestLiveNodePod(t *testing.T) {
	config := liveCluster(t, map[string]string{"/api/v1/namespaces/default/pods": "403"})
	out, _ := run(t, ExitReport, "explain", "pod", "web-0", "-o", "wide", "--kubeconfig", config)
	if !strings.Contains(out, "Forbidden: needs create pods in namespace default") {
		t.Errorf("%s", out)
	}
	if _, errOut := run(t, ExitReport, "collect", "n1", "-o", filepath.Join(t.TempDir(), "b"), "--kubeconfig", config); !strings.HasPrefix(errOut, onNode+"warning: could not read the files of node n1: needs create pods") {
		t.Errorf("%s", errOut)
	}
	run(t, ExitReport, "explain", "pod", "web-0", "--kubeconfig", config, "--timeout=4s")
	t.Setenv(imageVariable, "mirror.example/busybox:1")
	for _, args := range [][]string{{"explain", "pod", "web-0"}, {"explain", "node", "n1"}, {"placement", "n1"}, {"collect", "n1", "-o", filepath.Join(t.TempDir(), "b")}} {
		out, errOut := run(t, ExitReport, append(args, "--kubeconfig", config, "--dry-run=client", "--node-pod-namespace=tools")...)
		for _, want := range []string{"#   create pods/exec", "nodeName: n1", "namespace: tools", "image: mirror.example/busybox:1"} {
			if !strings.Contains(out, want) || errOut != "" {
				t.Errorf("%v: %q is not in\n%s%s", args, want, out, errOut)
			}
		}
	}
	for flag, want := range map[string]string{
		"--access=all": "one of: api, exec, node", "--sample=1500ms": "must be whole seconds", "--sample=1h": "must be whole seconds", "--sample=30s": "must be shorter than --timeout=30s",
		"--node-pod-namespace=a/b": "not a valid namespace name", "--dry-run=maybe": "one of: none, client, server", "--node-pod-pull-policy=Often": "one of: Always", "--via=deploy/a/b": "is not ds/NAMESPACE/NAME or pod/NAMESPACE/NAME",
	} {
		if _, errOut := run(t, ExitError, "explain", "pod", "web-0", "--kubeconfig", config, flag); !strings.Contains(errOut, want) {
			t.Errorf("%s: %s", flag, errOut)
		}
	}
}

// What the API server says is never more than its part of a line, nor unescaped:
// neither in an error nor in the pod that it would make.
func TestLiveEscapes(t *testing.T) {
	const evil = `"a\u001b[31m\u009b2J\u202e\nerror: other"`
	config := liveCluster(t, map[string]string{
		"/api/v1/nodes": `{"items":[{"metadata":{"name":"n1","labels":{"pool":` + evil + `}}}]}`, "/api/v1/namespaces/shop/pods": `{"items":[]}`,
		"/api/v1/namespaces/default/pods": `{"metadata":{"name":"noderes-n1","labels":{"a":` + evil + `}}}`,
	})
	out, _ := run(t, ExitReport, "explain", "node", "n1", "--dry-run=server", "--kubeconfig", config)
	_, errOut := run(t, ExitError, "explain", "pod", "-l", "app=web", "--kubeconfig", config, "--access=api")
	_, none := run(t, ExitError, "top", "nodes", "\x1b[31m\nerror: other", "gone", "--kubeconfig", config)
	for text, lines := range map[string]int{errOut: 1, none: 2} {
		if strings.Count(text, "\n") != lines {
			t.Errorf("not %d lines: %s", lines, text)
		}
	}
	for _, text := range []string{out, errOut, none} {
		if strings.ContainsAny(text, "\x1b\u009b\u202e") {
			t.Errorf("%q", text)
		}
	}
	if !strings.Contains(out, `[31m`) {
		t.Errorf("%s", out)
	}
}

// A table without the right to make a node pod is the kubelet's, with one line that
// says so; the dry run prints the pods of its nodes.
func TestLiveTopNodePod(t *testing.T) {
	config := liveCluster(t, map[string]string{"/api/v1/namespaces/default/pods": "403", "/api/v1/nodes/n1/proxy/metrics/cadvisor": "container_cpu_usage_seconds_total{id=\"/\"} 1\n"})
	for _, what := range []string{"pods", "nodes"} {
		args := []string{"top", what, "-o=json", "--kubeconfig", config}
		if what == "pods" {
			args = append(args, "--node=n1")
		} else {
			args = append(args, "n1")
		}
		want, errOut := run(t, ExitReport, args...)
		if errOut != "" {
			t.Errorf("%s: %s", what, errOut)
		}
		out, errOut := run(t, ExitReport, append(args, "--access=node")...)
		if errOut != "warning: using the kubelet instead of a debug pod: node n1: needs create pods in namespace default\n" {
			t.Errorf("%s: %s", what, errOut)
		}
		if !strings.Contains(out, `"n1"`) || !strings.Contains(want, `"n1"`) {
			t.Errorf("%s: %s\nwith the kubelet alone: %s", what, out, want)
		}
		if out, errOut := run(t, ExitReport, append(args, "--access=node", "--dry-run=client")...); strings.Count(out, `"nodeName": "n1"`) != 1 || !json.Valid([]byte(out)) || errOut != "" {
			t.Errorf("%s: %s%s", what, out, errOut)
		}
	}
	for flag, want := range map[string]string{"--access=all": "one of: api, exec, node", "--interval=2m": "more than 1m0s"} {
		if _, errOut := run(t, ExitError, "top", "pods", "--watch", "--access=node", "--kubeconfig", config, flag); !strings.Contains(errOut, want) {
			t.Errorf("%s: %s", flag, errOut)
		}
	}
}

func TestCleanup(t *testing.T) {
	const pod = `{"metadata":{"name":"noderes-n1-run1","namespace":"default","uid":"u9","creationTimestamp":"2026-07-14T08:58:00Z",
		"labels":{"app.kubernetes.io/managed-by":"kubectl-noderes","app.kubernetes.io/component":"node-pod","noderes.dev/run-id":"run1"},
		"annotations":{"noderes.dev/purpose":"reads files of its node for kubectl noderes, and may be deleted at any time"}},"spec":{"nodeName":"n1"},"status":{"phase":"Failed"}}`
	list := `{"kind":"PodList","items":[` + pod + `,{"metadata":{"name":"web-0","labels":{"app.kubernetes.io/managed-by":"kubectl-noderes"}}}]}`
	config := liveCluster(t, map[string]string{"/api/v1/pods": list, "/api/v1/namespaces/default/pods": list, "/api/v1/namespaces/tools/pods": `{"kind":"PodList"}`, "/api/v1/namespaces/secret/pods": "403"})
	for _, scope := range []string{"-A", "--node-pod-namespace=default"} {
		if out, _ := run(t, ExitReport, "cleanup", scope, "--dry-run", "--kubeconfig", config); out != "pod default/noderes-n1-run1 on node n1, Failed, 2m old (not deleted: --dry-run)\n" {
			t.Errorf("%s: %q", scope, out)
		}
		if out, _ := run(t, ExitReport, "cleanup", scope, "--kubeconfig", config); out != "pod default/noderes-n1-run1 on node n1, Failed, 2m old: deleted\n" {
			t.Errorf("%s: %q", scope, out)
		}
	}
	if out, errOut := run(t, ExitReport, "cleanup", "--node-pod-namespace=tools", "--kubeconfig", config); out != "" || errOut != "No leftover debug pods found in namespace tools\n" {
		t.Errorf("%q, %q", out, errOut)
	}
	if _, errOut := run(t, ExitError, "cleanup", "--node-pod-namespace=secret", "--kubeconfig", config); !strings.Contains(errOut, "list pods in namespace secret") {
		t.Errorf("%q", errOut)
	}
}

// A deleted pod that is explained by its events has a bundle too.
func TestSaveBundleOfDeletedPod(t *testing.T) {
	config := liveCluster(t, map[string]string{"/api/v1/namespaces/shop/events": `{"metadata":{},"items":[{"metadata":{"name":"gone.1","namespace":"shop"},
		"involvedObject":{"kind":"Pod","name":"gone","namespace":"shop"},"reason":"Preempted","message":"Preempted by a pod on node n1","lastTimestamp":"2026-07-14T08:59:00Z"}]}`})
	bundle := filepath.Join(t.TempDir(), "b.tar.gz")
	live, _ := run(t, ExitReport, "explain", "pod", "gone", "--kubeconfig", config, "--access=api", "--save-bundle", bundle)
	if from, _ := run(t, ExitReport, "explain", "pod", "gone", "--from", bundle); from != live {
		t.Errorf("live:\n%s\nfrom:\n%s", live, from)
	}
}

// asLive asks a bundle with the connection and access flags of a live run, so that the commands of both reports are the same.
func asLive(bundle, config string, accessFlags ...string) []string {
	return append([]string{"--from", bundle, "--kubeconfig", config, "--context="}, accessFlags...)
}
