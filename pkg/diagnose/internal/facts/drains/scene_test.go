package drains_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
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

var (
	twoNodes = []object{node("a", ""), node("b", "")}
	web      = pod("ReplicaSet", "web-0", "a", "1")
	otherWeb = pod("ReplicaSet", "web-1", "b", "1")
	// unreadPDBs leaves their list out of the snapshot.
	unreadPDBs = object{resource: "poddisruptionbudgets"}
)

func (o object) withMeta(fields string) object { return o.with("labels:", fields+", labels:") }

func (o object) withLabels(labels string) object { return o.with("labels: {", "labels: {"+labels+", ") }

func (o object) withSpec(fields string) object { return o.with("containers:", fields+", containers:") }

func (o object) withVolume(source string) object {
	return o.withSpec("volumes: [{name: data, " + source + "}]")
}

func (o object) mounting(name string) object {
	return o.withVolume("persistentVolumeClaim: {claimName: " + name + "}")
}

func (o object) finished() object { return o.unready().with("Running", "Succeeded") }

func (o object) deleted(clock string) object {
	return o.withMeta(`deletionTimestamp: "2026-07-01T` + clock + `:00Z"`)
}

func (o object) bare() object { return o.with("controller: true", "controller: false") }

func (o object) tolerant() object { return o.withSpec("tolerations: [{operator: Exists}]") }

func (o object) cordoned(clock string) object {
	return o.with("status:", `spec: {unschedulable: true, taints: [{key: node.kubernetes.io/unschedulable, effect: NoSchedule, timeAdded: "2026-07-01T`+clock+`:00Z"}]}, status:`)
}

func claim(name string) object {
	return object{"persistentvolumeclaims", fmt.Sprintf(`{metadata: {namespace: shop, name: %s}, spec: {volumeName: %[1]s, accessModes: [ReadWriteOnce]}}`, name)}
}

// disk is the volume of a claim, which the nodes with one of some values of a label reach.
func disk(name, key, values string) object {
	return object{"persistentvolumes", fmt.Sprintf(`{metadata: {name: %s}, spec: {accessModes: [ReadWriteOnce], csi: {driver: disk.example.com},
		nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: %s, operator: In, values: [%s]}]}]}}}}`, name, key, values)}
}

func sceneOf(t *testing.T, objects []object) *snapshot.Snapshot {
	t.Helper()
	lists := map[string][]json.RawMessage{"poddisruptionbudgets": {}}
	for _, item := range objects {
		if item == unreadPDBs {
			delete(lists, item.resource)
			continue
		}
		data, err := yaml.YAMLToJSON([]byte(strings.Join(strings.Fields(item.text), " ")))
		require(t, err)
		lists[item.resource] = append(lists[item.resource], data)
	}
	return snapshotOf(t, lists, noon)
}

func drainOfA(t *testing.T, objects ...object) drains.Result {
	t.Helper()
	return drains.Of(sceneOf(t, objects)).Simulate(drains.Request{Nodes: []string{"a"}})
}
