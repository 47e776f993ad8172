//go:build unix

package e2e

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/collect/nodepod"
	noderesreport "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// longSample is for tests that need a rate. Reading an emulated node can take over half of the default interval, and then gives none.
const longSample = "--sample=30s"

// report is what is read of one of the plugin.
type report struct {
	Findings []struct{ Code, Confidence, Summary string }
	Gaps     []struct{ Wanted, Reason string }
}

// TestExplain: the newcomer's command names the cause, leaves no pod, and its report is that of the bundle taken with it.
func TestExplain(t *testing.T) {
	withPods(t)
	for pod, want := range map[string]struct{ code, says string }{
		"throttled": {"cpu-quota-throttled", "200m"},
		"oom":       {"container-memory-limit-oom", "32Mi"},
		"pinned":    {"exclusive-cpus", "2-3"},
		"refused":   {"smt-alignment-refused", "multiple of 2"},
		"pod-level": {"cpu-quota-throttled", "200m"},
	} {
		t.Run(pod, func(t *testing.T) {
			bundle := filepath.Join(t.ArtifactDir(), "bundle.tar.gz")
			args := []string{"explain", "pod", pod, "--save-bundle", bundle}
			if want.code == "cpu-quota-throttled" {
				wantThrottledByDefault(t, pod)
				args = append(args, longSample)
			}
			text := noderes(t, live.kubeconfig, args...)
			noNodePod(t)
			if again := noderes(t, "", "explain", "pod", pod, "--from", bundle); !bytes.Equal(text, again) {
				t.Errorf("live:\n%s\nfrom the bundle:\n%s", text, again)
			}
			r := reportOf(t, noderes(t, "", "explain", "pod", pod, "--from", bundle, "-o", "json"))
			i := slices.IndexFunc(r.Findings, func(f struct{ Code, Confidence, Summary string }) bool { return f.Code == want.code })
			if i < 0 || r.Findings[i].Confidence != "proven" || !strings.Contains(r.Findings[i].Summary, want.says) {
				t.Errorf("want %s, proven, %q:\n%s\ngaps: %+v", want.code, want.says, text, r.Gaps)
			}
			t.Logf("%s", text)
		})
	}
}

// wantThrottledByDefault requires the code without a longer sample. Its confidence then depends on the speed of the node.
func wantThrottledByDefault(t *testing.T, pod string) {
	t.Helper()
	answer := askByDefault(t, "explain", "pod", pod)[0].Answer
	noNodePod(t)
	if answer.Code != noderesreport.CPUQuotaThrottled {
		t.Errorf("with default flags, pod %s gets %s", pod, answer.Code)
	}
}

// TestAccess: each way of reading a node gives what it promises, and says why it gives no more.
func TestAccess(t *testing.T) {
	withPods(t)
	for access, want := range map[string][]string{
		"api":  {"configz.json", "stats-summary.json", "metrics-cadvisor.txt"},
		"exec": {"configz.json", "stats-summary.json", "metrics-cadvisor.txt", "samples"},
		"node": {"configz.json", "stats-summary.json", "samples", "kernel.log", "root/var/lib/kubelet/cpu_manager_state", "root/sys/devices/system/node/online"},
	} {
		t.Run(access, func(t *testing.T) {
			bundle := filepath.Join(t.TempDir(), "bundle.tar.gz")
			noderes(t, live.kubeconfig, "collect", "pod/throttled", "--access", access, "-o", bundle)
			noNodePod(t)
			s, err := snapshot.Open(bundle)
			if err != nil {
				t.Fatal(err)
			}
			for _, file := range want {
				if file == "samples" {
					if n := len(s.Node(node).Samples()); n != 2 {
						t.Errorf("%d samples", n)
					}
				} else if _, err := s.Node(node).File(file); err != nil {
					t.Errorf("%s: %v", file, err)
				}
			}
			r := reportOf(t, noderes(t, "", "explain", "pod", "throttled", "--from", bundle, "-o", "json"))
			if !slices.ContainsFunc(r.Findings, func(f struct{ Code, Confidence, Summary string }) bool { return f.Code == "cpu-quota-throttled" }) {
				t.Errorf("%+v", r)
			}
		})
	}
}

// TestWhatIf: the kubelet gives a new pod the CPUs that were foretold.
func TestWhatIf(t *testing.T) {
	withPods(t)
	foretold := noderes(t, live.kubeconfig, "whatif", "pod/pinned", "--node", node, "-o", "jsonpath={.whatif[0].containers[0].cpus}")
	noNodePod(t)
	pinned, err := live.client.CoreV1().Pods(namespace).Get(t.Context(), "pinned", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	another := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "another"}, Spec: pinned.Spec}
	if err := makePod(t.Context(), another); err != nil {
		t.Fatal(err)
	}
	given := noderes(t, live.kubeconfig, "explain", "pod", "another", "-o", "jsonpath={.placement.containers[0].live}")
	if len(given) == 0 || !bytes.Equal(foretold, given) {
		t.Errorf("foretold %q, given %q", foretold, given)
	}
}

// TestTop: the table is made from the node's own files, and shows who is throttled.
func TestTop(t *testing.T) {
	withPods(t)
	table := string(noderes(t, live.kubeconfig, "top", "pods", "--access=node"))
	noNodePod(t)
	row := regexp.MustCompile(`(?m)^throttled .*$`).FindString(table)
	if !strings.Contains(row, "%") || strings.Contains(row, "lifetime") {
		t.Errorf("%s", table)
	}
	t.Logf("%s", table)
}

func reportOf(t *testing.T, data []byte) report {
	t.Helper()
	var r report
	if err := json.Unmarshal(data, &r); err != nil {
		t.Fatalf("%v\n%s", err, data)
	}
	return r
}

// noNodePod fails if one is left.
func noNodePod(t *testing.T) {
	t.Helper()
	list, err := live.client.CoreV1().Pods("").List(t.Context(), metav1.ListOptions{LabelSelector: nodepod.Selector})
	if err != nil {
		t.Fatal(err)
	}
	var left []string
	for _, pod := range list.Items {
		left = append(left, pod.Name)
	}
	if len(left) > 0 {
		t.Errorf("left behind: %s", strings.Join(left, ", "))
	}
}
