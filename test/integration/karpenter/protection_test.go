//go:build unix

package karpenter

import (
	"context"
	"encoding/json"
	"maps"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

const databaseVolume = `{"spec":{"template":{"spec":{"volumes":[{"name":"pgdata","emptyDir":{}}],
	"containers":[{"name":"app","volumeMounts":[{"name":"pgdata","mountPath":"/var/lib/postgresql/data"}]}]}}}}`

// TestProtectFirst pastes the fix of a pool that does not consolidate. Each of its three nodes has one small pod: a database with an
// emptyDir, a pod without a controller, and one that may move.
func TestProtectFirst(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*limit)
	defer cancel()
	c := start(ctx, t)
	pool := situation{name: "shop", policy: "WhenEmpty"}
	c.create(ctx, t, nodePools, "", pool.nodePool(t))
	c.placeApart(ctx, t, pool)
	c.open(ctx, t, pool)
	time.Sleep(nominated)
	staked := c.stakedPods(ctx, t)
	before := len(c.claims(ctx, t))
	if len(staked) != 2 || before != 3 {
		t.Fatalf("the scene has %d nodes, and the pods %v", before, staked)
	}

	out, errs, err := plane.Noderes(ctx, c.plugin, t.TempDir(), c.kubeconfig, "explain", "nodepool", pool.name, "-o", "json")
	var explained noderes.Report
	if err != nil || json.Unmarshal(out, &explained) != nil || explained.Answer.Action != noderes.ActionFix {
		t.Fatalf("want a fix: %v\n%s%s", err, errs, out)
	}
	t.Logf("%s\n%s", explained.Answer.Fix.Summary, explained.Answer.Fix.Command)
	c.paste(ctx, t, explained.Answer.Fix.Command)

	c.until(ctx, t, "a node is freed", acts, func() bool { return len(c.claims(ctx, t)) < before })
	time.Sleep(stays)
	t.Logf("from %d nodes to %d", before, len(c.claims(ctx, t)))
	if now := c.stakedPods(ctx, t); !maps.Equal(now, staked) {
		t.Errorf("the pods were %v, and are %v", staked, now)
	}
	if c.running(ctx, t, "-web") != 1 {
		t.Error("the pod that may move does not run")
	}

	// The control shows that only the first step has kept those pods.
	c.paste(ctx, t, "kubectl annotate pods --all karpenter.sh/do-not-disrupt-")
	c.until(ctx, t, "Karpenter evicts an unprotected pod", acts, func() bool { return !maps.Equal(c.stakedPods(ctx, t), staked) })
}

// placeApart gives each pod a node of its own. A large pod fills the rest of that node, until all of them are removed.
func (c *cluster) placeApart(ctx context.Context, t *testing.T, pool situation) {
	t.Helper()
	for _, w := range []workload{{name: "db"}, {name: "notebook", bare: true}, {name: "web"}} {
		w.cpu = "1"
		filler := workload{name: w.name + "-filler", cpu: "2500m"}
		c.deploy(ctx, t, pool, w)
		if w.name == "db" {
			c.apply(ctx, t, edit{"Deployment", namespace, pool.name + "-db", "strategic", []byte(databaseVolume)})
			c.paste(ctx, t, "kubectl rollout status deployment/"+pool.name+"-db --timeout=2m")
		}
		c.until(ctx, t, w.name+" runs", 2*time.Minute, func() bool { return c.running(ctx, t, "-"+w.name) == 1 })
		c.deploy(ctx, t, pool, filler)
		c.until(ctx, t, filler.name+" runs", 2*time.Minute, func() bool { return c.running(ctx, t, "-"+filler.name) == 1 })
	}
	for _, name := range []string{"db", "notebook", "web"} {
		c.remove(ctx, t, deployments, namespace, pool.name+"-"+name+"-filler")
	}
	c.until(ctx, t, "the large pods are gone", time.Minute, func() bool { return c.running(ctx, t, "-filler") == 0 })
}

// stakedPods returns the nodes of the database's pod and of the pod without a controller, unless they are being deleted.
func (c *cluster) stakedPods(ctx context.Context, t *testing.T) map[types.UID]string {
	t.Helper()
	places := c.places(ctx, t)
	staked := map[types.UID]string{}
	for _, pod := range c.list(ctx, t, pods) {
		if app := pod.GetLabels()["app"]; (app == "shop-db" || app == "shop-notebook") && pod.GetDeletionTimestamp() == nil {
			staked[pod.GetUID()] = places[app]
		}
	}
	return staked
}
