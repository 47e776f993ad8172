//go:build unix

package karpenter

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// TestPendingPodsNeedOneRaise has five pods of 400m and 4Gi behind a pool's limit of 30 CPUs. Their CPU requests fit on the smallest node,
// but no node of 2 CPUs has the memory for more than three. One raise has to place them all, and be no larger than that needs.
func TestPendingPodsNeedOneRaise(t *testing.T) {
	ctx := t.Context()
	catalogue := catalogueOf(t, map[string]int{"large": 2, "xlarge": 4, "2xlarge": 8, "4xlarge": 16})
	c := startWith(ctx, t, "stages.yaml", plane.WithInstanceTypes(catalogue), plane.WithoutHeartbeats())
	pool := &pendingPool{name: "general", limits: map[string]string{"cpu": "30"},
		allows: map[string][]string{familyLabel: {"c7i", "m6i", "r7i"}, cpuLabel: {"2", "4", "8"}, capacityTypeLabel: {"on-demand"}}}
	c.declarePool(ctx, t, pool)
	c.declareClass(ctx, t, pool)
	for i, resident := range []struct {
		instanceType   string
		cpus, replicas int
	}{{"r7i.2xlarge", 8, 1}, {"r7i.xlarge", 4, 3}, {"m6i.xlarge", 4, 1}, {"c7i.xlarge", 4, 1}, {"c7i.large", 2, 1}} {
		pod := pool.tolerantPod(fmt.Sprintf("%dm", 1000*resident.cpus-300)) // which leaves no room for a Pending pod
		pod.selector[corev1.LabelInstanceTypeStable] = resident.instanceType
		c.declareWorkload(ctx, t, fmt.Sprint("resident-", i), resident.replicas, pod)
	}
	c.until(ctx, t, "the pool is at its limit", pendingPatience, func() bool {
		return stringAt(c.list(ctx, t, nodePools)[0], "status", "resources", "cpu") == pool.limits["cpu"]
	})
	scene := &pendingScene{name: "orders", fault: pendingFault{obstacle: limitObstacle}, intended: pool, replicas: 5,
		pod: pendingPod{requests: map[string]string{"cpu": "400m", "memory": "4Gi"}}}
	c.stagePending(ctx, t, scene)

	answer, isRight := c.judgePending(ctx, t, scene, &pendingScore{})
	if !isRight || answer.Action != noderes.ActionFix {
		t.Fatalf("got %s with the action %s, want a fix for the pool's limit", answer.Reason, answer.Action)
	}
	c.paste(ctx, t, answer.Fix.Command)
	if !c.isServed(ctx, t, scene) {
		return
	}
	t.Logf("One raise, to %s CPUs, placed all %d pods.", answer.Fix.Changes[0].New, scene.replicas)
	c.until(ctx, t, "the pool uses all of the raise", pendingPatience, func() bool {
		return stringAt(c.list(ctx, t, nodePools)[0], "status", "resources", "cpu") == answer.Fix.Changes[0].New
	})
}
