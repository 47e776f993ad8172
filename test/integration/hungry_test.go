package main

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"

	"github.com/noderes/kubectl-noderes/test/integration/plane"
)

// hungry is a control plane whose kubelets are played by the test. Every pod runs until its namespace is starved; from then on a
// pod whose memory limit is below needed is OOMKilled.
type hungry struct {
	cluster
	starved sync.Map // namespaces
	// flapping are the namespaces in which such a pod has been killed, but is Ready again.
	flapping sync.Map
	usage    sync.Map // the PodMetrics last written, by pod
	lost     sync.Map // the nodes whose kubelet has stopped
}

var needed = resource.MustParse("300Mi")

// noResize on a pod makes its status that of a kubelet without in-place resize.
const noResize = "test.noderes.dev/no-resize"

// slowStart on a pod keeps it Pending for two seconds.
const slowStart = "test.noderes.dev/slow-start"

// backsOff on a pod makes its killed container wait in CrashLoopBackOff.
const backsOff = "test.noderes.dev/backs-off"

// brokenTag is that of an image whose pods never start.
const brokenTag = "broken"

// startHungry starts the control plane. parts are the further programs that the test may start.
func startHungry(t *testing.T, parts ...string) *hungry {
	t.Helper()
	programs, err := plane.Find("binaries", parts...)
	if err != nil {
		t.Fatal(err)
	}
	starting, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	p, err := plane.Start(starting, programs)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Stop)
	h := &hungry{Plane: p, plugin: live.plugin}
	h.admin, err = h.client("admin", "system:masters")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { wait.UntilWithContext(t.Context(), h.syncPods, 300*time.Millisecond) })
	running.Go(func() { wait.UntilWithContext(t.Context(), h.heartbeat, 5*time.Second) })
	return h
}

// A failed request is repeated at the next tick, here and in syncPods.
func (h *hungry) heartbeat(ctx context.Context) {
	nodes, err := h.admin.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return
	}
	for i := range nodes.Items {
		if h.isLost(nodes.Items[i].Name) {
			continue
		}
		nodes.Items[i].Status.Conditions = nodeReady()
		_, _ = h.admin.CoreV1().Nodes().UpdateStatus(ctx, &nodes.Items[i], metav1.UpdateOptions{})
	}
}

func (h *hungry) isLost(node string) bool {
	_, lost := h.lost.Load(node)
	return lost
}

func nodeReady() []corev1.NodeCondition {
	return []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: metav1.Now()}}
}

func (h *hungry) syncPods(ctx context.Context) {
	list, err := h.admin.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName!="})
	if err != nil {
		return
	}
	for i := range list.Items {
		pod := &list.Items[i]
		pods := h.admin.CoreV1().Pods(list.Items[i].Namespace)
		_, starved := h.starved.Load(pod.Namespace)
		_, flapping := h.flapping.Load(pod.Namespace)
		killed := starved && memoryLimit(pod).Cmp(needed) < 0
		switch {
		case isStopping(pod), h.isLost(pod.Spec.NodeName):
			continue
		case pod.DeletionTimestamp != nil:
			_ = pods.Delete(ctx, pod.Name, metav1.DeleteOptions{GracePeriodSeconds: ptr.To[int64](0), Preconditions: metav1.NewUIDPreconditions(string(pod.UID))})
		case pod.Annotations[slowStart] != "" && time.Since(pod.CreationTimestamp.Time) < 2*time.Second:
			continue
		case strings.HasSuffix(pod.Spec.Containers[0].Image, ":"+brokenTag), h.awaitsDisk(ctx, pod):
			continue
		case hasUnreadSettings(pod):
			h.readSettings(ctx, pod)
		case leaks(pod):
			if advanceLeakingPod(pod, list.Items) {
				_, _ = pods.UpdateStatus(ctx, pod, metav1.UpdateOptions{})
			}
		case pod.Status.Phase == corev1.PodPending, pod.Status.Phase == corev1.PodRunning && isReady(pod) == killed:
			setStatus(pod, killed)
			_, _ = pods.UpdateStatus(ctx, pod, metav1.UpdateOptions{})
		case flapping && memoryLimit(pod).Cmp(needed) < 0 && pod.Status.ContainerStatuses[0].RestartCount == 0:
			setStatus(pod, true)
			pod.Status.Conditions[0].Status = corev1.ConditionTrue
			pod.Status.ContainerStatuses[0].Ready = true
			_, _ = pods.UpdateStatus(ctx, pod, metav1.UpdateOptions{})
		}
	}
}

// isStopping gives a deleted pod of a StatefulSet one to two seconds to stop. If the pod is recreated before `kubectl delete` has started
// its watch, kubectl 1.32 waits for the deletion of the new pod.
func isStopping(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOf(pod)
	if pod.DeletionTimestamp == nil || owner == nil || owner.Kind != "StatefulSet" {
		return false
	}
	grace := time.Duration(ptr.Deref(pod.DeletionGracePeriodSeconds, 0)) * time.Second
	deletedAt := pod.DeletionTimestamp.Add(-grace)
	return time.Since(deletedAt) < 2*time.Second
}

func setStatus(pod *corev1.Pod, killed bool) {
	now := metav1.Now()
	app := pod.Spec.Containers[0]
	ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue, LastTransitionTime: now}
	status := corev1.ContainerStatus{Name: app.Name, Image: app.Image, Ready: !killed, Resources: &app.Resources,
		State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: now}}}
	if pod.Annotations[noResize] != "" {
		status.Resources = nil
	}
	pod.Status.Phase = corev1.PodRunning
	pod.Status.StartTime = &pod.CreationTimestamp
	if killed {
		ready.Status = corev1.ConditionFalse
		end := corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "OOMKilled", ExitCode: 137, StartedAt: pod.CreationTimestamp, FinishedAt: now}}
		if pod.Spec.RestartPolicy == corev1.RestartPolicyNever {
			pod.Status.Phase = corev1.PodFailed
			status.State = end
		} else {
			status.LastTerminationState = end
			status.RestartCount = 3
		}
		if pod.Annotations[backsOff] != "" {
			status.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
		}
	}
	pod.Status.Conditions = []corev1.PodCondition{ready}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{status}
}

func memoryLimit(pod *corev1.Pod) *resource.Quantity {
	own := pod.Spec.Containers[0].Resources.Limits.Memory()
	if own.IsZero() && pod.Spec.Resources != nil {
		return pod.Spec.Resources.Limits.Memory()
	}
	return own
}

func isReady(pod *corev1.Pod) bool {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}
