//go:build unix

package karpenter

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// nodesOfPool is how many nodes each NodePool of TestPlan starts with.
const nodesOfPool = 3

// A forecast is what is read of a PlanReport.
type forecast struct {
	Now, Settled struct{ Nodes int }
	Steps        []struct {
		Summary string
		After   struct{ Nodes int }
		Edits   []edit
	}
}

type edit struct {
	Kind, Namespace, Name, Type string
	Patch                       json.RawMessage
}

// TestPlan applies the edits of a plan of three steps, and lets the controller and kube-scheduler act on them.
func TestPlan(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	c := start(ctx, t)
	pools := []situation{{name: "budget", budgets: `[{"nodes":"0"}]`}, {name: "policy", policy: "WhenEmpty"}, {name: "pdb"}}
	c.spreadThin(ctx, t, pools)

	out, errs, err := plane.Noderes(ctx, c.plugin, t.TempDir(), c.kubeconfig, "plan", "-o", "json")
	if err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	var report struct{ Plan forecast }
	if err := json.Unmarshal(out, &report); err != nil {
		t.Fatal(err)
	}
	plan := report.Plan
	if before := len(c.claims(ctx, t)); len(plan.Steps) != 3 || plan.Now.Nodes != before || plan.Settled.Nodes != before {
		t.Fatalf("want three steps from %d nodes that stay:\n%s", before, out)
	}
	for _, step := range plan.Steps {
		t.Logf("%s: %d nodes", step.Summary, step.After.Nodes)
		for _, e := range step.Edits {
			c.apply(ctx, t, e)
		}
	}

	left := plan.Now.Nodes
	changed := time.Now()
	c.until(ctx, t, "Karpenter rests", limit, func() bool {
		if now := len(c.claims(ctx, t)); now != left {
			left = now
			changed = time.Now()
		}
		return time.Since(changed) > stays
	})
	want := plan.Steps[2].After.Nodes
	t.Logf("from %d nodes to %d, forecast %d", plan.Now.Nodes, left, want)
	if max(left-want, want-left) > 1 {
		t.Errorf("Karpenter left %d nodes, and the plan forecast %d", left, want)
	}
	if running := c.running(ctx, t, "-app"); running != len(pools)*nodesOfPool {
		t.Errorf("%d pods run", running)
	}
}

// spreadThin leaves a small pod on each node of the pools: large pods make the nodes, and are then removed.
func (c *cluster) spreadThin(ctx context.Context, t *testing.T, pools []situation) {
	t.Helper()
	for _, s := range pools {
		c.create(ctx, t, nodePools, "", s.nodePool(t))
	}
	for _, w := range []workload{{name: "peak", cpu: "2500m"}, {name: "app", cpu: "800m"}} {
		for _, s := range pools {
			w.pdb = s.name == "pdb" && w.name == "app"
			c.deploy(ctx, t, s, w)
			c.apply(ctx, t, edit{"Deployment", namespace, s.name + "-" + w.name, "merge", fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, nodesOfPool)})
		}
		c.until(ctx, t, w.name+" pods run", 2*time.Minute, func() bool { return c.running(ctx, t, "-"+w.name) == len(pools)*nodesOfPool })
	}
	for _, s := range pools {
		c.remove(ctx, t, deployments, namespace, s.name+"-peak")
		c.open(ctx, t, s)
	}
	c.until(ctx, t, "the large pods are gone", time.Minute, func() bool { return c.running(ctx, t, "-peak") == 0 })
	time.Sleep(nominated) // also longer than consolidateAfter
}

// running counts the pods whose label app has the suffix.
func (c *cluster) running(ctx context.Context, t *testing.T, suffix string) (n int) {
	t.Helper()
	for _, pod := range c.list(ctx, t, pods) {
		status, _ := pod.Object["status"].(map[string]any)
		if status["phase"] == "Running" && strings.HasSuffix(pod.GetLabels()["app"], suffix) {
			n++
		}
	}
	return n
}

func (c *cluster) apply(ctx context.Context, t *testing.T, e edit) {
	t.Helper()
	var of schema.GroupVersionResource
	for resource, kind := range kinds {
		if kind == e.Kind {
			of = resource
		}
	}
	patchType := map[string]types.PatchType{"merge": types.MergePatchType, "json": types.JSONPatchType, "strategic": types.StrategicMergePatchType}[e.Type]
	if _, err := c.dynamic.Resource(of).Namespace(e.Namespace).Patch(ctx, e.Name, patchType, e.Patch, metav1.PatchOptions{}); err != nil {
		t.Fatalf("%s %s: %v", e.Kind, e.Name, err)
	}
}
