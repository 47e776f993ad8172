package lifecycle

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// poolScene is a Deployment whose pod has been Pending since 09:50, at 10:00. Its fields are YAML.
type poolScene struct {
	// spec has fields of the pod's spec, and requests those of its container.
	spec, requests string
	// pools is nil if the NodePools were not read.
	pools, claims, nodes, events []string
	scheduler                    string
	// others are further pods.
	others []string
}

func nodePool(name, template, rest string) string {
	return fmt.Sprintf(`{metadata: {name: %s}, spec: {template: {%s}, %s}, status: {resources: {cpu: "8"}}}`, name, template, rest)
}

func teamPool(name, rest string) string {
	return nodePool(name, fmt.Sprintf(`metadata: {labels: {team: %[1]s}}, spec: {taints: [{key: team, value: %[1]s, effect: NoSchedule}]}`, name), rest)
}

func poolNode(pool string) string {
	return `{metadata: {name: n1, labels: {karpenter.sh/nodepool: ` + pool + `, team: ` + pool + `}}, status: {capacity: {cpu: "8", pods: "9"}, allocatable: {cpu: "8", pods: "9"}}}`
}

func nodeClaim(name, created, status string) string {
	pool, _, _ := strings.Cut(name, "-")
	return fmt.Sprintf(`{metadata: {name: %s, creationTimestamp: "2027-01-04T%s:00Z", labels: {karpenter.sh/nodepool: %s}}, status: {%s}}`, name, created, pool, status)
}

func karpenterEvent(reason, at, message string) string {
	return fmt.Sprintf(`{metadata: {name: web.%s, namespace: shop}, reason: %s, lastTimestamp: "2027-01-04T%s:00Z", message: %q, source: {component: karpenter},
		involvedObject: {kind: Pod, namespace: shop, name: web-5d-x}}`, strings.ToLower(reason), reason, at, message)
}

func (s poolScene) findings(t *testing.T) []check.Finding {
	t.Helper()
	b := &bundletest.Bundle{T: t, Files: map[string]string{"bundle.json": `{"formatVersion": 1, "capturedAt": "2027-01-04T10:00:00Z"}`}}
	add := func(resource string, items ...string) {
		data, err := yaml.YAMLToJSON([]byte(strings.ReplaceAll(`{items: [`+strings.Join(items, ",")+`]}`, "\t", " ")))
		if err != nil {
			t.Fatal(err)
		}
		b.Files["cluster/"+resource+".json"] = string(data)
	}
	spec := fmt.Sprintf(`{containers: [{name: app, resources: {requests: {%s}}}], %s}`, cmp.Or(s.requests, "cpu: 1"), s.spec)
	add("deployments", `{metadata: {name: web, namespace: shop}, spec: {template: {spec: `+spec+`}}}`)
	add("pods", append([]string{fmt.Sprintf(`{metadata: {name: web-5d-x, namespace: shop, creationTimestamp: "2027-01-04T09:50:00Z", labels: {pod-template-hash: 5d},
		ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-5d, controller: true}]}, spec: %s,
		status: {phase: Pending, conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, message: %q}]}}`,
		spec, cmp.Or(s.scheduler, "0/1 nodes are available: 1 Insufficient cpu."))}, s.others...)...)
	add("nodes", s.nodes...)
	add("events", s.events...)
	add("nodeclaims.karpenter.sh", s.claims...)
	if s.pools != nil {
		add("nodepools.karpenter.sh", s.pools...)
	}
	snap := b.Open()
	pods, err := snap.Pods()
	if err != nil {
		t.Fatal(err)
	}
	return check.Apply(PodRules, facts.NewPod(facts.NewNode(snap, "", time.Time{}), &pods[0]))
}

func TestPoolAndObstacleOfAPendingPod(t *testing.T) {
	const (
		gpuRequest = "nvidia.com/gpu: 1"
		inTeamA    = `nodeSelector: {team: a}, tolerations: [{key: team, value: a}]`
		denied     = `conditions: [{type: Launched, status: Unknown, reason: Unauthorized, message: not authorized}]`
		starting   = `providerID: i-1, conditions: [{type: Launched, status: "True"}]`
		soldOut    = "NodeClaim general-a nominated for this pod failed to launch: insufficient capacity"
	)
	general := nodePool("general", `spec: {requirements: [{key: karpenter.k8s.aws/instance-category, operator: In, values: [c, m]}, {key: kubernetes.io/arch, operator: In, values: [amd64]}]}`, "")
	open := nodePool("open", "", "")
	gpuPool := func(taint, rest string) string {
		return nodePool("gpu", `spec: {taints: [{key: `+taint+`, effect: NoSchedule}], requirements: [{key: karpenter.k8s.aws/instance-family, operator: In, values: [g5]}]}`, rest)
	}
	nominated := karpenterEvent("Nominated", "09:51", "Pod should schedule on: nodeclaim/general-a")
	failed := func(message string) []string { return []string{karpenterEvent("FailedScheduling", "09:55", message)} }
	for name, test := range map[string]struct {
		poolScene
		// want is the reason, key and confidence. It is "" for no finding.
		want string
		// edit is a part of the first fix's patch, and "" if it must have none.
		edit string
	}{
		"a GPU singles out a pool": {poolScene{requests: gpuRequest, pools: []string{general, gpuPool("gpu", "")}},
			"NodePoolTaint gpu:gpu:NoSchedule proven", `[{"key":"gpu","effect":"NoSchedule"}]`},
		"a pool that is known to have GPUs goes before one that may": {poolScene{requests: gpuRequest, pools: []string{open, gpuPool("gpu", "")}},
			"NodePoolTaint gpu:gpu:NoSchedule proven", `"key":"gpu"`},
		"the patch repeats the template's tolerations": {poolScene{spec: `nodeSelector: {team: a}, tolerations: [{key: spot, operator: Exists}]`, pools: []string{general, teamPool("a", "")}},
			"NodePoolTaint a:team=a:NoSchedule proven", `[{"key":"spot","operator":"Exists"},{"key":"team","value":"a","effect":"NoSchedule"}]`},
		"a pod that merely fits": {poolScene{pools: []string{teamPool("a", "")}}, "NodePoolTaint a:team=a:NoSchedule proven", ""},
		"an architecture does not ask for GPUs": {poolScene{spec: `nodeSelector: {kubernetes.io/arch: arm64}`, pools: []string{general, gpuPool("gpu", "")}},
			"NodePoolTaint gpu:gpu:NoSchedule proven", ""},
		"a system taint":          {poolScene{requests: gpuRequest, pools: []string{general, gpuPool("CriticalAddonsOnly", "")}}, "NodePoolTaint gpu:CriticalAddonsOnly:NoSchedule proven", ""},
		"the taint of an agent":   {poolScene{requests: gpuRequest, pools: []string{general, gpuPool("a.io/agent-not-ready", "")}}, "NodePoolTaint gpu:a.io/agent-not-ready:NoSchedule proven", ""},
		"a taint and a full pool": {poolScene{requests: gpuRequest, pools: []string{general, gpuPool("gpu", "limits: {cpu: 8}")}}, "NodePoolTaint gpu:gpu:NoSchedule proven", ""},
		"a limit, and a node that shows the size": {poolScene{spec: inTeamA, pools: []string{general, teamPool("a", "limits: {cpu: 8}")}, nodes: []string{poolNode("a")}},
			"NodePoolLimitExceeded a proven", `{"limits":{"cpu":"16"}}`},
		"a limit without a node": {poolScene{spec: inTeamA, pools: []string{general, teamPool("a", "limits: {cpu: 8}")}}, "NodePoolLimitExceeded a proven", ""},
		"a limit of 0":           {poolScene{spec: inTeamA, pools: []string{teamPool("a", "limits: {cpu: 0}")}, nodes: []string{poolNode("a")}}, "NodePoolLimitExceeded a proven", ""},
		"a limit that only the event shows": {poolScene{spec: inTeamA, pools: []string{teamPool("a", "limits: {cpu: 10}")}, events: failed("all available instance types exceed limits for nodepool (NodePool=a)")},
			"NodePoolLimitExceeded a likely", ""},
		"a limit that was raised since the event": {poolScene{spec: inTeamA, pools: []string{teamPool("a", "limits: {cpu: 99}")}, nodes: []string{poolNode("a")},
			events: failed("all available instance types exceed limits for nodepool (NodePool=a)")}, "InsufficientResources cpu likely", ""},
		"a label that was added since the event": {poolScene{spec: inTeamA, pools: []string{teamPool("a", "")},
			events: failed(`incompatible requirements, label "team" does not have known values (NodePool=a)`)}, "InsufficientResources cpu likely", ""},
		"the pool's own label outweighs a second selector": {poolScene{spec: `nodeSelector: {team: a, disk: ssd}`, pools: []string{general, teamPool("a", "")}}, "NodePoolLabel a:disk=ssd proven", ""},
		"a toleration of everything asks for no pool": {poolScene{spec: `tolerations: [{operator: Exists}]`, pools: []string{nodePool("b", "", "replicas: 1"), teamPool("a", "limits: {cpu: 8}")}},
			"NodePoolLimitExceeded a,b likely", ""},
		"the pool's part of an older message": {poolScene{spec: inTeamA, pools: []string{general, teamPool("a", "")},
			events: failed(`all available instance types exceed limits for nodepool: "general"; incompatible with nodepool "a", no instance type has the required offering`)}, "NoOffering a likely", ""},
		"without NodePools, the whole message": {poolScene{events: failed("all available instance types exceed limits for nodepool (NodePool=a)")}, "InsufficientResources cpu likely", ""},
		"a pod for nodes that Karpenter does not manage": {poolScene{spec: `nodeSelector: {group: x}`, pools: []string{general}, nodes: []string{`{metadata: {name: n1, labels: {group: x}}}`}},
			"InsufficientResources cpu proven", ""},
		"an unbound claim comes before any pool": {poolScene{pools: []string{teamPool("a", "")}, scheduler: "0/1 nodes are available: pod has unbound immediate PersistentVolumeClaims."},
			"UnboundPVC  proven", ""},
		"a denied launch": {poolScene{pools: []string{general}, claims: []string{nodeClaim("general-a", "09:51", denied)}, events: []string{nominated}}, "LaunchFailed general:NotAuthorized proven", ""},
		"a denied launch of another pool": {poolScene{pools: []string{general, gpuPool("gpu", "")}, claims: []string{nodeClaim("gpu-a", "09:40", denied)}},
			"OtherLaunchFailed general:gpu proven", ""},
		"a node on its way fills the limit": {poolScene{pools: []string{nodePool("general", "", "limits: {cpu: 8}")}, claims: []string{nodeClaim("general-a", "09:58", starting)}, events: []string{nominated}}, "", ""},
		"a second launch after a failed one": {poolScene{pools: []string{general}, claims: []string{nodeClaim("general-b", "09:58", starting)},
			events: []string{nominated, karpenterEvent("InsufficientCapacityError", "09:57", soldOut)}}, "", ""},
		"an earlier launch is for another pod": {poolScene{pools: []string{general}, claims: []string{nodeClaim("general-b", "09:56", starting)},
			events: []string{nominated, karpenterEvent("InsufficientCapacityError", "09:57", soldOut)}}, "LaunchFailed general:InsufficientCapacity likely", ""},
		"a failed launch without NodePools":  {poolScene{events: []string{nominated, karpenterEvent("InsufficientCapacityError", "09:57", soldOut)}}, "InsufficientResources cpu likely", ""},
		"a nominated NodeClaim that is gone": {poolScene{pools: []string{general}, events: []string{nominated}}, "InsufficientResources cpu likely", ""},
	} {
		t.Run(name, func(t *testing.T) {
			var got, patch string
			for _, f := range test.findings(t) {
				if f.Code != report.PodUnschedulable {
					t.Fatalf("got the code %s", f.Code)
				}
				got = fmt.Sprintf("%s %s %s", f.Reason, f.Key, f.Confidence)
				for _, edit := range f.Remedies[0].Steps.Edits() {
					patch += string(edit.Patch)
				}
			}
			if got != test.want || !strings.Contains(patch, test.edit) || (patch == "") != (test.edit == "") {
				t.Errorf("got %q with the patch %q, want %q with %q", got, patch, test.want, test.edit)
			}
		})
	}
}

// Without NodePools, the fix follows Karpenter's message, as the headline does.
func TestPresentLabelsGiveNoFixUnderKarpenter(t *testing.T) {
	scene := poolScene{spec: `nodeSelector: {disk: ssd}`, scheduler: "0/1 nodes are available: 1 node(s) didn't match Pod's node affinity/selector.", nodes: []string{`{metadata: {name: n1}}`},
		events: []string{karpenterEvent("FailedScheduling", "09:55", "all available instance types exceed limits for nodepool (NodePool=a)")}}
	if remedies := scene.findings(t)[0].Remedies; len(remedies) != 1 || len(remedies[0].Steps) > 0 {
		t.Errorf("got the fixes %+v, want only advice about the limit", remedies)
	}
}

func TestLabelGoesToANodeThatWouldTakeThePod(t *testing.T) {
	node := func(name, labels, cpu string) string {
		return fmt.Sprintf(`{metadata: {name: %s, labels: {%s}}, status: {allocatable: {cpu: "%s", memory: 8Gi, pods: "9"}}}`, name, labels, cpu)
	}
	scene := poolScene{spec: `nodeSelector: {disk: ssd}`, requests: "cpu: 4", scheduler: "0/3 nodes are available: 3 node(s) didn't match Pod's node affinity/selector.",
		nodes: []string{node("a-karpenter", "karpenter.sh/nodepool: general", "8"), node("b-small", "", "2"), node("c-large", "", "8")}}
	edits := scene.findings(t)[0].Remedies[0].Steps.Edits()
	if len(edits) != 1 || edits[0].Object.Name != "c-large" {
		t.Errorf("got the edits %+v, want one of node c-large", edits)
	}
}
