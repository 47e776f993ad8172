//go:build unix

package karpenter

import (
	"context"
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
)

// runEveryMinute creates a CronJob whose pods run for some seconds on separate nodes of a pool, if it has enough. Only the last run is kept.
func (c *cluster) runEveryMinute(ctx context.Context, t *testing.T, pool, cpu string, parallel int) {
	t.Helper()
	c.create(ctx, t, batchv1.SchemeGroupVersion.WithResource("cronjobs"), namespace, fmt.Sprintf(`{"kind":"CronJob","metadata":{"name":%[1]q},
		"spec":{"schedule":"* * * * *","successfulJobsHistoryLimit":1,"jobTemplate":{"spec":{"parallelism":%[3]d,"completions":%[3]d,
			"template":{"spec":{"restartPolicy":"Never","nodeSelector":{"karpenter.sh/nodepool":%[1]q},
				"containers":[{"name":"app","image":"finishes:1","resources":{"requests":{"cpu":%[2]q}}}]}}}}}}`, pool, cpu, parallel))
}

func verifyBesideCronJob(ctx context.Context, t *testing.T, c *cluster) {
	scenario := tutorial{name: "cronjob", after: "10m"}
	scenario.stage(ctx, t, c)
	c.runEveryMinute(ctx, t, scenario.name, "500m", nodesOfPool)
	time.Sleep(150 * time.Second) // at least two runs
	fix := c.failingFix(ctx, t, scenario.name, "nodepool/cronjob", noderes.ConsolidateAfterRunning)
	c.paste(ctx, t, fix.Command)
	c.expectVerdict(ctx, t, fix.Verify, noderes.StateFixed)
	if left := c.nodesOf(ctx, t, scenario.name); len(left) >= nodesOfPool {
		t.Errorf("the fix did not work: the nodes are %v", left)
	}
}

// verifyBesideStatefulSet evicts the pod of another pool while a fix takes effect. That pool's limit keeps it Pending.
func verifyBesideStatefulSet(ctx context.Context, t *testing.T, c *cluster) {
	c.create(ctx, t, nodePools, "", situation{name: "db"}.nodePool(t))
	c.create(ctx, t, appsv1.SchemeGroupVersion.WithResource("statefulsets"), namespace, `{"kind":"StatefulSet","metadata":{"name":"pg"},
		"spec":{"selector":{"matchLabels":{"app":"db-pg"}},"template":{"metadata":{"labels":{"app":"db-pg"}},
			"spec":{"nodeSelector":{"karpenter.sh/nodepool":"db"},"containers":[{"name":"app","image":"app.invalid/app:1","resources":{"requests":{"cpu":"1"}}}]}}}}`)
	scenario := tutorial{name: "neighbor", policy: "WhenEmpty"}
	scenario.stage(ctx, t, c)
	c.until(ctx, t, "the StatefulSet runs", acts, func() bool { return c.running(ctx, t, "db-pg") == 1 })
	c.patch(ctx, t, nodePools, "db", `{"spec":{"limits":{"cpu":"1"}}}`)
	fix := c.failingFix(ctx, t, scenario.name, "nodepool/neighbor", noderes.PolicyWhenEmpty)
	c.paste(ctx, t, fix.Command)
	c.remove(ctx, t, nodes, "", c.nodesOf(ctx, t, "db")[0])
	c.expectVerdict(ctx, t, fix.Verify, noderes.StateFixed)
	c.expectVerdict(ctx, t, "kubectl noderes verify nodepool/db --target nodes=0 --for 5m", noderes.StateWorse)
	c.expectVerdict(ctx, t, fix.Verify, noderes.StateFixed)
}

func verifyChurnFix(ctx context.Context, t *testing.T, c *cluster) {
	s := situation{name: "churn", after: "0s"}
	c.create(ctx, t, nodePools, "", s.nodePool(t))
	c.open(ctx, t, s)
	c.runEveryMinute(ctx, t, s.name, three, 1)
	launched := map[string]bool{}
	c.until(ctx, t, "the node is launched again and again", limit+acts, func() bool {
		time.Sleep(2 * time.Second)
		for _, node := range c.nodesOf(ctx, t, s.name) {
			launched[node] = true
		}
		return len(launched) >= provoked
	})
	fix := c.failingFix(ctx, t, s.name, "nodepool/churn", noderes.HighTurnover)
	c.paste(ctx, t, fix.Command)
	c.expectVerdict(ctx, t, fix.Verify+" --for 10s", noderes.StateTooEarly)
	c.expectVerdict(ctx, t, fix.Verify, noderes.StateFixed)
	c.expectVerdict(ctx, t, "kubectl noderes verify nodepool/churn", noderes.StateFixed)
}
