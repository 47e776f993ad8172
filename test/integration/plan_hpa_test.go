package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// The replicas of a Deployment share loadMilliCPU, and each uses loadMiB.
const (
	loadMilliCPU = 180
	loadMiB      = 40
)

// resized is a change of the requests of three replicas, from 100m and 100Mi, under an HPA that is at rest.
type resized struct {
	resource      corev1.ResourceName
	percent, most int
	milliCPU, mib int
}

func (r resized) hpa() string {
	const quick = `{stabilizationWindowSeconds: 0, policies: [{type: Pods, value: 100, periodSeconds: 1}]}`
	return fmt.Sprintf(`{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web}, spec: {maxReplicas: %d, behavior: {scaleUp: %s, scaleDown: %[2]s},
		scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, metrics: [{type: Resource, resource: {name: %s, target: {type: Utilization, averageUtilization: %d}}}]}}`,
		r.most, quick, r.resource, r.percent)
}

func requesting(spec string, milliCPU, mib int) string {
	return apps("Deployment", "", spec+" strategy: {type: Recreate},", fmt.Sprintf(`{requests: {cpu: %dm, memory: %dMi}, limits: {memory: 512Mi}}`, milliCPU, mib))
}

// TestPlanPredictsTheHPA asks plan -f for the replicas after a change of requests, makes the change, and waits for the real controller.
func TestPlanPredictsTheHPA(t *testing.T) {
	h := startHungry(t)
	h.serveMetricsAPI(t)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { wait.UntilWithContext(t.Context(), h.spreadLoad, 500*time.Millisecond) })
	h.ensureNamespace(t.Context(), t, "kube-system")
	h.runAutoscaler(t.Context(), t, h.addNode(t, "system", "kube-system", "1Gi").Name, 1)
	cases := map[string]resized{
		"lower":     {corev1.ResourceCPU, 60, 12, 30, 100},
		"maximum":   {corev1.ResourceCPU, 60, 6, 10, 100},
		"higher":    {corev1.ResourceCPU, 60, 12, 200, 100},
		"tolerated": {corev1.ResourceCPU, 60, 12, 95, 100},
		"memory":    {corev1.ResourceMemory, 50, 4, 100, 64},
	}
	var all sync.WaitGroup // t.Parallel would limit them to the number of CPUs
	for name, resized := range cases {
		all.Go(func() { t.Run(name, func(t *testing.T) { h.comparePrediction(t, name, resized) }) })
	}
	all.Wait()
}

func (h *hungry) comparePrediction(t *testing.T, namespace string, resized resized) {
	admin, _ := h.prepare(t, namespace, setUp{workload: requesting("replicas: 3,", 100, 100), pods: 3})
	eventually(t, func(ctx context.Context) error {
		data, err := h.admin.CoreV1().RESTClient().Get().AbsPath(podMetricsPath(namespace)).DoRaw(ctx)
		if err == nil && strings.Count(string(data), fmt.Sprintf(`"cpu":"%du"`, loadMilliCPU*1000/3)) != 3 {
			return fmt.Errorf("the load is not spread: %s", data)
		}
		return err
	})
	for file, manifest := range map[string]string{"hpa.yaml": resized.hpa(), "web.yaml": requesting("", resized.milliCPU, resized.mib)} {
		if err := os.WriteFile(filepath.Join(admin.dir, file), []byte("---\n"+strings.NewReplacer("NAMESPACE", namespace, "\t", " ").Replace(manifest)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	admin.must(t, "kubectl create --validate=false -f hpa.yaml")
	out, errs, err := plane.Noderes(t.Context(), h.plugin, t.TempDir(), admin.kubeconfig, "plan", "-n", namespace, "-f", filepath.Join(admin.dir, "web.yaml"), "-o", "json")
	if err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	replicas := mustJSON[struct {
		Plan struct {
			Applied struct{ Replicas []struct{ Now, After int } }
		}
	}](t, out).Plan.Applied.Replicas
	if len(replicas) != 1 || replicas[0].Now != 3 {
		t.Fatalf("no prediction for 3 replicas:\n%s", out)
	}
	admin.must(t, fmt.Sprintf("kubectl set resources deploy/web --requests=cpu=%dm,memory=%dMi", resized.milliCPU, resized.mib))
	// While a new pod has no metrics the controller holds still for one period of 15 s, and looks as if it were at rest.
	moved := time.Now()
	pods := h.until(t, namespace, "the HPA is at rest", func(pods []corev1.Pod) bool {
		if !h.atRest(t.Context(), namespace, resized, pods) {
			moved = time.Now()
		}
		return time.Since(moved) > 20*time.Second
	})
	predicted := replicas[0].After
	t.Logf("predicted %d replicas, and the controller runs %d", predicted, len(pods))
	if math.Abs(float64(len(pods)-predicted)) > 0.1*float64(predicted) {
		t.Error("that is beyond the tolerance of 10%")
	}
}

// atRest reports whether the HPA has seen the utilization of exactly these pods, with the new requests, and wants no other number.
func (h *hungry) atRest(ctx context.Context, namespace string, resized resized, pods []corev1.Pod) bool {
	hpa, err := h.admin.AutoscalingV2().HorizontalPodAutoscalers(namespace).Get(ctx, "web", metav1.GetOptions{})
	if err != nil || len(pods) == 0 || len(hpa.Status.CurrentMetrics) == 0 || hpa.Status.CurrentMetrics[0].Resource == nil {
		return false
	}
	want := 100 * loadMilliCPU / (len(pods) * resized.milliCPU)
	if resized.resource == corev1.ResourceMemory {
		want = 100 * loadMiB / resized.mib
	}
	seen := hpa.Status.CurrentMetrics[0].Resource.Current.AverageUtilization
	return seen != nil && math.Abs(float64(int(*seen)-want)) <= 0.02*float64(want) && int(hpa.Status.CurrentReplicas) == len(pods) && int(hpa.Status.DesiredReplicas) == len(pods) &&
		!slices.ContainsFunc(pods, func(p corev1.Pod) bool { return !isReady(&p) })
}

func podMetricsPath(namespace string) string {
	return "/apis/metrics.k8s.io/v1beta1/namespaces/" + namespace + "/pods"
}

// spreadLoad writes the usage of every ready pod of the Deployments. A failed request is repeated at the next tick.
func (h *hungry) spreadLoad(ctx context.Context) {
	list, err := h.admin.CoreV1().Pods("").List(ctx, metav1.ListOptions{LabelSelector: "app=web"})
	if err != nil {
		return
	}
	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return !isReady(&p) || p.DeletionTimestamp != nil })
	ready := map[string]int{}
	for _, pod := range pods {
		ready[pod.Namespace]++
	}
	for _, pod := range pods {
		// The controller ignores the CPU of a new pod unless the sample began after the pod was ready.
		metrics, _ := json.Marshal(map[string]any{
			"apiVersion": "metrics.k8s.io/v1beta1", "kind": "PodMetrics", "metadata": map[string]any{"name": pod.Name, "labels": pod.Labels},
			"timestamp": metav1.NewTime(pod.CreationTimestamp.Add(5 * time.Minute)), "window": "1s",
			"containers": []any{map[string]any{"name": "app", "usage": map[string]string{"cpu": fmt.Sprintf("%du", loadMilliCPU*1000/ready[pod.Namespace]), "memory": fmt.Sprintf("%dMi", loadMiB)}}},
		})
		if written, _ := h.usage.Load(pod.UID); written != string(metrics) &&
			h.admin.CoreV1().RESTClient().Patch(types.ApplyPatchType).AbsPath(podMetricsPath(pod.Namespace), pod.Name).Param("fieldManager", "load").Body(metrics).Do(ctx).Error() == nil {
			h.usage.Store(pod.UID, string(metrics))
		}
	}
}
