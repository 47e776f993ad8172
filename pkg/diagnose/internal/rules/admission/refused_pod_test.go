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

// turnedAway is a pod that the kubelet refused as soon as it came.
func turnedAway(name string, minute int, cpus, reason, message string) corev1.Pod {
	p := bundletest.GuaranteedPod(name, minute, cpus)
	p.Status = corev1.PodStatus{Phase: corev1.PodFailed, QOSClass: corev1.PodQOSGuaranteed, StartTime: p.Status.StartTime, Reason: reason, Message: "Pod was rejected: " + message}
	return p
}

// owned gives a pod a controller.
func owned(p corev1.Pod, kind, name string) corev1.Pod {
	yes := true
	p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: name, UID: "owner", Controller: &yes}}
	return p
}

const (
	noLocality = "Resources cannot be allocated with Topology locality"
	noCPUs     = "Allocate failed due to not enough cpus available to satisfy request: requested=%d, available=%d, which is unexpected"
	noMemory   = "Allocate failed due to [memorymanager] %s, which is unexpected"
	noCores    = "SMT Alignment Error: not enough free physical CPUs: available physical CPUs = %d, requested CPUs = %d, CPUs per core = 2"
)

// refusedAt adds the event of the refusal.
func refusedAt(minute int) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Event(b.Pod().Status.Reason, "", "refused", time.Date(2026, 11, 30, 8, minute, 0, 0, time.UTC))
	}
}

// withDevices lets the pod ask for one device of a resource, of which the node has so many.
func withDevices(name corev1.ResourceName, count int64) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Pod().Spec.Containers[0].Resources.Limits[name] = *resource.NewQuantity(1, resource.DecimalSI)
		b.Object().Status.Allocatable[name] = *resource.NewQuantity(count, resource.DecimalSI)
	}
}

// initDone gives a pod an init container that has ended.
func initDone(p corev1.Pod, cpus string) corev1.Pod {
	container := *p.Spec.Containers[0].DeepCopy()
	container.Name = "init"
	for _, list := range []corev1.ResourceList{container.Resources.Requests, container.Resources.Limits} {
		list[corev1.ResourceCPU] = resource.MustParse(cpus)
	}
	p.Spec.InitContainers = []corev1.Container{container}
	p.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "init", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Completed"}}}}
	return p
}

// otherScheduled adds an event of the scheduler about another pod.
func otherScheduled(b *bundletest.Bundle) {
	b.Events = append(b.Events, corev1.Event{Namespace: "ns", Name: "other.1", InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "ns", Name: "other"},
		Reason: "Scheduled", Type: corev1.EventTypeNormal, LastTimestamp: metav1.NewTime(time.Date(2026, 11, 30, 8, 1, 0, 0, time.UTC))})
}

func refusedFamily() bundletest.Family {
	// NUMA nodes
	one := bundletest.AdjacentThreads(8, 2, 8, 8)
	two := bundletest.AdjacentThreads(8, 2, 4, 4)
	single := map[string]any{"topologyManagerPolicy": "single-numa-node"}
	aligned := bundletest.WithOptions("full-pcpus-only")
	alone := func(rows []bundletest.CPURow, config map[string]any, pool string, pods ...corev1.Pod) func(testing.TB) *bundletest.Bundle {
		return bundletest.OnMachine(rows, config, pool, nil, pods...)
	}
	const (
		smt       = "smt-alignment-refused@app proven"
		topology  = "topology-affinity-refused@app proven"
		exhausted = "cpus-exhausted@app proven"
	)
	return bundletest.Family{Name: "refused pods", Codes: []report.Code{
		report.SMTAlignmentRefused, report.TopologyAffinityRefused, report.CPUsExhausted, report.MemoryGroupConflict, report.MemoryExhausted, report.PodPoolEmpty,
		report.InitContainerNUMATrap, report.FitCheckRefused, report.RefusalUnexplained, report.EvidenceMissing,
	}, Cases: []bundletest.RuleCase{
		{Name: "an odd number with full-pcpus-only", On: alone(one, aligned, "0-7", turnedAway("a", 1, "3", "SMTAlignmentError", "SMT Alignment Error: requested 3 cpus not multiple cpus per core = 2")),
			Want: []string{smt}, Text: []string{"3 mod 2 = 1", `"field":"status.message"`}},
		{Name: "an odd number, and the node is not known", On: alone(one, aligned, "0-7", turnedAway("a", 1, "3", "SMTAlignmentError", "SMT Alignment Error: requested 3 cpus not multiple cpus per core = 2")),
			Edit: func(b *bundletest.Bundle) { b.Forget("nodes"); b.Nodes = nil }, Want: []string{"smt-alignment-refused@ proven"}, Text: []string{`"reason":"NotWholeCores"`, "3 CPUs", "multiple of 2", `"cpu":"4"`}},
		{Name: "too few whole cores", On: bundletest.OnMachine(one, aligned, "0-1,6-7", bundletest.CPUAssignments("b app 2-5"), turnedAway("a", 5, "4", "SMTAlignmentError", fmt.Sprintf(noCores, 2, 4)), bundletest.GuaranteedPod("b", 1, "4")),
			Want: []string{smt}, Text: []string{"2 \\u003c 4", "ns/b"}},
		{Name: "too few whole cores then, and now there are enough", On: alone(one, aligned, "0-7", turnedAway("a", 5, "4", "SMTAlignmentError", fmt.Sprintf(noCores, 2, 4))),
			Want: []string{"smt-alignment-refused@ proven"}, Text: []string{"managers would admit the pod", "state must have been different"}},

		{Name: "no NUMA node with so many CPUs", On: bundletest.OnMachine(two, single, "0-3,6-7", bundletest.CPUAssignments("b app 4-5"), turnedAway("a", 5, "4", "TopologyAffinityError", noLocality), bundletest.GuaranteedPod("b", 1, "2")),
			Want: []string{topology}, Text: []string{"1-3", "6-7", "single-numa-node", "allocated to ns/b"}},
		{Name: "by pods that came before it only", On: bundletest.OnMachine(two, single, "0-1", bundletest.CPUAssignments("b app 4-5", "c app 2-3", "d app 6-7"), turnedAway("a", 5, "4", "TopologyAffinityError", noLocality), bundletest.GuaranteedPod("b", 1, "2"), bundletest.GuaranteedPod("c", 6, "2"), bundletest.GuaranteedPod("d", 7, "2")),
			Want: []string{topology}, Text: []string{"1-3", "6-7", "after the rejection", "ns/c, ns/d"}},
		{Name: "another came in the same second", On: bundletest.OnMachine(two, single, "0-1", bundletest.CPUAssignments("b app 4-5", "c app 2-3", "d app 6-7"), turnedAway("a", 5, "4", "TopologyAffinityError", noLocality), bundletest.GuaranteedPod("b", 1, "2"), bundletest.GuaranteedPod("c", 5, "2"), bundletest.GuaranteedPod("d", 5, "2")),
			Want: []string{topology}},
		{Name: "with the CPUs of pods that are gone", On: alone(two, single, "0-7", turnedAway("a", 5, "4", "TopologyAffinityError", noLocality)),
			Want: []string{"topology-affinity-refused@ likely"}, Text: []string{"managers would admit the pod"}},
		{Name: "an older kubelet", On: bundletest.OnMachine(two, single, "0-3,6-7", bundletest.CPUAssignments("b app 4-5"), turnedAway("a", 5, "4", "TopologyAffinityError", noLocality), bundletest.GuaranteedPod("b", 1, "2")), Edit: bundletest.WithVersion("v1.28.3"),
			Want: []string{"topology-affinity-refused@app likely"}},
		{Name: "no configuration", On: alone(two, single, "0-7", turnedAway("a", 5, "4", "TopologyAffinityError", noLocality)), Edit: func(b *bundletest.Bundle) { b.Forget("nodes/n1/configz.json") },
			Want: []string{"topology-affinity-refused@ likely"}},

		{Name: "fewer CPUs than asked for", On: bundletest.OnMachine(one, nil, "0,5-7", bundletest.CPUAssignments("b app 1-4"), turnedAway("a", 5, "4", "UnexpectedAdmissionError", fmt.Sprintf(noCPUs, 4, 3)), bundletest.GuaranteedPod("b", 1, "4")),
			Want: []string{exhausted}, Text: []string{"3 \\u003c 4"}},
		{Name: "in the words of an older kubelet", On: bundletest.OnMachine(one, nil, "0,5-7", bundletest.CPUAssignments("b app 1-4"), turnedAway("a", 5, "4", "UnexpectedAdmissionError", "Allocate failed due to not enough cpus available to satisfy request, which is unexpected"), bundletest.GuaranteedPod("b", 1, "4")),
			Want: []string{exhausted}},
		{Name: "in the words of 1.38", On: bundletest.OnMachine(one, nil, "0,5-7", bundletest.CPUAssignments("b app 1-4"), turnedAway("a", 5, "4", "OutOfcpu", "not enough cpus available to satisfy request: requested=4, available=3"), bundletest.GuaranteedPod("b", 1, "4")),
			Edit: bundletest.WithVersion("v1.38.0"), Want: []string{exhausted}, Text: []string{"3 \\u003c 4"}},
		{Name: "refused before the upgrade to 1.38", On: bundletest.OnMachine(one, nil, "0,5-7", bundletest.CPUAssignments("b app 1-4"), turnedAway("a", 5, "4", "UnexpectedAdmissionError", fmt.Sprintf(noCPUs, 4, 3)), bundletest.GuaranteedPod("b", 1, "4")),
			Edit: bundletest.WithVersion("v1.38.0"), Want: []string{exhausted}},
		{Name: "the fit check of 1.38", On: bundletest.OnMachine(one, nil, "0-2,5-7", bundletest.CPUAssignments("b app 3-4"), turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000"), bundletest.GuaranteedPod("b", 1, "2")),
			Edit: bundletest.WithVersion("v1.38.0"), Want: []string{"fit-check-refused@ proven"}},
		{Name: "memory, in the words of 1.38", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "OutOfmemory", "[memorymanager] failed to get the default NUMA affinity, no NUMA nodes with enough memory is available")),
			Edit: bundletest.WithVersion("v1.38.0"), Want: []string{"memory-exhausted@ likely"}},
		{Name: "other figures than now", On: bundletest.OnMachine(one, nil, "0,5-7", bundletest.CPUAssignments("b app 1-4"), turnedAway("a", 5, "4", "UnexpectedAdmissionError", fmt.Sprintf(noCPUs, 4, 1)), bundletest.GuaranteedPod("b", 1, "4")),
			Want: []string{"cpus-exhausted@ proven"}, Text: []string{"requested=4, available=1", "state must have been different"}},

		{Name: "memory, and no replay of the Memory Manager", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "UnexpectedAdmissionError", fmt.Sprintf(noMemory, "failed to get the default NUMA affinity, no NUMA nodes with enough memory is available"))),
			Want: []string{"memory-exhausted@ likely"}},
		{Name: "a group of NUMA nodes, and no replay of the Memory Manager", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "UnexpectedAdmissionError", fmt.Sprintf(noMemory, "preferred hint violates NUMA node allocation"))),
			Want: []string{"memory-group-conflict@ proven"}},
		{Name: "an empty pool of the pod", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "EmptyPodSharedPoolError", "pod rejected, sum of exclusive container cpu requests equals pod budget, leaving no cpus for shared containers")),
			Want: []string{"pod-pool-empty@ proven"}},

		{Name: "requests beyond allocatable", On: bundletest.OnMachine(one, nil, "0-2,5-7", bundletest.CPUAssignments("b app 3-4"), turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000"), bundletest.GuaranteedPod("b", 1, "2")),
			Want: []string{"fit-check-refused@ proven"}, Text: []string{"2 + 6 = 8 \\u003e 7"}},
		{Name: "requests beyond allocatable, in the words of 1.1", On: bundletest.OnMachine(one, nil, "0-2,5-7", bundletest.CPUAssignments("b app 3-4"), turnedAway("a", 5, "6", "InsufficientFreeCPU", "cannot start the pod due to insufficient free CPU."), bundletest.GuaranteedPod("b", 1, "2")),
			Want: []string{"fit-check-refused@ proven"}},
		{Name: "requests beyond allocatable, in the words of 1.0", On: bundletest.OnMachine(one, nil, "0-2,5-7", bundletest.CPUAssignments("b app 3-4"), turnedAway("a", 5, "6", "", ""), bundletest.GuaranteedPod("b", 1, "2")),
			Edit: func(b *bundletest.Bundle) { b.Pod().Status.Message = "Pod cannot be started due to exceeded capacity" },
			Want: []string{"fit-check-refused@ proven"}, Text: []string{"2 + 6 = 8 \\u003e 7"}},
		{Name: "so too, with room by now", On: alone(one, nil, "0-7", turnedAway("a", 5, "6", "CapacityExceeded", "")),
			Edit: func(b *bundletest.Bundle) { b.Pod().Status.Message = "Pod cannot be started due to exceeded capacity" },
			Want: []string{"fit-check-refused@ proven"}, Text: []string{`"reason":"OutOfResource"`}},
		{Name: "another node's label, in the words of 1.0", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "", "")),
			Edit: func(b *bundletest.Bundle) {
				b.Pod().Status.Message = "Pod cannot be started due to node selector mismatch"
				b.Pod().Spec.NodeSelector = map[string]string{"disk": "ssd"}
			}, Want: []string{"fit-check-refused@ proven"}, Text: []string{"no such label"}},
		{Name: "requests beyond allocatable then", On: alone(one, nil, "0-7", turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000")),
			Want: []string{"fit-check-refused@ proven"}, Text: []string{"6000 + 2000 = 8000 \\u003e 7000"}},
		{Name: "a label that the node lacks", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "NodeAffinity", "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector")),
			Edit: func(b *bundletest.Bundle) { b.Pod().Spec.NodeSelector = map[string]string{"disk": "ssd"} }, Want: []string{"fit-check-refused@ proven"}, Text: []string{"spec.nodeSelector[disk]", "no such label"}},

		{Name: "a label that the node has by now", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "NodeAffinity", "Predicate NodeAffinity failed")),
			Want: []string{"fit-check-refused@ proven"}, Text: []string{`"reason":"FitsNow","key":"NodeAffinity"`, "now matches the node"}, Lacks: []string{"do not match"}},
		{Name: "the node was new", On: alone(one, nil, "0-7", owned(turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000"), "ReplicaSet", "rs"), bundletest.GuaranteedPod("proxy", 5, "2")),
			Edit: func(b *bundletest.Bundle) {
				b.Event("Scheduled", "", "Successfully assigned ns/a to n1", time.Date(2026, 11, 30, 8, 5, 0, 0, time.UTC))
				refusedAt(5)(b)
				b.Pods[1].Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "1"}
				b.Object().CreationTimestamp = metav1.NewTime(time.Date(2026, 11, 30, 8, 4, 0, 0, time.UTC))
			}, Want: []string{"fit-check-refused@ proven"}, Text: []string{"static pods yet (proxy)", "delete pod a"}},
		{Name: "a device that the kubelet holds for nobody", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Allocate failed due to requested number of devices unavailable for example.com/gpu. Requested: 1, Available: 0, which is unexpected")),
			Edit: withDevices("example.com/gpu", 4), Want: []string{"refusal-unexplained@ proven"}, Text: []string{"4 of 4 are free now", "systemctl restart kubelet"}},
		{Name: "a device that a later pod got", On: alone(one, nil, "0-7", owned(turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Allocate failed due to rpc error: code = Unknown desc = Unable to claim slot, which is unexpected"), "ReplicaSet", "rs"), owned(bundletest.GuaranteedPod("b", 6, "1"), "ReplicaSet", "rs")),
			Edit: func(b *bundletest.Bundle) {
				b.Pods[1].Spec.Containers[0].Resources.Limits["example.com/gpu"] = *resource.NewQuantity(1, resource.DecimalSI)
				withDevices("example.com/gpu", 1)(b)
			}, Want: []string{"refusal-unexplained@ proven"}, Text: []string{"example.com/gpu was not free yet", "pod b"}, Lacks: []string{"cordon"}},
		{Name: "a reason that no rule knows", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "AppArmor", "Cannot enforce AppArmor: AppArmor is not enabled on the host")),
			Want: []string{"refusal-unexplained@ proven"}, Text: []string{"AppArmor is not enabled"}},
		{Name: "devices", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Allocate failed due to requested number of devices unavailable for example.com/gpu. Requested: 1, Available: 0, which is unexpected")),
			Want: []string{"refusal-unexplained@ proven"}, Text: []string{`"reason":"InsufficientDevices"`, "1 example.com/gpu", "none is free on n1"}},
		{Name: "the device plugin broke off", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Allocate failed due to rpc error: code = Unavailable desc = error reading from server: EOF, which is unexpected")),
			Edit: withDevices("example.com/gpu", 2), Want: []string{"refusal-unexplained@ proven"}, Text: []string{`"reason":"DevicePluginUnavailable"`, "example.com/gpu", "error reading from server: EOF"}, Lacks: []string{"not recognized"}},
		{Name: "the device plugin answered with an error", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Allocate failed due to rpc error: code = Unknown desc = Unable to claim slot, which is unexpected")),
			Want: []string{"refusal-unexplained@ proven"}, Text: []string{"Unable to claim slot", "get pods -A --field-selector spec.nodeName=n1"}},
		{Name: "a device is lost", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Allocate failed due to device plugin GetPreferredAllocation rpc failed with err: rpc error: code = Unknown desc = error getting device handle for GPU 3: GPU is lost, which is unexpected")),
			Want: []string{"refusal-unexplained@ proven"}, Text: []string{"GPU is lost", "kubectl cordon n1"}},
		{Name: "no healthy device when it came, and one by now", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Allocate failed due to no healthy devices present; cannot allocate unhealthy devices example.com/gpu, which is unexpected")),
			Edit: withDevices("example.com/gpu", 1), Want: []string{"refusal-unexplained@ proven"}, Text: []string{`"reason":"NoHealthyDevices","key":"example.com/gpu"`, "now has 1 example.com/gpu"}, Lacks: []string{"cordon"}},
		{Name: "no scheduler chose the node", On: alone(one, nil, "0-7", owned(turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000"), "ReplicaSet", "rs")),
			Edit: bundletest.InOrder(refusedAt(5), otherScheduled), Want: []string{"fit-check-refused@ proven"}, Text: []string{`"reason":"SchedulerBypassed"`, `"kind":"ReplicaSet","namespace":"ns","name":"rs","type":"json","patch":[{"op":"remove","path":"/spec/template/spec/nodeName"}]`}},
		{Name: "a scheduler chose the node", On: alone(one, nil, "0-7", turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000")),
			Edit: func(b *bundletest.Bundle) {
				b.Event("Scheduled", "", "Successfully assigned ns/a to n1", time.Date(2026, 11, 30, 8, 5, 0, 0, time.UTC))
				refusedAt(5)(b)
				otherScheduled(b)
			}, Want: []string{"fit-check-refused@ proven"}, Lacks: []string{`"reason":"SchedulerBypassed"`}},
		{Name: "a scheduler of its own chose the node", On: alone(one, nil, "0-7", turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000")),
			Edit: func(b *bundletest.Bundle) {
				b.Pod().Spec.SchedulerName = "packer"
				b.Event("Scheduled", "", "Successfully assigned ns/a to n1", time.Date(2026, 11, 30, 8, 5, 0, 0, time.UTC))
				refusedAt(5)(b)
			}, Want: []string{"fit-check-refused@ proven"}, Text: []string{"scheduled by packer"}},
		{Name: "others had just ended", On: alone(one, nil, "0-7", turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000"), bundletest.GuaranteedPod("b", 1, "2")),
			Edit: func(b *bundletest.Bundle) {
				b.Event("Scheduled", "", "Successfully assigned ns/a to n1", time.Date(2026, 11, 30, 8, 5, 0, 0, time.UTC))
				refusedAt(5)(b)
				b.Pods[1].Status.Phase = corev1.PodSucceeded
				b.Pods[1].Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{FinishedAt: metav1.NewTime(time.Date(2026, 11, 30, 8, 4, 50, 0, time.UTC))}}}}
			}, Want: []string{"fit-check-refused@ proven"}, Text: []string{"1 pod had just terminated", `"reason":"FitsNow"`}},
		{Name: "others had just ended, by the pod's own start, its events gone, and another scheduler", On: alone(one, nil, "0-7", turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000"), bundletest.GuaranteedPod("b", 1, "2")),
			Edit: func(b *bundletest.Bundle) {
				b.Pods[0].Spec.SchedulerName = "volcano"
				b.Pods[1].Status.Phase = corev1.PodSucceeded
				b.Pods[1].Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{FinishedAt: metav1.NewTime(time.Date(2026, 11, 30, 8, 4, 50, 0, time.UTC))}}}}
			}, Want: []string{"fit-check-refused@ proven"}, Text: []string{"still counted pods that had just terminated", `"reason":"FitsNow"`}, Lacks: []string{"volcano"}},
		{Name: "nothing to align, and a kubelet that refuses that", On: alone(two, single, "0-7", turnedAway("a", 5, "250m", "Topology Affinity Error", noLocality)), Edit: bundletest.WithVersion("v1.16.1"),
			Want: []string{"topology-affinity-refused@ likely"}, Text: []string{`"reason":"KubeletBug"`, "1.16.5"}, Lacks: []string{"whatif"}},
		{Name: "CPUs and no devices, and a kubelet that refuses that", On: alone(two, single, "0-7", turnedAway("a", 5, "2", "Topology Affinity Error", noLocality)), Edit: bundletest.WithVersion("v1.16.1"),
			Want: []string{"topology-affinity-refused@ likely"}, Text: []string{`"reason":"KubeletBug"`, "1.16.2"}, Lacks: []string{"whatif"}},
		{Name: "others had just ended, and their CPUs were not free yet", On: alone(one, nil, "0-7", turnedAway("a", 5, "2", "UnexpectedAdmissionError", "Allocate failed due to not enough cpus available to satisfy request, which is unexpected"), bundletest.GuaranteedPod("b", 1, "2")),
			Edit: func(b *bundletest.Bundle) {
				refusedAt(5)(b)
				b.Pods[1].Status.Phase = corev1.PodSucceeded
				b.Pods[1].Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{FinishedAt: metav1.NewTime(time.Date(2026, 11, 30, 8, 4, 50, 0, time.UTC))}}}}
			}, Want: []string{"cpus-exhausted@ proven"}, Text: []string{"1 pod had just terminated", "not released their CPUs", "Recreate the pod"}},
		{Name: "a CPU stays booked for an init container that is done", On: bundletest.OnMachine(one, nil, "0", bundletest.CPUAssignments("b init 4", "b app 1,5", "c app 2-3,6-7"),
			turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Allocate failed due to not enough cpus available to satisfy request, which is unexpected"), initDone(bundletest.GuaranteedPod("b", 1, "2"), "1"), bundletest.GuaranteedPod("c", 2, "4")),
			Want: []string{exhausted}, Text: []string{`"reason":"HeldByInitContainer"`, "CPU 4 stays allocated", "init container of b", "init container init of b to 2 CPUs", `"cpu":"2"`}},
		{Name: "so too where only the checkpoint was read", On: bundletest.OnMachine(one, nil, "0", bundletest.CPUAssignments("b init 4", "b app 1,5", "c app 2-3,6-7"),
			turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Allocate failed due to not enough cpus available to satisfy request, which is unexpected"), initDone(bundletest.GuaranteedPod("b", 1, "2"), "1"), bundletest.GuaranteedPod("c", 2, "4")),
			Edit: func(b *bundletest.Bundle) { b.Forget("nodes/n1/lscpu.txt") },
			Want: []string{"cpus-exhausted@ proven"}, Text: []string{`"reason":"HeldByInitContainer"`, "CPU 4 stays allocated", "init container of b", "init container init of b to 2 CPUs"}},
		{Name: "no locality in the words of 1.16", On: alone(two, single, "0-7", turnedAway("a", 5, "4", "Topology Affinity Error", noLocality)), Edit: bundletest.WithVersion("v1.16.2"),
			Want: []string{"topology-affinity-refused@ likely"}},
		{Name: "a job's pod that GitHub's runner puts beside itself", On: alone(one, nil, "0-7", turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 3000, capacity: 7000")),
			Edit: bundletest.InOrder(refusedAt(5), otherScheduled, func(b *bundletest.Bundle) { b.Pods[0].Labels = map[string]string{"runner-pod": "r"} }),
			Want: []string{"fit-check-refused@ proven"}, Text: []string{"ACTIONS_RUNNER_USE_KUBE_SCHEDULER=true"}},
		{Name: "more in use than the node has", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 1000, used: 9500, capacity: 7000")),
			Want: []string{"fit-check-refused@ proven"}, Text: []string{"still counted terminated pods", "9500m", "allocatable is 7 CPUs"}},
		{Name: "more than the node has for pods", On: alone(one, nil, "0-7", owned(turnedAway("a", 5, "9", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 9000, used: 0, capacity: 7000"), "ReplicaSet", "rs")),
			Want: []string{"fit-check-refused@ proven"}, Reason: "ExceedsAllocatable", Edits: []string{"requests.cpu=7"}},
		{Name: "more than the daemons leave", On: alone(one, nil, "0-7", turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000"), owned(bundletest.GuaranteedPod("agent", 1, "2"), "DaemonSet", "agent")),
			Want: []string{"fit-check-refused@ proven"}, Reason: "ExceedsAllocatable"},
		{Name: "more than other pods leave now", On: alone(one, nil, "0-7", turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000"), bundletest.GuaranteedPod("other", 1, "2")),
			Want: []string{"fit-check-refused@ proven"}, Reason: "OutOfcpu"},
		{Name: "a DaemonSet's pod", On: alone(one, nil, "0-7", owned(turnedAway("a", 5, "8", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 8000, used: 2000, capacity: 7000"), "DaemonSet", "ds")),
			Want: []string{"fit-check-refused@ proven"}, Reason: "ExceedsAllocatable", Lacks: []string{"noderes whatif"}},
		{Name: "a critical pod, and none to evict for it", On: alone(one, nil, "0-7", turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Unexpected error while attempting to recover from admission failure: preemption: error finding a set of pods to preempt: no set of running pods found to reclaim resources: [(res: pods, q: 1), (res: cpu, q: 250), ]")),
			Want: []string{"fit-check-refused@ proven"}, Text: []string{`"reason":"PreemptionFailed"`, "a pod slot", "250m of cpu"}},
		{Name: "only warnings were kept of the events", On: alone(one, nil, "0-7", turnedAway("a", 5, "6", "OutOfcpu", "Node didn't have enough resource: cpu, requested: 6000, used: 2000, capacity: 7000")),
			Edit: refusedAt(5), Want: []string{"fit-check-refused@ proven"}, Lacks: []string{`"reason":"SchedulerBypassed"`}},
		{Name: "a pod without containers", On: alone(one, aligned, "0-7", turnedAway("a", 5, "1", "TopologyAffinityError", noLocality)), Edit: func(b *bundletest.Bundle) { b.Pod().Spec.Containers = nil },
			Want: []string{"topology-affinity-refused@ likely"}},
		{Name: "a request beyond int64", On: alone(one, nil, "0-7", turnedAway("a", 5, "10E", "UnexpectedAdmissionError", "Allocate failed due to not enough cpus available to satisfy request: requested=10000000000000000000, available=7, which is unexpected")),
			Want: []string{"cpus-exhausted@ proven"}},
		{Name: "a checkpoint of another machine", On: alone(one, single, "0-3", turnedAway("a", 5, "4", "TopologyAffinityError", noLocality)), Want: []string{"topology-affinity-refused@ likely"}, Text: []string{"would not start"}},

		{Name: "it runs", On: bundletest.OnMachine(one, nil, "0,3-7", bundletest.CPUAssignments("a app 1-2"), bundletest.GuaranteedPod("a", 1, "2")), Loose: true,
			Not: []string{exhausted, "refusal-unexplained@ proven"}},
		{Name: "it failed after it ran", On: alone(one, nil, "0-7", bundletest.GuaranteedPod("a", 1, "2")), Edit: func(b *bundletest.Bundle) {
			b.Pod().Status.Phase = corev1.PodFailed
			b.Pod().Status.Reason = "OutOfcpu"
			b.Pod().Status.ContainerStatuses[0].State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1}}
		}, Want: nil},
	}}
}

func readmissionFamily() bundletest.Family {
	one := bundletest.AdjacentThreads(8, 2, 8, 8)
	two := bundletest.AdjacentThreads(8, 2, 4, 4)
	single := map[string]any{"topologyManagerPolicy": "single-numa-node"}
	aligned := bundletest.WithOptions("full-pcpus-only")
	again := turnedAway("a", 5, "4", "SMTAlignmentError", fmt.Sprintf(noCores, 2, 4))
	old := bundletest.OnMachine(one, aligned, "0-7", nil, again)
	const (
		proven = "readmission-refused@ proven"
		likely = "readmission-refused@ likely"
	)
	restart := func(b *bundletest.Bundle) {
		b.Events = append(b.Events, corev1.Event{Namespace: "default", Name: "n1.1", InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: "n1"},
			Reason: "Starting", Message: "Starting kubelet.", FirstTimestamp: metav1.NewTime(time.Date(2026, 11, 30, 8, 29, 50, 0, time.UTC)), LastTimestamp: metav1.NewTime(time.Date(2026, 11, 30, 8, 29, 50, 0, time.UTC))})
	}
	return bundletest.Family{Name: "readmission", Codes: []report.Code{report.ReadmissionRefused, report.TopologyAffinityRefused, report.SMTAlignmentRefused, report.FitCheckRefused}, Cases: []bundletest.RuleCase{
		{Name: "refused when it came", On: old, Edit: refusedAt(5), Want: []string{"smt-alignment-refused@ proven"}},
		{Name: "taken 25 minutes before", On: old, Edit: bundletest.InOrder(bundletest.WithVersion("v1.36.3"), refusedAt(30), restart), Want: []string{proven, "smt-alignment-refused@app proven"},
			Text: []string{"25m0s before", "Starting kubelet.", "already has its CPUs", `"reason":"RejectedAtRestart"`, "requires free cores", "2 \\u003c 4"}},
		{Name: "taken before, by a kubelet that sees what it has", On: old, Edit: bundletest.InOrder(bundletest.WithVersion("v1.37.2"), refusedAt(30), restart), Want: []string{proven, "smt-alignment-refused@ proven"}, Lacks: []string{"already has its CPUs"}},
		{Name: "its containers had run", On: old, Edit: func(b *bundletest.Bundle) {
			b.Pod().Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 137, Reason: "Error"}}}}
		}, Want: []string{proven, "smt-alignment-refused@ proven"}, Text: []string{"container had run"}},
		{Name: "an event tells that it started", On: old, Edit: func(b *bundletest.Bundle) {
			b.Event("Started", "app", "Started container app", time.Date(2026, 11, 30, 8, 6, 0, 0, time.UTC))
		}, Want: []string{proven, "smt-alignment-refused@ proven"}},
		{Name: "its CPUs are booked", On: bundletest.OnMachine(one, aligned, "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), again), Want: []string{likely, "smt-alignment-refused@ proven"}, Text: []string{"still allocated"}},
		{Name: "CPUs are booked that a refusal by the Memory Manager left", On: bundletest.OnMachine(one, nil, "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), turnedAway("a", 5, "4", "UnexpectedAdmissionError", fmt.Sprintf(noMemory, "failed to find NUMA nodes to extend the current topology hint"))), Want: nil},
		{Name: "its CPUs are of two NUMA nodes, and single-numa-node since", On: bundletest.OnMachine(two, single, "0,4,6-7", bundletest.CPUAssignments("a app 1-3,5"), turnedAway("a", 5, "4", "TopologyAffinityError", noLocality)),
			Want: []string{proven, "topology-affinity-refused@ proven"}, Text: []string{"CPUs 1-3,5 on NUMA nodes 0-1", "the same NUMA node", "took effect with the restart"}, Lacks: []string{"managers would admit the pod", "state must have been different"}},
		{Name: "the same, and restricted since", On: bundletest.OnMachine(two, map[string]any{"topologyManagerPolicy": "restricted"}, "0,4,6-7", bundletest.CPUAssignments("a app 1-3,5"), turnedAway("a", 5, "4", "TopologyAffinityError", noLocality)),
			Want: []string{proven, "topology-affinity-refused@ proven"}, Lacks: []string{"managers would admit the pod"}},
		{Name: "it holds less than it asks for", On: bundletest.OnMachine(two, single, "0-3,7", bundletest.CPUAssignments("a app 4-6"), turnedAway("a", 5, "4", "TopologyAffinityError", noLocality)),
			Want: []string{proven, "topology-affinity-refused@ proven"}, Text: []string{"requests 4 CPUs but holds 3"}, Lacks: []string{"managers would admit the pod"}},
		{Name: "its CPUs are of one NUMA node, and explain nothing", On: bundletest.OnMachine(two, single, "0-3", bundletest.CPUAssignments("a app 4-7"), turnedAway("a", 5, "4", "TopologyAffinityError", noLocality)),
			Want: []string{likely, "topology-affinity-refused@ likely"}, Text: []string{"state must have been different"}},
		{Name: "the node rebooted, and its devices came later", On: bundletest.OnMachine(one, nil, "0-7", nil, turnedAway("a", 5, "1", "UnexpectedAdmissionError", "Allocate failed due to no healthy devices present; cannot allocate unhealthy devices example.com/gpu, which is unexpected")),
			Edit: bundletest.InOrder(withDevices("example.com/gpu", 1), refusedAt(40)), Want: []string{proven}, Text: []string{`"reason":"NoHealthyDevices"`, "restarted before example.com/gpu", `"copyOf":"a"`}, Lacks: []string{"cordon"}},
		{Name: "a label that went", On: bundletest.OnMachine(one, nil, "0-7", nil, turnedAway("a", 5, "1", "NodeAffinity", "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector")), Edit: refusedAt(40),
			Want: []string{proven, "fit-check-refused@ proven"}, Text: []string{"labels no longer match"}},
		{Name: "it runs", On: bundletest.OnMachine(one, aligned, "0-1,6-7", bundletest.CPUAssignments("a app 2-5"), bundletest.GuaranteedPod("a", 1, "4")), Want: nil},
	}}
}

func loopsFamily() bundletest.Family {
	two := bundletest.AdjacentThreads(8, 2, 4, 4)
	pods := func(n int, at func(i int) int) []corev1.Pod {
		var out []corev1.Pod
		for i := range n {
			out = append(out, owned(turnedAway(fmt.Sprintf("rs-%d", i), at(i), "5", "TopologyAffinityError", noLocality), "ReplicaSet", "rs"))
		}
		return out
	}
	on := func(pods ...corev1.Pod) func(testing.TB) *bundletest.Bundle {
		return bundletest.OnMachine(two, map[string]any{"topologyManagerPolicy": "single-numa-node"}, "0-7", nil, pods...)
	}
	each := func(i int) int { return i + 115 } // to 5 min before the reading at 10:00
	once := func(int) int { return 115 }
	bare := pods(3, each)
	for i := range bare {
		bare[i].OwnerReferences = nil
	}
	addon := pods(3, each)
	for i := range addon {
		addon[i].Labels = map[string]string{"kubernetes.azure.com/managedby": "aks"}
	}
	const (
		proven   = "admission-loop@ proven"
		likely   = "admission-loop@ likely"
		possible = "admission-loop@ possible"
	)
	return bundletest.Family{Name: "loops", Codes: []report.Code{report.AdmissionLoop}, Cases: []bundletest.RuleCase{
		{Name: "three after each other", On: on(pods(3, each)...), Want: []string{proven}, Text: []string{"ReplicaSet ns/rs", "3 so far within 2m0s", "fits"}},
		{Name: "of a workload that users may scale", On: on(pods(3, each)...), Node: true, Want: []string{proven}, Text: []string{"--replicas=0"}},
		{Name: "of a provider's add-on", On: on(addon...), Node: true, Want: []string{proven}, Lacks: []string{"--replicas"}},
		{Name: "asked about the node", On: on(pods(3, each)...), Node: true, Want: []string{proven}, Text: []string{"ReplicaSet ns/rs"}},
		{Name: "two after each other", On: on(pods(2, each)...), Want: []string{likely}},
		{Name: "two at once", On: on(pods(2, once)...), Want: []string{possible}},
		{Name: "one", On: on(pods(1, once)...), Want: nil},
		{Name: "one, and events of others that were deleted", On: on(pods(1, once)...), Edit: func(b *bundletest.Bundle) {
			at := metav1.NewTime(time.Date(2026, 11, 30, 9, 56, 0, 0, time.UTC))
			for _, name := range []string{"rs-x", "rs-y", "other-z"} {
				b.Events = append(b.Events, corev1.Event{Namespace: "ns", Name: name + ".1", InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "ns", Name: name}, Reason: "TopologyAffinityError", LastTimestamp: at})
			}
		}, Want: []string{proven}, Text: []string{"rs-x, rs-y"}},
		{Name: "a later one got in", On: on(append(pods(3, each), owned(bundletest.GuaranteedPod("rs-9", 119, "2"), "ReplicaSet", "rs"))...), Want: nil},
		{Name: "an earlier one runs", On: on(append(pods(3, each), owned(bundletest.GuaranteedPod("rs-9", 0, "2"), "ReplicaSet", "rs"))...), Want: []string{proven}},
		{Name: "three, and two hours of quiet since", On: on(pods(3, func(i int) int { return i + 1 })...), Want: []string{possible}, Text: []string{"1h57m0s before", "has stopped"}, Lacks: []string{"keeps creating"}},
		{Name: "hours apart, up to now", On: on(pods(3, func(i int) int { return 118 - 100*(2-i) })...), Want: nil},
		{Name: "one long ago, then two", On: on(pods(3, func(i int) int { return []int{116, 1, 117}[i] })...), Want: []string{likely}, Text: []string{"2 so far within 1m0s"}, Lacks: []string{"08:01:00Z"}},
		{Name: "one long ago, then two, asked about the first", On: on(pods(3, func(i int) int { return []int{1, 116, 117}[i] })...), Want: nil},
		{Name: "one, and events of others long ago", On: on(pods(1, once)...), Edit: func(b *bundletest.Bundle) {
			b.Events = append(b.Events, corev1.Event{Namespace: "ns", Name: "rs-x.1", InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: "ns", Name: "rs-x"}, Reason: "TopologyAffinityError",
				LastTimestamp: metav1.NewTime(time.Date(2026, 11, 30, 8, 56, 0, 0, time.UTC))})
		}, Want: nil},
		{Name: "of no controller", On: on(bare...), Want: nil},
		{Name: "of two controllers", On: on(append(pods(1, once), owned(turnedAway("b-1", 2, "5", "TopologyAffinityError", noLocality), "ReplicaSet", "b"))...), Want: nil},
		{Name: "a Job, which gives up at last", On: on(func() []corev1.Pod {
			p := pods(3, each)
			for i := range p {
				p[i].OwnerReferences[0].Kind = "Job"
			}
			return p
		}()...), Want: []string{likely}},
		{Name: "evicted ones", On: on(func() []corev1.Pod {
			p := pods(3, each)
			for i := range p {
				p[i].Status.Reason = "Evicted"
			}
			return p
		}()...), Want: nil},
	}}
}
