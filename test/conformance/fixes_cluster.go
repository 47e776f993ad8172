package conformance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/test/scenario"
)

// This file models what surrounds the kubelet's real managers: a scheduler that adds up requests, controllers, and a device plugin.

const nic = "example.com/nic"

// The kinds of an app.
const (
	barePod    = "Pod"
	deployment = "Deployment"
	job        = "Job"
	daemonSet  = "DaemonSet"
)

// app is one replica of a workload, or a pod without a controller.
type app struct {
	name, kind string
	spec       corev1.PodSpec
	revision   int
	// oldPodFirst is set once its strategy has no surge.
	oldPodFirst bool
	// isReplica is set if its Deployment has others.
	isReplica bool
	// pod is the latest that a kubelet has answered. It is nil while the app is deleted or Pending.
	pod *corev1.Pod
}

func (a *app) isRunning() bool { return a.pod != nil && a.pod.Status.Phase == corev1.PodRunning }

type device struct {
	numa   int
	holder types.UID
}

// worker is a node with a running kubelet.
type worker struct {
	*runner
	name     string
	cordoned bool
	devices  []device
	// retries are bound to it during a rollout. The scheduler counts their requests, and the kubelet never admits them.
	retries []*corev1.Pod
}

type cluster struct {
	random  *rand.Rand
	workers []*worker
	apps    []*app
	// subject has the problem, on the first worker.
	subject *app
	// peers are its other replicas.
	peers        []*app
	rolloutHangs bool
	problem      problem
	created      int
	// harm lists what no step announced.
	harm []string
}

var clusterEpoch = time.Date(2026, time.March, 4, 9, 0, 0, 0, time.UTC)

func (c *cluster) workerNamed(name string) *worker {
	return c.workers[slices.IndexFunc(c.workers, func(w *worker) bool { return w.name == name })]
}

// newPodOf returns the next pod of an app, which is on no node yet.
func (c *cluster) newPodOf(a *app) *corev1.Pod {
	c.created++
	pod := &corev1.Pod{Spec: *a.spec.DeepCopy()}
	pod.ObjectMeta = metav1.ObjectMeta{Namespace: "default", Name: a.name, UID: types.UID(fmt.Sprintf("00000000-0000-4000-8000-%012d", c.created)),
		Labels: map[string]string{"app": a.name}, CreationTimestamp: metav1.NewTime(clusterEpoch.Add(time.Duration(c.created) * time.Minute))}
	if a.kind == barePod {
		return pod
	}
	owner := metav1.OwnerReference{APIVersion: "apps/v1", Kind: a.kind, Name: a.name, Controller: new(true)}
	switch a.kind {
	case job:
		owner.APIVersion = "batch/v1"
	case deployment:
		hash := fmt.Sprint("7f9d55d6f", 4+a.revision)
		pod.Labels["pod-template-hash"] = hash
		owner.Kind = "ReplicaSet"
		owner.Name += "-" + hash
	}
	pod.Name = fmt.Sprintf("%s-x%04d", owner.Name, c.created)
	pod.OwnerReferences = []metav1.OwnerReference{owner}
	return pod
}

// schedule creates a pod on the first preferred worker with room, so the subject returns to its node if it can. It returns nil if there is none.
func (c *cluster) schedule(a *app) *corev1.Pod {
	for _, w := range c.workersFor(a) {
		if !w.cordoned && w.hasRoom(a.spec) {
			return c.bind(a, w)
		}
	}
	return nil
}

// bind creates a pod on a worker, whose kubelet admits or rejects it. It returns nil if the requests do not fit.
func (c *cluster) bind(a *app, w *worker) *corev1.Pod {
	if !w.hasRoom(a.spec) {
		return nil
	}
	pod := c.newPodOf(a)
	pod.Spec.NodeName = w.name
	pod.Status = corev1.PodStatus{Phase: corev1.PodRunning, StartTime: &pod.CreationTimestamp, QOSClass: w.kubelet.QOS(pod)}
	w.node.mu.Lock()
	w.node.pods = append(w.node.pods, pod)
	w.node.mu.Unlock()
	if w.admit(pod, "") {
		w.allocateDevices(pod)
	}
	return pod
}

// reconcile lets each controller replace a pod that is missing or rejected, in any order.
func (c *cluster) reconcile() {
	for _, i := range c.random.Perm(len(c.apps)) {
		if a := c.apps[i]; !a.isRunning() && (a.kind == deployment || a.kind == job) {
			a.pod = c.schedule(a)
		}
	}
}

// terminate ends the pod of an app.
func (c *cluster) terminate(a *app) {
	if a.isRunning() {
		c.workerNamed(a.pod.Spec.NodeName).release(a.pod)
	}
	a.pod = nil
}

// deletePod deletes the pod of an app. A ReplicaSet creates the next one while the old one still terminates.
func (c *cluster) deletePod(a *app) {
	var next *corev1.Pod
	if a.kind == deployment {
		next = c.schedule(a)
	}
	c.terminate(a)
	a.pod = next
}

// rollOut replaces the pod of a Deployment. With a surge, the old pod stays unless the new one runs.
func (c *cluster) rollOut(a *app) {
	if a.isReplica {
		c.rollOutReplicas()
		return
	}
	a.revision++
	if a.oldPodFirst || !a.isRunning() {
		c.terminate(a)
		return
	}
	c.replaceIfRunning(a, c.schedule(a))
}

func (c *cluster) replaceIfRunning(a *app, next *corev1.Pod) {
	if next != nil && next.Status.Phase == corev1.PodRunning {
		c.terminate(a)
		a.pod = next
	}
}

// admit asks the managers about a pod that may use the devices of holder, where "" stands for the free ones.
func (w *worker) admit(pod *corev1.Pod, holder types.UID) bool {
	spec := &scenario.Pod{}
	for _, container := range pod.Spec.Containers {
		if need := container.Resources.Limits[nic]; !need.IsZero() {
			hints := map[string][]scenario.Hint{nic: w.deviceHints(int(need.Value()), holder)}
			spec.Containers = append(spec.Containers, scenario.Container{Name: container.Name, DeviceHints: hints})
		}
	}
	w.node.specs[pod.UID] = spec
	answer := w.managers.Admit(pod)
	if !answer.Admit {
		pod.Status.Phase = corev1.PodFailed
		pod.Status.Reason = answer.Reason
		pod.Status.Message = "Pod was rejected: " + answer.Message
		w.release(pod)
	}
	return answer.Admit
}

func (w *worker) release(pod *corev1.Pod) {
	w.node.drop(pod.UID)
	w.collect()
	for i := range w.devices {
		if w.devices[i].holder == pod.UID {
			w.devices[i].holder = ""
		}
	}
}

// deviceHints returns each set of the devices' NUMA nodes that has enough of them. One NUMA node could hold any generated request.
func (w *worker) deviceHints(need int, holder types.UID) (hints []scenario.Hint) {
	hosts := w.devices[len(w.devices)-1].numa + 1
	for mask := 1; mask < 1<<hosts; mask++ {
		var ids []int
		usable := 0
		for _, one := range w.devices {
			if mask&(1<<one.numa) == 0 {
				continue
			}
			ids = append(ids, one.numa)
			if one.holder == holder {
				usable++
			}
		}
		ids = slices.Compact(ids)
		if usable >= need {
			hints = append(hints, scenario.Hint{NUMA: ids, Preferred: len(ids) == 1})
		}
	}
	return hints
}

// allocateDevices gives a pod the devices of its NUMA nodes first.
func (w *worker) allocateDevices(pod *corev1.Pod) {
	container := mainContainer(&pod.Spec)
	need := container.Resources.Limits.Name(nic, resource.DecimalSI).Value()
	near := w.managers.Container(pod, container).MergedHint.NUMA
	for _, anywhere := range []bool{false, true} {
		for i, one := range w.devices {
			if need > 0 && one.holder == "" && (anywhere || slices.Contains(near, one.numa)) {
				w.devices[i].holder = pod.UID
				need--
			}
		}
	}
}

func mainContainer(spec *corev1.PodSpec) *corev1.Container {
	return &spec.Containers[slices.IndexFunc(spec.Containers, func(container corev1.Container) bool { return container.Name == "app" })]
}

// numaSpan counts the NUMA nodes of the exclusive CPUs of a pod's main container.
func (w *worker) numaSpan(pod *corev1.Pod) int {
	result := w.managers.Container(pod, mainContainer(&pod.Spec))
	if !result.Assigned {
		return 0
	}
	_, numaNodes := cpusOf(&scenario.Scenario{Topology: w.node.Machine, Kubelet: w.node.Kubelet}, result)
	return len(numaNodes)
}

// amounts returns the capacity and the allocatable resources of the worker.
func (w *worker) amounts() (capacity, allocatable corev1.ResourceList) {
	var memory, huge int64
	for _, numa := range w.node.Machine.NUMA {
		memory += int64(numa.Memory)
		huge += int64(numa.HugePages[0].Count) << 21
	}
	cpus := int64(len(w.node.Machine.CPUs))
	capacity = Quantities(map[string]string{"cpu": fmt.Sprint(cpus), "memory": fmt.Sprint(memory), hugePages2Mi: fmt.Sprint(huge), nic: fmt.Sprint(len(w.devices)), "pods": "110"})
	allocatable = capacity.DeepCopy()
	allocatable[corev1.ResourceCPU] = *resource.NewQuantity(cpus-w.node.Reservation.Cpu().Value(), resource.DecimalSI)
	allocatable[corev1.ResourceMemory] = *resource.NewQuantity(memory-huge-w.node.Reservation.Memory().Value(), resource.BinarySI)
	return capacity, allocatable
}

func (w *worker) hasRoom(spec corev1.PodSpec) bool { return w.hasRoomFor(1, spec) }

func (w *worker) hasRoomFor(count int, spec corev1.PodSpec) bool {
	total := milliRequests(spec)
	for name := range total {
		total[name] *= int64(count)
	}
	for _, pod := range slices.Concat(w.node.pods, w.retries) {
		for name, amount := range milliRequests(pod.Spec) {
			total[name] += amount
		}
	}
	_, allocatable := w.amounts()
	for name, amount := range allocatable {
		if total[name] > amount.MilliValue() {
			return false
		}
	}
	return true
}

// milliRequests adds up a pod's requests as the scheduler does.
func milliRequests(spec corev1.PodSpec) map[corev1.ResourceName]int64 {
	total := map[corev1.ResourceName]int64{}
	for _, container := range spec.Containers {
		for name, amount := range container.Resources.Requests {
			total[name] += amount.MilliValue()
		}
	}
	var podLevel corev1.Container   // k8s.io/api has spec.resources only from 1.32
	_ = transcribe(spec, &podLevel) // a pod's spec is valid JSON
	for _, container := range append([]corev1.Container{podLevel}, spec.InitContainers...) {
		for name, amount := range container.Resources.Requests {
			total[name] = max(total[name], amount.MilliValue())
		}
	}
	return total
}
