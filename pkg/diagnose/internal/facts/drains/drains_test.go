package drains_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
)

var noon = time.Date(2026, time.July, 1, 12, 0, 0, 0, time.UTC)

// object is an item of a list, in YAML.
type object struct{ resource, text string }

// node has 4 CPUs.
func node(name, labels string) object {
	const room = `{cpu: "4", memory: 16Gi, pods: "110"}`
	return object{"nodes", fmt.Sprintf(`{metadata: {name: %[1]s, labels: {kubernetes.io/hostname: %[1]s, %[2]s}},
		status: {capacity: %[3]s, allocatable: %[3]s, conditions: [{type: Ready, status: "True"}]}}`, name, labels, room)}
}

// pod is Ready and a day old. Its name is that of its controller, a dash and a number.
func pod(kind, name, node, cpu string) object {
	owner, _, _ := strings.Cut(name, "-")
	group := map[string]string{"Job": "batch/v1", "ReplicaSet": "apps/v1", "StatefulSet": "apps/v1"}[kind]
	return object{"pods", fmt.Sprintf(`{metadata: {namespace: shop, name: %[1]s, uid: %[1]s, creationTimestamp: "2026-06-30T12:00:00Z",
		labels: {app: %[2]s, controller-revision-hash: old}, ownerReferences: [{apiVersion: %[3]s, kind: %[4]s, name: %[2]s, controller: true}]},
		spec: {nodeName: %[5]s, containers: [{name: app, resources: {requests: {cpu: %[6]q}}}]},
		status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}`, name, owner, group, kind, node, cpu)}
}

func (o object) with(old, updated string) object {
	return object{o.resource, strings.Replace(o.text, old, updated, 1)}
}

func (o object) unready() object { return o.with(`status: "True"`, `status: "False"`) }

func (o object) starting() object { return o.unready().with("06-30T12:00", "07-01T11:59") }

func pdb(spec, status string) object {
	return object{"poddisruptionbudgets", `{metadata: {namespace: shop, name: web}, spec: {selector: {matchLabels: {app: web}}, ` + spec + `}, status: {` + status + `}}`}
}

// grownStatefulSet has a template of 3 CPUs, which its pods do not have yet.
func grownStatefulSet(spec string) object {
	return object{"statefulsets", `{metadata: {namespace: shop, name: db}, status: {updateRevision: new}, spec: {` + spec + `
		template: {spec: {containers: [{name: app, resources: {requests: {cpu: "3"}}}]}}}}`}
}

func job(spec string, failed int) object {
	return object{"jobs", fmt.Sprintf(`{metadata: {namespace: shop, name: task}, spec: {%s}, status: {failed: %d}}`, spec, failed)}
}

const inPool = "karpenter.sh/nodepool: general, node.kubernetes.io/instance-type: four"

// nodePool uses 8 CPUs.
func nodePool(limit, types string) object {
	return object{"nodepools.karpenter.sh", `{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: general}, status: {resources: {cpu: "8"}},
		spec: {limits: {cpu: "` + limit + `"}, template: {spec: {requirements: [{key: node.kubernetes.io/instance-type, operator: In, values: [` + types + `]}]}}}}`}
}

// Each case drains node a. The recordings have the causes that a cluster at rest and without an autoscaler can show.
func TestOutcomes(t *testing.T) {
	const spent = "observedGeneration: 1, expectedPods: 2, currentHealthy: 1, desiredHealthy: 1, disruptionsAllowed: 0"
	twoNodes := []object{node("a", ""), node("b", "")}
	fullPool := []object{node("a", inPool), node("b", inPool), pod("ReplicaSet", "web-0", "a", "3"), pod("ReplicaSet", "web-1", "b", "3")}
	web := pod("ReplicaSet", "web-0", "a", "1")
	for _, test := range []struct {
		name        string
		base, added []object
		want        string
	}{
		{"a PDB waits for a pod that is starting", twoNodes, []object{web, pod("ReplicaSet", "web-1", "b", "1").starting(), pdb("maxUnavailable: 1", spent)},
			"web-0 moves"},
		{"a PDB waits for a pod that fails", twoNodes, []object{web, pod("ReplicaSet", "web-1", "b", "1").unready(), pdb("maxUnavailable: 1", spent)},
			"web-0 blocked PDBAllowsNone"},
		{"a PDB without a status is counted", twoNodes, []object{web, pod("ReplicaSet", "web-1", "b", "1"), pdb("maxUnavailable: 1", "")}, "web-0 moves"},
		{"a PDB without a status blocks", twoNodes, []object{web, pdb("minAvailable: 1", "")}, "web-0 blocked PDBAllowsNone"},
		{"kubectl ignores do-not-disrupt", twoNodes,
			[]object{web.with("labels:", `annotations: {karpenter.sh/do-not-disrupt: "true"}, labels:`), pod("ReplicaSet", "web-1", "b", "1")}, "web-0 moves"},
		{"a pod is stuck in Terminating", twoNodes, []object{web.with("labels:", `deletionTimestamp: "2026-07-01T11:00:00Z", labels:`)},
			"web-0 blocked StuckTerminating"},

		{"a StatefulSet uses its new template", twoNodes,
			[]object{pod("StatefulSet", "db-0", "a", "1"), pod("StatefulSet", "db-1", "b", "2"), grownStatefulSet("")}, "db-0 pending Unschedulable"},
		{"a partition keeps the old template", twoNodes,
			[]object{pod("StatefulSet", "db-0", "a", "1"), pod("StatefulSet", "db-1", "b", "2"), grownStatefulSet("updateStrategy: {rollingUpdate: {partition: 1}},")},
			"db-0 moves"},
		{"OrderedReady waits for a lower ordinal", twoNodes,
			[]object{pod("StatefulSet", "db-1", "a", "1"), pod("StatefulSet", "db-0", "b", "1").unready(), grownStatefulSet("")}, "db-1 pending NotCreated"},
		{"a newer LimitRange refuses the replacement", twoNodes,
			[]object{web, {"limitranges", `{metadata: {namespace: shop, name: caps}, spec: {limits: [{type: Container, min: {cpu: "2"}}]}}`}}, "web-0 pending NotCreated"},

		{"a Job has a retry left", twoNodes, []object{pod("Job", "task-0", "a", "1"), job("backoffLimit: 2", 1)}, "task-0 interrupted JobRestarts"},
		{"a Job has used its retries", twoNodes, []object{pod("Job", "task-0", "a", "1"), job("backoffLimit: 2", 2)}, "task-0 lost JobFails"},
		{"an exit code fails a Job", twoNodes,
			[]object{pod("Job", "task-0", "a", "1"), job("podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {operator: NotIn, values: [3]}}]}", 0)},
			"task-0 lost JobFails"},
		{"a Job was not read", twoNodes, []object{pod("Job", "task-0", "a", "1")}, "task-0 unknown NotRead"},
		{"a claim was not read", twoNodes, []object{web.with("containers:", "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}], containers:")},
			"web-0 unknown NotRead"},

		{"the order decides", twoNodes,
			[]object{node("c", ""), web, pod("ReplicaSet", "big-0", "a", "3"), pod("ReplicaSet", "big-1", "b", "1"), pod("ReplicaSet", "web-1", "c", "2")},
			"big-0 pending Unschedulable, in some orders, web-0 moves"},

		{"a NodePool adds a node", fullPool, []object{nodePool("12", "four")}, "new node in general, web-0 moves OnNewNode"},
		{"a NodePool is at its limit", fullPool, []object{nodePool("8", "four")}, "web-0 pending Unschedulable"},
		{"a limit leaves less than the only instance type", fullPool, []object{nodePool("11", "four")}, "web-0 pending Unschedulable"},
		{"a NodePool was not read", fullPool, nil, "web-0 unknown NotRead"},
		{"the first new node uses up the limit", fullPool,
			[]object{nodePool("12", "four"), pod("ReplicaSet", "web-2", "a", "3").with("nodeName: a", "priority: -1, nodeName: a")},
			"new node in general, web-0 moves OnNewNode, web-2 pending Unschedulable"},
	} {
		t.Run(test.name, func(t *testing.T) {
			lists := map[string][]json.RawMessage{"poddisruptionbudgets": {}}
			for _, item := range slices.Concat(test.base, test.added) {
				data, err := yaml.YAMLToJSON([]byte(strings.Join(strings.Fields(item.text), " ")))
				require(t, err)
				lists[item.resource] = append(lists[item.resource], data)
			}
			if got := summaryOf(drains.Of(snapshotOf(t, lists, noon)).Simulate(drains.Request{Nodes: []string{"a"}})); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

func summaryOf(result drains.Result) string {
	var parts []string
	for _, pod := range result.Pods {
		parts = append(parts, strings.TrimSpace(fmt.Sprint(pod.Pod.Name, " ", pod.Outcome, " ", pod.Reason)))
	}
	for _, pool := range result.NewNodes {
		parts = append(parts, "new node in "+pool)
	}
	if result.DependsOnOrder {
		parts = append(parts, "in some orders")
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}
