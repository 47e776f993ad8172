package pids

import (
	"fmt"
	"strings"
	"testing"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// pids makes the pids controller of a group say what is given; the counters
// grow by refused between the samples.
func pids(b *bundletest.Bundle, who, limit string, current, peak, events, local, refused int64) {
	b.T.Helper()
	b.Put(who, "pids.max", limit)
	b.Put(who, "pids.current", fmt.Sprint(current))
	b.Put(who, "pids.peak", fmt.Sprint(peak))
	for i, k := range b.Samples() {
		grown := int64(i) * refused
		b.PutAt(k, who, "pids.events", fmt.Sprintf("max %d", events+grown*min(events, 1)))
		b.PutAt(k, who, "pids.events.local", fmt.Sprintf("max %d", local+grown*min(local, 1)))
	}
}

// olderKernel takes away what 6.1 does not have.
func olderKernel(b *bundletest.Bundle, groups ...string) {
	for _, who := range groups {
		b.Drop(who, "pids.events.local")
	}
}

func pidsFamily() bundletest.Family {
	pod := "pids-limit-reached@ proven"
	app := "pids-limit-reached@app proven"
	groups := []string{"app", bundletest.PodGroup, bundletest.QosGroup, bundletest.KubepodsGroup}
	// atPod is the pod at its podPidsLimit of 100, as 6.12 counts it.
	atPod := func(b *bundletest.Bundle) {
		b.SetKubeletConfig(map[string]any{"podPidsLimit": 100})
		pids(b, "app", "7119", 92, 93, 0, 0, 0)
		pids(b, bundletest.PodGroup, "100", 99, 100, 1500, 1500, 32)
		pids(b, bundletest.QosGroup, "max", 190, 200, 1500, 0, 32)
		pids(b, bundletest.KubepodsGroup, "47466", 300, 310, 1500, 0, 32)
	}
	edit := func(edits ...func(*bundletest.Bundle)) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			for _, e := range edits {
				e(b)
			}
		}
	}
	kernelLimit := func(tasks, pidMax string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Files[b.Root("proc/loadavg")] = "1.36 3.49 4.53 2/" + tasks + " 3715089\n"
			b.Files[b.Root("proc/sys/kernel/pid_max")] = pidMax + "\n"
			b.Files[b.Root("proc/sys/kernel/threads-max")] = "47466\n"
		}
	}
	// As a node that is a container sees itself: the root has limits.
	inContainer := func(b *bundletest.Bundle) {
		for _, k := range b.Samples() {
			for name, text := range map[string]string{"pids.max": "2048", "pids.current": "2048", "pids.peak": "2048", "pids.events": "max 31", "pids.events.local": "max 31"} {
				b.Files[b.File(k, "/", name)] = text + "\n"
			}
		}
	}
	refusedHere := func(b *bundletest.Bundle) {
		b.Files["nodes/"+b.Node+"/kernel.log"] = "[ 4000.000000] cgroup: fork rejected by pids controller in /libpod_parent/libpod-" + strings.Repeat("5", 64) + b.Dir("app") + "\n"
	}
	return bundletest.Family{Name: "processes", Codes: []report.Code{report.PIDsLimitReached, report.MemoryHealthy}, Cases: []bundletest.RuleCase{
		{Name: "as recorded", On: bundletest.ThrottledPod, Want: nil},
		{Name: "the pod's limit", On: bundletest.ThrottledPod, Edit: atPod, Want: []string{pod}, Text: []string{"pids.max 100", "1532 forks were rejected, 32 of them", "peak was 100", "the limit is the kubelet's podPidsLimit"}},
		{Name: "the pod's limit, none in the sample", On: bundletest.ThrottledPod, Edit: edit(atPod, func(b *bundletest.Bundle) { pids(b, bundletest.PodGroup, "100", 40, 100, 1500, 1500, 0) }), Want: []string{pod}, Text: []string{"none during the sample", "current count is 40"}},
		{Name: "the pod's limit, one reading", On: bundletest.ThrottledPod, Edit: edit(atPod, (*bundletest.Bundle).OneReading), Want: []string{pod}, Text: []string{"since the cgroup was created"}},
		{Name: "the pod's limit on 6.1, counted where the process forks", On: bundletest.ThrottledPod, Edit: edit(atPod, func(b *bundletest.Bundle) {
			pids(b, "app", "7119", 92, 93, 1500, 0, 32)
			pids(b, bundletest.PodGroup, "100", 99, 100, 0, 0, 0)
			pids(b, bundletest.KubepodsGroup, "47466", 300, 310, 0, 0, 0)
			olderKernel(b, groups...)
		}), Want: []string{pod}, Text: []string{"pids.max 100", "1532 forks were rejected", "counted at container app"}},
		{Name: "the container's limit", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			pids(b, "app", "50", 50, 50, 3, 3, 0)
			pids(b, bundletest.PodGroup, "max", 57, 57, 3, 0, 0)
		}, Want: []string{app}, Text: []string{"DefaultTasksMax", "3 forks were rejected"}},
		{Name: "the container's limit on 6.1", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			pids(b, "app", "50", 20, 50, 3, 0, 0)
			pids(b, bundletest.PodGroup, "max", 27, 57, 0, 0, 0)
			olderKernel(b, groups...)
		}, Want: []string{app}},
		{Name: "without a peak it is likely the least limit", On: bundletest.ThrottledPod, Edit: edit(atPod, func(b *bundletest.Bundle) {
			pids(b, "app", "7119", 30, 93, 5, 0, 0)
			pids(b, bundletest.PodGroup, "100", 37, 100, 0, 0, 0)
			olderKernel(b, groups...)
			for _, who := range groups {
				b.Drop(who, "pids.peak")
			}
		}), Want: []string{"pids-limit-reached@ likely"}},
		{Name: "full now, and no counter says more", On: bundletest.ThrottledPod, Edit: edit(atPod, func(b *bundletest.Bundle) {
			pids(b, bundletest.PodGroup, "100", 100, 100, 0, 0, 0)
			b.Drop(bundletest.PodGroup, "pids.events", "pids.events.local")
		}), Want: []string{"pids-limit-reached@ likely"}, Text: []string{"the next fork will fail"}},
		{Name: "was full once, and nothing was refused", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { pids(b, bundletest.PodGroup, "100", 40, 100, 0, 0, 0) }, Want: nil},
		{Name: "near the limit", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { pids(b, bundletest.PodGroup, "100", 99, 99, 0, 0, 0) }, Want: nil},
		{Name: "all pods' limit, in the sample", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { pids(b, bundletest.KubepodsGroup, "47466", 47400, 47466, 9, 9, 5) }, Want: []string{"pids-limit-reached@ likely"}, Text: []string{"all pods in that cgroup share"}},
		{Name: "all pods' limit, long ago", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { pids(b, bundletest.KubepodsGroup, "47466", 300, 47466, 9, 9, 0) }, Want: nil},
		{Name: "refused in a group that is gone", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { pids(b, bundletest.PodGroup, "max", 12, 60, 9, 0, 0) }, Want: []string{app}, Text: []string{"9 forks were rejected at the PID limit of a container that no longer exists"}},
		{Name: "refused in a container that is gone, by the kernel log", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Files["nodes/"+b.Node+"/kernel.log"] = "[ 4000.000000] cgroup: fork rejected by pids controller in " + b.Dir(bundletest.PodGroup) + "/cri-containerd-" + strings.Repeat("0", 64) + ".scope\n"
		}, Want: []string{"pids-limit-reached@ likely"}, Text: []string{"fork rejected by pids controller"}},
		{Name: "refused by the kernel log alone, with the kubelet's limit", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.ForgetTree()
			b.SetKubeletConfig(map[string]any{"podPidsLimit": 10000})
			b.Files["nodes/"+b.Node+"/kernel.log"] = "[ 4000.000000] cgroup: fork rejected by pids controller in " + b.Dir("app") + "\n"
		}, Want: []string{"pids-limit-reached@app likely"}, Text: []string{"podPidsLimit of 10000", "raise podPidsLimit"}},
		{Name: "refused in another pod, by the kernel log", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Files["nodes/"+b.Node+"/kernel.log"] = "[ 4000.000000] cgroup: fork rejected by pids controller in /kubepods.slice/kubepods-pod00000000_0000_0000_0000_000000000000.slice\n"
		}, Want: nil},
		{Name: "crun's group below the container", On: bundletest.ThrottledPod, Edit: edit(atPod, func(b *bundletest.Bundle) {
			pids(b, "app", "7119", 92, 93, 0, 0, 0)
			pids(b, bundletest.PodGroup, "100", 99, 100, 0, 0, 0)
			pids(b, bundletest.KubepodsGroup, "47466", 300, 310, 0, 0, 0)
			olderKernel(b, groups...)
			b.AddChildCgroup("app", "container", map[string]string{"pids.max": "max\n", "pids.current": "92\n", "pids.peak": "93\n", "pids.events": "max 7\n"})
		}), Want: []string{pod}, Text: []string{"7 forks were rejected"}},
		{Name: "the kernel's limit", On: bundletest.ThrottledPod, Edit: kernelLimit("32700", "32768"), Want: []string{"pids-limit-reached@ likely"}, Text: []string{"32700 / 32768"}},
		{Name: "below the kernel's limit", On: bundletest.ThrottledPod, Edit: kernelLimit("12000", "32768"), Want: nil},
		{Name: "a pod that has ended", On: bundletest.ThrottledPod, Edit: edit(atPod, func(b *bundletest.Bundle) { b.Pod().Status.Phase = "Failed" }), Want: nil},
		{Name: "the limit of the container that the node is", On: bundletest.ThrottledPod, Edit: inContainer, Want: []string{"pids-limit-reached@ likely"}, Text: []string{"pids.max 2048", "docker update --pids-limit -1"}, Lacks: []string{"podPidsLimit"}},
		{Name: "the same, and the kernel log has this pod", On: bundletest.ThrottledPod, Edit: edit(inContainer, refusedHere), Want: []string{pod}, Text: []string{"podman update --pids-limit -1"}},
		{Name: "the node is a container, and full", On: bundletest.ThrottledPod, Node: true, Edit: inContainer, Want: []string{pod}, Text: []string{"PID limit of 2048", "31 forks were rejected"}},
		{Name: "the node: all pods' limit", On: bundletest.ThrottledPod, Node: true, Edit: func(b *bundletest.Bundle) { pids(b, bundletest.KubepodsGroup, "47466", 300, 47466, 9, 9, 0) }, Want: []string{pod}, Text: []string{"9 forks were rejected"}},
		{Name: "the node: full now", On: bundletest.ThrottledPod, Node: true, Edit: func(b *bundletest.Bundle) { pids(b, bundletest.KubepodsGroup, "47466", 47466, 47466, 0, 0, 0) }, Want: []string{"pids-limit-reached@ likely"}},
		{Name: "the node: the kernel's limit", On: bundletest.ThrottledPod, Node: true, Edit: kernelLimit("47466", "4194304"), Want: []string{"pids-limit-reached@ likely"}},
		{Name: "the node: one pod's limit", On: bundletest.ThrottledPod, Node: true, Edit: atPod, Want: nil},
	}}
}

// A loadavg or a limit that is no such thing is no limit met.
func TestKernelPIDsOfBrokenFiles(t *testing.T) {
	for _, loadavg := range []string{"", "\n", "0 0 0 5 1\n", "0 0 0 2/x 1\n", "0 0 0 2/-5 1\n", "0 0 0 2/99999999999999999999 1\n", "0 0 0\n", "\x00"} {
		b := bundletest.ThrottledPod(t)
		b.Files[b.Root("proc/loadavg")] = loadavg
		b.Files[b.Root("proc/sys/kernel/pid_max")] = "1\n"
		for _, f := range findings(b, false) {
			if f.Code == report.PIDsLimitReached {
				t.Errorf("%q: %s", loadavg, f.Summary)
			}
		}
	}
}

func nearFamily() bundletest.Family {
	near := func(who, limit string, current int64) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { pids(b, who, limit, current, current, 0, 0, 0) }
	}
	podLimit := func(limit int) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"podPidsLimit": limit}) }
	}
	return bundletest.Family{Name: "few processes left", Codes: []report.Code{report.PIDsNearLimit}, Cases: []bundletest.RuleCase{
		{Name: "of the runtime's limit", On: bundletest.ThrottledPod, Edit: near("app", "1024", 951), Want: []string{"pids-near-limit@app proven"}, Text: []string{"73 more processes", "951 / 1024 = 92.9%", "pids_limit"}},
		{Name: "of the pod's", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(podLimit(100), near(bundletest.PodGroup, "100", 99)), Want: []string{"pids-near-limit@ proven"}, Text: []string{"the limit is the kubelet's podPidsLimit"}},
		{Name: "another limit than the kubelet's, far from met", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(podLimit(4096), near("app", "1024", 300), near(bundletest.PodGroup, "1000", 300)), Want: nil},
		{Name: "refused already", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { pids(b, "app", "1024", 1000, 1024, 5, 5, 0) }, Want: nil},
		{Name: "more than the next pod gets", On: bundletest.ThrottledPod, Edit: bundletest.InOrder(podLimit(200), near(bundletest.PodGroup, "max", 300)), Want: []string{"pids-near-limit@ likely"}, Text: []string{"limited to 200"}},
	}}
}
