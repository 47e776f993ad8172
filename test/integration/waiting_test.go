package main

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// pod makes one in namespace shop that is gone after the test, and waits until it looks as it should.
func (c *cluster) pod(t *testing.T, name string, spec corev1.PodSpec, done func(*corev1.Pod) bool) {
	t.Helper()
	pods := c.admin.CoreV1().Pods("shop")
	if _, err := pods.Create(t.Context(), &corev1.Pod{Name: name, Spec: spec}, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		now := int64(0)
		_ = pods.Delete(context.WithoutCancel(t.Context()), name, metav1.DeleteOptions{GracePeriodSeconds: &now})
	})
	c.podIs(t, name, done)
}

func (c *cluster) podIs(t *testing.T, name string, done func(*corev1.Pod) bool) {
	t.Helper()
	var last *corev1.Pod
	if err := wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, 90*time.Second, true, func(ctx context.Context) (bool, error) {
		pod, err := c.admin.CoreV1().Pods("shop").Get(ctx, name, metav1.GetOptions{})
		last = pod
		return err == nil && done(pod), nil
	}); err != nil {
		t.Fatalf("%v: %+v", err, last)
	}
}

// settle waits until new nodes have lost their not-ready taint, which the scheduler and the Cluster Autoscaler would name first.
func (c *cluster) settle(t *testing.T) {
	t.Helper()
	if err := wait.PollUntilContextTimeout(t.Context(), time.Second, 2*time.Minute, true, func(ctx context.Context) (bool, error) {
		nodes, err := c.admin.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		if err != nil {
			return false, err
		}
		tainted := slices.DeleteFunc(nodes.Items, func(n corev1.Node) bool {
			return !slices.ContainsFunc(n.Spec.Taints, func(taint corev1.Taint) bool { return taint.Key == corev1.TaintNodeNotReady })
		})
		t.Logf("%d nodes are tainted as not ready", len(tainted))
		return len(tainted) == 0, nil
	}); err != nil {
		t.Fatal(err)
	}
}

func guaranteed(cpus string) []corev1.Container {
	amounts := corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpus), corev1.ResourceMemory: resource.MustParse("64Mi")}
	return []corev1.Container{{Name: "app", Image: "app.invalid/app:1", Resources: corev1.ResourceRequirements{Requests: amounts, Limits: amounts}}}
}

// TestWaitingPods: what a real scheduler says of a pod is an alarm once it lasts, and the command beside it tells what the pod lacks.
func TestWaitingPods(t *testing.T) {
	kubeconfig, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	shell := newTerminal(t, live.plugin, kubeconfig, "")
	live.settle(t)
	refused := func(pod *corev1.Pod) bool {
		return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Reason == corev1.PodReasonUnschedulable })
	}
	for name, c := range map[string]struct {
		spec corev1.PodSpec
		says string
	}{
		"too-large": {corev1.PodSpec{Containers: guaranteed("99")}, ""}, // the answer itself says what the nodes have
		"no-label":  {corev1.PodSpec{Containers: guaranteed("1"), NodeSelector: map[string]string{"disk": "ssd"}}, "labeled"},
	} {
		t.Run(name, func(t *testing.T) {
			live.pod(t, name, c.spec, refused)
			now := live.answered(t, kubeconfig, "pod", name, "-n", "shop")
			tooEarly := name != "too-large" && now.has("pod-unschedulable") // no wait helps a pod that exceeds every node
			if tooEarly || now.Answer.State != "not scheduled" {
				t.Errorf("just made: %+v", now)
			}
			later := live.answered(t, kubeconfig, "pod", name, "-n", "shop", "--at", time.Now().Add(20*time.Minute).Format(time.RFC3339))
			if !later.has("pod-unschedulable") {
				t.Fatalf("%+v", later)
			}
			if c.says == "" {
				if !slices.ContainsFunc(now.Answer.Figures, func(f struct{ Text string }) bool { return strings.Contains(f.Text, "requests 99") }) {
					t.Errorf("does not say what the pod asks for: %+v", now.Answer)
				}
				return
			}
			out, err := shell.run(t.Context(), later.Answer.Fix.Command)
			if err != nil || !strings.Contains(out, c.says) {
				t.Errorf("%v\n%s\n%s", err, later.Answer.Fix.Command, out)
			}
			t.Logf("%s\n%s", later.Answer.Fix.Command, out)
		})
	}
}

// TestRefusedPodIsMade: where a node would take a refused pod by now, the command makes it there.
func TestRefusedPodIsMade(t *testing.T) {
	kubeconfig, err := live.Kubeconfig("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	shell := newTerminal(t, live.plugin, kubeconfig, "")
	running := func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning }
	live.pod(t, "again", corev1.PodSpec{NodeName: recording, Containers: guaranteed("100m")}, running)
	pods := live.admin.CoreV1().Pods("shop")
	pod, err := pods.Get(t.Context(), "again", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	pod.Status.Phase = corev1.PodFailed
	pod.Status.Reason = "TopologyAffinityError"
	pod.Status.ContainerStatuses = nil
	if _, err := pods.UpdateStatus(t.Context(), pod, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
	out, errs, err := live.noderes(t, kubeconfig, "whatif", "pod/again", "-n", "shop", "--node", recording, "--access=node", "--sample=0", "-o", "json")
	if err != nil {
		t.Fatalf("%v\n%s", err, errs)
	}
	answer := mustJSON[remedied](t, out).Answer
	if !strings.Contains(answer.Fix.Command, `"nodeName":"`+recording+`"`) {
		t.Fatalf("%+v", answer)
	}
	if out, err := shell.run(t.Context(), answer.Fix.Command); err != nil {
		t.Fatalf("%v\n%s\n%s", err, answer.Fix.Command, out)
	}
	t.Cleanup(func() { _ = pods.Delete(context.WithoutCancel(t.Context()), "again-2", metav1.DeleteOptions{}) })
	live.podIs(t, "again-2", func(now *corev1.Pod) bool {
		return now.UID != pod.UID && now.Spec.NodeName == recording && running(now)
	})
}
