package termination_test

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/test/bundletest"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// endsFamily are ends by other signals and by the program's own exit code.
func endsFamily() bundletest.Family {
	// probed is a pod that runs for an hour, with a probe that fails at moments before now.
	probed := func(name, answer string, ready bool, ago ...time.Duration) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			container := &b.Pod().Spec.Containers[0]
			now := b.Open().Manifest().CapturedAt
			probe := &corev1.Probe{TimeoutSeconds: 1}
			if name == "Readiness" {
				container.ReadinessProbe = probe
			} else {
				container.LivenessProbe = probe
			}
			status := b.Status(container.Name)
			status.Ready = ready
			status.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(now.Add(-time.Hour))}}
			for _, before := range ago {
				b.Event("Unhealthy", container.Name, name+" probe failed: "+answer, now.Add(-before))
			}
		}
	}

	probe := "restarted-by-probe@app proven"
	crash := "crashed-by-signal@app proven"
	failing := func(answer string, before time.Duration) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			bundletest.WithProbe("liveness", before)(b)
			b.Events[len(b.Events)-1].Message = "Liveness probe failed: " + answer
		}
	}
	exit := func(code int32) func(*bundletest.Bundle) { return bundletest.WithEnd("app", "Error", code) }
	return bundletest.Family{Name: "other ends", Codes: []report.Code{report.RestartedByProbe, report.CrashedBySignal, report.PodDisrupted, report.ProgramLackedMemory, report.NodeNotReady, report.ProbeFailing}, Cases: []bundletest.RuleCase{
		{Name: "not ready for its probe", On: bundletest.ThrottledPod, Edit: probed("Readiness", "dial tcp 10.0.0.1:80: connect: connection refused", false, time.Minute), Want: []string{"probe-failing@app proven"},
			Reason: "ReadinessProbeFailed", Has: details{Evidence: []string{"Unhealthy"}, Commands: []string{"logs throttled"}}, Wording: bundletest.InFigures | bundletest.InSummary},
		{Name: "not ready, and no event is left", On: bundletest.ThrottledPod, Edit: probed("Readiness", "", false), Want: []string{"probe-failing@app proven"}},
		{Name: "ready again", On: bundletest.ThrottledPod, Edit: probed("Readiness", "connection refused", true, 2*time.Minute, time.Minute), Want: nil},
		{Name: "its liveness probe is slow", On: bundletest.ThrottledPod, Edit: probed("Liveness", "command timed out", true, 2*time.Minute, time.Minute), Want: []string{"probe-failing@app likely"},
			Reason: "LivenessProbeFailed", Has: details{Values: []string{"3", "1"}}, Wording: bundletest.InFigures | bundletest.InSummary},
		{Name: "its liveness probe failed once", On: bundletest.ThrottledPod, Edit: probed("Liveness", "command timed out", true, time.Minute), Want: nil},
		{Name: "its liveness probe failed long ago", On: bundletest.ThrottledPod, Edit: probed("Liveness", "command timed out", true, 30*time.Minute, 20*time.Minute), Want: nil},

		{Name: "it stopped when a probe failed", On: sigkillPod, Edit: bundletest.InOrder(bundletest.WithProbe("liveness", 20*time.Second), exit(143)), Want: []string{probe},
			Reason: "LivenessProbeFailed", Has: details{Values: []string{"500", "143 SIGTERM"}}},
		{Name: "it stopped with code 0 when a probe failed", On: sigkillPod, Edit: bundletest.InOrder(bundletest.WithProbe("liveness", 20*time.Second), bundletest.WithEnd("app", "Completed", 0)), Want: []string{probe}},
		{Name: "a probe of an earlier run", On: sigkillPod, Edit: exit(143), Want: []string{"restarted-by-probe@app likely"}},
		{Name: "a probe that had not passed once", On: sigkillPod, Edit: bundletest.InOrder(failing("dial tcp: connect: connection refused", time.Second), exit(2), func(b *bundletest.Bundle) {
			b.LastExit("app").StartedAt = metav1.NewTime(b.LastExit("app").FinishedAt.Add(-15 * time.Second))
			for i := range b.Pod().Spec.Containers {
				b.Pod().Spec.Containers[i].LivenessProbe = &corev1.Probe{InitialDelaySeconds: 5, PeriodSeconds: 5, FailureThreshold: 2}
			}
		}), Want: []string{probe}, Reason: "LivenessProbeFailed", Has: details{Values: []string{"startupProbe"}}, Wording: bundletest.InFigures},
		{Name: "a probe without an answer in time", On: sigkillPod, Edit: bundletest.InOrder(failing("Get \"http://x/\": context deadline exceeded", 20*time.Second), exit(143), func(b *bundletest.Bundle) {
			b.LastExit("app").StartedAt = metav1.NewTime(b.LastExit("app").FinishedAt.Add(-time.Hour))
		}), Want: []string{probe}, Reason: "LivenessProbeFailed", Has: details{Values: []string{"10s", "timeoutSeconds"}}},
		{Name: "the segmentation fault", On: sigkillPod, Edit: exit(139), Want: []string{crash}, Reason: "SIGSEGV"},
		{Name: "an instruction that the CPU lacks", On: sigkillPod, Edit: exit(132), Want: []string{crash}, Reason: "SIGILL"},
		{Name: "an exit code of the program's", On: sigkillPod, Edit: bundletest.InOrder(neverProbed, exit(1)), Want: nil},
		{Name: "a pod that a taint ended", On: sigkillPod, Edit: bundletest.InOrder(exit(0), func(b *bundletest.Bundle) {
			at := metav1.NewTime(b.LastExit("app").FinishedAt.Add(time.Minute))
			b.Pod().DeletionTimestamp = &at
			b.Pod().Status.Conditions = append(b.Pod().Status.Conditions, corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "DeletionByTaintManager"})
		}), Want: []string{"pod-disrupted@ proven"}, Reason: "DeletionByTaintManager", Has: details{Commands: []string{"kubectl noderes explain node smt2"}}},
		{Name: "a node that was shut down", On: sigkillPod, Edit: bundletest.InOrder(exit(143), func(b *bundletest.Bundle) {
			b.Pod().Status.Phase = corev1.PodFailed
			b.Pod().Status.Reason = "Terminated"
			b.Pod().Status.Message = "Pod was terminated in response to imminent node shutdown."
		}), Want: []string{"pod-disrupted@ proven"}, Reason: "Terminated", Edits: []string{"Pod shop/sigkill-2 create"}, Wording: bundletest.InSummary},
		{Name: "a deadline of its own", On: sigkillPod, Edit: bundletest.InOrder(exit(143), func(b *bundletest.Bundle) {
			b.Pod().Status.Phase = corev1.PodFailed
			b.Pod().Status.Reason = "DeadlineExceeded"
		}), Want: []string{"pod-disrupted@ proven"}, Reason: "DeadlineExceeded", Has: details{Values: []string{"activeDeadlineSeconds"}}},
		{Name: "a full /dev/shm by its last words", On: sigkillPod, Edit: bundletest.InOrder(exit(1), func(b *bundletest.Bundle) {
			b.LastExit("app").Message = "Traceback\nRuntimeError: DataLoader worker (pid 11) is killed by signal: Bus error.\n"
		}), Want: []string{"program-lacked-memory@app likely"}, Reason: "SharedMemoryFull", CauseConfidence: report.Likely,
			Edits: []string{"limits.memory=256Mi", "requests.memory=64Mi"}, Has: details{Edits: []string{"volumeMounts[dev-shm].mountPath=/dev/shm"}}},
		{Name: "refused a thread at podPidsLimit", On: sigkillPod, Edit: bundletest.InOrder(exit(134), func(b *bundletest.Bundle) {
			b.LastExit("app").Message = "Failed to create thread: Resource temporarily unavailable (11)\nAborted (core dumped)\n"
			b.SetKubeletConfig(map[string]any{"podPidsLimit": 100})
		}), Want: []string{"program-lacked-memory@app likely"}, Reason: "ThreadLimit", Has: details{Values: []string{"100", "podPidsLimit"}}},
		{Name: "last words of something else", On: sigkillPod, Edit: bundletest.InOrder(neverProbed, exit(1), func(b *bundletest.Bundle) {
			b.LastExit("app").Message = "no such table: users"
		}), Want: nil},
		{Name: "a node that does not answer", On: sigkillPod, Edit: bundletest.InOrder(neverProbed, exit(1), func(b *bundletest.Bundle) {
			for i := range b.Nodes[0].Status.Conditions {
				b.Nodes[0].Status.Conditions[i].Status = corev1.ConditionUnknown
			}
		}), Want: []string{"node-not-ready@ proven"}},
		{Name: "a node that is not ready, and a pod that is well in itself", On: bundletest.ThrottledPod, Edit: func(b *bundletest.Bundle) {
			b.Object().Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionFalse, Message: "container runtime is down", LastTransitionTime: metav1.NewTime(bundletest.Captured.Add(-time.Minute))}}
			b.Pod().Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse}}
			b.Pod().Spec.Tolerations = []corev1.Toleration{{Key: corev1.TaintNodeNotReady, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: new(int64(300))}}
		}, Want: []string{"node-not-ready@ proven"}, Has: details{Values: []string{"NotReady"}}, Wording: bundletest.InFigures},
		{Name: "a crash while its probe failed", On: sigkillPod, Edit: bundletest.InOrder(bundletest.WithProbe("liveness", 20*time.Second), exit(139)), Want: []string{crash}},
	}}
}

func backOffFamily() bundletest.Family {
	proven := "crash-loop-backoff@app proven"
	likely := "crash-loop-backoff@app likely"
	message := func(text string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Status("app").State.Waiting.Message = text }
	}
	gates := func(period string, gates map[string]bool) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"featureGates": gates, "crashLoopBackOff": map[string]string{"maxContainerRestartPeriod": period}})
		}
	}
	ended := func(restarts int32, code int32) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			end := *b.LastExit("app")
			end.ExitCode = code
			end.Reason = "Error"
			b.Status("app").State = corev1.ContainerState{Terminated: &end}
			b.Status("app").RestartCount = restarts
		}
	}
	return bundletest.Family{Name: "back-off", Codes: []report.Code{report.CrashLoopBackOff}, Cases: []bundletest.RuleCase{
		{Name: "by the default", On: bundletest.OOMPod, Want: []string{proven},
			Has: details{Values: []string{"10s 5m0s", "crashLoopBackOff.maxContainerRestartPeriod", "2026-11-30T07:05:05Z"}}},
		{Name: "by a shorter maximum", On: bundletest.OOMPod, Edit: bundletest.InOrder(message("back-off 40s restarting failed container=app pod=x"), gates("40s", nil)), Want: []string{proven},
			Has: details{Values: []string{"10s 40s"}, Arithmetic: []string{"2026-11-30T07:00:05Z + 40s = 2026-11-30T07:00:45Z"}}},
		{Name: "by the reduced decay", On: bundletest.OOMPod, Edit: bundletest.InOrder(message("back-off 16s restarting failed container=app pod=x"), gates("5m", map[string]bool{"ReduceDefaultCrashLoopBackOffDecay": true})),
			Want: []string{proven}, Has: details{Values: []string{"1s 5m0s", "featureGates.ReduceDefaultCrashLoopBackOffDecay"}},
			HasNot: details{Evidence: []string{"status.containerStatuses[app].state.waiting.message"}}},
		{Name: "by the reduced decay of 1.34", On: bundletest.OOMPod, Edit: bundletest.InOrder(message("back-off 32s restarting failed container=app pod=x"), bundletest.WithKubelet("v1.34.4", func(b *bundletest.Bundle) {
			b.SetKubeletConfig(map[string]any{"featureGates": map[string]bool{"ReduceDefaultCrashLoopBackOffDecay": true}})
		})), Want: []string{proven}, Has: details{Values: []string{"1s 1m0s"}}},
		{Name: "the gate of the maximum off", On: bundletest.OOMPod, Edit: gates("40s", map[string]bool{"KubeletCrashLoopBackOffMax": false}), Want: []string{proven},
			Has: details{Values: []string{"KubeletCrashLoopBackOffMax", "5m0s"}}, Wording: bundletest.InEvidence},
		{Name: "a delay of other settings", On: bundletest.OOMPod, Edit: message("back-off 7s restarting failed container=app pod=x"), Want: []string{proven},
			Has: details{Values: []string{"10s 5m0s"}, Evidence: []string{"status.containerStatuses[app].state.waiting.message"}}},
		{Name: "no configuration", On: bundletest.OOMPod, Edit: func(b *bundletest.Bundle) { b.Forget("nodes/smt2/configz.json") }, Want: []string{proven},
			Has: details{Evidence: []string{"status.nodeInfo.kubeletVersion=v1.37.2"}}, Wording: bundletest.InEvidence},
		{Name: "the message names no delay", On: bundletest.OOMPod, Edit: message(""), Want: []string{likely}, Has: details{Values: []string{"5m0s 15"}}, Wording: bundletest.InSummary},
		{Name: "an init container", On: initPod, Want: []string{"crash-loop-backoff@migrate proven"},
			Has: details{Evidence: []string{"status.initContainerStatuses[migrate].state.waiting"}}, Wording: bundletest.InSummary},
		{Name: "an init container that had done its work", On: initPod, Edit: func(b *bundletest.Bundle) {
			b.LastExit("migrate").Reason = "Error"
			b.LastExit("migrate").ExitCode = 1
			b.Status("app").State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(b.LastExit("migrate").StartedAt.Add(-time.Hour))}}
		}, Want: []string{"crash-loop-backoff@migrate proven"}, Reason: "InitContainerRerun", Edits: []string{"Pod shop/oom-init-2 create"}},
		{Name: "a start that failed", On: tmpfsPod, Want: []string{proven}, Has: details{Values: []string{"StartError 128"}}},
		{Name: "a pod that is being evicted", On: bundletest.OOMPod, Edit: bundletest.WithEvictionEvent(bundletest.LowOnMemory, time.Minute), Want: []string{proven},
			Wording: bundletest.InSummary},
		{Name: "a pod that was evicted", On: bundletest.OOMPod, Edit: bundletest.WithStatus(bundletest.LowOnMemory), Want: nil},
		{Name: "ended and not yet said to wait", On: bundletest.OOMPod, Edit: ended(3, 1), Want: []string{likely}, Reason: "Exited",
			Has: details{Values: []string{"40s 3", "2026-11-30T07:00:45Z"}}},
		{Name: "with last words", On: bundletest.OOMPod, Edit: bundletest.InOrder(ended(3, 1), func(b *bundletest.Bundle) {
			b.Status("app").State.Terminated.Message = "starting\ndial tcp 192.0.2.7:5432: connect: connection refused\n"
		}), Want: []string{likely}, Reason: "DependencyUnreachable", Has: details{Values: []string{"192.0.2.7:5432"}}, Wording: bundletest.InFigures},
		{Name: "ended at once as another user", On: bundletest.OOMPod, Edit: bundletest.InOrder(ended(3, 1), func(b *bundletest.Bundle) {
			t := b.Status("app").State.Terminated
			user := int64(1000)
			t.StartedAt = t.FinishedAt
			b.Pod().Spec.SecurityContext = &corev1.PodSecurityContext{RunAsUser: &user}
		}), Want: []string{likely}, Reason: "Exited", Has: details{Values: []string{"1000"}}},
		{Name: "a postStart hook that fails", On: bundletest.OOMPod, Edit: bundletest.InOrder(ended(3, 143), func(b *bundletest.Bundle) {
			b.Container("app").Lifecycle = &corev1.Lifecycle{PostStart: &corev1.LifecycleHandler{}}
			b.Event("FailedPostStartHook", "app", `Exec lifecycle hook failed - error: exited with 1: , message: "no such table"`, b.Status("app").State.Terminated.FinishedAt.Time)
		}), Want: []string{likely}, Reason: "FailedPostStartHook", Wording: bundletest.InFigures},
		{Name: "ended at once on another architecture", On: bundletest.OOMPod, Edit: bundletest.InOrder(ended(3, 1), func(b *bundletest.Bundle) {
			t := b.Status("app").State.Terminated
			t.StartedAt = t.FinishedAt
			b.Object().Status.NodeInfo.Architecture = "arm64"
		}), Want: []string{likely}, Reason: "Exited", Has: details{Values: []string{"arm64"}}},
		{Name: "ended after a long run", On: bundletest.OOMPod, Edit: bundletest.InOrder(ended(3, 1), func(b *bundletest.Bundle) {
			t := b.Status("app").State.Terminated
			t.StartedAt = metav1.NewTime(t.FinishedAt.Add(-11 * time.Minute))
		}), Want: []string{likely}, Reason: "Exited", Has: details{Values: []string{"0s 3"}}},
		{Name: "a program that ends at once, and as it should", On: bundletest.OOMPod, Edit: bundletest.InOrder(ended(3, 0), func(b *bundletest.Bundle) {
			t := b.Status("app").State.Terminated
			t.StartedAt = t.FinishedAt
		}), Want: []string{likely}, Reason: "Exited", Has: details{Values: []string{"0"}}, Wording: bundletest.InFigures | bundletest.InRemedies},
		{Name: "ended for the first time", On: bundletest.OOMPod, Edit: ended(0, 1), Want: nil},
		{Name: "ended and not to be restarted", On: bundletest.OOMPod, Edit: bundletest.InOrder(ended(3, 0), func(b *bundletest.Bundle) { b.Pod().Spec.RestartPolicy = corev1.RestartPolicyOnFailure }), Want: nil},
		{Name: "ended, and a rule of its own restarts it", On: bundletest.OOMPod, Edit: bundletest.InOrder(ended(3, 42), func(b *bundletest.Bundle) {
			b.Pod().Spec.RestartPolicy = corev1.RestartPolicyNever
			b.Container("app").RestartPolicyRules = []corev1.ContainerRestartRule{{Action: "Restart", ExitCodes: &corev1.ContainerRestartRuleOnExitCodes{Operator: "In", Values: []int32{7, 42}}}}
		}), Want: []string{likely}, Reason: "Exited", Has: details{Values: []string{"[7 42]"}, Evidence: []string{"spec.containers[app].restartPolicyRules[0]"}}},
		{Name: "ended, the pod is being deleted", On: bundletest.OOMPod, Edit: bundletest.InOrder(ended(3, 1), func(b *bundletest.Bundle) { b.Pod().DeletionTimestamp = &metav1.Time{Time: bundletest.Captured} }), Want: nil},
		{Name: "running", On: bundletest.ThrottledPod, Want: nil},
	}}
}

// keepsEndingFamily are programs that end with a code of their own and are started again.
func keepsEndingFamily() bundletest.Family {
	ended := "program-ended@app proven"
	again := func(restarts int32, before time.Duration, message string) func(*bundletest.Bundle) {
		return bundletest.InOrder(neverProbed, bundletest.WithEnd("app", "Error", 1), func(b *bundletest.Bundle) {
			s := b.Status("app")
			end := b.LastExit("app").DeepCopy()
			end.Message = message
			end.FinishedAt = metav1.NewTime(bundletest.Captured.Add(-before))
			end.StartedAt = metav1.NewTime(end.FinishedAt.Add(-time.Hour))
			s.LastTerminationState = corev1.ContainerState{Terminated: end}
			s.RestartCount = restarts
			s.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: end.FinishedAt}}
		})
	}
	return bundletest.Family{Name: "a program that keeps ending", Codes: []report.Code{report.ProgramEnded}, Cases: []bundletest.RuleCase{
		{Name: "again and again", On: sigkillPod, Edit: again(29, time.Hour, ""), Want: []string{ended}, Reason: "Error", Has: details{Values: []string{"1"}},
			Wording: bundletest.InFigures},
		{Name: "with last words", On: sigkillPod, Edit: again(29, time.Hour, "starting\nno such table: users\n"), Want: []string{ended}, Reason: "Error",
			Has: details{Values: []string{"users"}}},
		{Name: "with last words of what it lacked", On: sigkillPod, Edit: again(29, time.Hour, "CUDA out of memory"), Want: nil},
		{Name: "a Job's pod that failed", On: sigkillPod, Edit: bundletest.InOrder(bundletest.WithEnd("app", "Error", 1), over(corev1.PodFailed)), Want: []string{ended},
			Reason: "Error", Has: details{Evidence: []string{"status.containerStatuses[app].state.terminated"}}, Wording: bundletest.InSummary},
		{Name: "a pod whose shell finds no program", On: sigkillPod, Edit: bundletest.InOrder(bundletest.WithEnd("app", "Error", 127), over(corev1.PodFailed)), Want: []string{ended},
			Reason: "Error", Has: details{Values: []string{"127"}}, Wording: bundletest.InFigures},
		{Name: "a pod that was told to end", On: sigkillPod, Edit: bundletest.InOrder(bundletest.WithEnd("app", "Error", 1), over(corev1.PodFailed), func(b *bundletest.Bundle) { b.Pod().DeletionTimestamp = &metav1.Time{Time: bundletest.Captured} }), Want: nil},
		{Name: "twice, as when a database is not there yet", On: sigkillPod, Edit: again(2, time.Hour, ""), Want: nil},
		{Name: "long ago", On: sigkillPod, Edit: again(29, 30*time.Hour, ""), Want: nil},
	}}
}

// neverProbed removes the liveness probe and its events.
func neverProbed(b *bundletest.Bundle) {
	b.Events = []corev1.Event{}
	b.Container("app").LivenessProbe = nil
}

// over is a pod that is not started again.
func over(phase corev1.PodPhase) func(*bundletest.Bundle) {
	return func(b *bundletest.Bundle) {
		b.Pod().Status.Phase = phase
		b.Pod().Spec.RestartPolicy = corev1.RestartPolicyNever
		end := *b.LastExit("app")
		b.Status("app").State = corev1.ContainerState{Terminated: &end}
		b.Status("app").LastTerminationState = corev1.ContainerState{}
		b.Status("app").RestartCount = 0
	}
}

// gateFamily are pods that wait for somebody else to call them ready.
func gateFamily() bundletest.Family {
	const gate = "target-health.elbv2.k8s.aws/k8s-web"
	gated := func(conditions ...corev1.PodCondition) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) {
			b.Pod().Spec.ReadinessGates = []corev1.PodReadinessGate{{ConditionType: gate}}
			b.Pod().Status.Conditions = append([]corev1.PodCondition{{Type: corev1.ContainersReady, Status: corev1.ConditionTrue},
				{Type: corev1.PodReady, Status: corev1.ConditionFalse, Reason: "ReadinessGatesNotReady", LastTransitionTime: metav1.NewTime(bundletest.Captured.Add(-time.Hour))}}, conditions...)
		}
	}
	return bundletest.Family{Name: "readiness gates", Codes: []report.Code{report.ReadinessGateClosed}, Cases: []bundletest.RuleCase{
		{Name: "nobody sets it", On: bundletest.ThrottledPod, Edit: gated(), Want: []string{"readiness-gate-closed@ proven"},
			Has: details{Values: []string{"target-health.elbv2.k8s.aws/k8s-web"}}, Wording: bundletest.InFigures | bundletest.InRemedies},
		{Name: "it is set to false", On: bundletest.ThrottledPod, Edit: gated(corev1.PodCondition{Type: gate, Status: corev1.ConditionFalse, Reason: "Target.Timeout", Message: "Health checks failed"}), Want: []string{"readiness-gate-closed@ proven"},
			Has: details{Values: []string{"Target.Timeout"}}},
		{Name: "it is set to true", On: bundletest.ThrottledPod, Edit: gated(corev1.PodCondition{Type: gate, Status: corev1.ConditionTrue}), Want: nil},
		{Name: "there is none", On: bundletest.ThrottledPod, Want: nil},
	}}
}

// notGoneFamily are pods that were deleted and are still there.
func notGoneFamily() bundletest.Family {
	const proven = "pod-not-gone@ proven"
	deleted := func(before time.Duration, edits ...func(*bundletest.Bundle)) func(*bundletest.Bundle) {
		return bundletest.InOrder(bundletest.InOrder(edits...), func(b *bundletest.Bundle) {
			b.Pod().DeletionTimestamp = &metav1.Time{Time: b.Open().Manifest().CapturedAt.Add(-before)}
		})
	}
	kill := func(message string) func(*bundletest.Bundle) {
		return func(b *bundletest.Bundle) { b.Event("FailedKillPod", "", message, bundletest.Captured) }
	}
	ended := func(b *bundletest.Bundle) {
		b.Status("app").State = corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Completed"}}
	}
	f := bundletest.Family{Name: "pods that do not go", Codes: []report.Code{report.PodNotGone}, Cases: []bundletest.RuleCase{
		{Name: "it is there", Want: nil},
		{Name: "deleted just now", Edit: deleted(20 * time.Second), Want: nil},
		{Name: "its node is gone", Edit: deleted(time.Hour, func(b *bundletest.Bundle) { b.Nodes[0].Name = "another" }), Want: []string{proven}, Reason: "NodeDeleted",
			Edits: []string{"Pod shop/throttled delete"}, Has: details{Values: []string{"smt2"}, Commands: []string{"--force --grace-period=0"}}},
		{Name: "its node is silent", Edit: deleted(time.Hour, func(b *bundletest.Bundle) {
			for i := range b.Nodes[0].Status.Conditions {
				b.Nodes[0].Status.Conditions[i].Status = corev1.ConditionUnknown
			}
		}), Want: []string{proven}, Reason: "NodeUnreachable", Edits: []string{"Pod shop/throttled delete"}, Has: details{Cautions: []report.CautionKind{report.CautionDataLoss}},
			Wording: bundletest.InRemedies},
		{Name: "of a StatefulSet, and its node is silent", Edit: deleted(time.Hour, func(b *bundletest.Bundle) {
			for i := range b.Nodes[0].Status.Conditions {
				b.Nodes[0].Status.Conditions[i].Status = corev1.ConditionUnknown
			}
			b.Pod().OwnerReferences = []metav1.OwnerReference{{Kind: "StatefulSet", Name: "db", UID: "db", Controller: new(true)}}
		}), Want: []string{proven}, Reason: "NodeUnreachable", Edits: []string{"taints.0.effect=NoExecute", "taints.0.key=node.kubernetes.io/out-of-service"},
			Has: details{Commands: []string{"out-of-service=nodeshutdown:NoExecute"}}, Wording: bundletest.InFigures},
		{Name: "its node is just back", Edit: deleted(time.Hour, func(b *bundletest.Bundle) {
			for i := range b.Nodes[0].Status.Conditions {
				b.Nodes[0].Status.Conditions[i].LastTransitionTime = metav1.NewTime(b.Open().Manifest().CapturedAt.Add(-time.Minute))
			}
		}), Want: []string{"pod-not-gone@ likely"}, Reason: "NodeRecovering", Has: details{Values: []string{"1"}}, Wording: bundletest.InSummary},
		{Name: "a finalizer", Edit: deleted(time.Hour, ended, func(b *bundletest.Bundle) { b.Pod().Finalizers = []string{"example.com/backup"} }), Want: []string{proven},
			Reason: "Finalizer", Edits: []string{"metadata.finalizers=null"}, Has: details{Values: []string{"example.com/backup"}}},
		{Name: "its network is not undone", Edit: deleted(time.Hour, kill(`error killing pod: failed to "KillPodSandbox" for "x" with KillPodSandboxError: "rpc error: code = Unknown desc = failed to destroy network for sandbox \"0d1f\": plugin type=\"calico\" failed (delete): error getting ClusterInformation: connection is unauthorized: Unauthorized"`)),
			Want: []string{proven}, Reason: "CNIUnauthorized"},
		{Name: "a volume that is in use, by the kubelet's log", Edit: deleted(time.Hour, func(b *bundletest.Bundle) {
			b.Files["nodes/smt2/kubelet.log"] = `Jul 13 16:54:15 smt2 kubelet[9744]: E0713 08:54:15.666305    9785 nestedpendingoperations.go:262] Operation for "x" failed. Error: UnmountVolume.TearDown failed for volume "token" pod "` + string(b.Pod().UID) + `" with: remove /var/lib/kubelet/pods/x/volumes/token: device or resource busy` + "\n"
		}), Want: []string{proven}, Reason: "VolumeBusy", Wording: bundletest.InSummary},
		{Name: "a volume that is mounted elsewhere too, by a line of the log that names no pod", Edit: deleted(time.Hour, func(b *bundletest.Bundle) {
			b.Pod().Spec.Volumes = []corev1.Volume{{Name: "data", PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}
			b.Files["cluster/persistentvolumeclaims.json"] = `{"kind": "List", "apiVersion": "v1", "items": [{"metadata": {"name": "data", "namespace": "shop"}, "spec": {"volumeName": "pv1"}, "status": {"phase": "Bound"}}]}`
			b.Files["nodes/smt2/kubelet.log"] = `E0713 08:54:15.666305    9785 nestedpendingoperations.go:262] Operation for "x" failed. Error: GetDeviceMountRefs check failed for volume "pv1" on node "smt2" : the device mount path "/a" is still mounted by other references [/host/a]` + "\n"
		}), Want: []string{proven}, Reason: "VolumeStillMounted", Has: details{Values: []string{"[/host/a]"}}, Wording: bundletest.InSummary},
		{Name: "nobody says why", Edit: deleted(time.Hour), Want: []string{"pod-not-gone@ likely"}, Reason: "KubeletPending"},
	}}
	for i := range f.Cases {
		f.Cases[i].On = bundletest.ThrottledPod
	}
	return f
}
