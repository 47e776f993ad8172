package admission

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Refusals in the words of older kubelets, and those that the node of now would not repeat.
func TestRefusalsByTheirWords(t *testing.T) {
	for _, c := range []struct{ reason, message, want string }{
		{"SysctlForbidden", `Pod forbidden sysctl: "net.core.somaxconn" not allowed with host net enabled`, "shares the node's net namespace"},
		{"MatchNodeSelector", "Pod Predicate MatchNodeSelector failed", `"reason":"FitsNow","key":"NodeAffinity"`},
		{"PodFitsHostPorts", "Pod Predicate PodFitsHostPorts failed", `"reason":"FitsNow","key":"NodePorts"`},
		{"HostName", "Pod Predicate HostName failed", `"reason":"NodeName"`},
		{"OutOfpods", "Pod Node didn't have enough resource: pods, requested: 1, used: 110, capacity: 110", "110 of 110 pods"},
		{"OutOfnvidia.com/gpu", "Pod Node didn't have enough resource: nvidia.com/gpu, requested: 1, used: 0, capacity: 0", `"reason":"NoHealthyDevices","key":"nvidia.com/gpu"`},
		{"TaintToleration", "Pod was rejected: Predicate TaintToleration failed", `"reason":"FitsNow","key":"TaintToleration"`},
		{"PodOSNotSupported", "Pod was rejected: Failed to admit pod as the OS field doesn't match node OS", "kubectl get nodes -L kubernetes.io/os"},
		{"OutOfhugepages-2Mi", "Pod was rejected: Node didn't have enough resource: hugepages-2Mi, requested: 2097152, used: 0, capacity: 0", "hugepages-2Mi"},
		{"NodeShutdown", "Pod was rejected as the node is shutting down.", "node was shutting down"},
	} {
		b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "1"), bundletest.GuaranteedPod("b", 1, "2"))(t)
		b.Pod().Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: c.reason, Message: c.message}
		found := findings(b, false)
		text, _ := json.Marshal(found)
		if len(found) == 0 || found[0].Severity == report.Info || !strings.Contains(string(text), c.want) {
			t.Errorf("%s: %s", c.reason, text)
		}
	}
}

// A kubelet that restarts takes its pods again hours after the scheduler chose their node: the
// scheduler's event is gone by then, and the pod does not name its node itself.
func TestRefusedAgainWithoutTheSchedulersEvent(t *testing.T) {
	done := bundletest.GuaranteedPod("b", 1, "2")
	done.Status.Phase = corev1.PodSucceeded
	b := bundletest.OnMachine(bundletest.AdjacentThreads(8, 2, 8, 8), nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "1"), done)(t)
	bundletest.WithVersion("v1.22.2")(b)
	b.Pod().Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "OutOfcpu", StartTime: b.Pod().Status.StartTime, Message: "Pod Node didn't have enough resource: cpu, requested: 1000, used: 7000, capacity: 7000"}
	b.Event("OutOfcpu", "", "Node didn't have enough resource: cpu", b.Pod().Status.StartTime.Add(3*time.Hour))
	b.Event("Pulled", "", "of another pod", b.Pod().Status.StartTime.Add(3*time.Hour))
	b.Events[len(b.Events)-1].Type = corev1.EventTypeNormal
	text, _ := json.Marshal(findings(b, false))
	if strings.Contains(string(text), "SchedulerBypassed") || !strings.Contains(string(text), "1 terminated pod on the node; kubelet 1.22.2") || !strings.Contains(string(text), "1.22.3") {
		t.Errorf("%s", text)
	}
}
