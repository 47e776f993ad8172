package memory

import (
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// driversFamily has containers where a runtime with the cgroupfs driver puts them for a kubelet with systemd's.
func driversFamily() bundletest.Family {
	outside := func(b *bundletest.Bundle) {
		from := b.Dir("app")
		name := path.Base(b.Dir(bundletest.PodGroup)) + ":cri-containerd:" + cgroup.ContainerID(b.Status("app").ContainerID)
		for file, text := range b.Files {
			if before, after, ok := strings.Cut(file, from+"/"); ok {
				delete(b.Files, file)
				b.Files[before+"/system.slice/"+name+"/"+after] = text
			}
		}
	}
	return bundletest.Family{Name: "cgroup drivers", Codes: []report.Code{report.CgroupDriversDiffer, report.MemoryHealthy, report.Exit137NotOOM}, Cases: []bundletest.RuleCase{
		{Name: "a container outside of its pod's cgroup", On: bundletest.ThrottledPod, Edit: outside, Want: []string{"cgroup-drivers-differ@ proven", "memory-healthy@ proven"},
			Has: details{Values: []string{"SystemdCgroup"}, Parts: []string{":cri-containerd:"}}},
		{Name: "a container in its pod's cgroup", On: bundletest.ThrottledPod, Want: []string{"memory-healthy@ proven"}},
		{Name: "killed there, and the pod's cgroup has counted nothing", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			outside(b)
			b.Status("app").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: 137, Reason: "Error", FinishedAt: metav1.NewTime(bundletest.Captured)}
		}, Want: []string{"cgroup-drivers-differ@ proven"}},
	}}
}

func highFilesFamily() bundletest.Family {
	return bundletest.Family{Name: "memory.high", Codes: []report.Code{report.MemoryFilesDifferFromSpec}, Cases: []bundletest.RuleCase{
		{Name: "memory.high without a throttling factor", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "memory.high", "60395520") }, Want: []string{"memory-files-differ-from-spec@app proven"}},
		{Name: "memory.high of a throttling factor that was the default once", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.Put("app", "memory.high", "63750144") },
			Want: []string{"memory-files-differ-from-spec@app likely"}, Edits: []string{"Pod shop/throttled-2 create"}, Has: details{Values: []string{"0.9 1.36"}}},
		{Name: "no memory.high, of a container older than the throttling factor", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) { b.SetKubeletConfig(map[string]any{"memoryThrottlingFactor": 0.8}) },
			Want: []string{"memory-files-differ-from-spec@app likely"}, Edits: []string{"Pod shop/throttled-2 create"}, Wording: bundletest.InSummary},
		{Name: "memory.high of a throttling factor of 0.8", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"memoryThrottlingFactor": 0.8})
			b.Put("app", "memory.high", "60395520")
		}, Want: nil},
		{Name: "memory.high under a kubelet without rules of its own", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Put("app", "memory.high", "60395520")
			b.Object().Status.NodeInfo.KubeletVersion = "v1.29.1"
		}, Want: nil},
	}}
}
