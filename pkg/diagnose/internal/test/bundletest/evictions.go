package bundletest

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Captured is when the recorded node smt2 was read.
var Captured = time.Date(2026, 11, 30, 7, 7, 47, 0, time.UTC)

// LowOnMemory is how the kubelet begins to say why it evicts.
const LowOnMemory = "The node was low on resource: memory. Threshold quantity: 100Mi, available: 93Mi. "

// SMT2Memory is all memory of the recorded node smt2, in bytes.
const SMT2Memory = 6084868 << 10

// WithStatus returns an edit that marks the pod as evicted by the kubelet, with the given status message.
func WithStatus(message string) func(*Bundle) {
	return func(b *Bundle) {
		b.Pod().Status.Phase = corev1.PodFailed
		b.Pod().Status.Reason = "Evicted"
		b.Pod().Status.Message = message
	}
}

// WithEvictionEvent returns an edit that adds an Evicted event, dated the given time before the capture. annotations are pairs of key and
// value.
func WithEvictionEvent(message string, before time.Duration, annotations ...string) func(*Bundle) {
	return func(b *Bundle) {
		b.Event("Evicted", "", message, Captured.Add(-before))
		e := &b.Events[len(b.Events)-1]
		e.Annotations = map[string]string{}
		for i := 0; i+1 < len(annotations); i += 2 {
			e.Annotations[annotations[i]] = annotations[i+1]
		}
	}
}

// WithOtherPod returns an edit that adds a running Burstable pod with the given priority and memory request to the node.
func WithOtherPod(name string, priority int32, request string) func(*Bundle) {
	return func(b *Bundle) {
		p := corev1.Pod{Name: name, Namespace: "shop", UID: OtherUID}
		p.Spec.NodeName = b.Node
		p.Spec.Priority = &priority
		p.Spec.Containers = []corev1.Container{{Name: "app", Resources: corev1.ResourceRequirements{Requests: Amounts("memory", request)}}}
		p.Status = corev1.PodStatus{Phase: corev1.PodRunning, QOSClass: corev1.PodQOSBurstable,
			ContainerStatuses: []corev1.ContainerStatus{{Name: "app", ContainerID: "containerd://" + strings.Repeat("9", 64)}}}
		b.Pods = append(b.Pods, p)
	}
}
