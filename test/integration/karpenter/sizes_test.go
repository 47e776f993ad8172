//go:build unix

package karpenter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/yaml"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
	"github.com/noderes/kubectl-noderes/test/prerequisite"
)

var (
	podAutoscalers = schema.GroupVersionResource{Group: "autoscaling", Version: "v2", Resource: "horizontalpodautoscalers"}
	podMetrics     = schema.GroupVersionResource{Group: "metrics.k8s.io", Version: "v1beta1", Resource: "pods"}
)

// reviewedApp is a Deployment with what each replica requests and uses. Every one requests 256Mi.
type reviewedApp struct {
	name, request           string
	replicas, milliCPU, mib int
}

// reviewedPool has a node for each replica of idle and scaled. An HPA holds scaled at its minimum, and starved requests too little memory.
var (
	reviewedPool = situation{name: "sized"}
	scaledApp    = reviewedApp{name: "scaled", request: "2500m", replicas: 3, milliCPU: 300, mib: 200}
	reviewedApps = []reviewedApp{{name: "idle", request: "3", replicas: 4, milliCPU: 200, mib: 200}, scaledApp, {name: "starved", request: "500m", replicas: 2, milliCPU: 420, mib: 700}}
)

func (a reviewedApp) deployment() string { return reviewedPool.name + "-" + a.name }

// TestReview applies the patch of top workloads --since, and lets Karpenter and the HPA controller act on it.
func TestReview(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*limit)
	defer cancel()
	c := start(ctx, t)
	address := c.storeUsage(ctx, t, earlierPods())
	var feeding sync.WaitGroup
	defer feeding.Wait()
	defer cancel()
	c.stageReview(ctx, t)
	feeding.Go(func() { wait.UntilWithContext(ctx, c.publishUsage, time.Second) })
	c.until(ctx, t, "the HPA measures its pods", 2*time.Minute, func() bool { return is(c.list(ctx, t, podAutoscalers)[0], "ScalingActive") })
	time.Sleep(nominated) // also longer than consolidateAfter

	review := func(format string) []byte {
		out, errs, err := plane.Noderes(ctx, c.plugin, t.TempDir(), c.kubeconfig, "top", "workloads", "-n", namespace, "--since=8d", "--prometheus="+address, "-o", format)
		if err != nil {
			t.Fatalf("%v\n%s%s", err, errs, out)
		}
		return out
	}
	var promised struct {
		Review struct {
			Saving struct{ Saves struct{ Nodes int } }
		}
	}
	if err := json.Unmarshal(review("json"), &promised); err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%s", review("text"))
	before := len(c.claims(ctx, t))
	if patched := c.applyPatches(ctx, t, review("patch")); patched != len(reviewedApps) {
		t.Fatalf("the patch changes %d of %d Deployments", patched, len(reviewedApps))
	}

	freed := before - c.watchUntilRest(ctx, t, func() {
		if desired, _, _ := unstructured.NestedInt64(c.list(ctx, t, podAutoscalers)[0].Object, "status", "desiredReplicas"); int(desired) != scaledApp.replicas {
			t.Fatalf("the HPA wants %d replicas instead of %d", desired, scaledApp.replicas)
		}
	})
	want := promised.Review.Saving.Saves.Nodes
	t.Logf("Karpenter freed %d of %d nodes, and the review promised %d", freed, before, want)
	if want < before/2 || max(freed-want, want-freed) > 1 {
		t.Error("the review must promise at least half of the nodes, and be right within one")
	}
	c.until(ctx, t, "every pod is Ready", time.Minute, func() bool { return c.reviewedAppsServe(ctx, t) })
}

// storedPeriod is the length of the history that storeUsage gives its Prometheus.
const storedPeriod = 9 * 24 * time.Hour

// steadyPod gives a pod the same usage throughout the stored period.
func steadyPod(pod past.Pod, milliCPU, mib int) past.Pod {
	pod.Namespace = namespace
	pod.Began = time.Now().Add(-storedPeriod - time.Hour)
	run := past.Life{Start: pod.Began, Use: past.Always(float64(milliCPU) / 1000), Anon: past.Held(float64(mib << 20))}
	pod.Containers = []past.Container{{Name: "app", Lives: []past.Life{run}}}
	return pod
}

// earlierPods returns pods of the reviewed Deployments that are gone.
func earlierPods() (out []past.Pod) {
	for _, app := range reviewedApps {
		for i := range app.replicas {
			name := app.deployment() + "-7c9f8b5d4-" + strings.Repeat("bcdf"[i:i+1], 5)
			out = append(out, steadyPod(past.Pod{Name: name, UID: name}, app.milliCPU, app.mib))
		}
	}
	return out
}

// storeUsage starts a Prometheus with the history of the pods, and returns its URL.
func (c *cluster) storeUsage(ctx context.Context, t *testing.T, stored []past.Pod) string {
	t.Helper()
	programs, err := plane.Find(filepath.Join("..", "binaries"), plane.Prometheus)
	if errors.Is(err, plane.ErrNotBuilt) {
		prerequisite.Missing(t, "%v (make integration-karpenter-build)", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now().UTC().Truncate(time.Minute)
	needed := []string{prometheus.CPUSeconds, prometheus.WorkingSet, prometheus.PodInfo}
	series := slices.DeleteFunc(past.World{Every: 2 * time.Minute, Pods: stored}.Scrape(now.Add(-storedPeriod), now), func(s past.Series) bool {
		return !slices.Contains(needed, s.Labels["__name__"])
	})
	address, err := c.StartPrometheus(ctx, programs, func(w io.Writer) error { return past.OpenMetrics(w, series) })
	if err != nil {
		t.Fatal(err)
	}
	return address
}

// stageReview creates the pool, the Deployments and the HPA. A CustomResourceDefinition stands in for metrics-server.
func (c *cluster) stageReview(ctx context.Context, t *testing.T) {
	t.Helper()
	c.create(ctx, t, definitions, "", `{"metadata":{"name":"pods.metrics.k8s.io","annotations":{"api-approved.kubernetes.io":"unapproved, for a test"}},
		"spec":{"group":"metrics.k8s.io","scope":"Namespaced","names":{"plural":"pods","kind":"PodMetrics"},
		"versions":[{"name":"v1beta1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}}`)
	c.create(ctx, t, nodePools, "", reviewedPool.nodePool(t))
	for _, app := range reviewedApps {
		c.deploy(ctx, t, reviewedPool, workload{name: app.name, cpu: app.request})
		c.apply(ctx, t, edit{"Deployment", namespace, app.deployment(), "merge", fmt.Appendf(nil, `{"spec":{"replicas":%d}}`, app.replicas)})
	}
	c.until(ctx, t, "the pods are Ready", 2*time.Minute, func() bool { return c.reviewedAppsServe(ctx, t) })
	c.create(ctx, t, podAutoscalers, namespace, fmt.Sprintf(`{"kind":"HorizontalPodAutoscaler","metadata":{"name":%q},"spec":{"minReplicas":%d,"maxReplicas":12,
		"scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":%[1]q},
		"metrics":[{"type":"Resource","resource":{"name":"cpu","target":{"type":"Utilization","averageUtilization":60}}}]}}`, scaledApp.deployment(), scaledApp.replicas))
	c.open(ctx, t, reviewedPool)
}

// publishUsage writes the usage of each pod of the Deployments. A failed request is repeated at the next call.
func (c *cluster) publishUsage(ctx context.Context) {
	list, err := c.dynamic.Resource(pods).Namespace(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return
	}
	for _, pod := range list.Items {
		i := slices.IndexFunc(reviewedApps, func(app reviewedApp) bool { return app.deployment() == pod.GetLabels()["app"] })
		if i < 0 {
			continue
		}
		// The HPA controller ignores the CPU of a new pod unless the sample began after the pod was Ready.
		metrics, _ := json.Marshal(mapping{
			"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": mapping{"name": pod.GetName(), "labels": pod.GetLabels()},
			"timestamp": metav1.NewTime(pod.GetCreationTimestamp().Add(5 * time.Minute)), "window": "1s",
			"containers": []mapping{{"name": "app", "usage": mapping{"cpu": fmt.Sprint(reviewedApps[i].milliCPU, "m"), "memory": fmt.Sprint(reviewedApps[i].mib, "Mi")}}},
		})
		_, _ = c.dynamic.Resource(podMetrics).Namespace(namespace).Patch(ctx, pod.GetName(), types.ApplyPatchType, metrics, metav1.PatchOptions{FieldManager: "load"})
	}
}

// applyPatches applies each document of -o patch as kubectl patch does, and returns their number.
func (c *cluster) applyPatches(ctx context.Context, t *testing.T, printed []byte) (applied int) {
	t.Helper()
	for document := range strings.SplitSeq("\n"+string(printed), "\n---\n") {
		var object unstructured.Unstructured
		if err := yaml.Unmarshal([]byte(document), &object.Object); err != nil {
			t.Fatalf("%v\n%s", err, document)
		}
		if object.GetKind() == "" {
			continue
		}
		patch, _ := json.Marshal(object.Object)
		c.apply(ctx, t, edit{object.GetKind(), object.GetNamespace(), object.GetName(), "strategic", patch})
		applied++
	}
	return applied
}

// watchUntilRest returns the number of nodes once Karpenter leaves it alone. It calls check at each look.
func (c *cluster) watchUntilRest(ctx context.Context, t *testing.T, check func()) (left int) {
	t.Helper()
	changed := time.Now()
	c.until(ctx, t, "Karpenter rests", limit, func() bool {
		check()
		if now := len(c.claims(ctx, t)); now != left {
			left = now
			changed = time.Now()
		}
		return time.Since(changed) > stays+nominated
	})
	return left
}

// reviewedAppsServe reports whether each Deployment has exactly its replicas, all of them Ready.
func (c *cluster) reviewedAppsServe(ctx context.Context, t *testing.T) bool {
	t.Helper()
	all := c.list(ctx, t, pods)
	for _, app := range reviewedApps {
		own := slices.DeleteFunc(slices.Clone(all), func(pod unstructured.Unstructured) bool { return pod.GetLabels()["app"] != app.deployment() })
		if len(own) != app.replicas || len(slices.DeleteFunc(own, serves)) > 0 {
			return false
		}
	}
	return true
}
