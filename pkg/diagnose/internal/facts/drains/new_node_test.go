package drains_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
)

func daemonSet(cpu, spec string) object {
	return object{"daemonsets", fmt.Sprintf(`{metadata: {namespace: shop, name: agent},
		spec: {template: {spec: {%s containers: [{name: app, resources: {requests: {cpu: %q}}}]}}}}`, spec, cpu)}
}

func agentOn(node, cpu string) object {
	return pod("ReplicaSet", "agent-"+node, node, cpu).with("ReplicaSet", "DaemonSet")
}

func requiring(term string) string {
	return "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [" + term + "]}}}"
}

// waitingAgent finds no room on its node.
func waitingAgent(node, cpu string) object {
	return agentOn(node, cpu).with("nodeName: "+node, requiring("{matchFields: [{key: metadata.name, operator: In, values: ["+node+"]}]}")).unready()
}

const avoidsHost = "{matchExpressions: [{key: kubernetes.io/hostname, operator: NotIn, values: [old]}]}"

func TestNewNodeOfAnUpgrade(t *testing.T) {
	large := pod("ReplicaSet", "web-0", "a", "3")
	managed := []object{node("a", onEKS), large}
	byKarpenter := []object{node("a", inPool), nodePool("99", "four"), large}
	onSSD := web.withSpec("nodeSelector: {disk: ssd}")
	const restarts = "web interrupted NoReadyPod"
	for name, test := range map[string]struct {
		base, added []object
		want        string
	}{
		"a DaemonSet fits":            {managed, []object{daemonSet("1", "")}, restarts},
		"a DaemonSet has grown":       {managed, []object{agentOn("a", "1"), daemonSet("2", "")}, "web down Unschedulable"},
		"a DaemonSet has shrunk":      {managed, []object{agentOn("a", "2"), daemonSet("1", "")}, restarts},
		"it has only a limit":         {managed, []object{daemonSet("2", "").with("requests", "limits")}, "web down Unschedulable"},
		"it selects other nodes":      {managed, []object{daemonSet("2", "nodeSelector: {team: other},")}, restarts},
		"it fits on no such node":     {managed, []object{daemonSet("5", "")}, restarts},
		"only its pod was read":       {managed, []object{waitingAgent("a", "2")}, "web down Unschedulable"},
		"Karpenter counts it":         {byKarpenter, []object{daemonSet("2", "")}, "web blocked Unschedulable, web down Unschedulable"},
		"it takes a drained node":     {nil, []object{node("a", ""), node("b", ""), large, pod("ReplicaSet", "web-1", "b", "3"), waitingAgent("a", "2")}, "web down Unschedulable"},
		"the pool gives a label":      {nil, []object{node("a", "disk: ssd, "+onEKS), node("b", "disk: ssd, "+onEKS), onSSD}, restarts},
		"one node has the label":      {nil, []object{node("a", "disk: ssd, "+onEKS), node("b", onEKS), onSSD}, "web down Unschedulable"},
		"the others differ in it":     {nil, []object{node("a", "disk: ssd, "+onEKS), node("b", "disk: hdd, "+onEKS), onSSD}, "web down Unschedulable"},
		"a starting node lacks it":    {nil, []object{node("a", "disk: ssd, "+onEKS), node("b", onEKS).unready(), onSSD}, restarts},
		"a pod avoids a host":         {nil, []object{node("a", onEKS), web.withSpec(requiring(avoidsHost))}, restarts},
		"Karpenter ignores such pods": {byKarpenter[:2], []object{web.withSpec(requiring(avoidsHost))}, "web unknown IgnoredByKarpenter"},
		"AlwaysAllow lets new pods go": {nil, []object{
			node("a", inPool), node("b", inPool), nodePool("99", "four"), web.unready(), otherWeb.unready(),
			pdb("minAvailable: 1, unhealthyPodEvictionPolicy: AlwaysAllow", ""),
		}, ""},
	} {
		if got := effectsText(upgradeOf(t, sceneOf(t, slices.Concat(test.base, test.added)), false)); got != test.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, test.want)
		}
	}
}

func TestNewNodeOfADrain(t *testing.T) {
	large := pod("ReplicaSet", "web-0", "a", "3")
	pool := []object{node("a", inPool), node("b", inPool), pod("ReplicaSet", "web-1", "b", "3"), nodePool("99", "four")}
	tainted := []object{node("a", ""), otherWeb, node("b", "").with("status:", `spec: {taints: [{key: sla, value: "950", effect: NoSchedule}]}, status:`)}
	const pending = "web-0 pending Unschedulable"
	for name, test := range map[string]struct {
		base, added []object
		want        string
	}{
		"a DaemonSet fits":           {pool, []object{large, daemonSet("1", "")}, "new node in general, web-0 moves OnNewNode"},
		"a DaemonSet takes the room": {pool, []object{large, daemonSet("2", "")}, pending},
		"a pod avoids a host":        {pool, []object{large.withSpec(requiring(avoidsHost))}, pending},
		"only its second term does":  {pool, []object{large.withSpec(requiring("{matchExpressions: [{key: gpu, operator: DoesNotExist}]}, " + avoidsHost))}, pending},
		"a present node takes it":    {pool, []object{web.withSpec(requiring(avoidsHost))}, "web-0 moves"},
		"a toleration compares":      {tainted, []object{web.withSpec(`tolerations: [{key: sla, operator: Gt, value: "900"}]`)}, "web-0 moves"},
		"the comparison fails":       {tainted, []object{web.withSpec(`tolerations: [{key: sla, operator: Lt, value: "900"}]`)}, pending},
		"a pod has a ResourceClaim":  {twoNodes, []object{web.withSpec("resourceClaims: [{name: gpu}]"), otherWeb}, "web-0 unknown ServedByDRA"},
		"a DeviceClass serves a GPU": {pool, []object{
			web.with("requests: {", `requests: {nvidia.com/gpu: "1", `).
				with("phase:", "extendedResourceClaimStatus: {requestMappings: [{resourceName: nvidia.com/gpu}]}, phase:"),
		}, "web-0 unknown ServedByDRA"},
	} {
		if got := summaryOf(drainOfA(t, slices.Concat(test.base, test.added)...)); got != test.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, test.want)
		}
	}
}

func TestCutoffOfClusterAutoscaler(t *testing.T) {
	controller := pod("ReplicaSet", "scaler-0", "b", "3").with("{name: app,", "{name: cluster-autoscaler, image: cluster-autoscaler, command: [./cluster-autoscaler],")
	lowered := controller.with("./cluster-autoscaler", "./cluster-autoscaler, --expendable-pods-priority-cutoff=-200")
	given := autoscaler.ParseArgs([]string{"--expendable-pods-priority-cutoff=-200"}, autoscaler.Version{})
	for name, test := range map[string]struct {
		controller object
		settings   *autoscaler.Settings
		want       string
	}{
		"the default":      {controller, nil, "web-0 pending Unschedulable"},
		"its own flag":     {lowered, nil, "web-0 unknown NotRead"},
		"the user's value": {controller, &given, "web-0 unknown NotRead"},
	} {
		scene := sceneOf(t, append(slices.Clone(twoNodes), test.controller, pod("ReplicaSet", "web-0", "a", "3").withSpec("priority: -100")))
		if got := summaryOf(drains.Of(scene).Simulate(drains.Request{Nodes: []string{"a"}, Autoscaler: test.settings})); got != test.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, test.want)
		}
	}
}
