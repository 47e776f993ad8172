//go:build unix

package karpenter

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	noderes "github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// TestLargeScaleUp asks while the nodes of 30 pods are starting. Karpenter has then dropped most Nominated events, and the NodeClaims fill
// the pool's limit. No pod has a problem, until two more exceed that limit.
func TestLargeScaleUp(t *testing.T) {
	const (
		app         = "burst"
		replicas    = 30
		beyondLimit = 2
		joinDelay   = 3 * time.Minute
	)
	ctx := t.Context()
	c := startWith(ctx, t, "stages.yaml", plane.WithInstanceTypes(pendingCatalogue(t)), plane.WithoutHeartbeats())
	pool := &pendingPool{name: app, limits: map[string]string{"cpu": fmt.Sprint(4 * replicas)},
		allows: map[string][]string{corev1.LabelInstanceTypeStable: {"m7i.xlarge"}, capacityTypeLabel: {"on-demand"}}}
	c.declarePool(ctx, t, pool)
	c.declareClass(ctx, t, pool)
	c.patch(ctx, t, classes, pool.name, fmt.Sprintf(`{"spec":{"nodeRegistrationDelay":%q}}`, joinDelay))
	scaleTo := func(count int) {
		c.declareWorkload(ctx, t, app, count, pool.tolerantPod("3"))
		c.until(ctx, t, "the scheduler rejects the pods", pendingPatience, func() bool {
			all := c.podsOf(ctx, t, app)
			return len(all) == count && !slices.ContainsFunc(all, func(pod unstructured.Unstructured) bool {
				return !strings.Contains(fmt.Sprint(pod.Object["status"]), corev1.PodReasonUnschedulable)
			})
		})
		for _, pod := range c.podsOf(ctx, t, app) {
			c.ageWait(ctx, t, pod.GetName())
		}
	}

	c.pause(ctx, t) // so that all pods are in one batch
	scaleTo(replicas)
	c.resume(t)
	c.until(ctx, t, "the instances are launched and counted", pendingPatience, func() bool {
		launched := slices.DeleteFunc(c.list(ctx, t, nodeClaims), func(claim unstructured.Unstructured) bool { return !is(claim, "Launched") })
		return len(launched) == replicas && stringAt(c.list(ctx, t, nodePools)[0], "status", "resources", "cpu") == pool.limits["cpu"]
	})
	reasons := c.reasonsOfPods(ctx, t, app, "scale-up")
	nominated := len(c.podsWithEvent(ctx, t, "Nominated"))
	t.Logf("%d of %d pods have a Nominated event; the reasons are %v", nominated, replicas, reasons)
	if nominated == replicas {
		t.Error("Karpenter dropped no Nominated event, so the scene tests nothing")
	}
	if got := reasons["WaitingForNewNode"]; got != replicas {
		t.Errorf("%d pods wait for a new node, want %d", got, replicas)
	}
	if got := c.unschedulableInScan(ctx, t); got != "" {
		t.Errorf("scan has the row %q, want none", got)
	}

	scaleTo(replicas + beyondLimit)
	c.until(ctx, t, "Karpenter rejects two pods", pendingPatience, func() bool { return len(c.podsWithEvent(ctx, t, "FailedScheduling")) >= beyondLimit })
	reasons = c.reasonsOfPods(ctx, t, app, "scale-up-beyond-limit")
	if reasons["NodePoolLimitExceeded"] != beyondLimit || reasons["WaitingForNewNode"] != replicas {
		t.Errorf("the reasons are %v, want the limit for %d pods and a new node for %d", reasons, beyondLimit, replicas)
	}
	if got := c.unschedulableInScan(ctx, t); !strings.HasPrefix(got, fmt.Sprintf("deploy/%s %d ", app, beyondLimit)) {
		t.Errorf("scan has the row %q, want one for %d pods", got, beyondLimit)
	}

	c.until(ctx, t, "the pods run", joinDelay+pendingPatience, func() bool {
		return len(slices.DeleteFunc(c.podsOf(ctx, t, app), func(pod unstructured.Unstructured) bool { return !is(pod, "Ready") })) == replicas
	})
	if got := len(c.list(ctx, t, nodeClaims)); got != replicas {
		t.Errorf("the pods run with %d NodeClaims, want the %d that were starting", got, replicas)
	}
}

// unschedulableInScan returns the row of a scan of the namespace that is about unschedulable pods, or "".
func (c *cluster) unschedulableInScan(ctx context.Context, t *testing.T) string {
	t.Helper()
	out, errs, err := plane.Noderes(ctx, c.plugin, t.TempDir(), c.kubeconfig, "scan")
	if err != nil {
		t.Fatalf("scan: %v\n%s", err, errs)
	}
	t.Logf("\n%s", out)
	for row := range strings.Lines(string(out)) {
		if fields := strings.Fields(row); len(fields) > 2 && fields[2] == corev1.PodReasonUnschedulable {
			return strings.Join(fields, " ")
		}
	}
	return ""
}

// reasonsOfPods counts the pods of a Deployment by the reason of their answer.
func (c *cluster) reasonsOfPods(ctx context.Context, t *testing.T, app, bundle string) map[noderes.Reason]int {
	t.Helper()
	counts := map[noderes.Reason]int{}
	for _, r := range c.reports(ctx, t, bundle, "explain", "deploy/"+app, "--max-pods=100") {
		counts[r.Answer.Reason]++
	}
	return counts
}

// podsWithEvent returns the names of the pods for which Karpenter has written an event with a reason.
func (c *cluster) podsWithEvent(ctx context.Context, t *testing.T, reason string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	for _, event := range c.list(ctx, t, events) {
		isOfPod := stringAt(event, "involvedObject", "kind") == "Pod"
		if isOfPod && stringAt(event, "source", "component") == "karpenter" && stringAt(event, "reason") == reason {
			names[stringAt(event, "involvedObject", "name")] = true
		}
	}
	return names
}
