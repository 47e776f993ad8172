package main

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// This file has the first exercises of the Kubernetes tasks and of public demos, with their resources and with programs of our own.

const (
	limitOOM      = "container-memory-limit-oom"
	quotaThrottle = "cpu-quota-throttled"
	unschedulable = "pod-unschedulable"
	notCreated    = "pod-not-created"
)

const forever = 1_000_000

// holds keeps that many MiB in use for some seconds.
func holds(mebibytes, seconds int) entrypoint {
	return entrypoint{program: fmt.Sprintf(`exec perl -e 'vec($table[$_], (1 << 20) - 1, 8) = 1 for 1 .. %d; sleep %d'`, mebibytes, seconds)}
}

// spins keeps that many processes busy.
func spins(processes int) entrypoint {
	return entrypoint{program: fmt.Sprintf(`exec perl -e 'for (2 .. %d) { fork or last } 1 while 1'`, processes)}
}

var idles = holds(1, forever)

func requesting(cpu, memory string) func(*corev1.PodSpec) {
	return func(spec *corev1.PodSpec) { appOf(spec).Resources.Requests = resources(cpu, memory) }
}

func asSidecar(spec *corev1.PodSpec) {
	appOf(spec).RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
}

// atPodLevel moves the container's requests and limits to the pod.
func atPodLevel(spec *corev1.PodSpec) {
	spec.Resources = appOf(spec).Resources.DeepCopy()
	appOf(spec).Resources = corev1.ResourceRequirements{}
}

// textbook also covers each way to deliver a size: to a pod that runs, crash-loops or has ended, with and without a new QoS class.
var textbook = []incident{
	scratch,
	{
		name: "task-oom", kind: barePod, memory: "100Mi", shape: requesting("", "50Mi"), entrypoint: holds(250, forever),
		lesson: &lesson{code: limitOOM, ending: endsFixed, delivery: byResizeIfSafe},
		truth:  "A bare pod needs 250 MiB in 100Mi, and crash-loops.",
	},
	{
		name: "ended-oom", kind: barePod, memory: "128Mi", entrypoint: holds(200, forever),
		shape:  func(spec *corev1.PodSpec) { spec.RestartPolicy = corev1.RestartPolicyNever },
		lesson: &lesson{code: limitOOM, ending: endsFixed, delivery: byCopy},
		truth:  "A bare pod needs 200 MiB in 128Mi, and has ended.",
	},
	{
		name: "deploy-oom", memory: "100Mi", entrypoint: holds(180, forever),
		lesson: &lesson{code: limitOOM, ending: endsFixed, delivery: byTemplate},
		truth:  "A Deployment needs 180 MiB in 100Mi, and crash-loops.",
	},
	{
		name: "job-oom", kind: job, memory: "100Mi", entrypoint: holds(180, 120),
		lesson: &lesson{code: limitOOM, ending: endsFixed, delivery: byCopy},
		truth:  "A Job needs 180 MiB in 100Mi, and has failed.",
	},
	{
		name: "sidecar-oom", init: true, shape: asSidecar, memory: "32Mi", entrypoint: holds(60, forever),
		lesson: &lesson{code: limitOOM, ending: endsFixed, delivery: byTemplate},
		truth:  "A native sidecar needs 60 MiB in 32Mi.",
	},
	{
		name: "init-oom", init: true, memory: "64Mi", entrypoint: holds(100, 1),
		lesson: &lesson{code: limitOOM + " init-container-oom", ending: endsFixed, delivery: byTemplate},
		truth:  "An init container needs 100 MiB in 64Mi.",
	},
	{
		name: "cron-oom", kind: cronJob, memory: "100Mi", entrypoint: holds(150, 2),
		lesson: &lesson{code: limitOOM, ending: endsFixed, delivery: byTemplate},
		truth:  "Each Job of a CronJob needs 150 MiB in 100Mi.",
	},
	{
		name: "disk-full", volume: onDisk, program: "dd if=/dev/zero of=/scratch/file bs=1M count=150; " + idles.program,
		shape: func(spec *corev1.PodSpec) {
			appOf(spec).Resources.Limits[corev1.ResourceEphemeralStorage] = resource.MustParse("100Mi")
		},
		lesson: &lesson{code: "evicted-local-storage", ending: endsFixed, delivery: byTemplate, askAfter: patience},
		truth:  "A Deployment writes 150 MiB under a storage limit of 100Mi, and its pods are evicted.",
	},
	{
		name: "pod-level", memory: "200Mi", shape: atPodLevel, entrypoint: holds(250, forever),
		lesson: &lesson{code: limitOOM + " pod-memory-limit-oom", ending: endsFixed, delivery: byTemplate},
		truth:  "A Deployment needs 250 MiB under a pod-level limit of 200Mi.",
	},
	{
		name: "three-watches", memory: "100Mi", entrypoint: holds(180, forever),
		lesson: &lesson{code: limitOOM, ending: endsFixed, delivery: byTemplate, watches: 3},
		truth:  "As deploy-oom, with three runs of verify whose debug pods share the node.",
	},
	{
		name: "half-leaked", kind: barePod, memory: "512Mi", entrypoint: perl("leak 2"), lesson: &lesson{code: "memory-near-limit"},
		truth: "Perl leaks 2 MiB a second, and is asked at half of its limit, two minutes before its first kill.",
	},
	{
		name: "too-small", memory: "100Mi", entrypoint: holds(700, forever),
		lesson: &lesson{code: limitOOM, ending: endsFailing, delivery: byTemplate},
		truth:  "The control: a Deployment needs 700 MiB, which is more than the first guess.",
	},
	{
		name: "bottomless", kind: barePod, memory: "100Mi", program: "exec tail /dev/zero",
		lesson: &lesson{code: limitOOM, ending: endsAsLeak, delivery: byResizeIfSafe},
		truth:  "tail fills any limit.",
	},
	{
		name: "leaky", memory: "100Mi", entrypoint: perl("leak 3"),
		lesson: &lesson{code: limitOOM, ending: endsAsLeak, delivery: byTemplate},
		truth:  "Perl leaks 3 MiB a second.",
	},
	{
		name: "busy-loop", kind: barePod, memory: "64Mi", cpu: "50m", entrypoint: spins(1),
		lesson: &lesson{code: quotaThrottle, ending: endsFixed, delivery: byResize},
		truth:  "One busy process has 50m in a Guaranteed pod. A request of 1 CPU fits the node.",
	},
	{
		name: "two-threads", kind: barePod, cpu: "1", cpuRequest: "500m", entrypoint: spins(2),
		lesson: &lesson{code: quotaThrottle, ending: endsFixed, delivery: byResize},
		truth:  "Two busy processes have 1 CPU in a Burstable pod.",
	},
	{
		name: "hundred", kind: barePod, memory: "64Mi", cpu: "10m", cpuRequest: "10m", entrypoint: spins(100),
		lesson: &lesson{code: quotaThrottle, ending: endsFixed, delivery: byCopy},
		truth:  "100 busy processes have 10m in a Guaranteed pod. A request of both CPUs does not fit, so the copy is Burstable.",
	},
	{
		name: "deploy-busy", memory: "64Mi", cpu: "100m", cpuRequest: "100m", entrypoint: spins(2),
		lesson: &lesson{code: quotaThrottle, ending: endsFixed, delivery: byTemplate},
		truth:  "Two busy processes have 100m in a Guaranteed Deployment, which becomes Burstable.",
	},
	{
		name: "noisy-neighbor", memory: "64Mi", cpuRequest: "10m", entrypoint: python("worker.py serve 0.4"),
		neighbor: &incident{name: "noise", memory: "64Mi", cpuRequest: "1", entrypoint: spins(8)},
		lesson:   &lesson{code: "cpu-starved-by-weight", ending: endsFixed, delivery: byTemplate},
		truth:    "One thread has work for 400m and requests 10m. Its neighbor requests 1 CPU, and fills both. Cure: a higher request.",
	},
	{
		name: "throttled-probe", memory: "64Mi", cpu: "50m", entrypoint: idles,
		liveness: &corev1.Probe{
			Exec:                &corev1.ExecAction{Command: []string{"perl", "-e", "1 while (times)[0] < 0.8"}},
			InitialDelaySeconds: 10, PeriodSeconds: 15, TimeoutSeconds: 10, FailureThreshold: 2,
		},
		lesson: &lesson{code: quotaThrottle + " restarted-by-probe exit-137-not-oom", ending: endsFixed, delivery: byTemplate},
		truth:  "A liveness probe needs 0.8 CPU seconds. In 50m, that takes longer than its timeout. Cure: a longer timeout, or a higher CPU limit.",
	},
	{
		name: "huge", kind: barePod, memory: "1000Gi", entrypoint: idles, lesson: &lesson{code: unschedulable, shows: "1000Gi"},
		truth: "No node has 1000Gi.",
	},
	{
		name: "gpus", kind: barePod, cpuRequest: "3", entrypoint: idles, lesson: &lesson{code: unschedulable, shows: "nvidia.com/gpu"},
		shape: func(spec *corev1.PodSpec) { appOf(spec).Resources.Limits["nvidia.com/gpu"] = resource.MustParse("5") },
		truth: "No node has a GPU, and this one has too few CPUs as well.",
	},
	{
		name: "infeasible", kind: barePod, memory: "200Mi", cpu: "700m", cpuRequest: "700m", entrypoint: idles,
		lesson: &lesson{code: "resize-infeasible", delivery: byResize, resizeTo: "1000"},
		truth:  "A running pod was resized to 1000 CPUs. Cure: a resize back to 700m.",
	},
	{
		name: "quota-full", memory: "256Mi", entrypoint: idles, lesson: &lesson{code: notCreated, quota: "requests.memory=128Mi", shows: "128Mi"},
		truth: "The pod exceeds a ResourceQuota.",
	},
	{
		name: "quota-unmet", memory: "64Mi", entrypoint: idles, lesson: &lesson{code: notCreated, quota: "limits.cpu=2", shows: "limits.cpu"},
		truth: "A ResourceQuota requires a CPU limit, and the pod has none.",
	},
	{
		name: "wrong-port", memory: "64Mi", entrypoint: idles, lesson: &lesson{code: "probe-failing"},
		readiness: &corev1.Probe{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(8099)}},
		truth:     "Nothing listens on the readiness probe's port.",
	},
	{
		name: "no-variable", memory: "64Mi", program: `echo "${STAGE:?}"`, lesson: &lesson{code: "crash-loop-backoff"},
		truth: "The program exits because a variable is missing.",
	},
	{
		name: "idle", memory: "64Mi", cpu: "500m", entrypoint: idles, lesson: &lesson{},
		truth: "A healthy pod does nothing.",
	},
	{
		name: "young", kind: barePod, memory: "200Mi", cpu: "700m", cpuRequest: "700m", entrypoint: idles, lesson: &lesson{askAfter: 10 * time.Second},
		truth: "A healthy pod does nothing, and the kubelet's counters still date from its start.",
	},
	{
		name: "cache-only", memory: "64Mi", volume: onDisk, lesson: &lesson{},
		program: "dd if=/dev/zero of=/scratch/file bs=1M count=150 oflag=dsync; " + idles.program,
		truth:   "A healthy pod has filled its limit with page cache.",
	},
	{ // last, because it can evict the lab's own pods
		name: "full-node", replicas: 3, shape: requesting("", ""), entrypoint: holds(2048, forever), lesson: &lesson{code: "node-allocatable-oom evicted-node-pressure"},
		truth: "Three replicas without requests need 2 GiB each, and the node holds two. The kernel or the kubelet acts first. No size cures that here.",
	},
}
