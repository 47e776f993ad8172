package plan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
)

// newGroup has no Karpenter. Its nodes are those of newCluster, and its autoscaler has the flags.
func newGroup(nodes, least int, flags string) *cluster {
	c := &cluster{lists: map[string][]string{"poddisruptionbudgets": nil, "daemonsets": nil, "pods": nil}, files: map[string]string{scaledown.StatusFile: fmt.Sprintf(`time: 2026-07-14 09:00:00 +0000 UTC
autoscalerStatus: Running
clusterWide:
  health: {status: Healthy, nodeCounts: {registered: {total: %d, ready: %[1]d}}}
nodeGroups:
- name: g
  health: {status: Healthy, nodeCounts: {registered: {total: %[1]d, ready: %[1]d}}, cloudProviderTarget: %[1]d, minSize: %d, maxSize: 9}
`, nodes, least)}}
	for i := range nodes {
		c.add("nodes", `{"apiVersion":"v1","kind":"Node","metadata":{"name":"n%d","labels":{"eks.amazonaws.com/nodegroup":"g","node.kubernetes.io/instance-type":"t"}},"spec":{},
			"status":{"capacity":%[2]s,"allocatable":%[2]s,"conditions":[{"type":"Ready","status":"True"}]}}`, i, `{"cpu":"4","memory":"8Gi","pods":"110"}`)
	}
	return c.add("deployments", `{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"namespace":"kube-system","name":"ca"},
		"spec":{"template":{"spec":{"containers":[{"name":"cluster-autoscaler","image":"cluster-autoscaler:v1.32.0","command":["./cluster-autoscaler","--v=4"%s]}]}}}}`, flags)
}

func TestNodeGroups(t *testing.T) {
	const set = "StatefulSet"
	two := func() *cluster { return newGroup(2, 0, "").pods(set, "a", "1", false, 0, 1) }
	annotated := func(key, value string) string { return fmt.Sprintf(`"annotations":{%q:%q`, key, value) }
	volume := func(source string) *cluster {
		return two().edit("pods", `"containers"`, `"volumes":[{"name":"v",`+source+`}],"containers"`)
	}
	for _, c := range []struct {
		name        string
		cluster     *cluster
		want, stays string
	}{
		{"nothing blocks", two(), "1", "NotUnderutilized"},
		{"the minimum size", newGroup(4, 3, ""), "3", "NodeGroupMinSizeReached"},
		{"scale-down is off", newGroup(2, 0, `,"--scale-down-enabled=false"`), "2", "ScaleDownOff"},
		{"a required constraint", two().edit("pods", `"resources"`, `"ports":[{"hostPort":80}],"resources"`), "2", "NoPlace"},
		{"the threshold", newGroup(2, 0, "").pods(set, "a", "2", false, 0, 1), "2; ClusterSetting [ca] 1", "NotUnderutilized"},
		{"a PDB", two().pdb("a", "a", 2, 0, ""), "2; WeakerPDB [a] 1", "NotUnderutilized"},
		{"two PDBs", two().pdb("lax", "a", 2, 2, "").pdb("strict", "a", 2, 1, ""), "2; WeakerPDB [lax] 1", "NotUnderutilized"},
		{"kube-system", two().statefulSet("a", "1").edit("pods", `"ns"`, `"kube-system"`).edit("statefulsets", `"ns"`, `"kube-system"`), "2; NewPDB [a] 1", "NotUnderutilized"},
		{"safe-to-evict", two().edit("pods", `"annotations":{`, annotated(autoscaler.SafeToEvict, "false")), "2; Protection [a-0 a-1 a] 1", "NotUnderutilized"},
		{"a protected Job", newGroup(2, 0, "").pods("Job", "j", "1", false, 0, 1).edit("pods", `"annotations":{`, annotated(autoscaler.SafeToEvict, "false")), "2", "NotSafeToEvictAnnotation"},
		{"scratch space", volume(`"emptyDir":{}`).edit("pods", `"name":"v"`, `"name":"tmp"`), "2; Protection [a-0 a-1 a] 1", "NotUnderutilized"},
		{"another emptyDir, as the last resort", volume(`"emptyDir":{}`), "2; Protection [] 1", "NotUnderutilized"},
		{"a hostPath, as the last resort", volume(`"hostPath":{"path":"/data"}`), "2; Protection [] 1", "NotUnderutilized"},
		{"annotated nodes", two().edit("nodes", `"labels"`, annotated(autoscaler.ScaleDownDisabled, "true")+`},"labels"`), "2; Protection [n0] 1; useless [Node n1]", "NotUnderutilized ScaleDownDisabledAnnotation"},
		{"unneeded for hours", two().edit("nodes", `"spec":{`, fmt.Sprintf(`"spec":{"taints":[{"key":%q,"value":"%d","effect":"PreferNoSchedule"}]`, autoscaler.DeletionCandidateTaint, now.Add(-5*time.Hour).Unix())),
			"2", "ScaleDownOverdue"},
	} {
		t.Run(c.name, func(t *testing.T) {
			plan := mustMake(t, c.cluster.read(t), Options{})
			var stays []string
			for _, k := range plan.Kept {
				stays = append(stays, string(k.Reason))
			}
			if got := spell(plan); got != c.want || strings.Join(stays, " ") != c.stays {
				t.Errorf("got  %s, %v\nwant %s, %s", got, stays, c.want, c.stays)
			}
			if cost := plan.Settled.HourlyCost; cost == nil || *cost != float64(plan.Settled.Nodes) || !plan.Pools[0].NodeGroup {
				t.Errorf("pools %+v", plan.Pools)
			}
		})
	}
}

func TestSpotNodeOfAGroupHasNoOnDemandPrice(t *testing.T) {
	c := newGroup(2, 0, "").edit("nodes", `"labels":{`, `"labels":{"eks.amazonaws.com/capacityType":"SPOT",`).read(t)
	if plan := mustMake(t, c, Options{}); plan.Now.HourlyCost != nil || plan.Now.CPUs != 8 {
		t.Errorf("%+v", plan.Now)
	}
}
