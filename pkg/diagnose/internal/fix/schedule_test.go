package fix_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Pod web-0 is on node n in zone a. Node m is in zone b.
func TestEachReplicaNeedsANodeThatItCanReach(t *testing.T) {
	const claims = `{metadata: {namespace: shop, name: data-0}, spec: {volumeName: a}}, {metadata: {namespace: shop, name: data-1}, spec: {volumeName: b}}`
	volume := func(name, key, value string) string {
		return fmt.Sprintf(`{metadata: {name: %s}, spec: {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: %s, operator: In, values: [%q]}]}]}}}},`, name, key, value)
	}
	zonal := volume("a", "zone", "a") + volume("b", "zone", "b")
	second := `{metadata: {` + ofStatefulSet + ` namespace: shop, name: web-1}, status: {conditions: [{type: Ready, status: "True"}]}, spec: {nodeName: m,
		volumes: [{name: data, persistentVolumeClaim: {claimName: data-1}}], containers: [{name: app, resources: ` + guaranteed + `}]}}`
	lists := func(replicas, otherMemory, volumes, pods string) map[string]string {
		return map[string]string{
			"statefulsets": web("", "replicas: "+replicas+",", guaranteed, ""), "pods": pods, "persistentvolumeclaims": claims, "persistentvolumes": volumes,
			"nodes": `{metadata: {name: m, labels: {zone: b}}, status: {allocatable: {cpu: 8, memory: ` + otherMemory + `}}}`,
		}
	}
	lowered := []string{inTemplate("StatefulSet", both("300Mi", "300Mi"))}
	full := []string{inTemplate("StatefulSet", both("512Mi", "512Mi"))}
	policies := []report.CheckName{report.CheckLimitRanges, report.CheckResourceQuotas}
	scenes := map[string]scene{
		"both zones have room":          {lists: lists("2", "8Gi", zonal, second), edits: full, command: true},
		"only another zone has room":    {nodeMemory: "256Mi", lists: lists("1", "8Gi", zonal, ""), edits: full, outcome: "notChecked/NeedsAnotherNode", says: "data-0"},
		"the other replica has less":    {lists: lists("2", "300Mi", zonal, second), edits: lowered, command: true, outcome: "admissible/NodeAllocatable"},
		"every node reaches the volume": {nodeMemory: "256Mi", lists: lists("1", "8Gi", `{metadata: {name: a}}`, ""), edits: full, command: true},
		"the volume was not read":       {nodeMemory: "256Mi", lists: lists("1", "8Gi", "-", ""), edits: full, command: true, outcome: "notChecked/FitUnknown", passed: policies},
		"its own node needs no volume":  {lists: lists("1", "8Gi", "-", ""), edits: full, command: true},
		"a replica was not read":        {lists: lists("2", "8Gi", zonal, ""), edits: full, command: true, outcome: "notChecked/FitUnknown", passed: policies},
		"no new node has a local volume": {nodeMemory: "256Mi", nodeLabels: "karpenter.sh/nodepool: a,",
			lists: lists("1", "8Gi", volume("a", "kubernetes.io/hostname", "n"), ""), outcome: "fails/NodeAllocatable"},
	}
	for name, s := range scenes {
		s.metadata = ofStatefulSet
		s.spec = `volumes: [{name: data, persistentVolumeClaim: {claimName: data-0}}],`
		s.nodeLabels += `zone: a, kubernetes.io/hostname: "n"`
		s.resources = guaranteed
		s.ready = true
		scenes[name] = s
	}
	runScenes(t, scenes)
	if result := scenes["the volume was not read"].remedies(t)[0].Check; !strings.Contains(result.Unchecked, "Pending") {
		t.Errorf("got %+v, want a warning that the new pod may stay Pending", result)
	}
}
