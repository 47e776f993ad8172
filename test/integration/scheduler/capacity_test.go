package scheduler

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// trapPod is a pod whose request is easy to get wrong. spec and status are YAML without their braces.
type trapPod struct {
	spec, status string
	terminating  bool
}

func containerOf(name, cpu, more string) string {
	return fmt.Sprintf("{name: %s, image: app.invalid/app, resources: {requests: {cpu: %s, memory: 64Mi}}, %s}", name, cpu, more)
}

func appOf(cpu string) string { return "containers: [" + containerOf("app", cpu, "") + "], " }

func runningWith(cpu string) string {
	return fmt.Sprintf("phase: Running, containerStatuses: [{name: app, allocatedResources: {cpu: %s, memory: 64Mi}, resources: {requests: {cpu: %[1]s, memory: 64Mi}}}], ", cpu)
}

const (
	sidecar    = "restartPolicy: Always"
	daemonSets = "ownerReferences: [{apiVersion: apps/v1, kind: DaemonSet, name: agent, uid: agent, controller: true}]"
)

// traps has a node for each. requested is in millicores, and includes a DaemonSet's pod of 100m.
var traps = map[string]struct {
	requested int64
	pods      []trapPod
}{
	"init":     {3100, []trapPod{{spec: appOf("500m") + "initContainers: [" + containerOf("init", "3", "") + "]"}}},
	"sidecar":  {2200, []trapPod{{spec: appOf("1500m") + "initContainers: [" + containerOf("proxy", "600m", sidecar) + "]"}}},
	"order":    {4300, []trapPod{{spec: appOf("1") + "initContainers: [" + containerOf("proxy", "700m", sidecar) + ", " + containerOf("init", "3500m", "") + "]"}}},
	"overhead": {1700, []trapPod{{spec: appOf("1300m") + "runtimeClassName: sandbox"}}},
	"podlevel": {5400, []trapPod{{spec: appOf("200m") + "resources: {requests: {cpu: 5300m}}"}}},
	"finished": {900, []trapPod{{spec: appOf("800m")}, {spec: appOf("4"), status: "phase: Succeeded"}, {spec: appOf("2"), status: "phase: Failed"}}},
	"leaving":  {4700, []trapPod{{spec: appOf("1100m")}, {spec: appOf("2"), terminating: true}, {spec: appOf("1500m"), status: "phase: Pending"}}},

	"growing":    {6600, []trapPod{{spec: appOf("6500m"), status: runningWith("1")}}},
	"shrinking":  {7300, []trapPod{{spec: appOf("1"), status: runningWith("7200m")}}},
	"infeasible": {2800, []trapPod{{spec: appOf("20"), status: runningWith("2700m") + "conditions: [{type: PodResizePending, status: 'True', reason: Infeasible}]"}}},
	"gpu":        {1200, []trapPod{{spec: "containers: [{name: app, image: app.invalid/app, resources: {limits: {cpu: 1100m, nvidia.com/gpu: 6}}}]"}}},
}

func (c *cluster) addTraps() {
	t := c.t
	const class = `{"metadata":{"name":"sandbox"},"handler":"sandbox","overhead":{"podFixed":{"cpu":"300m"}}}`
	require(t, c.api.RESTClient().Post().AbsPath("/apis/node.k8s.io/v1/runtimeclasses").SetHeader("Content-Type", "application/json").Body([]byte(class)).Do(t.Context()).Error())
	for node, trap := range traps {
		c.awaitNode(c.addNode(fmt.Sprintf("{metadata: {name: %s, labels: {agentpool: main}}, status: {capacity: {cpu: 12, %s}, allocatable: {cpu: 10, %[2]s}}}",
			node, "memory: 40Gi, pods: 110, nvidia.com/gpu: 8")))
		c.addPod(fmt.Sprintf("{metadata: {namespace: other, name: agent-%s, %s}, spec: {nodeName: %[1]s, %[3]s}}", node, daemonSets, appOf("100m")))
		for i, wanted := range trap.pods {
			pod := c.addPod(fmt.Sprintf("{metadata: {namespace: shop, name: %s-%d}, spec: {nodeName: %[1]s, %[3]s}}", node, i, wanted.spec))
			pod.Status = *decode[corev1.PodStatus](t, fmt.Sprintf("{qosClass: %s, %s}", pod.Status.QOSClass, cmp.Or(wanted.status, "phase: Running")))
			_, err := c.api.Pods("shop").UpdateStatus(t.Context(), pod, metav1.UpdateOptions{})
			require(t, err)
			if wanted.terminating {
				require(t, c.api.Pods("shop").Delete(t.Context(), pod.Name, *metav1.NewDeleteOptions(3600)))
			}
		}
	}
}

// saveBundle writes the nodes and pods as the API server returns them, so that the plugin's collector has no part in it.
func (c *cluster) saveBundle() string {
	dir := c.t.TempDir()
	require(c.t, os.Mkdir(filepath.Join(dir, "cluster"), 0o700))
	require(c.t, os.WriteFile(filepath.Join(dir, "bundle.json"), fmt.Appendf(nil, `{"formatVersion":1,"capturedAt":%q}`, time.Now().UTC().Format(time.RFC3339)), 0o600))
	for _, list := range []string{"nodes", "pods"} {
		data, err := c.api.RESTClient().Get().Resource(list).SetHeader("Accept", "application/json").DoRaw(c.t.Context())
		require(c.t, err)
		require(c.t, os.WriteFile(filepath.Join(dir, "cluster", list+".json"), data, 0o600))
	}
	return dir
}

// schedules reports whether the scheduler puts a pod with this request on the node.
func (c *cluster) schedules(node string, milliCPU int64) bool {
	return c.binds(fmt.Sprintf("{metadata: {namespace: shop, name: probe-%s-%d}, spec: {nodeSelector: {name: %[1]s}, %[3]s}}", node, milliCPU, appOf(fmt.Sprint(milliCPU, "m"))))
}

// binds reports whether the scheduler finds a node with enough CPU for a pod.
func (c *cluster) binds(pod string) (bound bool) {
	probe := c.addPod(pod)
	defer c.deletePods(probe)
	c.await(probe, func(pod *corev1.Pod) bool {
		bound = pod.Spec.NodeName != ""
		return bound || slices.ContainsFunc(pod.Status.Conditions, func(condition corev1.PodCondition) bool {
			return strings.Contains(condition.Message, "Insufficient cpu")
		})
	})
	return bound
}

func TestAccountAgreesWithTheScheduler(t *testing.T) {
	plugin, err := plane.BuildPlugin(t.Context(), "../../..", t.TempDir())
	require(t, err)
	live := startCluster(t)
	live.addTraps()
	bundle := live.saveBundle()
	tableOf := func(view string, more ...string) (table report.Top) {
		out, errs, err := plane.Noderes(t.Context(), plugin, t.TempDir(), live.kubeconfig, append(strings.Fields("top "+view+" -o json"), more...)...)
		if err != nil {
			t.Fatalf("top %s: %v\n%s", view, err, errs)
		}
		require(t, json.Unmarshal(out, &table))
		table.ObservedAt = metav1.Time{}
		table.Gaps = nil // they say why there is no usage
		return table
	}
	for _, view := range []string{"nodepools", "nodepools main", "nodepools -l name=gpu", "workloads -A", "workloads -n shop", "namespaces", "namespaces other",
		"nodes", "nodes --max-nodes=1", "nodes overhead infeasible", "pods -A", "pods -A --max-nodes=1", "pods -A --containers --max-nodes=1"} {
		got, _ := json.Marshal(tableOf(view))
		want, _ := json.Marshal(tableOf(view, "--from", bundle))
		if !bytes.Equal(got, want) {
			t.Errorf("top %s\nlive:   %s\n--from: %s", view, got, want)
		}
	}
	nodes := tableOf("nodes").Nodes
	if len(nodes) != len(traps) {
		t.Fatalf("got %d nodes, want %d", len(nodes), len(traps))
	}
	for _, node := range nodes {
		cpu := node.Account.Resources["cpu"]
		if want := traps[node.Name].requested; cpu.Requested != want {
			t.Errorf("%s: %dm are requested, want %dm", node.Name, cpu.Requested, want)
		}
		if live.schedules(node.Name, *cpu.Free+1) || !live.schedules(node.Name, *cpu.Free) {
			t.Errorf("%s: the scheduler does not find exactly %dm free", node.Name, *cpu.Free)
		}
	}
}

func TestLargestRoomAgreesWithTheScheduler(t *testing.T) {
	plugin, err := plane.BuildPlugin(t.Context(), "../../..", t.TempDir())
	require(t, err)
	live := startCluster(t)
	// Only the two smallest remainders are open to a pod without tolerations.
	for name, node := range map[string]struct{ spec, requested string }{
		"control-plane": {"taints: [{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}]", "100m"},
		"pressure":      {"taints: [{key: node.kubernetes.io/disk-pressure, effect: NoSchedule}]", "200m"},
		"leaving":       {"taints: [{key: karpenter.sh/disrupted, effect: NoSchedule}]", "300m"},
		"dedicated":     {"taints: [{key: dedicated, value: ml, effect: NoSchedule}]", "400m"},
		"cordoned":      {"unschedulable: true", "500m"},
		"avoided":       {"taints: [{key: spare, effect: PreferNoSchedule}]", "6214m"},
		"busy":          {"", "7500m"},
	} {
		added := live.addNode(fmt.Sprintf("{metadata: {name: %s, labels: {agentpool: main}}, spec: {%s}, status: {capacity: {%s}, allocatable: {%[3]s}}}",
			name, node.spec, "cpu: 10, memory: 40Gi, pods: 110"))
		live.addPod(fmt.Sprintf("{metadata: {namespace: shop, name: on-%s}, spec: {nodeName: %[1]s, %s}}", name, appOf(node.requested)))
		live.awaitNode(added)
	}
	out, errs, err := plane.Noderes(t.Context(), plugin, t.TempDir(), live.kubeconfig, "top", "nodepools")
	match := regexp.MustCompile(`a pod can request (\S+) CPU`).FindSubmatch(out)
	if err != nil || match == nil {
		t.Fatalf("%v\n%s%s", err, out, errs)
	}
	offered := resource.MustParse(string(match[1]))
	binds := func(milliCPU int64) bool {
		return live.binds(fmt.Sprintf("{metadata: {namespace: shop, name: probe-%d}, spec: {%s}}", milliCPU, appOf(fmt.Sprint(milliCPU, "m"))))
	}
	if binds(offered.MilliValue()+1) || !binds(offered.MilliValue()) {
		t.Errorf("the scheduler does not find exactly %s:\n%s", &offered, out)
	}
}
