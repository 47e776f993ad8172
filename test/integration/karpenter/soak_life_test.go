//go:build unix && soak

package karpenter

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

var autoscalers = schema.GroupVersionResource{Group: "autoscaling", Version: "v2", Resource: "horizontalpodautoscalers"}

// The NodePools of the soak. All have ordinary life; all but healthyPool also have a fault.
const (
	healthyPool = "general"
	pdbPool     = "ledger"
	frozenPool  = "frozen"
	pinnedPool  = "pinned"
)

// A life is what people and controllers do to the cluster, one step after the other.
type life struct {
	*cluster
	steps int
	// draining is the node that is drained by hand, "" for none.
	draining string
	// shrunk has the times at which a workload was scaled down.
	shrunk []time.Time
}

func (l *life) addDeployment(ctx context.Context, t *testing.T, name, pool, image, cpu string, replicas int, annotations string) {
	t.Helper()
	l.create(ctx, t, deployments, namespace, fmt.Sprintf(`{"metadata":{"name":%q},"spec":{"replicas":%d,"selector":{"matchLabels":{"app":%[1]q}},"template":%[3]s}}`,
		name, replicas, podTemplate(name, pool, image, cpu, annotations, "")))
}

func (l *life) addPDB(ctx context.Context, t *testing.T, app string, maxUnavailable int) {
	t.Helper()
	l.create(ctx, t, pdbs, namespace, fmt.Sprintf(`{"metadata":{"name":%q},"spec":{"maxUnavailable":%d,"selector":{"matchLabels":{"app":%[1]q}}}}`, app, maxUnavailable))
}

// begin creates the workloads and plants the faults.
func (l *life) begin(ctx context.Context, t *testing.T) {
	t.Helper()
	const image = "app.invalid/app:1"
	l.patch(ctx, t, classes, "default", `{"spec":{"nodeRegistrationDelay":"15s"}}`)
	for _, pool := range []string{healthyPool, pdbPool, frozenPool, pinnedPool} {
		l.create(ctx, t, nodePools, "", situation{name: pool, after: "30s"}.nodePool(t))
	}
	// Like a network plugin, the agent starts before its node is Ready.
	l.create(ctx, t, daemonSets, "kube-system", fmt.Sprintf(`{"kind":"DaemonSet","metadata":{"name":"agent"},"spec":{"selector":{"matchLabels":{"app":"agent"}},"template":%s}}`,
		podTemplate("agent", healthyPool, image, "10m", "", `"tolerations":[{"operator":"Exists"}],`)))
	l.addDeployment(ctx, t, "web", healthyPool, image, "900m", 4, "")
	l.addPDB(ctx, t, "web", 1)
	l.addDeployment(ctx, t, "api", healthyPool, image, "900m", 2, "")
	l.create(ctx, t, autoscalers, namespace, `{"kind":"HorizontalPodAutoscaler","metadata":{"name":"api"},
		"spec":{"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"api"},"minReplicas":1,"maxReplicas":2}}`)
	l.create(ctx, t, cronJobs, namespace, fmt.Sprintf(`{"kind":"CronJob","metadata":{"name":"report"},"spec":{"schedule":"* * * * *","jobTemplate":{"spec":{"template":%s}}}}`,
		podTemplate("report", healthyPool, image, "100m", "", `"restartPolicy":"Never",`)))

	// Each of these pools gets two nodes with one small pod each, which would fit on one.
	for _, pool := range []string{pdbPool, frozenPool, pinnedPool} {
		l.addDeployment(ctx, t, pool+"-batch", pool, image, three, 2, "")
	}
	l.awaitPods(ctx, t, 12)
	l.addDeployment(ctx, t, pdbPool, pdbPool, image, small, 2, "")
	l.addPDB(ctx, t, pdbPool, 0)
	l.addDeployment(ctx, t, frozenPool, frozenPool, image, small, 2, "")
	l.addDeployment(ctx, t, pinnedPool, pinnedPool, image, small, 2, `"karpenter.sh/do-not-disrupt":"true"`)
	l.addDeployment(ctx, t, "leaks", frozenPool, "leaks:1", "10m", 1, "")
	l.addDeployment(ctx, t, "typo", frozenPool, "missing:1", "10m", 1, "")
	l.awaitPods(ctx, t, 19)
	for _, pool := range []string{pdbPool, frozenPool, pinnedPool} {
		l.scale(ctx, t, pool+"-batch", 0)
		// Its later pods fit only on new nodes, so that they never make a node with a fault needed.
		l.edit(ctx, t, deployments, pool+"-batch", `{"spec":{"template":`+podTemplate(pool+"-batch", pool, image, "3500m", "", "")+`}}`)
	}
	for _, pool := range []string{healthyPool, pdbPool, pinnedPool} {
		l.patch(ctx, t, nodePools, pool, `{"spec":{"disruption":{"budgets":[{"nodes":"10%"}]}}}`)
	}
	l.until(ctx, t, "the first OOM kill", 3*time.Minute, func() bool {
		return slices.ContainsFunc(l.list(ctx, t, pods), wasKilled)
	})
}

func wasKilled(pod unstructured.Unstructured) bool {
	statuses, _, _ := unstructured.NestedSlice(pod.Object, "status", "containerStatuses")
	return slices.ContainsFunc(statuses, func(v any) bool {
		status, _ := v.(map[string]any)
		_, terminated, _ := unstructured.NestedMap(status, "lastState", "terminated")
		return terminated
	})
}

func (l *life) awaitPods(ctx context.Context, t *testing.T, count int) {
	t.Helper()
	l.until(ctx, t, fmt.Sprintf("%d running pods", count), 3*time.Minute, func() bool {
		return len(slices.DeleteFunc(l.list(ctx, t, pods), func(pod unstructured.Unstructured) bool {
			phase, _, _ := unstructured.NestedString(pod.Object, "status", "phase")
			return phase != "Running" || pod.GetNamespace() != namespace || pod.GetLabels()["app"] == "report"
		})) >= count
	})
}

func (l *life) edit(ctx context.Context, t *testing.T, of schema.GroupVersionResource, name, patch string) {
	t.Helper()
	if _, err := l.dynamic.Resource(of).Namespace(namespace).Patch(ctx, name, types.MergePatchType, []byte(patch), metav1.PatchOptions{}); err != nil {
		t.Fatalf("%s %s: %v", of.Resource, name, err)
	}
}

func (l *life) scale(ctx context.Context, t *testing.T, name string, replicas int) {
	t.Helper()
	l.edit(ctx, t, deployments, name, fmt.Sprintf(`{"spec":{"replicas":%d}}`, replicas))
}

// The steps of a cycle take 5 minutes.
const (
	stepEvery = 25 * time.Second
	cycle     = 12
)

// step takes the next step of the cycle, and names it. Karpenter launches and consolidates by itself.
func (l *life) step(ctx context.Context, t *testing.T) string {
	t.Helper()
	l.steps++
	switch l.steps % cycle {
	case 1:
		// The cluster has no metrics, so the HPA follows its bounds.
		l.edit(ctx, t, autoscalers, "api", `{"spec":{"minReplicas":8,"maxReplicas":9}}`)
		if l.steps < 2*cycle { // a third launch and removal within 15 minutes would be high turnover
			l.scale(ctx, t, pdbPool+"-batch", 1)
			l.scale(ctx, t, pinnedPool+"-batch", 1)
		}
		return "scale-up"
	case 2, 7:
		for _, name := range []string{"web", frozenPool + "-batch"} {
			l.edit(ctx, t, deployments, name, fmt.Sprintf(`{"spec":{"template":{"metadata":{"annotations":{"revision":"%d"}}}}}`, l.steps))
		}
		l.scale(ctx, t, frozenPool+"-batch", l.steps%cycle/7)
		return "rollout"
	case 4:
		l.edit(ctx, t, autoscalers, "api", `{"spec":{"minReplicas":1,"maxReplicas":2}}`)
		l.scale(ctx, t, pdbPool+"-batch", 0)
		l.scale(ctx, t, pinnedPool+"-batch", 0)
		l.shrunk = append(l.shrunk, time.Now())
		return "scale-down"
	case 5:
		if l.steps > 3*cycle { // a fourth deletion within 20 minutes would be high turnover
			break
		}
		l.draining = l.places(ctx, t)["web"]
		l.patch(ctx, t, nodes, l.draining, `{"spec":{"unschedulable":true}}`)
		return "drain"
	case 9:
		if l.steps > cycle { // replacing every node each 5 minutes would be high turnover
			break
		}
		l.patch(ctx, t, nodePools, healthyPool, fmt.Sprintf(`{"spec":{"template":{"metadata":{"labels":{"revision":"%d"}}}}}`, l.steps))
		return "drift"
	}
	return ""
}

// drain evicts the pods of the cordoned node as kubectl drain does, retrying those that a PDB protects, and then deletes the node.
func (l *life) drain(ctx context.Context, t *testing.T) {
	t.Helper()
	if l.draining == "" {
		return
	}
	left := 0
	for _, pod := range l.list(ctx, t, pods) {
		if at, _, _ := unstructured.NestedString(pod.Object, "spec", "nodeName"); at != l.draining || pod.GetLabels()["app"] == "agent" {
			continue
		}
		left++
		eviction := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": map[string]any{"name": pod.GetName()}}}
		_, _ = l.dynamic.Resource(pods).Namespace(pod.GetNamespace()).Create(ctx, eviction, metav1.CreateOptions{}, "eviction")
	}
	if left == 0 {
		l.remove(ctx, t, nodes, "", l.draining)
		l.draining = ""
	}
}
