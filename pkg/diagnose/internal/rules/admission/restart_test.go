package admission

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func restartsFamily() bundletest.Family {
	one := bundletest.AdjacentThreads(8, 2, 8, 8)
	two := bundletest.AdjacentThreads(8, 2, 4, 4)
	aligned := bundletest.WithOptions("full-pcpus-only")
	const refused = "would-be-refused-now@ proven"
	full := bundletest.OnMachine(one, aligned, "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "4"))
	f := bundletest.Family{Name: "restarts", Codes: []report.Code{report.WouldBeRefusedNow, report.ReadmissionRefused, report.KubeletCheckpointInvalid}, Cases: []bundletest.RuleCase{
		{Name: "whole cores of a kubelet to 1.36", On: full, Edit: bundletest.WithVersion("v1.36.3"), Want: []string{refused}, Text: []string{"available physical CPUs = 2", "2-5", "already has its CPUs"}},
		{Name: "asked about the node", On: full, Edit: bundletest.WithVersion("v1.35.1"), Node: true, Want: []string{refused}},
		{Name: "from 1.37 on it keeps them", On: full, Want: nil},
		{Name: "as many whole cores are free", On: bundletest.OnMachine(one, aligned, "0-1,4-7", bundletest.CPUAssignments("a app 2-3"), bundletest.GuaranteedPod("a", 1, "2")), Edit: bundletest.WithVersion("v1.36.3"), Want: nil},
		{Name: "another pod of that node", On: bundletest.OnMachine(one, aligned, "0-1,6-7", bundletest.CPUAssignments("b app 2-5"), bundletest.GuaranteedPod("a", 2, "500m"), bundletest.GuaranteedPod("b", 1, "4")), Edit: bundletest.WithVersion("v1.36.3"), Want: nil},
		{Name: "a version without rules of its own", On: full, Edit: bundletest.WithVersion("v1.29.0"), Want: nil},
		{Name: "CPUs of two NUMA nodes, and single-numa-node since", On: bundletest.OnMachine(two, map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "4")),
			Want: []string{refused}, Text: []string{"Topology locality"}},
		{Name: "CPUs of one NUMA node", On: bundletest.OnMachine(two, map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-3", bundletest.CPUAssignments("a app 4-7"), bundletest.GuaranteedPod("a", 1, "4")), Want: nil},
		{Name: "a label that went", On: bundletest.OnMachine(one, nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")), Edit: func(b *bundletest.Bundle) { b.Pod().Spec.NodeSelector = map[string]string{"disk": "ssd"} },
			Want: []string{refused}, Text: []string{"NodeAffinity", "no such label"}},
		{Name: "a label that it has", On: bundletest.OnMachine(one, nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "500m")), Edit: func(b *bundletest.Bundle) {
			b.Pod().Spec.NodeSelector = map[string]string{"disk": "ssd"}
			b.Object().Labels = map[string]string{"disk": "ssd"}
		}, Want: nil},
		{Name: "less is allocatable than runs, and it is the younger", On: bundletest.OnMachine(one, nil, "0-7", nil, bundletest.GuaranteedPod("a", 2, "4500m"), bundletest.GuaranteedPod("b", 1, "2500m")), Edit: func(b *bundletest.Bundle) { b.Object().Status.Allocatable = bundletest.Amounts("cpu", "6") },
			Want: []string{refused}, Text: []string{"OutOfcpu", "2500m"}},
		{Name: "less is allocatable than runs, and it is the older", On: bundletest.OnMachine(one, nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "4500m"), bundletest.GuaranteedPod("b", 2, "2500m")), Edit: func(b *bundletest.Bundle) { b.Object().Status.Allocatable = bundletest.Amounts("cpu", "6") }, Want: nil},
		{Name: "a pod that waits", On: bundletest.OnMachine(one, nil, "0-7", nil, bundletest.GuaranteedPod("a", 1, "9")), Edit: func(b *bundletest.Bundle) { b.Pod().Status = corev1.PodStatus{Phase: corev1.PodPending} }, Want: nil},
		{Name: "a checkpoint that the kubelet refuses before", On: bundletest.OnMachine(two, map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-1", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "4")), Node: true,
			Want: []string{"kubelet-checkpoint-invalid@ proven"}},
		{Name: "a recorded pod", On: bundletest.ExclusivePod, Want: nil},
	}}
	return f
}

// hangsFamily are kubelets that would stop or never end at their next start.
func hangsFamily() bundletest.Family {
	numa4 := bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "one")
	spread := func(options map[string]string) func(*bundletest.Bundle) {
		return bundletest.InOrder(bundletest.KubeletDown, bundletest.WithLscpu(bundletest.UnevenNodes()...), func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"memoryManagerPolicy": "None", "reservedSystemCPUs": nil, "kubeReserved": map[string]any{"cpu": "14"}, "systemReserved": nil,
				"topologyManagerPolicy": "none", "topologyManagerPolicyOptions": nil, "cpuManagerPolicyOptions": options})
		})
	}
	// many is a pod with so many devices that a kubelet has not begun with.
	many := func(nodes int, devices int64) func(testing.TB) *bundletest.Bundle {
		pod := bundletest.GuaranteedPod("a", 1, "1")
		pod.Status = corev1.PodStatus{Phase: corev1.PodPending}
		pod.Spec.Containers[0].Resources.Limits["example.com/gpu"] = *resource.NewQuantity(devices, resource.DecimalSI)
		options := map[string]any{"topologyManagerPolicy": "restricted", "topologyManagerPolicyOptions": map[string]string{"max-allowable-numa-nodes": "64"}}
		return func(t testing.TB) *bundletest.Bundle {
			b := bundletest.OnMachine(bundletest.AdjacentThreads(2*nodes, 1, 2, 2), options, fmt.Sprintf("0-%d", 2*nodes-1), nil, pod)(t)
			bundletest.WithVersion("v1.36.1")(b)
			return b
		}
	}
	// assigned lets the scheduler have chosen the node so long ago.
	assigned := func(ago time.Duration) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			at := metav1.NewTime(b.Open().Manifest().CapturedAt.Add(-ago))
			b.Pod().Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionTrue, LastTransitionTime: at}}
			b.Object().Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		}
	}
	whole := map[string]string{"full-pcpus-only": "true"}
	evenly := map[string]string{"full-pcpus-only": "true", "distribute-cpus-across-numa": "true"}
	return bundletest.Family{Name: "hangs", Codes: []report.Code{report.KubeletWouldHang}, Cases: []bundletest.RuleCase{
		{Name: "reserved CPUs that are spread for ever", Node: true, On: numa4, Edit: spread(evenly), Want: []string{"kubelet-would-hang@ proven"}, Text: []string{"kubeReserved 14"}},
		{Name: "reserved CPUs that are packed", Node: true, On: numa4, Edit: spread(whole)},
		{Name: "prefer-closest-numa-nodes, and ids with holes", Node: true, On: bundletest.SparseNUMA("0", "2"), Want: []string{"kubelet-would-hang@ proven"}, Text: []string{"not contiguous", "index out of range"}},
		{Name: "prefer-closest-numa-nodes, and ids without", Node: true, On: bundletest.SparseNUMA("0", "1")},
		{Name: "a device on a machine of 34 NUMA nodes", On: many(34, 1), Want: []string{"kubelet-would-hang@ likely"}, Text: []string{"2^34"}},
		{Name: "no device there", On: many(34, 0)},
		{Name: "a kubelet that has not begun for an hour", On: many(8, 0), Edit: assigned(time.Hour), Want: []string{"kubelet-would-hang@ likely"}, Text: []string{`"reason":"PodNotPickedUp"`, "for 1 h"}},
		{Name: "a kubelet that has just got it", On: many(8, 0), Edit: assigned(time.Minute)},
		{Name: "no kubelet answers", On: many(8, 0), Edit: bundletest.InOrder(assigned(time.Hour), func(b *bundletest.Bundle) {
			b.Object().Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown, Reason: "NodeStatusUnknown"}}
		})},
		{Name: "a device on a machine of 8 NUMA nodes", On: many(8, 1)},
	}}
}
