package bundletest

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Captured is when the recorded node smt2 was read.
var Captured = time.Date(2026, 11, 30, 7, 7, 47, 0, time.UTC)

// LowOnMemory is how the kubelet begins to say why it evicts.
const LowOnMemory = "The node was low on resource: memory. Threshold quantity: 100Mi, available: 93Mi. "

// SMT2Memory is all memory of the recorded node smt2, in bytes.
const SMT2Memory = 6084868 << 10

// WithStatus makes the pod one that the kubelet has evicted, with a message.
func WithStatus(message string) func(*Bundle) {
	return func(b *Bundle) {
		b.Pod().Status.Phase = corev1.PodFailed
		b.Pod().Status.Reason = "Evicted"
		b.Pod().Status.Message = message
	}
}

// WithTry adds the kubelet's event of an eviction, some time before the bundle
// was made; annotations in pairs.
func WithTry(message string, before time.Duration, annotations ...string) func(*Bundle) {
	return func(b *Bundle) {
		b.Event("Evicted", "", message, Captured.Add(-before))
		e := &b.Events[len(b.Events)-1]
		e.Annotations = map[string]string{}
		for i := 0; i+1 < len(annotations); i += 2 {
			e.Annotations[annotations[i]] = annotations[i+1]
		}
	}
}

// WithOther adds another pod to the node: a container app that runs, of which
// the kubelet's summary says how much it uses.
func WithOther(name string, priority int32, request string) func(*Bundle) {
	return func(b *Bundle) {
		p := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "shop", UID: OtherUID}}
		p.Spec.NodeName = b.Node
		p.Spec.Priority = &priority
		p.Spec.Containers = []corev1.Container{{Name: "app", Resources: corev1.ResourceRequirements{Requests: Amounts("memory", request)}}}
		p.Status = corev1.PodStatus{Phase: corev1.PodRunning, QOSClass: corev1.PodQOSBurstable,
			ContainerStatuses: []corev1.ContainerStatus{{Name: "app", ContainerID: "containerd://" + strings.Repeat("9", 64)}}}
		b.Pods = append(b.Pods, p)
	}
}
