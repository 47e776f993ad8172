package memory

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// oomdLine is systemd-oomd's line about a cgroup.
func oomdLine(at time.Time, group string) string {
	return at.UTC().Format("2006-01-02T15:04:05.000000+0000") + " smt2 systemd-oomd[612]: Killed " + group +
		" due to memory pressure for /kubepods.slice being 61.56% > 60.00% for > 20s with reclaim activity\n"
}

// withOOMD puts systemd-oomd's line about the container's last run into a log.
func withOOMD(file string, group func(*bundletest.Bundle) string, after time.Duration) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Files["nodes/"+b.Node+"/"+file] += oomdLine(b.LastExit("app").FinishedAt.Add(after), group(b))
	}
}

// withLine puts a line of the second before the container's end into the kernel log.
func withLine(line func(*bundletest.Bundle) string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Files["nodes/"+b.Node+"/kernel.log"] += fmt.Sprintf(line(b)+"\n", b.LastExit("app").FinishedAt.Add(-time.Second).UTC().Format(time.RFC3339))
	}
}

func endedScope(b *bundletest.Bundle) string {
	return b.Dir(bundletest.PodGroup) + "/" + b.ScopeName(b.EndedID("app"))
}

func oomdFamily() bundletest.Family {
	oomd := "systemd-oomd-kill@app proven"
	return bundletest.Family{Name: "systemd-oomd", Codes: []report.Code{report.SystemdOOMDKill, report.Exit137NotOOM}, Cases: []bundletest.RuleCase{
		{Name: "killed by systemd-oomd", On: sigkillPod, Edit: bundletest.InOrder(withOOMD("kernel.log", endedScope, -time.Second), func(b *bundletest.Bundle) { b.Events = []corev1.Event{} }), Want: []string{oomd},
			Reason: "SystemdOOMD", CauseConfidence: report.Proven, Has: details{Values: []string{"/kubepods.slice 61.56%"}}, Wording: bundletest.InSummary},
		{Name: "killed by systemd-oomd, by the kubelet's log", On: sigkillPod, Edit: withOOMD("kubelet.log", endedScope, -time.Second), Want: []string{oomd}, Reason: "SystemdOOMD",
			CauseConfidence: report.Proven, Has: details{Values: []string{"kubelet:log"}}},
		{Name: "killed by systemd-oomd, by systemd's line", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			b.Files["nodes/smt2/kernel.log"] += b.LastExit("app").FinishedAt.UTC().Format("2006-01-02T15:04:05.000000+0000") + " smt2 systemd[1]: " + b.ScopeName(b.EndedID("app")) + ": systemd-oomd killed 5 process(es) in this unit.\n"
		}, Want: []string{oomd}},
		{Name: "killed by systemd-oomd, the whole pod", On: sigkillPod, Edit: withOOMD("kernel.log", func(b *bundletest.Bundle) string { return b.Dir(bundletest.PodGroup) }, -time.Second), Want: []string{"systemd-oomd-kill@ likely"}},
		{Name: "killed by systemd-oomd, the kernel killed too", On: sigkillPod, Edit: bundletest.InOrder(withoutLog, withOOMD("kernel.log", endedScope, -time.Second), withPodEvents(counted{"oom": 1, "oom_kill": 2}, counted{"oom": 1})),
			Want: []string{"systemd-oomd-kill@app likely"}},
		{Name: "killed by Talos' controller", On: sigkillPod, Edit: withLine(func(b *bundletest.Bundle) string {
			return `user: warning: [%s]: [talos] Sending SIGKILL to cgroup {"component": "controller-runtime", "controller": "runtime.OOMController", "cgroup": "/sys/fs/cgroup` + b.Dir(bundletest.PodGroup) + `"}`
		}), Want: []string{"systemd-oomd-kill@ likely"}, Reason: "TalosOOM", CauseConfidence: report.Likely, Has: details{Values: []string{"Talos", "OOMConfig"}}},
		{Name: "ended when earlyoom killed", On: sigkillPod, Edit: bundletest.InOrder(func(b *bundletest.Bundle) { b.Events = []corev1.Event{} }, withLine(func(*bundletest.Bundle) string {
			return `%s smt2 earlyoom[812]: sending SIGKILL to process 7378 uid 1000 "java": oom_score 156, oom_score_adj 995, VmRSS 4962 MiB, cmdline "java"`
		})), Want: []string{"systemd-oomd-kill@app possible"}, Reason: "EarlyOOM", CauseConfidence: report.Possible, Has: details{Values: []string{"earlyoom 7378", "java"}}},
		{Name: "ended by its probe when earlyoom killed", On: sigkillPod, Edit: withLine(func(*bundletest.Bundle) string {
			return `%s smt2 earlyoom[812]: sending SIGKILL to process 7378 uid 1000 "java": oom_score 156, VmRSS 4962 MiB`
		}), Want: []string{"exit-137-not-oom@app likely"}},
		{Name: "the node's report names the pod", On: sigkillPod, Node: true, Edit: withOOMD("kernel.log", endedScope, -time.Second), Want: []string{"systemd-oomd-kill@ proven"},
			Reason: "SystemdOOMD", Has: details{Values: []string{"shop/sigkill app"}}},
		{Name: "systemd-oomd killed another pod", On: sigkillPod, Edit: withOOMD("kernel.log", func(*bundletest.Bundle) string { return bundletest.OtherScope }, -time.Second), Want: []string{"exit-137-not-oom@app likely"}},
		{Name: "systemd-oomd killed on another machine", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Files["nodes/smt2/kernel.log"] = oomdLine(bundletest.Captured, bundletest.OtherScope) + oomdLine(bundletest.Captured, "/kubepods.slice")
		}, Want: nil},
		{Name: "somebody who says he is systemd-oomd", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			b.Files["nodes/smt2/kernel.log"] += strings.Replace(oomdLine(b.LastExit("app").FinishedAt.Time, endedScope(b)), "systemd-oomd[612]:", "app[7]: systemd-oomd[612]:", 1)
		}, Want: []string{"exit-137-not-oom@app likely"}},
	}}
}

// bareLog makes the kernel log one line that names neither a time nor a cgroup; the container runs program server.
func bareLog(killed string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Container("app").Command = []string{"/bin/server"}
		b.Files["nodes/"+b.Node+"/kernel.log"] = "[  +0.000098] Out of memory: Killed process 4711 (" + killed + ") total-vm:404820kB, anon-rss:143712kB, file-rss:0kB, shmem-rss:0kB\n"
	}
}

// withKill makes the kernel log one report of a kill in a pod.
func withKill(name string, change func(*bundletest.Bundle, string) string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) { b.KernelLog(change(b, b.OOMReport(name, b.EndedID("app")))) }
}

func asItIs(_ *bundletest.Bundle, s string) string { return s }

// systemOOMEvents is the kubelet's event about a process.
func systemOOMEvent(pid int) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Events = append(b.Events, corev1.Event{Name: "smt2.oom", Namespace: "default", LastTimestamp: metav1.NewTime(bundletest.Captured),
			InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: "smt2"}, Reason: "SystemOOM", Message: fmt.Sprintf("System OOM encountered, victim process: eat, pid: %d", pid)})
	}
}

// serviceKill is the kernel's report of a kill outside of all pods, at the limit of a cgroup or, for "", of none.
func serviceKill(head, limit string) func(*bundletest.Bundle) {
	reason := "CONSTRAINT_NONE,nodemask=(null),cpuset=/,mems_allowed=0,global_oom"
	verdict := "Out of memory"
	if limit != "" {
		reason = "CONSTRAINT_MEMCG,nodemask=(null),cpuset=/,mems_allowed=0,oom_memcg=" + limit
		verdict = "Memory cgroup out of memory"
	}
	text := "kubelet invoked oom-killer: gfp_mask=0xcc0(GFP_KERNEL), order=0, oom_score_adj=-999\n"
	if limit != "" {
		text += "memory: usage 102400kB, limit 102400kB, failcnt 1212\n"
	}
	text += "oom-kill:constraint=" + reason + ",task_memcg=/podruntime.slice/kubelet.service,task=kubelet,pid=989,uid=0\n" +
		verdict + ": Killed process 989 (kubelet) total-vm:856872kB, anon-rss:49600kB, file-rss:0kB, shmem-rss:0kB, UID:0 pgtables:464kB oom_score_adj:-999\n"
	return func(b *bundletest.Bundle) {
		b.Files["nodes/"+b.Node+"/kernel.log"] = head + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n"+head) + "\n"
	}
}

func nodeOOMFamily() bundletest.Family {
	service := "service-memory-limit-oom@ proven"
	plain := "[  147.358790] "
	ofThisNode := "Nov 30 07:00:00 smt2 kernel: "
	ofAnother := "Nov 30 07:00:00 other kernel: "
	enforce := func(b *bundletest.Bundle) {
		b.SetKubeletConfig(map[string]any{"kubeReserved": map[string]string{"memory": "100Mi"}, "kubeReservedCgroup": "/podruntime.slice", "enforceNodeAllocatable": []string{"pods", "kube-reserved"}})
	}
	oom := "node-oom@ proven"
	allocatable := "node-allocatable-oom@ proven"
	pods := "pods-oom-killed@ proven"
	elsewhere := func(b *bundletest.Bundle, s string) string {
		return strings.ReplaceAll(s, strings.TrimSuffix(b.Dir(bundletest.PodGroup)[strings.LastIndex(b.Dir(bundletest.PodGroup), "pod"):], ".slice"), "pod"+strings.ReplaceAll(bundletest.OtherUID, "-", "_"))
	}
	toKubepods := func(b *bundletest.Bundle, s string) string {
		return strings.ReplaceAll(s, "oom_memcg="+b.Dir(bundletest.PodGroup), "oom_memcg=/kubepods.slice")
	}
	return bundletest.Family{Name: "a node out of memory", Codes: []report.Code{report.NodeOOM, report.NodeAllocatableOOM, report.ServiceMemoryLimitOOM, report.PodsOOMKilled}, Cases: []bundletest.RuleCase{
		{Name: "a global kill of a pod that is known", On: bundletest.OOMPod, Node: true, Edit: withKill("global-6.12", asItIs), Want: []string{oom},
			Reason: "NodeMemoryExhausted",
			Has:    details{Values: []string{"333 eat shop/oom"}, Arithmetic: []string{"262014 − 14154 + 0 / 4 = 247860", "222560 + 0 + 1863680 / 4096 + 1000 × 247860 / 1000 = 470015"}}},
		{Name: "a global kill of a pod that is gone, in a log that names no machine", On: bundletest.OOMPod, Node: true, Edit: withKill("global-6.12", elsewhere), Want: []string{"node-oom@ likely"}},
		{Name: "a kill without a time of the program that was killed", On: sigkillPod, Node: true, Edit: bareLog("server"), Want: []string{"node-oom@ likely"},
			Reason: "NodeMemoryExhausted", Wording: bundletest.InFigures},
		{Name: "a kill without a time of another program", On: sigkillPod, Node: true, Edit: bareLog("other"), Want: []string{"node-oom@ likely"}, Reason: "NodeMemoryExhausted",
			Wording: bundletest.InFigures},
		{Name: "a global kill of a pod that is gone, which an event names", On: bundletest.OOMPod, Node: true, Edit: bundletest.InOrder(withKill("global-6.12", elsewhere), systemOOMEvent(333)), Want: []string{oom},
			Reason: "NodeMemoryExhausted", Has: details{Values: []string{"00000000-0000-4000-8000-000000000009"}}},
		{Name: "an event of another process", On: bundletest.OOMPod, Node: true, Edit: bundletest.InOrder(withKill("global-6.12", elsewhere), systemOOMEvent(334)), Want: []string{"node-oom@ likely"}},
		{Name: "the limit of all pods, by the log alone", On: bundletest.OOMPod, Node: true, Edit: bundletest.InOrder(withKill("pod-6.12", func(b *bundletest.Bundle, s string) string {
			return strings.ReplaceAll(s, "oom_memcg="+b.Dir(bundletest.PodGroup), "oom_memcg=/kubepods.slice")
		}), (*bundletest.Bundle).ForgetTree), Want: []string{"node-allocatable-oom@ proven"}, Has: details{Values: []string{"67108864"}}, Wording: bundletest.InFigures},
		{Name: "an event alone", On: bundletest.OOMPod, Node: true, Edit: bundletest.InOrder(withoutLog, systemOOMEvent(333)), Want: []string{"node-oom@ likely"},
			Reason: "SystemOOM", Has: details{Values: []string{"eat"}, Commands: []string{"dmesg -T"}}},
		{Name: "kills at the limits of pods", On: bundletest.OOMPod, Node: true, Want: []string{pods}, Has: details{Values: []string{"23"}}, Wording: bundletest.InRemedies},
		{Name: "a kill at a limit, by node-problem-detector alone", On: bundletest.OOMPod, Node: true, Edit: bundletest.InOrder(withoutLog, func(b *bundletest.Bundle) {
			b.Events = []corev1.Event{{LastTimestamp: b.LastExit("app").FinishedAt, InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: b.Node}, Reason: "OOMKilling",
				Message: "Memory cgroup out of memory: Killed process 1371 (eat) total-vm:783352kB, anon-rss:201844kB, file-rss:22852kB, shmem-rss:0kB, UID:0 pgtables:1012kB oom_score_adj:987"}}
		}), Want: []string{pods}, Has: details{Values: []string{"eat shop/oom"}}},
		{Name: "a kill for cpuset.mems", On: bundletest.OOMPod, Node: true, Edit: withKill("cpuset-6.12", asItIs), Want: nil},
		{Name: "a kill at the limit of all pods", On: bundletest.OOMPod, Node: true, Edit: withKill("pod-6.12", toKubepods), Want: []string{allocatable},
			Has: details{Values: []string{"kubeReserved"}, Arithmetic: []string{"6084868Ki − 412Mi = 5798891520"}}, Wording: bundletest.InEvidence},
		{Name: "the counter of all pods", On: bundletest.OOMPod, Node: true, Edit: func(b *bundletest.Bundle) {
			b.MemEvents(bundletest.KubepodsGroup, counted{"oom": 105}, counted{"oom": 2})
		}, Want: []string{allocatable, pods}, Has: details{Evidence: []string{"oom=2"}}},
		{Name: "the counter of a QoS class", On: bundletest.OOMPod, Node: true, Edit: func(b *bundletest.Bundle) { b.MemEvents(bundletest.QosGroup, counted{"oom": 105}, counted{"oom": 2}) }, Want: []string{allocatable, pods},
			Has: details{Values: []string{"/kubepods.slice/kubepods-burstable.slice"}}},
		{Name: "the kubelet at the limit of its reservation", On: bundletest.OOMPod, Node: true, Edit: bundletest.InOrder(enforce, serviceKill(plain, "/podruntime.slice")), Want: []string{service},
			Reason: "ReservationEnforced", Edits: []string{"kubeReserved.memory=200Mi"}, Has: details{Values: []string{"kubeReserved.memory 200Mi"}}},
		{Name: "a service at a limit of its own", On: bundletest.OOMPod, Node: true, Edit: serviceKill(ofThisNode, "/system.slice/kubelet.service"), Want: []string{service},
			Reason: "ServiceLimit", Has: details{Commands: []string{"systemctl set-property kubelet.service MemoryMax=209715200"}}},
		{Name: "a service of another machine", On: bundletest.OOMPod, Node: true, Edit: serviceKill(ofAnother, "/podruntime.slice"), Want: nil},
		{Name: "a service of who knows which machine", On: bundletest.OOMPod, Node: true, Edit: serviceKill(plain, "/podruntime.slice"), Want: []string{"service-memory-limit-oom@ likely"}},
		{Name: "a service as the node ran out of memory", On: bundletest.OOMPod, Node: true, Edit: serviceKill(ofThisNode, ""), Want: []string{oom}, Reason: "NodeMemoryExhausted",
			Has: details{Values: []string{"989"}}},
		{Name: "a service of another node that ran out of memory", On: bundletest.OOMPod, Node: true, Edit: serviceKill(ofAnother, ""), Want: nil},
		{Name: "a pod at the limit of the container that the node runs in", On: bundletest.OOMPod, Node: true, Edit: withKill("pod-6.12", func(b *bundletest.Bundle, s string) string {
			s = strings.ReplaceAll(s, "stats for "+b.Dir(bundletest.PodGroup), "stats for /docker/"+strings.Repeat("a", 64))
			return strings.ReplaceAll(s, "oom_memcg="+b.Dir(bundletest.PodGroup), "oom_memcg=/docker/"+strings.Repeat("a", 64))
		}), Want: []string{oom}},
		{Name: "why this victim, on the pod's report", On: bundletest.OOMPod, Edit: onlyLog("global-6.12"), Want: []string{"node-oom@app proven"}, Reason: "NodeMemoryExhausted",
			Has: details{Values: []string{"247860"}}, Wording: bundletest.InSummary},
		{Name: "why this victim of two, on the pod's report", On: bundletest.OOMPod, Edit: withKill("global-6.12", func(_ *bundletest.Bundle, s string) string {
			row := "[  116.456130] [    333]     0   333   707177   222560   222173        0       387  1863680        0          1000 eat\n"
			return strings.Replace(s, row, "[  116.456129] [    200]     0   200   907177   240000   240000        0         0  1863680        0          -997 big one\n"+row, 1)
		}), Want: []string{"node-oom@app proven"}, Reason: "NodeMemoryExhausted", Has: details{Values: []string{"2", "oom_score_adj -997", "899.8 1000"}}, Wording: bundletest.InSummary},
		{Name: "a table that does not bear out the victim", On: bundletest.OOMPod, Edit: withKill("global-6.12", func(_ *bundletest.Bundle, s string) string {
			return strings.Replace(s, "1863680        0          1000 eat\n", "1863680        0          -999 eat\n[  116.456131] [    200]     0   200   907177   240000   240000        0         0  1863680        0          0 big\n", 1)
		}), Want: []string{"node-oom@app proven"}, Reason: "NodeMemoryExhausted", Wording: bundletest.InEvidence | bundletest.InSummary},
	}}
}
