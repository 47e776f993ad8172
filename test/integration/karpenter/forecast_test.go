//go:build unix

package karpenter

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// TestForecast checks that Karpenter removes the nodes that the forecast names, in its order.
func TestForecast(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	c := start(ctx, t)
	pool := situation{name: "order", budgets: `[{"nodes":"1"}]`}
	c.create(ctx, t, nodePools, "", pool.nodePool(t))
	scale := func(w workload, replicas int) {
		c.deploy(ctx, t, pool, w)
		c.apply(ctx, t, edit{"Deployment", namespace, pool.name + "-" + w.name, "merge", fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, replicas)})
		c.until(ctx, t, w.name+" pods run", 2*time.Minute, func() bool { return c.running(ctx, t, "-"+w.name) == replicas })
	}
	// Each peak pod needs a node. The others leave nodes with 2, 1 and 0 pods, so that no step is tied.
	scale(workload{name: "peak", cpu: "2500m"}, 1)
	scale(workload{name: "pair", cpu: "600m"}, 2)
	scale(workload{name: "later", cpu: "2500m"}, 2)
	scale(workload{name: "single", cpu: "800m"}, 1)
	for _, name := range []string{"-peak", "-later"} {
		c.remove(ctx, t, deployments, namespace, pool.name+name)
		c.until(ctx, t, "the large pods are gone", time.Minute, func() bool { return c.running(ctx, t, name) == 0 })
	}
	time.Sleep(nominated) // also longer than consolidateAfter

	before := c.claims(ctx, t)
	c.pause(ctx, t)
	c.open(ctx, t, pool)
	out, errs, err := plane.Noderes(ctx, c.plugin, t.TempDir(), c.kubeconfig, "plan", "-o", "json")
	c.resume(t)
	if err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	var answer struct {
		Plan struct {
			Forecast []struct{ Nodes []struct{ Name string } }
		}
	}
	if err := json.Unmarshal(out, &answer); err != nil {
		t.Fatal(err)
	}
	var named, gone []string
	for _, step := range answer.Plan.Forecast {
		for _, node := range step.Nodes {
			named = append(named, node.Name)
		}
	}
	if len(before) != 3 || len(named) != 2 {
		t.Fatalf("want 2 of 3 nodes, got %v of %d:\n%s", named, len(before), out)
	}
	c.until(ctx, t, "two nodes are gone", acts, func() bool {
		left := c.claims(ctx, t)
		for name := range before {
			if _, exists := left[name]; !exists && !slices.Contains(gone, name) {
				gone = append(gone, name)
			}
		}
		return len(gone) >= len(named)
	})
	if !slices.Equal(gone, named) {
		t.Errorf("Karpenter removed %v, and the forecast named %v", gone, named)
	}
}
