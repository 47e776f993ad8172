package lifecycle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// launchedClaim is a NodeClaim of the pool general with an instance. It is initialized if it was created before the pod.
func launchedClaim(name, created, labels, allocatable string) string {
	conditions := `{type: Launched, status: "True"}`
	if created < "09:50" {
		conditions += `, {type: Initialized, status: "True"}`
	}
	return fmt.Sprintf(`{metadata: {name: general-%s, creationTimestamp: "2027-01-04T%s:00Z", labels: {karpenter.sh/nodepool: general, %s}},
		status: {providerID: i-1, allocatable: {pods: "9", %s}, conditions: [%s]}}`, name, created, labels, allocatable, conditions)
}

func TestFixNamesWhatToChange(t *testing.T) {
	general := []string{nodePool("general", `spec: {requirements: [{key: topology.kubernetes.io/zone, operator: In, values: [a, b]}]}`, "")}
	failed := func(message string) []string {
		return []string{karpenterEvent("FailedScheduling", "09:55", "Failed to schedule pod, "+message+" (NodePool=general)")}
	}
	tooLarge := func(resources string) []string {
		return failed("no instance type has enough resources, requirements=topology.kubernetes.io/zone In [a b], resources=" + resources)
	}
	notOffered := failed(`no instance type has the required offering, requirements=karpenter.sh/nodepool In [general], topology.kubernetes.io/zone In [b], resources={"cpu":"1"}`)
	claim := func(name, zone, disk string) string {
		return launchedClaim(name, "08:00", "topology.kubernetes.io/zone: "+zone, `cpu: "4", memory: 16Gi, ephemeral-storage: `+disk)
	}
	one := []string{claim("a", "a", "80Gi")}
	capacityPool := func(name string) string {
		return nodePool(name, `spec: {requirements: [{key: karpenter.sh/capacity-type, operator: In, values: [`+name+`]}]}`, "")
	}
	gpuPool := func(name, taints string) string {
		return nodePool(name, `spec: {taints: [`+taints+`], requirements: [{key: karpenter.k8s.aws/instance-family, operator: In, values: [g5]}]}`, "")
	}
	const (
		gpuTaint  = `{key: gpu, effect: NoSchedule}`
		teamTaint = `{key: team, effect: NoSchedule}`
		withPVC   = `volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]`
		zoneKey   = "key topology.kubernetes.io/zone, topology.kubernetes.io/zone In [%s] not in topology.kubernetes.io/zone In [a]"
	)
	for name, test := range map[string]struct {
		poolScene
		// want is the reason, the key and the short fix. The first fix has the text names, and an edit if isTyped is set.
		want, names string
		isTyped     bool
	}{
		"memory": {poolScene: poolScene{pools: general, claims: one, events: tooLarge(`{"cpu":"1","memory":"99Gi","pods":"2"}`)},
			want: "NoInstanceType general:memory allow larger instances", names: "less memory"},
		"the least of several totals": {poolScene: poolScene{pools: general, claims: one, events: tooLarge(`min={"cpu":"9"}, max={"cpu":"10","memory":"99Gi"}`)},
			want: "NoInstanceType general:cpu allow larger instances"},
		"a disk of the node class": {poolScene: poolScene{pools: general, claims: one, events: tooLarge(`{"cpu":"9","ephemeral-storage":"150Gi"}`)},
			want: "NoInstanceType general:ephemeral-storage enlarge the disk"},
		"disks that vary with the instance type": {poolScene: poolScene{pools: general, claims: []string{one[0], claim("b", "a", "120Gi")}, events: tooLarge(`{"ephemeral-storage":"150Gi"}`)},
			want: "NoInstanceType general:ephemeral-storage allow larger instances"},
		"a pool without nodes": {poolScene: poolScene{pools: general, events: tooLarge(`{"cpu":"1","memory":"99Gi","pods":"2"}`)},
			want: "NoInstanceType general allow larger instances", names: "less cpu and memory"},
		"a disk without any node": {poolScene: poolScene{pools: general, events: tooLarge(`{"ephemeral-storage":"150Gi"}`)}, want: "NoInstanceType general check the node's disk", names: "150Gi"},
		"a device plugin's resource": {poolScene: poolScene{pools: general, claims: one, events: tooLarge(`{"cpu":"1","github.com/fuse":"1"}`)},
			want: "NoInstanceType general:github.com/fuse declare the resource", names: "NodeOverlay"},
		"figures that are no quantities": {poolScene: poolScene{pools: general, claims: one, events: tooLarge(`{"cpu":"many"}`)}, want: "NoInstanceType general allow larger instances"},
		"a selected zone without a node": {poolScene: poolScene{spec: `nodeSelector: {topology.kubernetes.io/zone: b}`, pools: general, claims: one, events: notOffered},
			want: "NoOffering general:topology.kubernetes.io/zone=b add a subnet in the zone"},
		"a selected zone with a node": {poolScene: poolScene{spec: `nodeSelector: {topology.kubernetes.io/zone: b}`, pools: general, claims: []string{claim("a", "b", "80Gi")}, events: notOffered},
			want: "NoOffering general:topology.kubernetes.io/zone=b allow more instance types"},
		"a volume in an older version's words": {poolScene: poolScene{spec: withPVC, pools: general, events: failed("incompatible requirements, " + fmt.Sprintf(zoneKey, "c"))},
			want: "NodePoolVolumeZone general:topology.kubernetes.io/zone=c allow the volume's zone", names: "Allow c "},
		"a volume's zone that was allowed since": {poolScene: poolScene{spec: withPVC, pools: general, events: failed("incompatible volume requirements, " + fmt.Sprintf(zoneKey, "b"))},
			want: "InsufficientResources cpu check Karpenter's log"},
		"the capacity type of a managed node group": {poolScene: poolScene{spec: `nodeSelector: {eks.amazonaws.com/capacityType: ON_DEMAND}`, pools: []string{capacityPool("spot"), capacityPool("on-demand")}},
			want: "NodePoolLabel on-demand:eks.amazonaws.com/capacityType=ON_DEMAND correct the selector", names: "karpenter.sh/capacity-type=on-demand"},
		"a taint that every pool has": {poolScene: poolScene{requests: "nvidia.com/gpu: 1", pools: []string{gpuPool("a", gpuTaint+","+teamTaint), gpuPool("b", gpuTaint)}},
			want: "NodePoolTaint a,b:gpu:NoSchedule add a toleration", isTyped: true},
		"taints that differ": {poolScene: poolScene{requests: "nvidia.com/gpu: 1", pools: []string{gpuPool("a", teamTaint), gpuPool("b", gpuTaint)}},
			want: "NodePoolTaint a,b:team:NoSchedule add a toleration"},
		"a shared taint that the pod did not ask for": {poolScene: poolScene{pools: []string{gpuPool("a", gpuTaint), gpuPool("b", gpuTaint)}},
			want: "NodePoolTaint a,b:gpu:NoSchedule add a NodePool"},
		"a full managed node group": {poolScene: poolScene{spec: `nodeSelector: {eks.amazonaws.com/nodegroup: batch}`, pools: general,
			nodes:  []string{`{metadata: {name: n1, labels: {eks.amazonaws.com/nodegroup: batch}}, status: {allocatable: {cpu: "2", pods: "9"}}}`},
			others: []string{`{metadata: {name: other, namespace: kube-system}, spec: {nodeName: n1, containers: [{name: app, resources: {requests: {cpu: 1500m}}}]}, status: {phase: Running}}`}},
			want: "InsufficientResources cpu", names: "node group batch"},
	} {
		t.Run(name, func(t *testing.T) {
			f := test.findings(t)[0]
			fix := f.Remedies[0]
			got := fmt.Sprintf("%s %s %s", f.Reason, f.Key, f.ShortFix)
			if !strings.HasPrefix(got, test.want) || !strings.Contains(fix.Summary, test.names) || (len(fix.Steps.Edits()) > 0) != test.isTyped {
				t.Errorf("got %q with the fix %q and %d edits, want %q with %q", got, fix.Summary, len(fix.Steps.Edits()), test.want, test.names)
			}
		})
	}
}

func TestPodWithoutNominationTakesRoomOnAStartingNode(t *testing.T) {
	rival := func(created string) []string {
		return []string{`{metadata: {name: rival, namespace: shop, creationTimestamp: "2027-01-04T` + created + `:00Z"}, spec: {containers: [{name: app, resources: {requests: {cpu: 1}}}]},
			status: {phase: Pending, conditions: [{type: PodScheduled, status: "False", reason: Unschedulable}]}}`}
	}
	starting := func(cpu string) []string {
		return []string{launchedClaim("a", "09:58", "topology.kubernetes.io/zone: a", "cpu: "+cpu)}
	}
	failed := func(at, message string) []string {
		return []string{karpenterEvent("FailedScheduling", at, message+" (NodePool=general)")}
	}
	const overLimit = "all available instance types exceed limits for nodepool"
	for name, test := range map[string]struct {
		poolScene
		getsNode bool
	}{
		"room for both pods":                {poolScene{claims: starting("2"), others: rival("09:40")}, true},
		"an older pod takes the room":       {poolScene{claims: starting("1500m"), others: rival("09:40")}, false},
		"a newer pod does not":              {poolScene{claims: starting("1500m"), others: rival("09:55")}, true},
		"too small":                         {poolScene{claims: starting("500m")}, false},
		"in another zone":                   {poolScene{claims: starting("2"), spec: `nodeSelector: {topology.kubernetes.io/zone: b}`}, false},
		"rejected in the same pass":         {poolScene{claims: starting("2"), events: failed("09:58", overLimit)}, false},
		"rejected before the limit changed": {poolScene{claims: starting("2"), events: failed("09:55", overLimit)}, true},
		"rejected for its topology":         {poolScene{claims: starting("2"), events: failed("09:55", "unsatisfiable topology constraint for topology spread, key=zone")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			test.pools = []string{nodePool("general", "", "limits: {cpu: 8}")}
			var got, want report.Reason
			for _, f := range test.findings(t) {
				got = f.Reason
			}
			if !test.getsNode {
				want = "NodePoolLimitExceeded"
			}
			if got != want {
				t.Errorf("got the reason %q, want %q", got, want)
			}
		})
	}
}
