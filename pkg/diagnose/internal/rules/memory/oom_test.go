package memory

import (
	"maps"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Recorded pods with OOM kills.
var (
	initPod    = bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "oom-init")  // init container migrate, 64Mi; app, 64Mi
	tmpfsPod   = bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "oom-tmpfs") // cannot start: 59 of 64Mi are tmpfs
	childPod   = bundletest.Recorded("recordings/numa4-k61/bundle", "mill", "child-oom") // two children killed, the container lives on
	sigkillPod = bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "sigkill")   // exit 137 after a liveness probe, no OOM
)

// nodeID is that of a container which is a node.
var nodeID = strings.Repeat("ab", 32)

// counted are keys of memory.events.
type counted map[string]int64

// noLog takes the kernel log away.
func withoutLog(b *bundletest.Bundle) { b.Forget("nodes/" + b.Node + "/kernel.log") }

// logOnly leaves of the node its kernel log and its configuration.
func onlyLog(blocks ...string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.ForgetTree()
		var text []string
		for _, name := range blocks {
			text = append(text, b.OOMReport(name, b.EndedID("app")))
		}
		b.KernelLog(text...)
	}
}

// podCounts makes the memory events of the pod's group what is given.
func withPodEvents(tree, local counted) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) { b.MemEvents(bundletest.PodGroup, tree, local) }
}

var oomLimitCodes = []report.Code{
	report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.NodeAllocatableOOM, report.NodeOOM, report.NUMAConstrainedOOM,
	report.NestedCgroupOOM, report.InitContainerOOM, report.OOMCauseUnproven, report.ContainerStartOOM, report.MemoryHealthy,
}

// onlyPodLimit leaves the API objects of a pod whose container has no limit of its own.
func onlyPodLimit(limit string) func(*bundletest.Bundle) {
	return bundletest.InOrder(bundletest.OnlyAPI, bundletest.WithEnd("app", facts.ReasonOOMKilled, 137), func(b *bundletest.Bundle) {
		b.Container("app").Resources = corev1.ResourceRequirements{}
		b.Status("app").Resources = nil
		b.Pod().Spec.Resources = &corev1.ResourceRequirements{Requests: bundletest.Amounts("memory", "128Mi"), Limits: bundletest.Amounts("memory", limit)}
	})
}

// oomLimits tells apart which limit an OOM met.
func oomLimitsFamily() bundletest.Family {
	container := "container-memory-limit-oom@app proven"
	unproven := "oom-cause-unproven@app proven"
	sidecarDied := func(b *bundletest.Bundle) {
		b.Status("proxy").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{
			Reason: facts.ReasonOOMKilled, ExitCode: 137, ContainerID: "containerd://" + strings.Repeat("ab", 32), FinishedAt: b.Status("proxy").State.Running.StartedAt,
		}
	}
	return bundletest.Family{Name: "OOM limits", Codes: oomLimitCodes, Cases: []bundletest.RuleCase{
		{Name: "the container's own oom counter", On: childPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom": 4, "oom_kill": 2}, nil), func(b *bundletest.Bundle) {
			b.MemEvents("app", counted{"oom": 4, "oom_kill": 2}, counted{"oom": 4, "oom_kill": 2})
		}), Want: []string{container}, Reason: "ContainerLimit", Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"},
			Has: details{Values: []string{"128Mi 134217728"}, Parts: []string{"memory.events.local"}}},
		{Name: "the pod's oom counter, one container with the pod's limit", On: bundletest.OOMPod, Edit: withoutLog, Want: []string{container}, Reason: "ContainerLimit",
			CauseConfidence: report.Likely, Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Has: details{Values: []string{"16 32"}}},
		{Name: "the same with a log", On: bundletest.OOMPod, Want: []string{container}},
		{Name: "nginx with a worker for each CPU of the node", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) {
			withoutLog(b)
			b.Object().Status.Capacity[corev1.ResourceCPU] = resource.MustParse("128")
			spec := &b.Pod().Spec.Containers[0]
			spec.Image = "registry.example/nginx:1.29"
			spec.Resources.Limits = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("2"), corev1.ResourceMemory: spec.Resources.Limits[corev1.ResourceMemory]}
			end := b.Status(spec.Name).LastTerminationState.Terminated
			end.StartedAt = metav1.NewTime(end.FinishedAt.Add(-3 * time.Second))
		}, Want: []string{"container-memory-limit-oom@app proven"}, Reason: reasonWorkerPerCPU, CauseConfidence: report.Likely,
			Has: details{Values: []string{"128", "worker_processes 2"}}},
		{Name: "the kernel log alone, the pod's cgroup named", On: bundletest.OOMPod, Edit: bundletest.InOrder(onlyLog("pod-6.12"), bundletest.WithEnd("app", "Error", 137)), Want: []string{container},
			Reason: "ContainerLimit", CauseConfidence: report.Likely, Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"},
			Has: details{Values: []string{"64Mi"}, Evidence: []string{"status.containerStatuses[app].lastState.terminated"}}, Wording: bundletest.InEvidence},
		{Name: "the kernel log alone, the container's cgroup named", On: bundletest.OOMPod, Edit: onlyLog("container-6.1"), Want: []string{container}},
		{Name: "no memory.events.local, one container with the pod's limit", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, func(b *bundletest.Bundle) { b.Drop(bundletest.PodGroup, "memory.events.local") }), Want: []string{container}},
		{Name: "no memory.events.local, no limit of the pod", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, func(b *bundletest.Bundle) {
			b.Drop(bundletest.PodGroup, "memory.events.local")
			b.Put(bundletest.PodGroup, "memory.max", "max")
		}), Want: []string{container}},
		{Name: "no memory.events.local, a pod of two", On: bundletest.PodLimitPod, Edit: bundletest.InOrder(withoutLog, func(b *bundletest.Bundle) {
			b.Drop(bundletest.PodGroup, "memory.events.local")
			delete(b.Files, "gaps.json")
		}), Want: []string{"container-memory-limit-oom@a likely", "container-memory-limit-oom@b likely"}},
		{Name: "the counts are of containers that are gone", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom": 16, "oom_kill": 32}, nil)), Want: []string{container}},

		{Name: "a pod-level limit, two containers", On: bundletest.PodLimitPod, Want: []string{"pod-memory-limit-oom@a proven", "pod-memory-limit-oom@b proven"},
			Reason: "PodLimit", Edits: []string{"limits.memory=640Mi", "requests.memory=160Mi"}, Has: details{Values: []string{"160Mi 167772160"}}},
		{Name: "a pod-level limit by the status alone", On: bundletest.OOMPod, Edit: onlyPodLimit("256Mi"), Want: []string{"pod-memory-limit-oom@app likely"},
			Reason: "PodLimit", Edits: []string{"limits.memory=1Gi", "requests.memory=256Mi"}},
		{Name: "a pod-level limit above the node's memory", On: bundletest.OOMPod, Edit: onlyPodLimit("1Ti"), Loose: true, Not: []string{"pod-memory-limit-oom@app likely"}},
		{Name: "a pod-level limit by the counters", On: bundletest.PodLimitPod, Edit: withoutLog, Want: []string{"pod-memory-limit-oom@a proven", "pod-memory-limit-oom@b proven"}},
		{Name: "the sum of app and sidecar", On: bundletest.SidecarPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom": 2, "oom_kill": 2}, counted{"oom": 2}), sidecarDied),
			Want: []string{"pod-memory-limit-oom@proxy proven"}},
		{Name: "the sidecar's own limit", On: bundletest.SidecarPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom": 2, "oom_kill": 2}, nil), sidecarDied),
			Want: []string{"container-memory-limit-oom@proxy proven"}},
		{Name: "a pod-level limit, and other OOMs at limits below it", On: bundletest.PodLimitPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom": 5, "oom_kill": 5}, counted{"oom": 1})),
			Loose: true, Not: []string{"pod-memory-limit-oom@a proven", "pod-memory-limit-oom@b proven"}},
		{Name: "all OOMs were of a container that still stands, and it lost nothing", On: bundletest.PodLimitPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom": 2, "oom_kill": 1}, nil), func(b *bundletest.Bundle) {
			b.MemEvents("a", counted{"oom": 2}, counted{"oom": 2})
			b.Status("a").LastTerminationState = corev1.ContainerState{}
		}), Loose: true, Not: []string{"container-memory-limit-oom@b proven"}},
		{Name: "a limit that is raised and not yet admitted", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits[corev1.ResourceMemory] = bundletest.Amounts("memory", "256Mi")[corev1.ResourceMemory]
			b.Pod().Status.Conditions = append(b.Pod().Status.Conditions, corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: corev1.PodReasonDeferred})
			b.Status("app").Resources = &corev1.ResourceRequirements{Limits: bundletest.Amounts("cpu", "500m", "memory", "128Mi"), Requests: bundletest.Amounts("cpu", "10m", "memory", "64Mi")}
			b.Status("app").AllocatedResources = bundletest.Amounts("cpu", "10m", "memory", "64Mi")
		}, Want: []string{container}},
		{Name: "a resize that is infeasible", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) {
			withoutLog(b)
			b.Status("app").Resources = b.Container("app").Resources.DeepCopy()
			b.Container("app").Resources.Limits[corev1.ResourceMemory] = bundletest.Amounts("memory", "64Gi")[corev1.ResourceMemory]
			b.Pod().Status.Conditions = append(b.Pod().Status.Conditions, corev1.PodCondition{Type: corev1.PodResizePending, Status: corev1.ConditionTrue, Reason: corev1.PodReasonInfeasible})
		}, Want: []string{container}, Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Has: details{Values: []string{"64Gi 128Mi"}}},

		{Name: "an oom at the pod's cgroup, which has no limit", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, func(b *bundletest.Bundle) { b.Put(bundletest.PodGroup, "memory.max", "max") }), Loose: true, Not: []string{"pod-memory-limit-oom@app proven"}},

		{Name: "the limit of all pods, by its counter", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom_kill": 2}, nil), func(b *bundletest.Bundle) {
			b.MemEvents(bundletest.KubepodsGroup, counted{"oom": 105, "oom_kill": 225}, counted{"oom": 1})
		}), Want: []string{"node-allocatable-oom@app likely"}, Has: details{Values: []string{"5798891520"}}},
		{Name: "the limit of the QoS slice, by its counter", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom_kill": 2}, nil), func(b *bundletest.Bundle) {
			b.MemEvents(bundletest.QosGroup, counted{"oom": 105, "oom_kill": 225}, counted{"oom": 1})
		}), Want: []string{"node-allocatable-oom@app likely"}},
		{Name: "the limit of all pods, by the log", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) {
			b.KernelLog(strings.ReplaceAll(b.OOMReport("pod-6.12", b.EndedID("app")), "oom_memcg="+b.Dir(bundletest.PodGroup), "oom_memcg=/kubepods.slice"))
		}, Want: []string{"node-allocatable-oom@app proven"}},
		{Name: "the limit of a node that is itself a container, by the log", On: bundletest.OOMPod, Edit: bundletest.InOrder(onlyLog("pod-6.12"), func(b *bundletest.Bundle) {
			log := "nodes/" + b.Node + "/kernel.log"
			b.Files[log] = strings.ReplaceAll(b.Files[log], "oom_memcg="+b.Dir(bundletest.PodGroup), "oom_memcg=/docker/"+nodeID)
			b.Files[log] = strings.ReplaceAll(b.Files[log], "stats for "+b.Dir(bundletest.PodGroup), "stats for /docker/"+nodeID)
			b.Files[log] = strings.ReplaceAll(b.Files[log], "task_memcg=/kubepods.slice", "task_memcg=/docker/"+nodeID+"/kubepods.slice")
		}), Want: []string{"node-oom@app proven"}, Reason: "NodeCgroupLimit", Has: details{Commands: []string{"docker update --memory", "abababababab"}}, Wording: bundletest.InSummary},
		{Name: "the limit of a node that is itself a container, by its counter", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom_kill": 2}, nil), func(b *bundletest.Bundle) {
			for file, text := range maps.Clone(b.Files) {
				if strings.Contains(file, "/sys/fs/cgroup/kubepods.slice/") {
					delete(b.Files, file)
					b.Files[strings.Replace(file, "/sys/fs/cgroup/", "/sys/fs/cgroup/docker/", 1)] = text
				}
			}
			for k := range 2 {
				b.Files[b.File(k, "/docker", "memory.events.local")] = "oom 1\noom_kill 0\n"
				b.Files[b.File(k, "/docker", "memory.events")] = "oom 1\noom_kill 2\n"
			}
		}), Want: []string{"node-oom@app likely"}},

		{Name: "a global OOM, by the log", On: bundletest.OOMPod, Edit: onlyLog("global-6.12"), Want: []string{"node-oom@app proven"}},
		{Name: "a global OOM, by the log beside the counters of others", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) { b.KernelLog(b.OOMReport("global-6.12", b.EndedID("app"))) }, Want: []string{"node-oom@app proven"}},
		{Name: "kills without an OOM at any level, and the event SystemOOM", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom_kill": 2}, nil), func(b *bundletest.Bundle) {
			b.Events = append(b.Events, corev1.Event{
				Name: "smt2.1", Namespace: "default",
				InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: "smt2"}, Reason: "SystemOOM", Message: "System OOM encountered, victim process: eat, pid: 333",
			})
		}), Want: []string{"node-oom@app likely"}, Reason: "NodeMemoryExhausted", Has: details{Values: []string{"eat"}, Evidence: []string{"SystemOOM"}}},
		{Name: "kills without an OOM at any level", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom_kill": 2}, nil)), Want: []string{"node-oom@app likely"}},
		{Name: "SystemOOM without a kill in the pod", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Events = append(b.Events, corev1.Event{InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: "smt2"}, Reason: "SystemOOM", Message: "System OOM encountered, victim process: eat, pid: 333"})
		}, Want: []string{"memory-healthy@ proven"}},
		{Name: "a global OOM of an init container", On: initPod, Edit: func(b *bundletest.Bundle) { b.KernelLog(b.OOMReport("global-6.12", b.EndedID("migrate"))) }, Want: []string{"node-oom@migrate proven"}},

		{Name: "cpuset.mems", On: bundletest.OOMPod, Edit: onlyLog("cpuset-6.12"), Want: []string{"numa-constrained-oom@app proven"}, Reason: "CpusetMems",
			Has: details{Values: []string{"1 cpuset.mems"}}},
		{Name: "a memory policy", On: bundletest.OOMPod, Edit: onlyLog("mempolicy-6.1"), Want: []string{"numa-constrained-oom@app proven"}, Reason: "MemoryPolicy",
			Has: details{Values: []string{"1"}}, Wording: bundletest.InSummary},

		{Name: "a group that the application made", On: childPod, Edit: bundletest.InOrder(withoutLog, withNestedJob(counted{"oom": 3, "oom_kill": 2}, counted{"oom": 3, "oom_kill": 2}, "67108864")),
			Want: []string{"nested-cgroup-oom@app proven"}, Has: details{Values: []string{"64Mi 67108864"}}, Wording: bundletest.InSummary},
		{Name: "such a group in a container that also hit its limit", On: childPod, Edit: bundletest.InOrder(withoutLog, func(b *bundletest.Bundle) {
			withNestedJob(counted{"oom": 3, "oom_kill": 2}, counted{"oom": 3, "oom_kill": 2}, "67108864")(b)
			b.MemEvents("app", counted{"oom": 4, "oom_kill": 2}, counted{"oom": 1})
		}), Want: []string{"nested-cgroup-oom@app likely"}, Wording: bundletest.InSummary},
		{Name: "such a group in a container whose own counters cannot be read", On: childPod, Edit: bundletest.InOrder(withoutLog, func(b *bundletest.Bundle) {
			withNestedJob(counted{"oom": 3, "oom_kill": 2}, counted{"oom": 3, "oom_kill": 2}, "67108864")(b)
			b.Put("app", "memory.events.local", "garbage")
		}), Want: []string{"nested-cgroup-oom@app likely"}, Wording: bundletest.InSummary},
		{Name: "a group that the application made, killed at the container's limit", On: childPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom": 3, "oom_kill": 2}, nil), func(b *bundletest.Bundle) {
			withNestedJob(counted{"oom_kill": 2}, counted{"oom_kill": 2}, "max")(b)
			b.MemEvents("app", counted{"oom": 3, "oom_kill": 2}, counted{"oom": 3})
		}), Want: []string{container}},
		{Name: "the group of crun", On: childPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom": 3, "oom_kill": 2}, nil), func(b *bundletest.Bundle) {
			b.MemEvents("app", counted{"oom": 3, "oom_kill": 2}, counted{"oom": 3})
			b.AddChildCgroup("app", "container", map[string]string{"memory.max": "max\n", "memory.events": "oom 0\noom_kill 2\n", "memory.events.local": "oom 0\noom_kill 2\n"})
		}), Want: []string{container}},
		{Name: "a group that the application made, by the log alone", On: bundletest.OOMPod, Edit: bundletest.InOrder(onlyLog("container-6.1"), func(b *bundletest.Bundle) {
			log := "nodes/" + b.Node + "/kernel.log"
			b.Files[log] = strings.ReplaceAll(b.Files[log], ".scope,task_memcg", ".scope/job,task_memcg")
			b.Files[log] = strings.ReplaceAll(b.Files[log], ".scope,task=", ".scope/job,task=")
		}), Want: []string{"nested-cgroup-oom@app proven"}},

		{Name: "the status alone", On: bundletest.OOMPod, Edit: bundletest.OnlyAPI, Want: []string{"container-memory-limit-oom@app likely"}},
		{Name: "the status alone, and no limit", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.OnlyAPI, func(b *bundletest.Bundle) { b.Container("app").Resources.Limits = nil }), Want: []string{"node-oom@app likely"}},
		{Name: "the status and a log of that time without the kill", On: bundletest.OOMPod, Edit: bundletest.InOrder(onlyLog(), func(b *bundletest.Bundle) {
			b.KernelLog("[    1.000000] Linux version 6.12\n", "[ 4100.000000] eth0: link up\n")
		}), Want: []string{unproven}},
		{Name: "the status and a log that begins later", On: bundletest.OOMPod, Edit: bundletest.InOrder(onlyLog(), func(b *bundletest.Bundle) { b.KernelLog("[ 4100.000000] eth0: link up\n") }), Want: []string{"container-memory-limit-oom@app likely"}},
		{Name: "the pod's cgroup was made anew", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(nil, nil)), Want: []string{unproven}},
		{Name: "the pod's memory.events cannot be read", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, func(b *bundletest.Bundle) {
			b.Put(bundletest.PodGroup, "memory.events", "garbage")
			b.Put(bundletest.PodGroup, "memory.events.local", "garbage")
		}), Want: []string{"container-memory-limit-oom@app likely"}},
		{Name: "no sign of an OOM", On: bundletest.ThrottledPod, Want: []string{"memory-healthy@ proven"}},

		{Name: "an init container at its own limit", On: initPod, Want: []string{"init-container-oom@migrate proven"}, Reason: "ContainerLimit", CauseConfidence: report.Likely,
			Edits: []string{"limits.memory=512Mi", "requests.memory=64Mi"}, Has: details{Values: []string{"64Mi 67108864"}}},
		{Name: "an init container that the pod waits for", On: initPod, Edit: func(b *bundletest.Bundle) { b.Pod().Status.Phase = corev1.PodPending }, Want: []string{"init-container-oom@migrate proven"},
			Reason: "ContainerLimit", CauseConfidence: report.Likely, Edits: []string{"limits.memory=512Mi", "requests.memory=64Mi"}, Wording: bundletest.InFigures},
		{Name: "an init container beside a sidecar that was started before it", On: initPod, Edit: func(b *bundletest.Bundle) {
			always := corev1.ContainerRestartPolicyAlways
			proxy := corev1.Container{Name: "proxy", RestartPolicy: &always, Resources: *b.Container("app").Resources.DeepCopy()}
			b.Pod().Spec.InitContainers = append([]corev1.Container{proxy}, b.Pod().Spec.InitContainers...)
		}, Want: []string{"init-container-oom@migrate proven"}, Reason: "PodLimit", Edits: []string{"limits.memory=512Mi", "requests.memory=64Mi"},
			Has: details{Values: []string{"64Mi"}}},
		{Name: "an init container before a sidecar that was not started", On: initPod, Edit: func(b *bundletest.Bundle) {
			always := corev1.ContainerRestartPolicyAlways
			proxy := corev1.Container{Name: "proxy", RestartPolicy: &always, Resources: *b.Container("app").Resources.DeepCopy()}
			b.Pod().Spec.InitContainers = append(b.Pod().Spec.InitContainers, proxy)
		}, Want: []string{"init-container-oom@migrate proven"}, Reason: "ContainerLimit", CauseConfidence: report.Likely,
			Edits: []string{"limits.memory=512Mi", "requests.memory=64Mi"}, Has: details{Values: []string{"64Mi"}}},
		{Name: "an init container at its own limit, by the counters", On: initPod, Edit: bundletest.InOrder(withoutLog, bundletest.WithEnd("migrate", facts.ReasonOOMKilled, 137)), Want: []string{"init-container-oom@migrate proven"}},

		{Name: "a volume outlives the container", On: tmpfsPod, Want: []string{"container-start-oom@app proven"}, Reason: "MemoryVolumeFull",
			Edits: []string{"Pod shop/oom-tmpfs-2 create"}, Has: details{Values: []string{"58.61Mi 61456384", "sizeLimit 200Mi"}}},
		{Name: "a start that failed for another reason", On: tmpfsPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(nil, nil)), Want: nil},
		{Name: "a start that the runtime calls an OOM, nothing left behind", On: tmpfsPod, Edit: bundletest.InOrder(bundletest.OnlyAPI, func(b *bundletest.Bundle) {
			b.LastExit("app").Message = "failed to create containerd task: runc create failed: container init was OOM-killed (memory limit too low?): unknown"
		}), Want: []string{"container-start-oom@app likely"}, Reason: "MemoryLimitTooSmall", Edits: []string{"limits.memory=128Mi", "requests.memory=128Mi"}},
		{Name: "a SystemOOM at the end, and no limit", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.OnlyAPI, func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits = nil
			b.Events = append(b.Events, corev1.Event{Name: "smt2.2", Namespace: "default", LastTimestamp: b.LastExit("app").FinishedAt,
				InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: "smt2"}, Reason: "SystemOOM", Message: "System OOM encountered, victim process: eat, pid: 333"})
		}), Want: []string{"node-oom@app likely"}, Reason: "NodeMemoryExhausted", Has: details{Evidence: []string{"SystemOOM"}}, Wording: bundletest.InFigures},
		{Name: "a SystemOOM at the end, no counters", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.OnlyAPI, func(b *bundletest.Bundle) {
			at := b.LastExit("app").FinishedAt
			b.Events = append(b.Events, corev1.Event{Name: "smt2.2", Namespace: "default", LastTimestamp: at,
				InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: "smt2"}, Reason: "SystemOOM", Message: "System OOM encountered, victim process: eat, pid: 333"})
		}), Want: []string{"node-oom@app likely"}},
		{Name: "a SystemOOM at the end, of a kubelet that says so of every OOM", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.OnlyAPI, bundletest.WithVersion("v1.20.4"), func(b *bundletest.Bundle) {
			b.LastExit("app").Reason = "OOM Killed"
			withNodeOOM(b, b.LastExit("app").FinishedAt.Time)
		}), Want: []string{"container-memory-limit-oom@app likely"}, Reason: "ContainerLimit", CauseConfidence: report.Likely,
			Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Has: details{Values: []string{"SystemOOM"}}},
		{Name: "the same on the node's report", On: bundletest.OOMPod, Node: true, Edit: bundletest.InOrder(bundletest.OnlyAPI, bundletest.WithVersion("v1.20.4"), func(b *bundletest.Bundle) {
			withNodeOOM(b, b.LastExit("app").FinishedAt.Time)
		}), Want: []string{"node-oom@ possible"}},
		{Name: "the limit was resized after the kill", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) {
			b.Put(bundletest.PodGroup, "memory.max", "268435456")
		}, Want: []string{container}, Reason: "ContainerLimit", CauseConfidence: report.Likely, Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"},
			Has: details{Values: []string{"128Mi 134217728"}}},
		{Name: "a start that failed with room to spare", On: tmpfsPod, Edit: bundletest.InOrder(withoutLog, func(b *bundletest.Bundle) {
			b.Put(bundletest.PodGroup, "memory.current", "2097152")
			b.Set(bundletest.PodGroup, "memory.stat", map[string]int64{"anon": 200_000, "file": 0, "shmem": 0})
			b.LastExit("app").Message = `exec: "server": executable file not found in $PATH: unknown`
		}), Loose: true, Not: []string{"container-start-oom@app likely", "container-start-oom@app proven"}},

		{Name: "the pod's limit in the cgroup of a container without one", On: bundletest.PodLimitPod, Edit: func(b *bundletest.Bundle) {
			id := b.EndedID("a")
			b.KernelLog(strings.ReplaceAll(b.OOMReport("pod-6.12", id), "oom_memcg="+b.Dir(bundletest.PodGroup), "oom_memcg="+b.Dir(bundletest.PodGroup)+"/"+b.ScopeName(id)))
		}, Loose: true, Want: []string{"container-memory-limit-oom@a proven"}, Reason: "PodLimit", Edits: []string{"limits.memory=640Mi", "requests.memory=160Mi"},
			Has: details{Commands: []string{`{"spec":{"resources":{"limits":{"memory":"640Mi"}`}}, Wording: bundletest.InSummary},
		{Name: "a container that two restarts ago cannot be told from its neighbour", On: bundletest.PodLimitPod, Edit: func(b *bundletest.Bundle) {
			b.ForgetTree()
			b.KernelLog(b.OOMReport("pod-6.12", strings.Repeat("0f", 32)))
			for _, name := range []string{"a", "b"} {
				bundletest.WithEnd(name, "Error", 1)(b)
			}
		}, Loose: true, Want: []string{"pod-memory-limit-oom@ proven"}},
	}}
}

// nestedJob makes a group "job" inside container app and lets all groups above
// count its events.
func withNestedJob(tree, local counted, limit string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		text := func(c counted) string {
			return bundletest.WithKeys(b.T, "low 0\nhigh 0\nmax 0\noom 0\noom_kill 0\noom_group_kill 0\n", c)
		}
		b.AddChildCgroup("app", "job", map[string]string{"memory.max": limit + "\n", "memory.events": text(tree), "memory.events.local": text(local)})
		b.MemEvents("app", tree, nil)
		b.MemEvents(bundletest.PodGroup, tree, nil)
	}
}
