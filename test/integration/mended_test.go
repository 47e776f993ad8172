package main

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/noderes/kubectl-noderes/test/cases"
)

// answered is what the plugin says first about a subject, by the API alone.
func (c *cluster) answered(t *testing.T, kubeconfig string, args ...string) remedied {
	t.Helper()
	out, errs, err := c.noderes(t, kubeconfig, append([]string{"explain", "-o", "json"}, args...)...)
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, errs)
	}
	r := mustJSON[remedied](t, out)
	if len(r.Items) > 0 {
		r = r.Items[0]
	}
	return r
}

// ofDeployment is the recorded node with pod shop/oom as one of deploy/leaky.
func ofDeployment(t *testing.T) (bundle string) {
	t.Helper()
	bundle = t.TempDir()
	archive := cases.Path(t, "recordings/smt2-k612/bundle")
	if out, err := exec.CommandContext(t.Context(), "tar", "-xzf", archive, "-C", bundle).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	file := filepath.Join(bundle, "cluster", "pods.json")
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	list := mustJSON[corev1.PodList](t, data)
	yes := true
	for i := range list.Items {
		if pod := &list.Items[i]; pod.Name == "oom" {
			pod.Labels = map[string]string{"app": "leaky", "pod-template-hash": "5d4f"}
			pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "ReplicaSet", Name: "leaky-5d4f", Controller: &yes}}
		}
	}
	data, err = json.Marshal(list)
	if err == nil {
		err = os.WriteFile(file, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return bundle
}

// TestDeploymentIsMended: the command about a pod of a Deployment that was killed at its limit gives the pods of the next rollout more, and
// so does the patch; the plugin has nothing to mend in those.
func TestDeploymentIsMended(t *testing.T) {
	live.withWorkloads(t)
	kubeconfig, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	shell := newTerminal(t, live.plugin, kubeconfig, "")
	bundle := ofDeployment(t)
	explain := func(format string) []byte {
		out, errs, err := live.noderes(t, "", "explain", "pod", "oom", "-n", "shop", "--from", bundle, "-o", format)
		if err != nil {
			t.Fatalf("%v\n%s", err, errs)
		}
		return out
	}
	if err := os.WriteFile(filepath.Join(shell.dir, "patch.yaml"), explain("patch"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{
		mustJSON[remedied](t, explain("json")).Answer.Fix.Command,
		"kubectl -n shop patch deploy/leaky --patch-file patch.yaml",
		"kubectl apply --server-side --force-conflicts -f patch.yaml",
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		live.leaky(ctx, t)
		if out, err := shell.run(ctx, command); err != nil {
			t.Fatalf("%v\n%s\n%s", err, command, out)
		}
		live.podOf(ctx, t, "512Mi")
		after := live.answered(t, kubeconfig, "deploy/leaky", "-n", "shop")
		if after.Kind != "PodReport" || after.Answer.Fix.Command != "" || strings.Contains(after.Answer.State, "kill") {
			t.Errorf("after %s: %+v", command, after)
		}
	}
}

// leaky makes deploy/leaky anew, whose only pod runs with the limit that the recorded one had.
func (c *cluster) leaky(ctx context.Context, t *testing.T) {
	t.Helper()
	set := map[string]string{"app": "leaky"}
	made := &appsv1.Deployment{Name: "leaky", Spec: appsv1.DeploymentSpec{
		Selector: &metav1.LabelSelector{MatchLabels: set},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: set}, Spec: corev1.PodSpec{NodeSelector: map[string]string{"works": "yes"},
			Containers: []corev1.Container{{Name: "app", Image: "app.invalid/app:1", Resources: corev1.ResourceRequirements{
				Limits: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("128Mi")}}}}}},
	}}
	deployments := c.admin.AppsV1().Deployments("shop")
	remove := func(ctx context.Context) { _ = deployments.Delete(ctx, made.Name, metav1.DeleteOptions{}) }
	remove(ctx)
	if _, err := deployments.Create(ctx, made, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		remove(context.WithoutCancel(ctx))
		c.awaitNoPods(t, "shop", metav1.ListOptions{LabelSelector: "app=leaky"})
	})
	c.podOf(ctx, t, "128Mi")
}

// podOf waits until the only pod of deploy/leaky runs with a limit.
func (c *cluster) podOf(ctx context.Context, t *testing.T, limit string) {
	t.Helper()
	if err := wait.PollUntilContextCancel(ctx, 100*time.Millisecond, true, func(ctx context.Context) (bool, error) {
		list, err := c.admin.CoreV1().Pods("shop").List(ctx, metav1.ListOptions{LabelSelector: "app=leaky"})
		if err != nil || len(list.Items) != 1 {
			return false, err
		}
		pod := &list.Items[0]
		return pod.Status.Phase == corev1.PodRunning && pod.Spec.Containers[0].Resources.Limits.Memory().String() == limit, nil
	}); err != nil {
		t.Fatalf("no pod with %s: %v", limit, err)
	}
}

// TestResizeIsMended: the command about a throttled pod of its own resizes it, and what the plugin advises next goes on from there.
func TestResizeIsMended(t *testing.T) {
	kubeconfig, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	shell := newTerminal(t, live.plugin, kubeconfig, "")
	namespace := live.pods[0].Namespace
	pods := live.admin.CoreV1().Pods(namespace)
	recorded, err := pods.Get(t.Context(), "throttled", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	restore := func(fields map[string]any, subresources ...string) {
		patch, err := json.Marshal(fields)
		if err == nil {
			_, err = pods.Patch(context.WithoutCancel(t.Context()), "throttled", types.StrategicMergePatchType, patch, metav1.PatchOptions{}, subresources...)
		}
		if err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(func() {
		restore(map[string]any{"spec": map[string]any{"containers": []any{map[string]any{"name": "app", "resources": recorded.Spec.Containers[0].Resources}}}}, "resize")
		// Other tests share the pod, and a trace of the resize would make its counters those of two limits.
		restore(map[string]any{"metadata": map[string]any{"managedFields": recorded.ManagedFields}})
	})
	before := live.answered(t, kubeconfig, "pod", "throttled", "-n", namespace)
	if out, err := shell.run(t.Context(), before.Answer.Fix.Command); err != nil || !strings.Contains(before.Answer.Fix.Command, `"cpu":"2"`) {
		t.Fatalf("%v\n%+v\n%s", err, before.Answer, out)
	}
	now, err := pods.Get(t.Context(), "throttled", metav1.GetOptions{})
	if err != nil || now.Spec.Containers[0].Resources.Limits.Cpu().String() != "2" {
		t.Fatalf("%v: %v", err, now.Spec.Containers[0].Resources)
	}
	after := live.answered(t, kubeconfig, "pod", "throttled", "-n", namespace)
	if strings.Contains(after.Answer.Fix.Command, "resize") { // the spec has enough, and the recorded cgroup never follows
		t.Errorf("%+v", after.Answer)
	}
}
