//go:build unix

package karpenter

import (
	"context"
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
)

// TestRemovals has Karpenter remove a node for each reason, and asks by workload, pod, node and NodeClaim.
func TestRemovals(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	c := &churn{cluster: start(ctx, t)}
	for _, s := range []situation{
		{name: "swing", after: "0s", types: []string{spareSmall, spareLarge}, workloads: []workload{{name: "web", cpu: small}, {name: "load", cpu: five}}},
		{name: "drift", policy: "WhenEmpty", workloads: []workload{{name: "web", cpu: three}}},
		{name: "expiry", policy: "WhenEmpty", spec: `{"expireAfter":"60s"}`, workloads: []workload{{name: "web", cpu: three}}},
	} {
		c.create(ctx, t, nodePools, "", s.nodePool(t))
		c.open(ctx, t, s)
		for _, w := range s.workloads {
			c.deploy(ctx, t, s, w)
		}
	}
	var before map[string]string
	var claims map[string]unstructured.Unstructured
	c.until(ctx, t, "the pods run", 3*time.Minute, func() bool {
		before = c.places(ctx, t)
		claims = c.claims(ctx, t)
		for pool := range churned {
			// A pod can be bound before the NodeClaim names its node, and an expired NodeClaim can be gone before its pod.
			if _, hasClaim := claims[before[pool+"-web"]]; !hasClaim {
				return false
			}
		}
		return before["swing-web"] == before["swing-load"]
	})
	c.scale(ctx, t, "swing-load", 0)
	c.patch(ctx, t, nodePools, "drift", `{"spec":{"template":{"metadata":{"annotations":{"release":"2"}}}}}`)
	c.until(ctx, t, "the nodes are gone", 4*time.Minute, func() bool {
		now := c.places(ctx, t)
		left := c.claims(ctx, t)
		for pool := range churned {
			if _, exists := left[before[pool+"-web"]]; exists || now[pool+"-web"] == "" {
				return false
			}
		}
		return true
	})
	for pool, want := range churned {
		node := before[pool+"-web"]
		claim := claims[node]
		// ask returns the pod that Karpenter removed from the node.
		ask := func(args ...string) string {
			for _, r := range c.reports(ctx, t, pool, append([]string{"explain", "--access=api"}, args...)...) {
				for _, f := range r.Findings {
					if i := slices.IndexFunc(f.Removals, func(r noderes.Removal) bool {
						return r.Workload.Name == pool+"-web" && r.Node == node && r.Actor == "Karpenter" && r.Cause == want
					}); i >= 0 {
						return f.Removals[i].Subject.Name
					}
					t.Logf("%v: %s %+v", args, f.Code, f.Removals)
				}
			}
			t.Errorf("%v does not say that Karpenter removed a pod from %s: %s", args, node, want)
			return ""
		}
		if pod := ask("deploy/" + pool + "-web"); pod != "" {
			ask("pod/" + pod)
		}
		ask("node/" + node)
		ask("nodeclaim/" + claim.GetName())
	}
}
