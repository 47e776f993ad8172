package diagnose

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// nodes are questions about a node.
func nodesFamily() bundletest.Family {
	weight, well := "node-reservation-weight-only@ proven", "node-healthy@ proven"
	f := bundletest.Family{Name: "node", Codes: []report.Code{
		report.NodeReservationByWeight, report.NodeHealthy, report.EvidenceMissing, report.CgroupV1Unsupported, report.CPUFilesDifferFromSpec,
		report.MemoryFilesDifferFromSpec, report.KubeletCheckpointInvalid, report.CPUSetDrift,
	}, Cases: []bundletest.RuleCase{
		{Name: "as recorded", On: bundletest.ThrottledPod, Want: []string{weight, well}, Text: []string{"235 / (235 + 100) = 70.1%", "5798891520"}},
		{Name: "another weight of system.slice", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for k := range 2 {
				b.Files[b.File(k, "/system.slice", "cpu.weight")] = "300\n"
			}
		}, Want: []string{weight, well}, Text: []string{"235 / (235 + 300) = 43.9%"}},
		{Name: "the weight of system.slice not read", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			for k := range 2 {
				delete(b.Files, b.File(k, "/system.slice", "cpu.weight"))
			}
			delete(b.Files, "gaps.json")
		}, Want: []string{"node-reservation-weight-only@ likely", well}},
		{Name: "a quota on all pods", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put(bundletest.KubepodsGroup, "cpu.max", "600000 100000") }, Want: []string{"cpu-files-differ-from-spec@ proven"}},
		{Name: "a quota on all pods, so not by weight only", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put(bundletest.KubepodsGroup, "cpu.max", "600000 100000") }, Loose: true, Not: []string{weight}},
		{Name: "another weight of all pods", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put(bundletest.KubepodsGroup, "cpu.weight", "313") }, Want: []string{weight, "cpu-files-differ-from-spec@ proven"},
			Text: []string{"8000m − 2000m reserved = 6000m"}},
		{Name: "the weight of the whole machine, reservations not enforced", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"enforceNodeAllocatable": []string{}})
			b.Put(bundletest.KubepodsGroup, "cpu.weight", "313")
			b.Put(bundletest.KubepodsGroup, "memory.max", "6230904832")
		}, Want: []string{weight, well}},
		{Name: "another memory limit of all pods", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put(bundletest.KubepodsGroup, "memory.max", "6230904832") }, Want: []string{weight, "memory-files-differ-from-spec@ proven"}},
		{Name: "no memory limit of all pods", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put(bundletest.KubepodsGroup, "memory.max", "max") }, Want: []string{weight, "memory-files-differ-from-spec@ proven"}},
		{Name: "files of all pods that cannot be parsed", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put(bundletest.KubepodsGroup, "memory.max", "\x00\x00") }, Loose: true, Not: []string{"memory-files-differ-from-spec@ proven"}},
		{Name: "the files of all pods not read", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Drop(bundletest.KubepodsGroup, "memory.max", "cpu.weight", "cpu.max")
			delete(b.Files, "gaps.json")
		}, Want: []string{"node-healthy@ likely"}, Text: []string{"NotChecked"}, Lacks: []string{"the limits of all pods"}},
		{Name: "a reservation that cannot be read", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"kubeReserved": map[string]string{"memory": "much"}})
		},
			Want: []string{weight}, Lacks: []string{"the limits of all pods against"}},
		{Name: "cpusets written by another", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { b.Put("app", "cpuset.cpus", "2") }, Want: []string{weight, "cpuset-drift@app proven"}},
		{Name: "a corrupt checkpoint", On: bundletest.ExclusivePod, Edit: func(b *bundletest.Bundle) { bundletest.SpoilChecksum(b, "cpu_manager_state") }, Want: []string{weight, "kubelet-checkpoint-invalid@ proven"}},
		{Name: "cgroup v1", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.ForgetTree()
			b.Files["nodes/smt2/samples/1/root/sys/fs/cgroup/cpu,cpuacct/cpu.shares"] = "1024\n"
		}, Want: []string{"cgroup-v1-unsupported@ proven"}},
		{Name: "its checkpoints only", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.ForgetTree()
			b.Nodes, b.Events = nil, nil
			b.Forget("nodes/smt2/configz.json")
		}, Want: []string{"node-healthy@ likely"}, Text: []string{"NotChecked"}, Lacks: []string{"the limits of all pods"}},
		{Name: "its object only", On: bundletest.ThrottledPod, Edit: bundletest.OnlyAPI, Want: []string{"evidence-missing@ proven"}},
		{Name: "a checkpoint without a checksum", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			file := b.Root("var/lib/kubelet/cpu_manager_state")
			head, _, _ := strings.Cut(b.Files[file], `,"checksum"`)
			b.Files[file] = head + "}"
		}, Want: []string{weight, well}, Lacks: []string{`"source":"node:/var/lib/kubelet/cpu_manager_state","field":"policyName","value":"static","means":"checksum verified"`}},
	}}
	for i := range f.Cases {
		f.Cases[i].Node = true
	}
	return f
}

// evidence are pods of which little is known, or which never ran.
func evidenceFamily() bundletest.Family {
	missing := "evidence-missing@ proven"
	reject := bundletest.Recorded("recordings/smt2-k612/bundle", "shop", "reject-smt")
	return bundletest.Family{Name: "evidence", Codes: []report.Code{report.EvidenceMissing, report.RefusalUnexplained, report.CrashLoopBackOff, report.MemoryHealthy, report.CPUNotThrottled}, Cases: []bundletest.RuleCase{
		{Name: "the API alone", On: bundletest.ThrottledPod, Edit: bundletest.OnlyAPI, Want: []string{missing}, Text: []string{"NotChecked", "node smt2"}},
		{Name: "its place known, its cgroups not", On: bundletest.ThrottledPod, Edit: (*bundletest.Bundle).ForgetTree, Want: []string{missing}},
		{Name: "one pod and nothing else", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			bundletest.OnlyAPI(b)
			b.Nodes, b.Events = nil, nil
		}, Want: []string{missing}},
		{Name: "a pod without a node, just made", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Pod().CreationTimestamp = metav1.NewTime(facts.NewNode(b.Open(), "", time.Time{}).At)
			b.Pod().Spec.NodeName, b.Pod().Status = "", corev1.PodStatus{Phase: corev1.PodPending}
		}, Want: []string{missing}, Text: []string{"has waited for a node for 0 s"}},
		{Name: "a pod that ended well", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			bundletest.OnlyAPI(b)
			b.Pod().Status.Phase = corev1.PodSucceeded
			b.Status("app").State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Completed"}}
		}, Want: []string{missing}, Text: []string{"phase Succeeded"}},
		{Name: "a node of cgroup v1 says so instead", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.ForgetTree()
			b.Files["nodes/smt2/samples/1/root/sys/fs/cgroup/cpu,cpuacct/cpu.shares"] = "1024\n"
		}, Want: nil},
		{Name: "everything known", On: bundletest.ExclusivePod, Want: []string{"cpu-not-throttled@app proven", "memory-healthy@ proven"}},

		{Name: "refused at admission", On: reject, Want: nil},
		{Name: "refused for want of CPUs", On: reject, Edit: func(b *bundletest.Bundle) {
			b.Pod().Status.Reason, b.Pod().Status.Message = "OutOfcpu", "Pod was rejected: Node didn't have enough resource: cpu, requested: 4000, used: 3000, capacity: 6000"
		}, Want: nil},
		{Name: "evicted", On: reject, Edit: bundletest.WithEviction, Want: nil},
		{Name: "past its deadline before it started", On: reject, Edit: func(b *bundletest.Bundle) {
			b.Pod().Status.Reason, b.Pod().Status.Message = "DeadlineExceeded", "Pod was active on the node longer than the specified deadline"
		}, Want: nil},
		{Name: "ended after it ran", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			bundletest.OnlyAPI(b)
			b.Pod().Status.Phase, b.Pod().Status.Reason = corev1.PodFailed, "Terminated"
			b.Pod().Status.Message = "Pod was terminated in response to imminent node shutdown."
			b.Status("app").State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 143}}
		}, Want: nil},

		{Name: "in back-off", On: bundletest.OOMPod, Want: []string{"crash-loop-backoff@app proven"}, Text: []string{"5m0s after exiting at 2026-11-30T07:00:05Z", "was due at 2026-11-30T07:05:05Z"}},
		{Name: "in back-off, the next start to come", On: bundletest.PodLimitPod, Want: []string{"crash-loop-backoff@b proven"}, Text: []string{"is due at 2026-11-30T07:08:57Z"}},
		{Name: "in back-off, a hostile message", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) {
			b.Status("app").State.Waiting.Message = "back-off 99999999999999999999h\x1b[2J restarting\x00 <script>" + strings.Repeat("9", 200)
		}, Want: []string{"crash-loop-backoff@app likely"}, Text: []string{"does not show the delay"}},
		{Name: "in back-off, a delay below zero", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) {
			b.Status("app").State.Waiting.Message = "back-off -5m0s restarting failed container=app"
		}, Want: []string{"crash-loop-backoff@app likely"}},
		{Name: "in back-off, no end known", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) { b.Status("app").LastTerminationState = corev1.ContainerState{} }, Want: []string{"crash-loop-backoff@app likely"}},
		{Name: "in back-off, the end without a time", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) { b.LastExit("app").FinishedAt.Reset() }, Want: []string{"crash-loop-backoff@app likely"}, Lacks: []string{"0001-01-01"}},
		{Name: "waiting for its image", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) {
			b.Status("app").State.Waiting.Reason, b.Status("app").State.Waiting.Message = "ImagePullBackOff", "Back-off pulling image"
		}, Want: nil},
		{Name: "running again", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) {
			b.Status("app").State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}
		}, Want: nil},
	}}
}

// cgroupsFamily are pods of nodes whose controllers are on cgroup v1.
func cgroupsFamily() bundletest.Family {
	return bundletest.Family{Name: "cgroup v1", Codes: []report.Code{report.CgroupV1Unsupported, report.CPUNotThrottled, report.CPUQuotaThrottled}, Cases: []bundletest.RuleCase{
		{Name: "cgroup v1", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.ForgetTree()
			b.Files["nodes/smt2/samples/1/root/sys/fs/cgroup/cpu,cpuacct/kubepods/burstable/pod"+string(b.Pod().UID)+"/cpu.stat"] = "nr_periods 300\nnr_throttled 300\nthrottled_time 1\n"
		}, Want: []string{"cgroup-v1-unsupported@ proven"}},
		{Name: "the hybrid of cgroup v1 and v2", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.ForgetTree()
			b.Files["nodes/smt2/samples/1/root/sys/fs/cgroup/unified/cgroup.controllers"] = "\n"
			b.Files["nodes/smt2/samples/1/root/sys/fs/cgroup/memory/memory.limit_in_bytes"] = "1\n"
		}, Want: []string{"cgroup-v1-unsupported@ proven"}, Text: []string{"hybrid"}},
	}}
}
