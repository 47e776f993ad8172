package history

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/test/integration/plane"
	"github.com/noderes/kubectl-noderes/test/past"
)

const (
	sizedNamespace = "sized"
	sizedGroup     = "eks-sized-00000000-0000-0000-0000-000000000000"
)

// peaks are two Deployments that usually use 100m and 1Gi. Every night, nightly uses 380m and 6Gi for an hour. Three days ago, a pod of
// api that is gone used 580m and 2Gi for a quarter of an hour.
func (s *stored) peaks() []past.Series {
	pod := func(name string, from, until float64, peak func(hoursAgo float64) bool, cpu, gibi float64) past.Pod {
		pick := func(at time.Time, high, low float64) float64 {
			return map[bool]float64{true: high, false: low}[peak(s.now.Sub(at).Hours())]
		}
		life := past.Life{Start: s.ago(from), Use: func(at time.Time) float64 { return pick(at, cpu, 0.1) },
			Anon: func(age time.Duration) float64 { return pick(s.ago(from).Add(age), gibi, 1) * 1024 * mebi }}
		p := past.Pod{Namespace: sizedNamespace, Name: name, UID: name, Node: "sized-0", Began: life.Start}
		if until > 0 {
			life.End = s.ago(until)
			life.Reason = "Completed"
			p.Gone = s.ago(until)
		}
		p.Containers = []past.Container{{Name: "app", Lives: []past.Life{life}}}
		return p
	}
	world := past.World{Every: time.Minute, Pods: []past.Pod{
		pod("nightly-5d4f8b7c9-bbbbb", 200, 0, func(ago float64) bool { return int(ago)%24 == 15 }, 0.38, 6),
		pod("api-7c9f8b5d4-ccccc", 200, 30, func(ago float64) bool { return ago > 72 && ago < 72.25 }, 0.58, 2),
		pod("api-5d4f8b7c9-bbbbb", 30, 0, func(float64) bool { return false }, 0, 0),
	}}
	return slices.DeleteFunc(world.Scrape(s.ago(7*24+1), s.now), func(series past.Series) bool {
		return series.Labels["__name__"] != prometheus.CPUSeconds && series.Labels["__name__"] != prometheus.WorkingSet
	})
}

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// oversized makes a node group of two nodes, each nearly filled by the one pod of a Deployment.
func oversized(t *testing.T) {
	t.Helper()
	ctx := t.Context()
	later := context.WithoutCancel(t.Context())
	client := admin(t)
	core := client.CoreV1()
	create := metav1.CreateOptions{}
	must[*corev1.Namespace](t)(core.Namespaces().Create(ctx, &corev1.Namespace{Name: sizedNamespace}, create))
	must[*corev1.ServiceAccount](t)(core.ServiceAccounts(sizedNamespace).Create(ctx, &corev1.ServiceAccount{Name: "default"}, create))
	createStatus(t, sizedGroup, 2)
	for i, name := range []string{"nightly", "api"} {
		room := corev1.ResourceList{"cpu": resource.MustParse("2400m"), "memory": resource.MustParse("12Gi"), "pods": resource.MustParse("20")}
		node := must[*corev1.Node](t)(core.Nodes().Create(ctx, &corev1.Node{Name: fmt.Sprint("sized-", i), Labels: map[string]string{"eks.amazonaws.com/nodegroup": "sized"},
			Status: corev1.NodeStatus{Capacity: room, Allocatable: room, Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}}, create))
		node.Spec.Taints = nil // admission adds one for a node controller to remove
		must[*corev1.Node](t)(core.Nodes().Update(ctx, node, metav1.UpdateOptions{}))
		t.Cleanup(func() { _ = core.Nodes().Delete(later, node.Name, metav1.DeleteOptions{}) })
		labels := map[string]string{"app": name, "pod-template-hash": "5d4f8b7c9"}
		template := corev1.PodTemplateSpec{Labels: labels, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app",
			Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{"cpu": resource.MustParse("2"), "memory": resource.MustParse("8Gi")}}}}}}
		selector := &metav1.LabelSelector{MatchLabels: labels}
		must[*appsv1.Deployment](t)(client.AppsV1().Deployments(sizedNamespace).Create(ctx,
			&appsv1.Deployment{Name: name, Spec: appsv1.DeploymentSpec{Selector: selector, Template: template}}, create))
		set := must[*appsv1.ReplicaSet](t)(client.AppsV1().ReplicaSets(sizedNamespace).Create(ctx,
			&appsv1.ReplicaSet{Name: name + "-5d4f8b7c9", Spec: appsv1.ReplicaSetSpec{Selector: selector, Template: template}}, create))
		pod := &corev1.Pod{Spec: template.Spec, Name: set.Name + "-bbbbb", Labels: labels,
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))}}
		pod.Spec.NodeName = node.Name
		pod = must[*corev1.Pod](t)(core.Pods(sizedNamespace).Create(ctx, pod, create))
		pod.Status.Phase = corev1.PodRunning
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		must[*corev1.Pod](t)(core.Pods(sizedNamespace).UpdateStatus(ctx, pod, metav1.UpdateOptions{}))
	}
}

// plan reads the history by itself. The memory of api follows the peak of its earlier pod, but a quarter of an hour is beyond the percentile of
// CPU. That frees the node, so nightly stays. Nothing is lowered by a history that misses the night.
func TestPlanSizesByPeaks(t *testing.T) {
	oversized(t)
	kubeconfig := must[string](t)(live.Kubeconfig("admin", "system:masters"))
	plan := func(args ...string) (out []byte, lowered []string) {
		out, errs, err := plane.Noderes(t.Context(), live.plugin, t.TempDir(), kubeconfig, append([]string{"plan", "-o=json"}, args...)...)
		var r report.Report
		if err != nil || json.Unmarshal(out, &r) != nil || r.Plan.Requests == nil || !r.Plan.Requests.Peaks {
			t.Fatalf("%v: %v\n%s%s", args, err, errs, out)
		}
		for _, step := range r.Plan.Steps {
			for _, planRequest := range step.Requests {
				lowered = append(lowered, fmt.Sprint(planRequest.Workload, " ", planRequest.Resource, " ", planRequest.To))
			}
		}
		slices.Sort(lowered)
		return out, lowered
	}
	bundle := filepath.Join(t.TempDir(), "plan.tar.gz")
	out, lowered := plan("--prometheus="+live.address, "--save-bundle="+bundle)
	if want := []string{"Deployment sized/api cpu 110m", "Deployment sized/api memory 2496Mi"}; !slices.Equal(lowered, want) {
		t.Errorf("got %q, want %q\n%s", lowered, want, out)
	}
	if again, _ := plan("--prometheus="+live.address, "--from="+bundle); !bytes.Equal(out, again) {
		t.Errorf("live\n%s\nfrom the bundle\n%s", out, again)
	}
	if out, lowered := plan("--since=12h", "--prometheus="+live.address); len(lowered) > 0 {
		t.Errorf("12 hours lower %q\n%s", lowered, out)
	}
}
