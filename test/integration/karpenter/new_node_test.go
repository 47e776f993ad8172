//go:build unix

package karpenter

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// TestUpgradeAfterDaemonSetGrew drifts a node whose pod no longer fits beside the DaemonSet, and then allows a larger type.
func TestUpgradeAfterDaemonSetGrew(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	c := start(ctx, t)
	pool := situation{name: "edge", after: "Never"}
	c.create(ctx, t, nodePools, "", pool.nodePool(t))
	c.open(ctx, t, pool)
	c.create(ctx, t, daemonSets, namespace, `{"kind":"DaemonSet","metadata":{"name":"agent"},"spec":`+agentSpec("100m")+`}`)
	c.deploy(ctx, t, pool, workload{name: "app", cpu: three})
	c.until(ctx, t, "the pods run", 2*time.Minute, func() bool { return c.places(ctx, t)["edge-app"] != "" && c.places(ctx, t)["agent"] != "" })
	old := c.places(ctx, t)["edge-app"]
	c.until(ctx, t, "the node is initialized", time.Minute, func() bool { return is(c.claims(ctx, t)[old], "Initialized") })
	c.expectUpgrade(ctx, t, "edge", noderes.UpgradeInterrupted)

	c.kubectl(ctx, t, "patch", "daemonset", "agent", "--type=merge", "-p", `{"spec":`+agentSpec("1500m")+`}`)
	c.until(ctx, t, "the DaemonSet's new pod finds no room", time.Minute, func() bool { return c.places(ctx, t)["agent"] == "" && len(c.list(ctx, t, pods)) > 1 })
	c.expectUpgrade(ctx, t, "edge", noderes.UpgradeBlocked)
	// Karpenter takes the size of a DaemonSet from its newest pod, which it reads once a minute.
	time.Sleep(time.Minute)
	c.patch(ctx, t, nodePools, pool.name, `{"spec":{"template":{"metadata":{"labels":{"revision":"2"}}}}}`)
	c.until(ctx, t, "Karpenter finds no replacement", acts, func() bool { return c.hasEvent(ctx, t, "Not all pods would schedule") })
	if claims := c.claims(ctx, t); len(claims) != 1 || c.places(ctx, t)["edge-app"] != old {
		t.Fatalf("want only the old node, got %d NodeClaims and %v", len(claims), c.places(ctx, t))
	}

	c.patch(ctx, t, nodePools, pool.name, fmt.Sprintf(`{"spec":{"template":{"spec":{"requirements":[
		{"key":"node.kubernetes.io/instance-type","operator":"In","values":[%q,%q]},
		{"key":"karpenter.sh/capacity-type","operator":"In","values":["on-demand"]}]}}}}`, fourCPUs, spareLarge))
	c.until(ctx, t, "the pod runs on a larger node", acts, func() bool { return !slices.Contains([]string{"", old}, c.places(ctx, t)["edge-app"]) })
}

func agentSpec(cpu string) string {
	return fmt.Sprintf(`{"selector":{"matchLabels":{"app":"agent"}},"template":{"metadata":{"labels":{"app":"agent"}},"spec":{
		"nodeSelector":{"karpenter.sh/nodepool":"edge"},
		"containers":[{"name":"agent","image":"app.invalid/agent:1","resources":{"requests":{"cpu":%q}}}]}}}`, cpu)
}

// TestDrainOfPodThatAvoidsAHost drains the only node of a pod with kubernetes.io/hostname NotIn, for which Karpenter launches none.
func TestDrainOfPodThatAvoidsAHost(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	c := start(ctx, t)
	pool := situation{name: "picky", after: "Never"}
	c.create(ctx, t, nodePools, "", pool.nodePool(t))
	c.deploy(ctx, t, pool, workload{name: "app", cpu: small})
	c.until(ctx, t, "the pod runs", 2*time.Minute, func() bool { return c.places(ctx, t)["picky-app"] != "" })
	c.kubectl(ctx, t, "patch", "deployment", "picky-app", "--type=merge", "-p", `{"spec":{"template":{"spec":{"affinity":{"nodeAffinity":{
		"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[{"matchExpressions":[
		{"key":"kubernetes.io/hostname","operator":"NotIn","values":["retired"]}]}]}}}}}}}`)
	c.until(ctx, t, "the rollout has finished", time.Minute, func() bool { return c.appsAreReady(ctx, t) })
	node := c.places(ctx, t)["picky-app"]

	if got := c.simulateDrain(ctx, t, node); got.Outcome != "pending" || len(got.NewNodes) > 0 {
		t.Errorf("got %+v, want a Pending pod", got)
	}
	c.kubectl(ctx, t, "drain", node)
	c.until(ctx, t, "Karpenter rejects the pod", acts, func() bool { return c.hasEvent(ctx, t, "label kubernetes.io/hostname is not allowed") })
	time.Sleep(nominated) // time enough for a launch
	if places := c.places(ctx, t); places["picky-app"] != "" || len(c.list(ctx, t, nodeClaims)) != 1 {
		t.Errorf("want no new node, and no place for the pod: %v", places)
	}
}

// expectUpgrade checks the outcome of the workload app of a pool.
func (c *cluster) expectUpgrade(ctx context.Context, t *testing.T, pool string, want noderes.UpgradeOutcome) {
	t.Helper()
	out, stderr, err := plane.Noderes(ctx, c.plugin, t.TempDir(), c.kubeconfig, "plan", pool, "--upgrade", "-o", "json")
	var answer upgradeAnswer
	if err != nil || json.Unmarshal(out, &answer) != nil {
		t.Fatalf("%v\n%s%s", err, stderr, out)
	}
	for _, one := range answer.Upgrade.Workloads {
		if one.Name == pool+"-app" && one.Outcome == want {
			return
		}
	}
	t.Errorf("want %s-app to be %s, got %+v", pool, want, answer.Upgrade.Workloads)
}

func (c *cluster) kubectl(ctx context.Context, t *testing.T, args ...string) {
	t.Helper()
	args = append([]string{"--kubeconfig", c.kubeconfig, "--cache-dir", t.TempDir(), "-n", namespace}, args...)
	if out, err := exec.CommandContext(ctx, "kubectl", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func (c *cluster) hasEvent(ctx context.Context, t *testing.T, text string) bool {
	t.Helper()
	return slices.ContainsFunc(c.list(ctx, t, events), func(event unstructured.Unstructured) bool {
		message, _, _ := unstructured.NestedString(event.Object, "message")
		return strings.Contains(message, text)
	})
}
