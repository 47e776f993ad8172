package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/demo"
	"github.com/noderes/kubectl-noderes/test/past"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

// A manualCluster is a recording that stands for the reader's cluster.
type manualCluster struct {
	recording string
	// names fill the placeholders.
	names map[string]string
	// server is the environment that leads to its stand-in API server and Prometheus.
	server []string
}

// A manualShell runs examples. Its PATH has only the plugin and a few text tools, so an example that needs another program fails.
type manualShell struct {
	env              []string
	node, pool, shop manualCluster
}

func newManualShell(t *testing.T) *manualShell {
	t.Helper()
	s := &manualShell{
		node: manualCluster{recording: "smt2", names: map[string]string{"POD": "oom", "NAMESPACE": "shop", "NODE": "smt2", "USER": "jane"}},
		pool: manualCluster{recording: "karpenter", names: map[string]string{"NODEPOOL": "np-ceil", "NODE": "kwok-np-ceil-4vmf6-healerbasalt-3-a4ay5yophv-3533082378"}},
		shop: manualCluster{recording: "shop", names: map[string]string{"NAMESPACE": "shop", "NAME": "checkout"}},
	}
	s.pool.serve(t)
	s.shop.serve(t)
	node := s.node.serve(t)
	files := t.TempDir()
	unpackNode(t, node, files)
	s.env = []string{
		"PATH=" + toolDirectory(t), "LC_ALL=C.UTF-8", "HOME=" + t.TempDir(),
		"FILES=" + files, "ROOT=" + filepath.Join(files, "root"), "NODE=" + s.node.names["NODE"], "NOW=" + node.at.Format(time.RFC3339),
	}
	return s
}

func (c *manualCluster) serve(t *testing.T) *bundledCluster {
	t.Helper()
	s, err := demo.Open(c.recording)
	if err != nil {
		t.Fatal(err)
	}
	cluster := &bundledCluster{files: filesOf(t, s), at: s.Manifest().CapturedAt, version: s.Manifest().Server}
	cluster.files["cluster/namespaces.json"] = []byte(`{"items":[{"metadata":{"name":"default"}},{"metadata":{"name":"shop"}}]}`)
	server := httptest.NewServer(cluster)
	t.Cleanup(server.Close)
	c.server = []string{"KUBECONFIG=" + configOf(t, server.URL, nil), "NODERES_PROMETHEUS=" + prometheusOf(t, cluster)}
	return cluster
}

// unpackNode writes a recording to dir, and the node's own files to dir/root. Copying the cgroups of all pods would take seconds.
func unpackNode(t *testing.T, c *bundledCluster, dir string) {
	t.Helper()
	pods, _ := c.items("cluster/pods.json")
	uid := ""
	for _, pod := range pods {
		if pod.GetName() == "oom" {
			uid = strings.ReplaceAll(string(pod.GetUID()), "-", "_")
		}
	}
	onNode := regexp.MustCompile(`^nodes/[^/]+/(samples/1/)?root/`)
	ofPod := regexp.MustCompile(`pod[0-9a-f_]{36}|/proc/\d`)
	files := map[string][]byte{"root/proc/uptime": []byte("4083.02 0\n")}
	for name, data := range c.files {
		name = onNode.ReplaceAllString(name, "root/")
		if !strings.Contains(name, "/samples/") && (!ofPod.MatchString(name) || strings.Contains(name, uid)) {
			files[name] = data
		}
	}
	for name, data := range files {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(dir, name), string(data))
	}
}

func toolDirectory(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for tool := range strings.FieldsSeq("kubectl-noderes bash cat find grep gzip jq mkdir rm sed tar") {
		if err := os.Symlink(prerequisite.Program(t, tool), filepath.Join(dir, tool)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// prometheusOf serves the hour before a recording, in which each pod was killed once and Karpenter removed a node.
func prometheusOf(t *testing.T, c *bundledCluster) string {
	t.Helper()
	now := c.at
	began := c.at.Add(-time.Hour)
	killed := c.at.Add(-30 * time.Minute)
	app := past.Container{Name: "app", MemoryLimit: 128 << 20, Lives: []past.Life{
		{Start: began, End: killed, Reason: "OOMKilled", ExitCode: 137, Anon: past.Held(127 << 20)}, {Start: killed.Add(time.Minute), Anon: past.Held(4 << 20)},
	}}
	world := past.World{Every: 5 * time.Minute}
	pods, _ := c.items("cluster/pods.json")
	for _, pod := range pods {
		world.Pods = append(world.Pods, past.Pod{Namespace: pod.GetNamespace(), Name: pod.GetName(), UID: string(pod.GetUID()), Began: began, Containers: []past.Container{app}})
	}
	store := append(past.Server(world.Scrape(began, now)), past.Series{
		Labels:  map[string]string{"__name__": "karpenter_nodeclaims_disrupted_total", "nodepool": "np-ceil", "reason": "empty"},
		Samples: []past.Sample{{At: began}, {At: killed, Value: 1}, {At: now, Value: 1}},
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = r.ParseForm()
		data, err := store.Get(r.Context(), r.URL.Path, r.Form)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		_, _ = w.Write(data)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// directory has the files that examples take for granted.
func (*manualShell) directory(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, path := range []string{"../../docs", "testdata/dumps/must-gather.tar.gz", "testdata/manual/standins.sh", "testdata/manual/app.yaml", "testdata/manual/nodepool.yaml"} {
		target, err := filepath.Abs(path)
		if err == nil {
			err = os.Symlink(target, filepath.Join(dir, filepath.Base(path)))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

var (
	placeholder  = regexp.MustCompile(`\b[A-Z]+\b:?`)
	aboutPool    = regexp.MustCompile(`noderes (plan|budgets)|NODEPOOL`)
	needsServer  = regexp.MustCompile(`noderes collect|--since|--access|--dry-run`)
	needsNothing = regexp.MustCompile(`--from|noderes (explain finding|options|demo|version)`)
)

// command fills an example's placeholders. The plugin reads a recording, or a stand-in API server where a recording cannot do.
func (s *manualShell) command(t *testing.T, page string, e example) *exec.Cmd {
	text, _, _ := strings.Cut(e.command, " # ")
	cluster := s.node
	switch {
	case strings.Contains(text, "noderes verify"):
		cluster = manualCluster{recording: "shop-fixed", names: s.shop.names}
	case strings.Contains(text, "deploy/NAME"):
		cluster = s.shop
	case page == "scale-down.md" || aboutPool.MatchString(text):
		cluster = s.pool
	}
	input := []string{"RECORDING=demo/" + cluster.recording}
	switch {
	case needsNothing.MatchString(text):
		input = nil
	case needsServer.MatchString(text):
		input = cluster.server
	}
	if e.script {
		text = e.command
	} else {
		text = placeholder.ReplaceAllStringFunc(text, func(word string) string {
			if name, ok := cluster.names[word]; ok {
				return name
			}
			return word
		})
	}
	cmd := exec.CommandContext(t.Context(), "bash", "-e", "-o", "pipefail", "-c", ". ./standins.sh\n"+text)
	cmd.Env = slices.Concat(input, s.env)
	return cmd
}
