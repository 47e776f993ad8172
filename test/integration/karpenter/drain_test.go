//go:build unix

package karpenter

import (
	"context"
	"encoding/json"
	"os/exec"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// simulatedDrain is what is read of one run of a DrainReport.
type simulatedDrain struct {
	Outcome  string
	NewNodes []string
}

// TestDrain drains the only node of two NodePools with kubectl. One launches a node for the pod, and the other is at its limit.
func TestDrain(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	c := start(ctx, t)
	for _, pool := range []situation{{name: "growing"}, {name: "full"}} {
		c.create(ctx, t, nodePools, "", pool.nodePool(t))
		c.deploy(ctx, t, pool, workload{name: "app", cpu: three})
	}
	c.until(ctx, t, "the pods run", 2*time.Minute, func() bool { return c.running(ctx, t, "-app") == 2 })
	c.patch(ctx, t, nodePools, "full", `{"spec":{"limits":{"cpu":"4"}}}`)
	c.until(ctx, t, "the NodePools count their nodes", time.Minute, func() bool {
		return !slices.ContainsFunc(c.list(ctx, t, nodePools), func(pool unstructured.Unstructured) bool {
			counted, _, _ := unstructured.NestedString(pool.Object, "status", "resources", "nodes")
			return counted != "1"
		})
	})
	before := c.places(ctx, t)

	if got := c.simulateDrain(ctx, t, before["growing-app"]); got.Outcome != "interrupted" || !slices.Equal(got.NewNodes, []string{"growing"}) {
		t.Errorf("with room in the pool: got %+v, want a move to one new node", got)
	}
	if got := c.simulateDrain(ctx, t, before["full-app"]); got.Outcome != "pending" || len(got.NewNodes) > 0 {
		t.Errorf("at the limit: got %+v, want a Pending pod", got)
	}

	drain := exec.CommandContext(ctx, "kubectl", "--kubeconfig", c.kubeconfig, "--cache-dir", t.TempDir(), "drain", before["full-app"], before["growing-app"])
	if out, err := drain.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.until(ctx, t, "the pod runs on a new node", acts, func() bool { return c.places(ctx, t)["growing-app"] != "" })
	time.Sleep(nominated) // time enough for a second launch
	if after := c.places(ctx, t); after["full-app"] != "" || len(c.claims(ctx, t)) != 3 {
		t.Errorf("want one new node, and no place in the pool at its limit: %v", after)
	}
}

func (c *cluster) simulateDrain(ctx context.Context, t *testing.T, node string) simulatedDrain {
	t.Helper()
	out, stderr, err := plane.Noderes(ctx, c.plugin, t.TempDir(), c.kubeconfig, "plan", "--drain", node, "-o", "json")
	if err != nil {
		t.Fatalf("%v\n%s", err, stderr)
	}
	var simulated struct {
		Drain struct{ Runs []simulatedDrain }
	}
	if err := json.Unmarshal(out, &simulated); err != nil || len(simulated.Drain.Runs) != 1 {
		t.Fatalf("want one drain: %v\n%s", err, out)
	}
	return simulated.Drain.Runs[0]
}
