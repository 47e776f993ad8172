package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/noderes/kubectl-noderes/test/cases"
	"github.com/noderes/kubectl-noderes/test/tlstest"
)

var dependsOnScope = regexp.MustCompile(`was not replayed: [^"]*|Its field is not known, because [^"]*|at least \d+ more pods?|The HelmRelease was not read: [^.]*\. |` +
	`,\{"name":"limits","text":"of all pods: [^"]*"\}|` + // a bundle can lack some pods of a node
	`Get the sizes from [^"]*|Sizes need history [^"]*|` + // only the live run looks for a Prometheus
	`\{"command":"kubectl [^"]*get nodes,pods,[^}]*\}`) // a list that a bundle lacks is forbidden in the live run

// What a live run collects has to do for every answer that the API server's objects and the kubelet's endpoints can give.
func TestLiveRunsFindWhatBundlesTell(t *testing.T) {
	told := slices.Collect(maps.Values(ofKubelet))
	for _, question := range questions() {
		isSupposed := slices.Contains(question.args, "--at") || slices.Contains(question.args, "--set")
		hasOneAnswer := len(question.args) > 2 && slices.Contains([]string{"pod", "node", "nodepool"}, question.args[1])
		if question.args[0] != "explain" || !hasOneAnswer || isSupposed || question.isRemoval() {
			continue
		}
		t.Run(question.Name(), func(t *testing.T) {
			t.Parallel()
			cluster := clusterOfFiles(t, question.files(t))
			// Denied NodePools would change the answer about a Pending pod, unlike those that a bundle never asked for.
			cluster.hasNoKarpenter = question.args[1] == "pod" && cluster.files["cluster/nodepools.karpenter.sh.json"] == nil
			server := tlstest.NewServer(t, cluster)
			config := configOf(t, server.URL, server.Certificate())
			dir := t.TempDir()
			for path, data := range cluster.files {
				if strings.HasPrefix(path, "nodes/") && !slices.Contains(told, filepath.Base(path)) {
					continue
				}
				if path == "cluster/dry-runs.json" { // --access=api sends none
					continue
				}
				if path == "cluster/managers.json" { // outlines, from which the server cannot serve the objects
					continue
				}
				if list, ok := cluster.items(path); ok && strings.HasPrefix(path, "cluster/") { // in the order in which `collect` writes them
					slices.SortFunc(list, func(left, right unstructured.Unstructured) int {
						return cmp.Or(cmp.Compare(left.GetNamespace(), right.GetNamespace()), cmp.Compare(left.GetName(), right.GetName()))
					})
					items := []map[string]any{}
					for _, item := range list {
						items = append(items, item.Object)
					}
					var err error
					data, err = json.Marshal(map[string]any{"kind": "List", "apiVersion": "v1", "items": items})
					if err != nil {
						t.Fatal(err)
					}
				}
				if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, path)), 0o755); err != nil {
					t.Fatal(err)
				}
				write(t, filepath.Join(dir, path), string(data))
			}
			args := append(slices.Clone(question.args), "-o", "jsonpath={.answer.code} {.answer.headline}; {.answer.figures}; {.answer.fix}")
			if question.args[1] != "pod" {
				args = append(args, pricesAsFile(t, dir)...)
			} else if !slices.Contains(args, "-n") {
				args = append(args, "-n", "default")
			}
			from, why := answered(t, append(args, asLive(dir, config, "--access=api")...)...)
			live, errOut := answered(t, append(args, "--access=api", "--kubeconfig", config)...)
			if strings.HasPrefix(from, "eviction-unfinished ") {
				return // it is told by events about the pods of a node, which are read only of a pod that was asked for
			}
			if strings.Contains(from, "scale replicaset/") && strings.HasPrefix(live, "admission-loop ") {
				return // a bare ReplicaSet is scaled down only if all of its pods were read, and a question about one pod reads one node
			}
			if strings.HasPrefix(from, "not-managed neither") && strings.Contains(live, "its status was not read") {
				return // the server forbids the status that the bundle records as not found
			}
			if from == "" {
				// The case has only the node's files and no Node object, so a live run has no answer either.
				if !strings.Contains(why, "not found") || live != "" {
					t.Errorf("from: %s\nlive: %s%s", why, live, errOut)
				}
				return
			}
			isRefused := strings.HasPrefix(live, "topology-affinity-refused ") || strings.HasPrefix(live, "smt-alignment-refused ")
			if isRefused && strings.Contains(live, "--access=node") {
				// The next step gets the node's files, so it depends on why they are absent.
				from, _, _ = strings.Cut(from, `; {"`)
				live, _, _ = strings.Cut(live, `; {"`)
			}
			// Why a node file is absent differs: a bundle lacks it, and --access=api does not read it. Nor does it read the replicas on other nodes.
			if dependsOnScope.ReplaceAllString(from, "") != dependsOnScope.ReplaceAllString(live, "") {
				t.Errorf("from: %s\nlive: %s%s", from, live, errOut)
			}
		})
	}
}

func TestLiveRunWithoutPrometheusSuggestsNoReview(t *testing.T) {
	files, err := cases.Files("unschedulable/full-pool-is-idle-in-one-sample/bundle")
	if err != nil {
		t.Fatal(err)
	}
	files = maps.Clone(files)
	files["cluster/events.json"] = []byte(`{"items": [{"metadata": {"name": "full", "namespace": "shop"}, "type": "Warning", "reason": "FailedScheduling",
		"involvedObject": {"kind": "Pod", "namespace": "shop", "name": "api-5d4f8b7c9-bbbbb"}, "source": {"component": "karpenter"}, "lastTimestamp": "2027-01-04T09:59:00Z",
		"message": "Failed to schedule pod, all available instance types exceed limits for nodepool \"main\""}]}`)
	server := tlstest.NewServer(t, clusterOfFiles(t, files))
	out, errOut := answered(t, "explain", "pod", "api-5d4f8b7c9-bbbbb", "-n", "shop", "--access=api", "-o", "json", "--kubeconfig", configOf(t, server.URL, server.Certificate()))
	if !strings.Contains(out, "shop/search leaves") || strings.Contains(out, "top workloads") || strings.Contains(errOut, "Prometheus") {
		t.Errorf("want the idle workload, without a review or a warning:\n%s%s", out, errOut)
	}
}

// pricesAsFile moves Karpenter's metrics out of the bundle in dir, because the cases have no controller pod to serve them. It returns the
// flag that gives their prices to both runs, if they have any.
func pricesAsFile(t *testing.T, dir string) []string {
	metrics := filepath.Join(dir, "cluster", "karpenter-metrics.txt")
	prices := filepath.Join(t.TempDir(), "prices.txt")
	data, err := os.ReadFile(metrics)
	if err != nil {
		return nil
	}
	if err := os.Rename(metrics, prices); err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(data, []byte("offering_price_estimate")) {
		return nil
	}
	return []string{"--prices", prices}
}

func answered(t *testing.T, args ...string) (out, errOut string) {
	t.Helper()
	var buf, stderr bytes.Buffer
	Main(t.Context(), args, genericiooptions.IOStreams{In: strings.NewReader(""), Out: &buf, ErrOut: &stderr})
	return buf.String(), stderr.String()
}
