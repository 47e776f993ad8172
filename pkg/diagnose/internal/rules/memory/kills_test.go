package memory

import (
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// oomStatus are the codes that say how a kill and a container's status go
// together.
func oomStatusFamily() bundletest.Family {
	limit := "container-memory-limit-oom@app proven"
	group := "oom-group-kill@app proven"
	stale := "oom-reason-stale@app proven"
	child := "oom-victim-child@app proven"
	return bundletest.Family{Name: "OOM and status", Codes: []report.Code{report.OOMReasonStale, report.OOMVictimChild, report.OOMGroupKill, report.ContainerMemoryLimitOOM, report.OOMCauseUnproven, report.Exit137NotOOM, report.MemoryHealthy}, Cases: []bundletest.RuleCase{
		{Name: "OOMKilled with exit code 137", On: bundletest.OOMPod, Want: []string{limit, group}, Reason: "ContainerLimit", CauseConfidence: report.Likely,
			Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Has: details{Arithmetic: []string{"32 − 16 = 16"}}},
		{Name: "OOMKilled with exit code 1", On: bundletest.OOMPod, Edit: bundletest.WithEnd("app", facts.ReasonOOMKilled, 1), Want: []string{limit, group, stale},
			Reason: "ContainerLimit", CauseConfidence: report.Likely, Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"},
			Has: details{Reasons: []report.Reason{"ChildKilled"}, Values: []string{"1 2026-11-30T07:00:05Z"}}},
		{Name: "OOMKilled with exit code 0", On: bundletest.OOMPod, Edit: bundletest.WithEnd("app", facts.ReasonOOMKilled, 0), Want: []string{limit, group, stale}},
		{Name: "exit code 1 without the reason", On: bundletest.OOMPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(nil, nil), bundletest.WithEnd("app", "Error", 1)), Want: nil},
		{Name: "OOMKilled with exit code 1 and nothing else known", On: bundletest.OOMPod, Edit: bundletest.InOrder(bundletest.OnlyAPI, bundletest.WithEnd("app", facts.ReasonOOMKilled, 1)), Want: []string{"container-memory-limit-oom@app likely", stale}},

		{Name: "a child died", On: childPod, Want: []string{limit, child}, Reason: "ContainerLimit", Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"},
			Has: details{Values: []string{"2"}}, Wording: bundletest.InSummary},
		{Name: "a child died, the reason unknown to the status, no log", On: childPod, Edit: withoutLog, Want: []string{limit, child}},
		{Name: "the container died and runs again", On: childPod, Edit: func(b *bundletest.Bundle) { b.MemEvents("app", nil, nil) }, Want: []string{limit}},
		{Name: "a child died in a container that ended later", On: childPod, Edit: func(b *bundletest.Bundle) {
			s := b.Status("app")
			s.State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: facts.ReasonOOMKilled, ExitCode: 0, ContainerID: s.ContainerID, FinishedAt: b.Pod().CreationTimestamp}}
		}, Want: []string{limit, stale}},
		{Name: "a child died in a group of the application's", On: childPod, Edit: bundletest.InOrder(withoutLog, withNestedJob(counted{"oom": 2, "oom_kill": 2}, counted{"oom": 2, "oom_kill": 2}, "67108864")), Want: nil},

		{Name: "a whole container died", On: bundletest.OOMGroupPod, Want: []string{limit, group}, Reason: "ContainerLimit", CauseConfidence: report.Likely,
			Edits: []string{"limits.memory=512Mi", "requests.memory=128Mi"}, Has: details{Values: []string{"16 25 82"}}},
		{Name: "single processes died", On: bundletest.OOMGroupPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom": 25, "oom_kill": 82}, counted{"oom": 25})), Want: []string{limit}},
		{Name: "a kernel that does not count group kills", On: bundletest.OOMGroupPod, Edit: bundletest.InOrder(withoutLog, func(b *bundletest.Bundle) {
			for k := range 2 {
				b.Files[b.File(k, b.Dir(bundletest.PodGroup), "memory.events")] = "low 0\nhigh 0\nmax 610\noom 25\noom_kill 82\n"
			}
		}), Want: []string{limit}},
	}}
}

// exits are ends by SIGKILL.
func exitsFamily() bundletest.Family {
	proven := "exit-137-not-oom@app proven"
	likely := "exit-137-not-oom@app likely"
	limit := "container-memory-limit-oom@app proven"
	// noEvents also makes the probe too slow to account for the run's length.
	noEvents := func(b *bundletest.Bundle) {
		b.Events = []corev1.Event{}
		b.Container("app").LivenessProbe.InitialDelaySeconds = 600
	}
	// earlier is a log of the whole run, with a kill of an earlier container.
	earlier := func(more string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			log := b.OOMReport("pod-6.12", strings.Repeat("0f", 32))
			b.KernelLog("[    1.000000] Linux version 6.12\n", log, more, "[ 4200.000000] eth0: link up\n")
		}
	}
	bare := "Out of memory: Killed process 4711 (server) total-vm:1329244kB, anon-rss:69596kB, file-rss:0kB, shmem-rss:1548kB, UID:0 pgtables:216kB oom_score_adj:985\n"
	return bundletest.Family{Name: "SIGKILL", Codes: []report.Code{
		report.Exit137NotOOM, report.SIGKILLUnexplained, report.ContainerStartFailed, report.ContainerMemoryLimitOOM, report.PodMemoryLimitOOM, report.NodeOOM, report.OOMCauseUnproven, report.OOMReasonStale, report.MemoryHealthy,
	}, Cases: []bundletest.RuleCase{
		{Name: "a liveness probe, whose event is of an earlier run", On: sigkillPod, Want: []string{likely}, Reason: "ProbeFailed",
			Has: details{Values: []string{"liveness"}, Evidence: []string{"oom_kill"}}, Wording: bundletest.InSummary},
		{Name: "a liveness probe in this run", On: sigkillPod, Edit: bundletest.WithProbe("liveness", 20*time.Second), Want: []string{proven}, Reason: "ProbeFailed",
			Has: details{Values: []string{"liveness"}}, Wording: bundletest.InSummary},
		{Name: "a startup probe in this run", On: sigkillPod, Edit: bundletest.WithProbe("startup", 20*time.Second), Want: []string{proven}, Reason: "ProbeFailed",
			Has: details{Values: []string{"startup"}}},
		{Name: "a readiness probe, which kills nobody", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			b.Event("Unhealthy", "app", "Readiness probe failed: HTTP probe failed with statuscode: 503", b.LastExit("app").FinishedAt.Add(-10*time.Second))
		}, Want: []string{proven}, Reason: "UnknownSender", HasNot: details{Reasons: []report.Reason{"ProbeFailed"}}},
		{Name: "the probe of another container", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			b.Event("Killing", "proxy", "Container proxy failed liveness probe, will be restarted", b.LastExit("app").FinishedAt.Add(-10*time.Second))
		}, Want: []string{proven}, Reason: "UnknownSender"},
		{Name: "a definition that was changed", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			b.Event("Killing", "app", "Container app definition changed, will be restarted", b.LastExit("app").FinishedAt.Add(-30*time.Second))
		}, Want: []string{proven}, Reason: "DefinitionChanged", Wording: bundletest.InSummary},
		{Name: "a sandbox that had ended", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			b.Event("SandboxChanged", "", "Pod sandbox changed, it will be killed and re-created.", b.LastExit("app").FinishedAt.Add(2*time.Second))
		}, Want: []string{likely}, Reason: "SandboxChanged"},
		{Name: "the grace period ran out", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			b.Event("Killing", "app", "Stopping container app", b.LastExit("app").FinishedAt.Add(-12*time.Second))
			b.Pod().Spec.TerminationGracePeriodSeconds = new(int64)
			*b.Pod().Spec.TerminationGracePeriodSeconds = 10
		}, Want: []string{proven}, Reason: "GracePeriodExceeded", Has: details{Values: []string{"SIGTERM 2026-11-30T07:02:00Z", "10s", "12s"}}},
		{Name: "an eviction", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			bundletest.WithEviction(b)
			b.Status("app").State = corev1.ContainerState{Terminated: b.LastExit("app")}
		}, Want: []string{proven}, Reason: "Evicted", Has: details{Values: []string{"100Mi"}}, Wording: bundletest.InSummary},
		{Name: "an eviction, the pod's cgroup gone", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			bundletest.WithEviction(b)
			b.Status("app").State = corev1.ContainerState{Terminated: b.LastExit("app")}
			bundletest.OnlyAPI(b)
		}, Want: []string{likely}},
		{Name: "an unknown sender", On: sigkillPod, Edit: noEvents, Want: []string{proven}, Reason: "UnknownSender", Has: details{Evidence: []string{"oom_kill=0"}}},
		{Name: "an unknown sender, and nothing else known", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			bundletest.OnlyAPI(b)
		}, Want: []string{"sigkill-unexplained@app proven"}},
		{Name: "an unknown sender, and no probe or stop that can have been it", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			bundletest.OnlyAPI(b)
			b.Container("app").LivenessProbe = nil
			b.Container("app").StartupProbe = nil
		}, Want: []string{"sigkill-unexplained@app likely"}, Reason: "SuspectedOOMKill", Wording: bundletest.InFigures},
		{Name: "an OOM of the node at that moment, and nothing else known", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			bundletest.OnlyAPI(b)
			withNodeOOM(b, b.LastExit("app").FinishedAt.Add(-time.Second))
		}, Want: []string{"node-oom@app likely"}},
		{Name: "a probe that failed while the node ran out of memory", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			bundletest.WithProbe("liveness", 20*time.Second)(b)
			bundletest.OnlyAPI(b)
			withNodeOOM(b, b.LastExit("app").FinishedAt.Add(-time.Second))
		}, Want: []string{likely}},
		{Name: "an exit without a time", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			b.LastExit("app").FinishedAt.Reset()
		}, Want: []string{proven}, Reason: "UnknownSender", HasNot: details{Parts: []string{"0001-01-01"}}},
		{Name: "a lost status", On: sigkillPod, Edit: bundletest.WithEnd("app", "ContainerStatusUnknown", 137), Want: nil},
		{Name: "exit code 143", On: sigkillPod, Edit: bundletest.WithEnd("app", "Error", 143), Want: nil},
		{Name: "the log has the kill of this very container", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			withPodEvents(counted{"oom": 1, "oom_kill": 2, "oom_group_kill": 1}, counted{"oom": 1})(b)
			b.KernelLog(b.OOMReport("pod-6.12", b.EndedID("app")))
		}, Want: []string{limit}},
		{Name: "the log has the kill of this very container, a probe failed too, no counters", On: sigkillPod, Edit: bundletest.InOrder(bundletest.WithProbe("liveness", 20*time.Second), func(b *bundletest.Bundle) {
			b.ForgetTree()
			b.KernelLog(b.OOMReport("pod-6.12", b.EndedID("app")))
		}), Want: []string{limit}},
		{Name: "kills before this exit, which the log has whole", On: sigkillPod, Edit: bundletest.InOrder(bundletest.WithProbe("liveness", 20*time.Second), withPodEvents(counted{"oom": 1, "oom_kill": 1}, counted{"oom": 1}), earlier("")),
			Want: []string{limit, proven}, Reason: "ContainerLimit", CauseConfidence: report.Possible, Edits: []string{"limits.memory=512Mi", "requests.memory=64Mi"},
			Wording: bundletest.InEvidence},
		{Name: "kills before this exit, no log", On: sigkillPod, Edit: bundletest.InOrder(withoutLog, bundletest.WithProbe("liveness", 20*time.Second), withPodEvents(counted{"oom": 1, "oom_kill": 1}, counted{"oom": 1})),
			Want: []string{limit}},
		{Name: "kills before this exit, and a kill at its end without a report", On: sigkillPod, Edit: bundletest.InOrder(noEvents, withPodEvents(counted{"oom": 2, "oom_kill": 2}, counted{"oom": 2}), func(b *bundletest.Bundle) {
			// at.json says that 4113.95 s after boot it was 07:05:09.
			up := 4113.95 - time.Date(2026, 11, 30, 7, 5, 9, 0, time.UTC).Sub(b.LastExit("app").FinishedAt.Time).Seconds()
			earlier(fmt.Sprintf("[ %.6f] Memory cgroup out of memory%s", up, strings.TrimPrefix(bare, "Out of memory")))(b)
		}), Loose: true, Not: []string{proven}},
		{Name: "a neighbour's kills", On: bundletest.SidecarPod, Edit: bundletest.InOrder(withoutLog, withPodEvents(counted{"oom": 3, "oom_kill": 3}, nil), func(b *bundletest.Bundle) {
			at := b.Status("app").State.Running.StartedAt
			b.Status("app").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 137, StartedAt: metav1.NewTime(at.Add(-time.Minute)), FinishedAt: at, ContainerID: "containerd://" + strings.Repeat("0a", 32)}
			b.Status("proxy").LastTerminationState.Terminated = &corev1.ContainerStateTerminated{Reason: "Error", ExitCode: 1, StartedAt: metav1.NewTime(at.Add(-time.Minute)), FinishedAt: at, ContainerID: "containerd://" + strings.Repeat("0b", 32)}
			b.Event("Killing", "app", "Container app failed liveness probe, will be restarted", at.Add(-20*time.Second))
		}), Loose: true, Not: []string{limit}},
		{Name: "a deletion long after the exit", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			noEvents(b)
			at := metav1.NewTime(b.LastExit("app").FinishedAt.Add(time.Hour))
			b.Pod().DeletionTimestamp = &at
		}, Want: []string{proven}, Reason: "UnknownSender", Wording: bundletest.InSummary},
		{Name: "a child's OOM kill an hour before a probe's kill", On: sigkillPod, Edit: bundletest.InOrder(bundletest.WithProbe("liveness", 20*time.Second), oldKill("app")),
			Want: []string{limit, proven}, Reason: "ContainerLimit", CauseConfidence: report.Possible, Edits: []string{"limits.memory=512Mi", "requests.memory=64Mi"},
			Has: details{Values: []string{"SIGKILL 20s"}}, Wording: bundletest.InEvidence},
		{Name: "a child's OOM kill an hour before the end, which is reported as OOMKilled", On: sigkillPod, Edit: bundletest.InOrder(noEvents, bundletest.WithEnd("app", "OOMKilled", 137), oldKill("app")),
			Want: []string{limit, "oom-reason-stale@app likely", likely}, Reason: "ContainerLimit", CauseConfidence: report.Possible,
			Edits: []string{"limits.memory=512Mi", "requests.memory=64Mi"}, Wording: bundletest.InSummary},
		{Name: "a start that the runtime could not finish", On: sigkillPod, Edit: bundletest.InOrder(bundletest.WithEnd("app", "StartError", 128), func(b *bundletest.Bundle) {
			b.LastExit("app").Message = `failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec: "serve": executable file not found in $PATH: unknown`
		}), Want: []string{"container-start-failed@app proven"}, Reason: "ExecutableNotFound"},
		{Name: "a first process that died in a pod without an OOM", On: sigkillPod, Edit: initDied(0), Want: []string{"container-start-failed@app proven"}},
		{Name: "a first process that died in a pod with an earlier OOM", On: sigkillPod, Edit: initDied(1), Want: []string{"container-start-failed@app likely"}},
		{Name: "a first process that died in a pod without counters", On: sigkillPod, Edit: bundletest.InOrder(initDied(0), bundletest.OnlyAPI),
			Want: []string{"container-start-failed@app likely"}},
		{Name: "a preStop hook that was cut off", On: sigkillPod, Edit: func(b *bundletest.Bundle) {
			b.Events = nil
			b.Event("Killing", "app", "Stopping container app", b.LastExit("app").FinishedAt.Add(-3*time.Second))
			b.Event("FailedPreStopHook", "app", "PreStopHook failed", b.LastExit("app").FinishedAt.Time)
			b.Container("app").Lifecycle = &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Exec: &corev1.ExecAction{Command: []string{"x"}}}}
		}, Want: []string{"exit-137-not-oom@app proven"}, Reason: "FailedPreStopHook"},
		{Name: "a deadline", On: sigkillPod, Edit: bundletest.InOrder(noEvents, bundletest.OnlyAPI, func(b *bundletest.Bundle) {
			b.Pod().Status.Phase = corev1.PodFailed
			b.Pod().Status.Reason = "DeadlineExceeded"
		}), Want: []string{likely}, Reason: "DeadlineExceeded"},
		{Name: "a refusal after a restart of the kubelet", On: sigkillPod, Edit: bundletest.InOrder(noEvents, bundletest.OnlyAPI, func(b *bundletest.Bundle) {
			b.Pod().Status.Phase = corev1.PodFailed
			b.Pod().Status.Reason = "UnexpectedAdmissionError"
		})},
		{Name: "a node that was shut down", On: sigkillPod, Edit: bundletest.InOrder(noEvents, bundletest.OnlyAPI, func(b *bundletest.Bundle) {
			b.Pod().Status.Phase = corev1.PodFailed
			b.Pod().Status.Reason = "Terminated"
			b.Pod().Status.Message = "Pod was terminated in response to imminent node shutdown."
		}), Want: []string{likely}, Reason: "Terminated", Wording: bundletest.InSummary},
	}}
}

// withNodeOOM adds the kubelet's event of an OOM that no cgroup's limit explains.
func withNodeOOM(b *bundletest.Bundle, at time.Time) {
	b.Events = append(b.Events, corev1.Event{LastTimestamp: metav1.NewTime(at), InvolvedObject: corev1.ObjectReference{Kind: "Node", Name: b.Node},
		Reason: "SystemOOM", Message: "System OOM encountered, victim process: server, pid: 4711"})
}

// oldKill has the kernel log hold an OOM kill of the very container that ended,
// an hour before its end.
func oldKill(name string) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.LastExit(name).StartedAt = metav1.NewTime(time.Date(2026, 11, 30, 5, 57, 0, 0, time.UTC))
		b.KernelLog(b.OOMReport("pod-6.12", b.EndedID(name)))
		withPodEvents(counted{"oom": 1, "oom_kill": 1}, counted{"oom": 1})(b)
	}
}

// initDied makes the last start fail without an error from the runtime's first process, in a pod that has counted so many OOMs.
func initDied(ooms int64) func(*bundletest.Bundle) {
	return bundletest.InOrder(bundletest.WithEnd("app", "StartError", 128), withPodEvents(counted{"oom": ooms}, nil), func(b *bundletest.Bundle) {
		b.LastExit("app").Message = "runc create failed: exit status 137"
	})
}
