package evictions

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// withCondition gives the node a condition that is true.
func withCondition(kind corev1.NodeConditionType) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		node := b.Object()
		for i := range node.Status.Conditions {
			if node.Status.Conditions[i].Type == kind {
				node.Status.Conditions[i].Status = corev1.ConditionTrue
			}
		}
	}
}

// withVolume gives the pod an emptyDir volume that container app mounts.
func withVolume(name, limit string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		q := bundletest.Amounts("x", limit)["x"]
		b.Pod().Spec.Volumes = append(b.Pod().Spec.Volumes, corev1.Volume{Name: name, EmptyDir: &corev1.EmptyDirVolumeSource{SizeLimit: &q}})
		b.Container("app").VolumeMounts = append(b.Container("app").VolumeMounts, corev1.VolumeMount{Name: name, MountPath: "/scratch"})
	}
}

// withAvailable makes memory.available of the node an amount, by its files.
func withAvailable(amount int64) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Files[b.Root("proc/meminfo")] = fmt.Sprintf("MemTotal:        %d kB\nSwapTotal:       0 kB\n", bundletest.SMT2Memory>>10)
		for _, k := range b.Samples() {
			b.Files[b.File(k, "/", "memory.stat")] = bundletest.WithKeys(b.T, b.Files[b.File(k, "/", "memory.stat")],
				map[string]int64{"anon": bundletest.SMT2Memory - amount, "file": 1 << 20, "inactive_file": 1 << 20})
		}
	}
}

// withSummary is the kubelet's summary: what memory is available on the node, and
// the working set of pods by UID.
func withSummary(available int64, pods ...string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		var list []string
		for i := 0; i+1 < len(pods); i += 2 {
			uid := pods[i]
			if uid == "" {
				uid = string(b.Pod().UID)
			}
			list = append(list, fmt.Sprintf(`{"podRef":{"name":"x","namespace":"shop","uid":%q},"memory":{"workingSetBytes":%s},
				"containers":[{"name":"app","rootfs":{"usedBytes":%s},"logs":{"usedBytes":0}}],"process_stats":{"process_count":%s}}`, uid, pods[i+1], pods[i+1], pods[i+1]))
		}
		b.Files["nodes/"+b.Node+"/stats-summary.json"] = fmt.Sprintf(`{"node":{"memory":{"availableBytes":%d,"workingSetBytes":%d},
			"fs":{"availableBytes":90,"capacityBytes":1000,"inodesFree":900,"inodes":1000},"rlimit":{"maxpid":1000,"curproc":100}},"pods":[%s]}`,
			available, bundletest.SMT2Memory-available, strings.Join(list, ","))
	}
}

// withDisk gives the node's disk so many free inodes and bytes of 1000, and the kubelet thresholds for memory alone where setting is named.
func withDisk(setting string, inodes, room int) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		thresholds := map[string]string{"memory.available": "100Mi", "nodefs.inodesFree": "5%", "nodefs.available": "1%"}
		if setting != "" {
			thresholds = map[string]string{"memory.available": "100Mi"}
		}
		b.SetKubeletConfig(map[string]any{"evictionHard": thresholds})
		b.Files["nodes/"+b.Node+"/stats-summary.json"] = fmt.Sprintf(`{"node":{"memory":{"availableBytes":%d,"workingSetBytes":%d},
			"fs":{"availableBytes":%d,"capacityBytes":1000,"inodesFree":%d,"inodes":1000,"inodesUsed":%d}},"pods":[{"podRef":{"uid":"%s"},"memory":{"workingSetBytes":1}}]}`,
			4<<30, bundletest.SMT2Memory-4<<30, room, inodes, 1000-inodes, b.Pod().UID)
	}
}

// thresholdMet adds the kubelet's event that it makes room in memory.
func thresholdMet(ago time.Duration) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Events = append(b.Events, corev1.Event{LastTimestamp: metav1.NewTime(bundletest.Captured.Add(ago)), InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: b.Node},
			Reason: "EvictionThresholdMet", Message: "Attempting to reclaim memory"})
	}
}

// withMeminfo leaves of a node of 10 GB what /proc/meminfo and /proc/loadavg tell: so many kB free, and so many in huge pages.
func withMeminfo(free, huge int) func(*bundletest.Bundle) {
	return bundletest.InOrder(bundletest.OnlyAPI, func(b *bundletest.Bundle) {
		b.Files[b.Root("proc/meminfo")] = fmt.Sprintf("MemTotal: 10000000 kB\nMemFree: 50000 kB\nMemAvailable: %d kB\nCached: 30000 kB\nHugetlb: %d kB\n", free, huge)
		b.Files[b.Root("proc/loadavg")] = "378.90 324.11 182.45 2/488 12345\n"
	})
}

// withClaim gives the pod a volume by a claim, with so many of its inodes and bytes free.
func withClaim(inodes, ofInodes, room, ofRoom int, readOnly bool) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Pod().Spec.Volumes = append(b.Pod().Spec.Volumes, corev1.Volume{Name: "data"})
		b.Container("app").VolumeMounts = append(b.Container("app").VolumeMounts, corev1.VolumeMount{Name: "data", MountPath: "/data", ReadOnly: readOnly})
		b.Files["nodes/"+b.Node+"/stats-summary.json"] = fmt.Sprintf(`{"pods":[{"podRef":{"uid":"%s","name":"%s"},"volume":[{"name":"data","pvcRef":{"name":"data","namespace":"shop"},
			"inodesFree":%d,"inodes":%d,"availableBytes":%d,"capacityBytes":%d}]}]}`, b.Pod().UID, b.Pod().Name, inodes, ofInodes, room, ofRoom)
	}
}

// withNodeMemory leaves MemoryPressure and what the kubelet counts as used of the node, of it by processes, and by the pod.
func withNodeMemory(used, processes, pod uint64) func(*bundletest.Bundle) {
	return bundletest.InOrder(bundletest.OnlyAPI, withCondition(corev1.NodeMemoryPressure), func(b *bundletest.Bundle) {
		b.Files["nodes/"+b.Node+"/stats-summary.json"] = fmt.Sprintf(`{"node":{"memory":{"availableBytes":1000,"workingSetBytes":%d,"rssBytes":%d}},"pods":[{"podRef":{"uid":"%s"},"memory":{"workingSetBytes":%d}}]}`,
			used, processes, b.Pod().UID, pod)
	})
}

// withProcesses has the node run so many processes and threads of 32768, 500 of them in the pod.
func withProcesses(n int) func(*bundletest.Bundle) {
	return bundletest.InOrder(bundletest.OnlyAPI, func(b *bundletest.Bundle) {
		b.Files["nodes/"+b.Node+"/stats-summary.json"] = fmt.Sprintf(`{"node":{"rlimit":{"maxpid":32768,"curproc":%d}},"pods":[{"podRef":{"uid":"%s","name":"%s","namespace":"%s"},"process_stats":{"process_count":500}}]}`,
			n, b.Pod().UID, b.Pod().Name, b.Pod().Namespace)
	})
}

func evictionsFamily() bundletest.Family {
	pressure := "evicted-node-pressure@ proven"
	local := "evicted-local-storage@ proven"
	unfinished := "eviction-unfinished@ proven"
	next := "eviction-next@ likely"
	none := []string(nil)
	low := withAvailable(93 << 20)
	// The disk of withSummary is short as well; where memory is asked about it is not.
	noDisk := func(b *bundletest.Bundle) {
		b.SetKubeletConfig(map[string]any{"evictionHard": map[string]string{"memory.available": "100Mi"}})
	}
	return bundletest.Family{Name: "evictions", Codes: []report.Code{
		report.EvictedNodePressure, report.EvictedLocalStorage, report.EvictionUnfinished, report.EvictionNext, report.DiskExhausted, report.PIDsLimitReached, report.VolumeFull, report.NodeMemoryShort,
	}, Cases: []bundletest.RuleCase{
		{Name: "evicted for memory", On: bundletest.OOMPod, Edit: bundletest.WithStatus(bundletest.LowOnMemory), Want: []string{pressure},
			Reason: "Evicted", Has: details{Values: []string{"93Mi 100Mi"}, Evidence: []string{"evictionHard[memory.available]=100Mi"}}, Wording: bundletest.InEvidence},
		{Name: "evicted for memory, with who used how much", On: bundletest.OOMPod, Edit: bundletest.InOrder(
			bundletest.WithStatus(bundletest.LowOnMemory+"Container app was using 500Mi, request is 100Mi, has larger consumption of memory. "),
			bundletest.WithEvictionEvent(bundletest.LowOnMemory, time.Minute, "starved_resource", "memory", "offending_containers", "app", "offending_containers_usage", "500Mi")),
			Want: []string{pressure}, Reason: "Evicted", Edits: []string{"requests.memory=128Mi"},
			Has: details{Values: []string{"2026-11-30T07:06:47Z", "500Mi 100Mi", "metadata.annotations[offending_containers_usage]"}}, Wording: bundletest.InSummary},
		{Name: "evicted for memory of several containers, others filled the node", On: bundletest.OOMPod, Edit: bundletest.WithStatus(bundletest.LowOnMemory + "Container app was using 50Mi, request is 0, has larger consumption of memory. Container side was using 30Mi, request is 0, has larger consumption of memory. "),
			Want: []string{pressure}, Reason: "Evicted", Edits: []string{"requests.memory=112Mi"}, Has: details{Values: []string{"requests.memory"}}, Wording: bundletest.InFigures},
		{Name: "evicted for memory that is page cache", On: bundletest.OOMPod, Edit: bundletest.InOrder(withNodeMemory(6<<30, 1<<30, 1<<20), bundletest.WithStatus(bundletest.LowOnMemory)), Want: []string{pressure},
			Reason: "Evicted", Has: details{Commands: []string{"vm.drop_caches=3"}}},
		{Name: "evicted for memory, without statistics", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithStatus(bundletest.LowOnMemory), bundletest.WithEvictionEvent(bundletest.LowOnMemory, time.Minute)),
			Want: []string{pressure}, Reason: "Evicted", Has: details{Values: []string{"starved_resource"}}},
		{Name: "evicted for memory, below its request", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithStatus(bundletest.LowOnMemory), bundletest.WithEvictionEvent(bundletest.LowOnMemory, time.Minute, "starved_resource", "memory")),
			Want: []string{pressure}, Reason: "Evicted", Has: details{Evidence: []string{"metadata.annotations[starved_resource]"}},
			HasNot: details{Edits: []string{"requests.memory=128Mi"}}, Wording: bundletest.InSummary},
		{Name: "evicted for memory, ranked in the kubelet's log", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithStatus(bundletest.LowOnMemory), bundletest.WithEvictionEvent(bundletest.LowOnMemory, time.Minute), func(b *bundletest.Bundle) {
			b.Files["nodes/smt2/kubelet.log"] = strings.Join([]string{
				`2026-11-30T06:00:00.100000+0000 smt2 kubelet[1]: I1130 06:00:00.1 1 eviction_manager.go:427] "Eviction manager: pods ranked for eviction" pods=["shop/oom"]`,
				`2026-11-30T07:06:46.100000+0000 smt2 kubelet[1]: I1130 07:06:46.1 1 eviction_manager.go:427] "Eviction manager: pods ranked for eviction" pods=["shop/hog","shop/oom","shop/burst"]`,
				`2026-11-30T07:06:46.200000+0000 smt2 kubelet[1]: "Eviction manager: pods ranked for eviction" pods=["shop/oom`,
			}, "\n")
		}), Want: []string{pressure}, Reason: "Evicted", Has: details{Values: []string{"2 3", "shop/hog shop/oom shop/burst"}}},
		{Name: "evicted at a soft threshold", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithStatus("The node was low on resource: memory. Threshold quantity: 1Gi, available: 1000Mi. "), func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"evictionSoft": map[string]string{"memory.available": "1Gi"}, "evictionSoftGracePeriod": map[string]string{"memory.available": "1m30s"}})
		}), Want: []string{pressure}, Reason: "Evicted", Has: details{Values: []string{"1m30s"}}},
		{Name: "evicted for disk, the threshold a percentage", On: bundletest.OOMPod, Edit: bundletest.WithStatus("The node was low on resource: ephemeral-storage. Threshold quantity: 25725992, available: 20Mi. Container app was using 1Gi, request is 0, has larger consumption of ephemeral-storage. "),
			Want: []string{pressure}, Reason: "Evicted", HasNot: details{Edits: []string{"requests.ephemeral-storage=1280Mi"}},
			Has: details{Values: []string{"1Gi 0"}, Evidence: []string{"evictionHard[nodefs.available]=1%"}}},
		{Name: "evicted for disk that others filled", On: bundletest.OOMPod, Edit: bundletest.WithStatus("The node was low on resource: ephemeral-storage. Threshold quantity: 2146223340, available: 1883424Ki. Container app was using 52676Ki, request is 10Mi, has larger consumption of ephemeral-storage. "),
			Want: []string{pressure}, Reason: "Evicted", Has: details{Values: []string{"1883424Ki"}, Commands: []string{"du -xkd"}},
			HasNot: details{Edits: []string{"requests.memory=128Mi"}}, Wording: bundletest.InFigures},
		{Name: "evicted for inodes", On: bundletest.OOMPod, Edit: bundletest.WithStatus("The node was low on resource: inodes. "), Want: []string{pressure}, Reason: "Evicted",
			Has: details{Values: []string{"inodes"}}},
		{Name: "refused for a condition", On: bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "reject-smt"), Edit: bundletest.WithStatus("Pod was rejected: The node had condition: [MemoryPressure DiskPressure]. "),
			Want: []string{pressure}, Reason: "Evicted", Has: details{Values: []string{"MemoryPressure DiskPressure"}}, Wording: bundletest.InSummary},
		{Name: "evicted for a reason of its own", On: bundletest.OOMPod, Edit: bundletest.WithStatus("somebody said so\x1b[2J"), Want: []string{"evicted-node-pressure@ likely"}},
		{Name: "failed for another reason", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithStatus(bundletest.LowOnMemory), func(b *bundletest.Bundle) { b.Pod().Status.Reason = "Terminated" }), Want: none},

		{Name: "an emptyDir volume over its limit", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithStatus(`Usage of EmptyDir volume "scratch" exceeds the limit "1Gi". `), withVolume("scratch", "1Gi")),
			Want: []string{local}, Reason: "EmptyDirSizeLimit", Edits: []string{"emptyDir.sizeLimit=2Gi"},
			Has: details{Values: []string{"scratch sizeLimit 1Gi"}, Evidence: []string{"spec.volumes[1].emptyDir.sizeLimit=1Gi"}}, Wording: bundletest.InEvidence},
		{Name: "an unnamed emptyDir volume, one of two", On: bundletest.OOMPod,
			Edit: bundletest.InOrder(bundletest.WithStatus("The node was low on resource: EmptyDir."), withVolume("scratch", "1Gi"), withVolume("spool", "3Gi")),
			Want: []string{local}, Reason: "EmptyDirSizeLimit", HasNot: details{Values: []string{"2Gi"}}},
		{Name: "an emptyDir volume that the spec no longer has", On: bundletest.OOMPod, Edit: bundletest.WithStatus(`Usage of EmptyDir volume "scratch" exceeds the limit "1Gi". `), Want: []string{local}},
		{Name: "a container over its limit", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithStatus(`Container app exceeded its local ephemeral storage limit "2Gi". `), func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits["ephemeral-storage"] = bundletest.Amounts("x", "2Gi")["x"]
		}), Want: []string{"evicted-local-storage@app proven"}, Reason: "EphemeralStorageLimit", Edits: []string{"limits.ephemeral-storage=4Gi"},
			Has: details{Values: []string{"limits.ephemeral-storage 2Gi"}}, Wording: bundletest.InSummary},
		{Name: "the pod over the sum of its limits", On: bundletest.PodLimitPod, Edit: bundletest.InOrder(bundletest.WithStatus("Pod ephemeral local storage usage exceeds the total limit of containers 3Gi. "), func(b *bundletest.Bundle) {
			b.Container("a").Resources.Limits = bundletest.Amounts("ephemeral-storage", "1Gi")
			b.Container("b").Resources.Limits = bundletest.Amounts("ephemeral-storage", "2Gi")
		}), Want: []string{local}, Reason: "EphemeralStorageLimit", Has: details{Values: []string{"limits.ephemeral-storage 3Gi", "1Gi 2Gi 3Gi"}}},
		{Name: "a sum that the kubelet gives in bytes", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithStatus("Pod ephemeral local storage usage exceeds the total limit of containers 1073741824. "), func(b *bundletest.Bundle) {
			b.Container("app").Resources.Limits["ephemeral-storage"] = bundletest.Amounts("x", "1Gi")["x"]
		}), Want: []string{local}, Reason: "EphemeralStorageLimit", Edits: []string{"limits.ephemeral-storage=2Gi"},
			Has: details{Values: []string{"ephemeral-storage 1Gi"}}},

		{Name: "an attempt that got nowhere", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithEvictionEvent(bundletest.LowOnMemory, 5*time.Minute), func(b *bundletest.Bundle) {
			b.Event("ExceededGracePeriod", "", "Container runtime did not kill the pod within specified grace period.", bundletest.Captured.Add(-5*time.Minute+10*time.Second))
		}), Want: []string{unfinished},
			Has:     details{Values: []string{"5m0s", "starved_resource"}, Evidence: []string{"ExceededGracePeriod"}, Cautions: []report.CautionKind{report.CautionSideEffect}},
			Wording: bundletest.InRemedies},
		{Name: "an attempt that got nowhere, no other event", On: bundletest.OOMPod, Edit: bundletest.WithEvictionEvent(bundletest.LowOnMemory, 5*time.Minute), Want: []string{unfinished},
			HasNot: details{Values: []string{"ExceededGracePeriod"}}},
		{Name: "an attempt on a node that is not Ready", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithEvictionEvent(bundletest.LowOnMemory, 5*time.Minute), func(b *bundletest.Bundle) {
			for i := range b.Object().Status.Conditions {
				if c := &b.Object().Status.Conditions[i]; c.Type == corev1.NodeReady {
					c.Status = corev1.ConditionUnknown
				}
			}
		}), Want: []string{"eviction-unfinished@ likely"}},
		{Name: "an attempt without a time", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithEvictionEvent(bundletest.LowOnMemory, 5*time.Minute), func(b *bundletest.Bundle) {
			e := &b.Events[len(b.Events)-1]
			e.FirstTimestamp = metav1.Time{}
			e.LastTimestamp = metav1.Time{}
		}), Want: []string{unfinished}, HasNot: details{Parts: []string{"0001"}}},
		{Name: "an attempt under way", On: bundletest.OOMPod, Edit: bundletest.WithEvictionEvent(bundletest.LowOnMemory, 20*time.Second), Want: []string{"eviction-unfinished@ likely"},
			Has: details{Values: []string{"2026-11-30T07:07:27Z"}}, Wording: bundletest.InSummary},
		{Name: "an attempt under way for too long", On: bundletest.OOMPod, Edit: bundletest.WithEvictionEvent(bundletest.LowOnMemory, 31*time.Second), Want: []string{unfinished}},
		{Name: "an attempt for a volume", On: bundletest.OOMPod, Edit: bundletest.WithEvictionEvent(`Usage of EmptyDir volume "scratch" exceeds the limit "1Gi". `, 5*time.Minute), Want: []string{unfinished},
			Has: details{Values: []string{"sizeLimit 1Gi"}}},
		{Name: "an attempt, and the container started again since", On: bundletest.ExclusivePod, Edit: bundletest.InOrder(bundletest.WithEvictionEvent(bundletest.LowOnMemory, 5*time.Minute), func(b *bundletest.Bundle) {
			b.Status("app").State.Running.StartedAt = metav1.NewTime(bundletest.Captured.Add(-time.Minute))
		}), Want: []string{unfinished}, Has: details{Evidence: []string{"status.containerStatuses[app].state.running.startedAt=2026-11-30T07:06:47Z"}}, Wording: bundletest.InEvidence},
		{Name: "a grace period exceeded before", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithEvictionEvent(bundletest.LowOnMemory, 5*time.Minute), func(b *bundletest.Bundle) {
			b.Event("ExceededGracePeriod", "", "Container runtime did not kill the pod within specified grace period.", bundletest.Captured.Add(-time.Hour))
		}), Want: []string{unfinished}, HasNot: details{Values: []string{"ExceededGracePeriod"}}},
		{Name: "an attempt on an earlier pod of the name", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithEvictionEvent(bundletest.LowOnMemory, 5*time.Minute), func(b *bundletest.Bundle) {
			b.Events[len(b.Events)-1].InvolvedObject.UID = "other"
		}), Want: []string{"evicted-node-pressure@ likely"}, Has: details{Severities: []report.Severity{report.Warning}, Evidence: []string{"Evicted"}}, Wording: bundletest.InEvidence},
		{Name: "somebody else's event Evicted", On: bundletest.OOMPod, Edit: bundletest.WithEvictionEvent("Evicted pod: Underutilized", 5*time.Minute), Want: none},
		{Name: "an attempt on a pod that has ended otherwise", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithEvictionEvent(bundletest.LowOnMemory, 5*time.Minute), func(b *bundletest.Bundle) { b.Pod().Status.Phase = corev1.PodSucceeded }), Want: none},
		{Name: "an attempt, and then a shutdown of the node", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.WithEvictionEvent(bundletest.LowOnMemory, 30*time.Minute), func(b *bundletest.Bundle) {
			b.Pod().Status.Phase = corev1.PodSucceeded
			b.Pod().Status.Conditions = []corev1.PodCondition{{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: corev1.PodReasonTerminationByKubelet, Message: "Pod was terminated in response to imminent node shutdown."}}
		}), Want: none},
		{Name: "a deletion by a taint", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) {
			b.Event("TaintManagerEviction", "", "Marking for deletion Pod shop/oom", bundletest.Captured.Add(-time.Minute))
		}, Want: none},
		{Name: "on the node's report: evicted and attempted", On: bundletest.OOMPod, Node: true, Edit: bundletest.InOrder(bundletest.WithOtherPod("gone", 0, "1"), bundletest.WithEvictionEvent(bundletest.LowOnMemory, 5*time.Minute), func(b *bundletest.Bundle) {
			b.Pods[1].Status = corev1.PodStatus{Phase: corev1.PodFailed, Reason: "Evicted", Message: bundletest.LowOnMemory}
		}), Want: []string{pressure, unfinished}, Has: details{Values: []string{"1", "shop/gone"}}, Wording: bundletest.InSummary},

		{Name: "below the threshold, by the node's files", On: bundletest.ThrottledPod, Edit: low, Want: []string{next},
			Reason: "MemoryPressure", Has: details{Values: []string{"memory.available 93Mi 7Mi 100Mi"}, Arithmetic: []string{"− 6133387264 + 1048576 − 1048576 = 97517568"}},
			Wording: bundletest.InSummary},
		{Name: "near the threshold", On: bundletest.ThrottledPod, Edit: withAvailable(300 << 20), Want: []string{next}, Reason: "MemoryPressure",
			Has: details{Values: []string{"300Mi 200Mi 100Mi"}}, Wording: bundletest.InSummary},
		{Name: "far from the threshold", On: bundletest.ThrottledPod, Edit: withAvailable(1 << 30), Want: none},
		{Name: "no threshold for memory", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(low, func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"evictionHard": map[string]string{"nodefs.available": "1%"}})
		}), Want: none},
		{Name: "a threshold that cannot be read", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(low, func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"evictionHard": map[string]string{"memory.available": "lots"}})
		}), Want: none},
		{Name: "a soft threshold", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withAvailable(900<<20), func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"evictionSoft": map[string]string{"memory.available": "1Gi"}, "evictionSoftGracePeriod": map[string]string{"memory.available": "2m"}, "evictionMinimumReclaim": map[string]string{"memory.available": "500Mi"}})
		}), Want: []string{next}, Reason: "MemoryPressure",
			Has: details{Values: []string{"124Mi 1Gi", "2m0s"}, Evidence: []string{"evictionMinimumReclaim[memory.available]=500Mi"}}, Wording: bundletest.InEvidence | bundletest.InSummary},
		{Name: "all pods near their limit", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withAvailable(2<<30), func(b *bundletest.Bundle) {
			b.Put(bundletest.KubepodsGroup, "memory.current", "5798891520")
			b.Set(bundletest.KubepodsGroup, "memory.stat", map[string]int64{"inactive_file": 0})
		}), Want: []string{next}, Reason: "MemoryPressure", Has: details{Values: []string{"allocatableMemory.available 0"}}},
		{Name: "no configuration", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(low, func(b *bundletest.Bundle) { b.ForgetKnown("nodes/smt2/configz.json") }), Want: none},
		{Name: "by the kubelet's summary", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(noDisk, withSummary(93<<20, "", "99999999")), Want: []string{next},
			Reason: "MemoryPressure", Has: details{Values: []string{"kubelet:/stats/summary", "95.37Mi"}, Evidence: []string{"node.memory.availableBytes=97517568"}}},
		{Name: "another pod goes first: further above its request", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(noDisk, bundletest.WithOtherPod("hog", 0, "1"), withSummary(93<<20, "", "99999999", bundletest.OtherUID, "199999999")), Want: none},
		{Name: "another pod goes first: it has no statistics", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(noDisk, bundletest.WithOtherPod("hog", 1000, "1Gi"), withSummary(93<<20, "", "99999999")), Want: none},
		{Name: "another pod has the higher priority", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(noDisk, bundletest.WithOtherPod("hog", 1000, "1"), withSummary(93<<20, "", "99999999", bundletest.OtherUID, "199999999")), Want: []string{next},
			Reason: "MemoryPressure", Has: details{Values: []string{"2 shop/hog", "1000"}}},
		{Name: "another pod stays below its request", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(noDisk, bundletest.WithOtherPod("hog", -5, "1Gi"), withSummary(93<<20, "", "99999999", bundletest.OtherUID, "199999999")), Want: []string{next}},
		{Name: "another pod is critical", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(noDisk, bundletest.WithOtherPod("hog", 2000000000, "1"), func(b *bundletest.Bundle) {
			b.Pod().Spec.Priority = new(int32)
			*b.Pod().Spec.Priority = 2000000001 - 2
		},
			withSummary(93<<20, bundletest.OtherUID, "199999999", "", "99999999")), Want: []string{next}},
		{Name: "the pod itself is critical", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(noDisk, func(b *bundletest.Bundle) { b.Pod().Spec.Priority = new(int32); *b.Pod().Spec.Priority = 2000000000 }, withSummary(93<<20, "", "99999999")), Want: none},
		{Name: "short of disk", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"evictionHard": map[string]string{"nodefs.available": "10%"}})
		}, withSummary(4<<30, "", "70")), Want: []string{next}, Reason: "DiskPressure", Has: details{Values: []string{"nodefs.available 90 10 100"}}},
		{Name: "short of processes", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"evictionHard": map[string]string{"pid.available": "95%"}})
		}, withSummary(4<<30, "", "70")), Want: []string{next}, Reason: "PIDPressure", Has: details{Values: []string{"pid.available 900 49 949", "70"}}},
		{Name: "a summary that is none", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(low, func(b *bundletest.Bundle) { b.Files["nodes/smt2/stats-summary.json"] = "<html>" }), Want: []string{next}},
		{Name: "on the node's report", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(noDisk, bundletest.WithOtherPod("hog", 0, "1"), withSummary(93<<20, "", "99999999", bundletest.OtherUID, "199999999")), Want: []string{next},
			Reason: "MemoryPressure", Has: details{Subjects: []string{"Pod/hog"}, Values: []string{"2"}}, Wording: bundletest.InSummary},
		{Name: "on the node's report, the use of another pod not read", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(bundletest.WithOtherPod("hog", 0, "1"), low, func(b *bundletest.Bundle) { delete(b.Files, "gaps.json") }), Want: []string{"eviction-next@ possible"}},
		{Name: "on the node's report, not all its pods known", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(bundletest.WithOtherPod("hog", 0, "1"), low, func(b *bundletest.Bundle) {
			b.Files["gaps.json"] = `[{"path":"nodes/smt2/pods.json","reason":"Forbidden","detail":"needs list pods"}]`
		}), Want: none},
		{Name: "on the node's report, pods of other nodes not known", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(bundletest.WithOtherPod("hog", 0, "1"), low, func(b *bundletest.Bundle) {
			b.Files["gaps.json"] = `[{"path":"cluster/pods.json","reason":"Refused","detail":"only those of the node"}]`
		}), Want: []string{next}},
		{Name: "on the node's report, the condition alone", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(bundletest.OnlyAPI, withCondition(corev1.NodeMemoryPressure)), Want: []string{next},
			Reason: "MemoryPressure", Has: details{Subjects: []string{"Node"}}, Wording: bundletest.InSummary},
		{Name: "on the node's report, memory that is no pod's", On: bundletest.ThrottledPod, Node: true, Edit: withNodeMemory(6<<30, 1<<30, 1<<20), Want: []string{next},
			Reason: "MemoryPressure", Has: details{Values: []string{"1Gi"}, Commands: []string{"vm.drop_caches=3"}}},
		{Name: "on the node's report, memory of the node's services", On: bundletest.ThrottledPod, Node: true, Edit: withNodeMemory(6<<30, 5<<30, 1<<20), Want: []string{next},
			Reason: "MemoryPressure", Has: details{Values: []string{"1Mi"}, Commands: []string{"ps -eo rss"}}},
		{Name: "on the node's report, memory of its pods", On: bundletest.ThrottledPod, Node: true, Edit: withNodeMemory(6<<30, 5<<30, 5<<30), Want: []string{next},
			Reason: "MemoryPressure", HasNot: details{Commands: []string{"vm.drop_caches", "ps -eo rss"}}},
		{Name: "on the node's report, a condition that is over by the figures", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(withAvailable(2<<30), withCondition(corev1.NodeMemoryPressure)), Want: none},
		{Name: "no process numbers, and no threshold for them", On: bundletest.ThrottledPod, Node: true, Edit: withProcesses(32767), Want: []string{"pids-limit-reached@ proven"},
			Has: details{Values: []string{"1 32768", "500"}}},
		{Name: "half of the process numbers", On: bundletest.ThrottledPod, Node: true, Edit: withProcesses(16000), Want: nil},
		{Name: "no inodes, and no threshold for them", On: bundletest.ThrottledPod, Node: true, Edit: withDisk("evictionHard", 0, 500), Want: []string{"disk-exhausted@ proven"},
			Has: details{Values: []string{"nodefs.inodesFree 0", "500"}, Commands: []string{"du --inodes"}}},
		{Name: "no inodes, and a threshold for them", On: bundletest.ThrottledPod, Node: true, Edit: withDisk("", 0, 500), Want: []string{next}},
		{Name: "few inodes, and no threshold for them", On: bundletest.ThrottledPod, Node: true, Edit: withDisk("evictionHard", 20, 500), Want: none},
		{Name: "no room, and no threshold for it", On: bundletest.ThrottledPod, Node: true, Edit: withDisk("evictionHard", 500, 0), Want: []string{"disk-exhausted@ proven"},
			Wording: bundletest.InFigures},
		{Name: "on the report of a pod that met it", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(withDisk("evictionHard", 0, 500), func(b *bundletest.Bundle) {
			b.Event("Unhealthy", "app", "Readiness probe errored: open /tmp/runc-process1: no space left on device", bundletest.Captured.Add(-time.Minute))
		}), Want: []string{"disk-exhausted@ proven"}},
		{Name: "evicted for inodes, at a threshold of three times the usual", On: bundletest.OOMPod, Edit: bundletest.InOrder(withDisk("", 900, 900), func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"evictionHard": map[string]string{"nodefs.inodesFree": "15%"}})
		}, bundletest.WithStatus("The node was low on resource: inodes. ")), Want: []string{pressure}, Reason: "Evicted", Has: details{Values: []string{"nodefs.inodesFree", "5%"}}},
		{Name: "on the node's report, one of two disks is short", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(bundletest.OnlyAPI, withCondition(corev1.NodeDiskPressure), func(b *bundletest.Bundle) {
			b.Files["nodes/"+b.Node+"/stats-summary.json"] = `{"node":{"fs":{"availableBytes":30,"capacityBytes":1000},"runtime":{"imageFs":{"availableBytes":8000,"capacityBytes":9000}}}}`
		}), Want: []string{next}, Reason: "DiskPressure", Has: details{Values: []string{"nodefs", "imagefs"}}},
		{Name: "on the node's report, the disk of a machine that runs the node as a container", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(bundletest.OnlyAPI, withCondition(corev1.NodeDiskPressure), func(b *bundletest.Bundle) {
			b.Object().Spec.ProviderID = "kind://podman/dev/dev-worker"
		}), Want: []string{next}, Reason: "DiskPressure", Has: details{Commands: []string{"podman system df"}}},
		{Name: "on the node's report, images of unknown size on a full disk", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(bundletest.OnlyAPI, withCondition(corev1.NodeDiskPressure), func(b *bundletest.Bundle) {
			disk := `"availableBytes":10,"capacityBytes":9000`
			b.Files["nodes/"+b.Node+"/stats-summary.json"] = `{"node":{"fs":{"usedBytes":8990,` + disk + `},"runtime":{"imageFs":{` + disk + `}}},"pods":[{"podRef":{"name":"a"},"ephemeral-storage":{"usedBytes":1}}]}`
		}), Want: []string{next}, Reason: "DiskPressure", Wording: bundletest.InRemedies | bundletest.InSummary},
		{Name: "evicted for processes", On: bundletest.OOMPod, Edit: bundletest.WithStatus("The node was low on resource: pids. Threshold quantity: 1638, available: 900. "), Want: []string{pressure},
			Reason: "Evicted", Has: details{Values: []string{"pid.available 900 1638", "podPidsLimit"}}},
		{Name: "evicted for memory, little of it held by the one container that is listed", On: bundletest.PodLimitPod, Edit: bundletest.InOrder(beside("0"), bundletest.WithStatus(littleOfA)), Want: []string{pressure},
			Reason: "Evicted", Edits: []string{"requests.memory=128Mi"}, Wording: bundletest.InFigures},
		{Name: "evicted for memory, the other container may hold much", On: bundletest.PodLimitPod, Edit: bundletest.InOrder(beside("6Gi"), bundletest.WithStatus(littleOfA)), Want: []string{pressure},
			Reason: "Evicted", Edits: []string{"requests.memory=128Mi"}, Wording: bundletest.InFigures},
		{Name: "evicted for memory, the request gets headroom", On: bundletest.OOMPod, Edit: bundletest.InOrder(onNodeOf("32Gi"), bundletest.WithStatus(using("8Gi"))),
			Want: []string{pressure}, Reason: "Evicted", Edits: []string{"requests.memory=10Gi"}},
		{Name: "evicted for memory, no node of the type holds it", On: bundletest.OOMPod, Edit: bundletest.InOrder(onNodeOf("8Gi"), bundletest.WithStatus(using("8000Mi"))),
			Want: []string{pressure}, Reason: "Evicted", NoEdits: true, Wording: bundletest.InRemedies},
		{Name: "evicted for memory, the node type caps the headroom", On: bundletest.OOMPod, Edit: bundletest.InOrder(onNodeOf("32Gi"), bundletest.WithStatus(using("28Gi"))),
			Want: []string{pressure}, Reason: "Evicted", Edits: []string{"requests.memory=32112Mi"}},
		{Name: "evicted for memory, three pods of one name", On: bundletest.OOMPod, Edit: bundletest.InOrder(onNodeOf("32Gi"), bundletest.WithStatus(using("28Gi")), func(b *bundletest.Bundle) {
			for _, uid := range []types.UID{"first", "second"} {
				b.Event("Evicted", "", using("28Gi"), b.Pod().CreationTimestamp.Time)
				b.Events[len(b.Events)-1].InvolvedObject.UID = uid
			}
		}), Want: []string{pressure}, Reason: "Evicted", NoEdits: true, Has: details{Values: []string{"3 32Gi"}}},
		{Name: "evicted for memory, at a threshold of 40 times the usual", On: bundletest.OOMPod, Edit: bundletest.InOrder(func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"evictionHard": map[string]string{"memory.available": "4Gi"}})
		}, bundletest.WithStatus(bundletest.LowOnMemory)), Want: []string{pressure}, Reason: "Evicted", Has: details{Values: []string{"memory.available", "100Mi"}},
			Wording: bundletest.InRemedies},
		{Name: "on the node's report, how far it was down", On: bundletest.OOMPod, Node: true, Edit: bundletest.WithStatus("The node was low on resource: ephemeral-storage. Threshold quantity: 31189488855, available: 29362700Ki. "), Want: []string{pressure},
			Has: details{Values: []string{"28Gi 29.05Gi"}}},
		{Name: "on the node's report, short a while ago", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(bundletest.OnlyAPI, thresholdMet(-10*time.Minute)), Want: []string{"evicted-node-pressure@ likely"},
			Has: details{Evidence: []string{"EvictionThresholdMet"}}, Wording: bundletest.InFigures},
		{Name: "on the node's report, short long ago", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(bundletest.OnlyAPI, thresholdMet(-3*time.Hour)), Want: none},
		{Name: "on the node's report, out of disk as old kubelets say it", On: bundletest.ThrottledPod, Node: true, Edit: bundletest.InOrder(bundletest.OnlyAPI, func(b *bundletest.Bundle) {
			b.Object().Status.Conditions = append(b.Object().Status.Conditions, corev1.NodeCondition{Type: "OutOfDisk", Status: corev1.ConditionTrue})
		}), Want: []string{"disk-exhausted@ proven"}},
		{Name: "a claim without inodes", On: bundletest.ThrottledPod, Edit: withClaim(0, 1000, 900, 1000, false), Want: []string{"volume-full@ proven"},
			Edits: []string{"requests.storage=1Gi"}, Has: details{Values: []string{"inodes"}, Commands: []string{"patch persistentvolumeclaims data"}}},
		{Name: "a claim without room", On: bundletest.ThrottledPod, Edit: withClaim(900, 1000, 2, 1000, false), Want: []string{"volume-full@ proven"},
			Edits: []string{"requests.storage=1Gi"}, Has: details{Evidence: []string{"pods[throttled].volume[data].availableBytes"}}, Wording: bundletest.InFigures},
		{Name: "a claim that is only read", On: bundletest.ThrottledPod, Edit: withClaim(0, 1000, 0, 1000, true), Want: none},
		{Name: "a claim with some room", On: bundletest.ThrottledPod, Edit: withClaim(100, 1000, 50, 1000, false), Want: none},
		{Name: "on the report of a pod that did not", On: bundletest.ThrottledPod, Edit: withDisk("evictionHard", 0, 500), Want: none},
		{Name: "next to no memory, and no eviction", On: bundletest.ThrottledPod, Node: true, Edit: withMeminfo(80_000, 0), Want: []string{"node-memory-short@ proven"},
			Has: details{Values: []string{"379", "evictionHard memory.available 5%"}}},
		{Name: "little memory beside huge pages", On: bundletest.ThrottledPod, Node: true, Edit: withMeminfo(80_000, 9_000_000), Want: none},
		{Name: "some memory left", On: bundletest.ThrottledPod, Node: true, Edit: withMeminfo(400_000, 0), Want: none},
		{Name: "on the node's report, all well", On: bundletest.ThrottledPod, Node: true, Edit: withAvailable(2 << 30), Want: none},
	}}
}

// littleOfA is an eviction that lists container a alone.
const littleOfA = "The node was low on resource: memory. Threshold quantity: 400Mi, available: 392404Ki. Container a was using 99532Ki, request is 0, has larger consumption of memory. "

// beside gives container b such a memory request, and a none.
func beside(request string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Pod().Spec.Resources = nil
		b.Container("a").Resources = corev1.ResourceRequirements{}
		b.Container("b").Resources = corev1.ResourceRequirements{Requests: bundletest.Amounts("memory", request)}
	}
}

func using(amount string) string {
	return bundletest.LowOnMemory + "Container app was using " + amount + ", request is 1Gi, has larger consumption of memory. "
}

// onNodeOf gives the node this much allocatable memory, and the container a request of 1Gi without a limit.
func onNodeOf(memory string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Object().Status.Allocatable = bundletest.Amounts("cpu", "8", "memory", memory, "pods", "110")
		b.Container("app").Resources = corev1.ResourceRequirements{Requests: bundletest.Amounts("memory", "1Gi")}
	}
}
