package cpu

import (
	"fmt"
	"maps"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// spends makes each of the node's 8 CPUs spend the sample so, in hundredths; what is left was idle.
func spends(user, softirq, steal int) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		for k := range 2 {
			text := "cpu  0 0 0 0 0 0 0 0 0 0\n"
			for cpu := range 8 {
				text += fmt.Sprintf("cpu%d %d 0 0 %d 0 0 %d %d 0 0\n", cpu, 1000+38*user*k, 1000+38*(100-user-softirq-steal)*k, 1000+38*softirq*k, 1000+38*steal*k)
			}
			b.Files[fmt.Sprintf("nodes/%s/samples/%d/root/proc/stat", b.Node, k)] = text
		}
	}
}

// podsWait makes all pods together wait for a CPU so many µs of the sample of 38.294 s.
func podsWait(usec int) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		for k := range 2 {
			b.Files[b.File(k, "/kubepods.slice", "cpu.pressure")] = fmt.Sprintf("some avg10=0.00 avg60=0.00 avg300=0.00 total=%d\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=0\n", 1000+k*usec)
		}
	}
}

// logs gives the node a kernel log of one line, so many minutes before the bundle was made.
func logs(line string, minutes int) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		at := b.Open().Manifest().CapturedAt.Add(-time.Duration(minutes) * time.Minute)
		b.Files["nodes/"+b.Node+"/kernel.log"] = fmt.Sprintf("%s %s kernel: %s\n", at.UTC().Format("2006-01-02T15:04:05.000000+00:00"), b.Node, line)
	}
}

// kubeletReports leaves only the kubelet's figures of a full node of 8 CPUs, of which the pod and a neighbour use so many.
func kubeletReports(own, neighbour float64) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		bundletest.OnlyAPI(b)
		const pod = `{"podRef":{"uid":%q},"cpu":{"usageNanoCores":%.0f}}`
		b.Files["nodes/"+b.Node+"/stats-summary.json"] = fmt.Sprintf(`{"node":{"cpu":{"usageNanoCores":7900000000}},"pods":[`+pod+","+pod+"]}",
			b.Pod().UID, own*1e9, other(b, "nolimit").UID, neighbour*1e9)
	}
}

// exited ends the pod's container, after so many failed probes.
func exited(failedProbes int) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		status := b.Status("app")
		started := status.State.Running.StartedAt
		status.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
		status.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{ExitCode: 143, Reason: "Error", StartedAt: started, FinishedAt: metav1.NewTime(started.Add(time.Minute))}
		for range failedProbes {
			b.Event("Unhealthy", "app", "Liveness probe failed: context deadline exceeded", started.Add(30*time.Second))
		}
	}
}

func nodeTimeFamily() bundletest.Family {
	const (
		stuck = "watchdog: BUG: soft lockup - CPU#2 stuck for 23s! [kworker/2:1:12345]"
		hot   = "mce: CPU3: Core temperature above threshold, cpu clock throttled (total events = 1817)"
	)
	edits := bundletest.InOrder
	busy := "node-cpu-busy@ "
	slowed := "node-cpu-slowed@ "
	return bundletest.Family{Name: "CPU time of the node", Codes: []report.Code{report.NodeCPUBusy, report.NodeCPUSlowed}, Cases: []bundletest.RuleCase{
		{Name: "full, and pods wait", On: starvedPod, Node: true, Edit: edits(spends(98, 1, 0), podsWait(20e6)), Want: []string{busy + "proven"}},
		{Name: "full, and nobody waits", On: starvedPod, Node: true, Edit: edits(spends(98, 1, 0), podsWait(1000)), Want: nil},
		{Name: "filled by a pod without a rate", On: starvedPod, Node: true, Edit: edits(kubeletReports(0, 1), func(b *bundletest.Bundle) {
			file := "nodes/" + b.Node + "/stats-summary.json"
			b.Files[file] = strings.Replace(b.Files[file], `"node":{`, `"node":{"systemContainers":[{"name":"pods","cpu":{"usageNanoCores":7700000000}}],`, 1)
		}), Want: []string{busy + "likely"}, Has: details{Values: []string{"6700m"}}, HasNot: details{Values: []string{"6900m"}}},
		{Name: "half full", On: starvedPod, Node: true, Edit: edits(spends(50, 1, 0), podsWait(20e6)), Want: nil},
		{Name: "interrupts", On: starvedPod, Node: true, Edit: edits(spends(20, 70, 0), podsWait(20e6)), Want: []string{busy + "proven"}, Has: details{Values: []string{"70%"}}},
		{Name: "the hypervisor takes a third", On: starvedPod, Node: true, Edit: edits(spends(60, 1, 33), podsWait(20e6)), Want: []string{slowed + "proven"},
			Has: details{Values: []string{"33%"}}},
		{Name: "the hypervisor takes a little", On: starvedPod, Node: true, Edit: edits(spends(60, 1, 3), podsWait(20e6)), Want: nil},
		{Name: "a pod beside it", On: starvedPod, Edit: spends(60, 1, 33), Want: []string{slowed + "proven"}},
		{Name: "a pod beside other pods", On: starvedPod, Edit: spends(99, 0, 0), Want: nil},
		{Name: "a pod that fills the node", On: starvedPod, Edit: kubeletReports(6.5, 1), Want: []string{busy + "likely"}, Has: details{Values: []string{"6.5 8"}}},
		{Name: "a neighbour fills the node", On: starvedPod, Edit: kubeletReports(1, 6.5), Want: []string{busy + "possible"}},
		{Name: "a pod that failed one probe on a full node", On: starvedPod, Edit: edits(kubeletReports(0, 7.5), exited(1)), Want: []string{busy + "possible"}},
		{Name: "a pod that exited by itself on a full node", On: starvedPod, Edit: edits(kubeletReports(0, 7.5), exited(0)), Want: nil},
		{Name: "a CPU that stood still", On: starvedPod, Node: true, Edit: edits(spends(10, 0, 0), logs(stuck, 30)), Want: []string{slowed + "proven"},
			Has: details{Values: []string{"2 23"}}},
		{Name: "a CPU that stood still yesterday", On: starvedPod, Node: true, Edit: edits(spends(10, 0, 0), logs(stuck, 1500)), Want: nil},
		{Name: "a pod there at that time", On: starvedPod, Edit: edits(spends(10, 0, 0), logs(stuck, 3)), Want: []string{slowed + "proven"}},
		{Name: "a pod half an hour later", On: starvedPod, Edit: edits(spends(10, 0, 0), logs(stuck, 30)), Want: nil},
		{Name: "heat", On: starvedPod, Node: true, Edit: edits(spends(10, 0, 0), logs(hot, 5)), Want: []string{slowed + "likely"}},
		{Name: "cooled down", On: starvedPod, Node: true, Edit: edits(spends(10, 0, 0), logs("mce: CPU3: Core temperature/speed normal", 5)), Want: nil},
	}}
}

// affinity lets the pod's main process and containerd run on some CPUs only.
func affinity(own, service string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		maps.DeleteFunc(b.Files, func(file, _ string) bool { return strings.HasPrefix(file, b.Root("proc/")) })
		for pid, p := range map[int][3]string{900001: {"app", own, b.Dir("app")}, 900002: {"containerd", service, "/system.slice/containerd.service"}} {
			dir := b.Root(fmt.Sprintf("proc/%d/", pid))
			b.Files[dir+"status"] = fmt.Sprintf("Name:\t%s\nThreads:\t3\nVmRSS:\t     100 kB\nCpus_allowed_list:\t%s\n", p[0], p[1])
			b.Files[dir+"cgroup"] = "0::" + p[2] + "\n"
		}
	}
}

func affinityFamily() bundletest.Family {
	narrow := "cpu-affinity-narrow@app likely"
	return bundletest.Family{Name: "CPU affinity", Codes: []report.Code{report.CPUAffinityNarrow}, Cases: []bundletest.RuleCase{
		{Name: "that of containerd", On: bundletest.ThrottledPod, Edit: affinity("0", "0"), Want: []string{narrow}, Has: details{Commands: []string{"containerd.service"}}},
		{Name: "none", On: bundletest.ThrottledPod, Edit: affinity("0-11", "0-11"), Want: nil},
		{Name: "the program's own", On: bundletest.ThrottledPod, Edit: affinity("0", "0-11"), Want: nil},
		{Name: "containerd's alone", On: bundletest.ThrottledPod, Edit: affinity("0-11", "0"), Want: nil},
	}}
}
