package exits

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// FindNeverPassedProbe returns the failure of a probe that has not passed since the container started, and that restarted it or is about
// to. It examines the running container if current is set or the status has no last run, and otherwise that run.
func FindNeverPassedProbe(pod *facts.Pod, container facts.Container, current bool) (ProbeFailure, bool) {
	end := container.End()
	if (current || end == nil) && container.Running() {
		end = runUntilNow(pod, container)
	}
	if end == nil {
		return ProbeFailure{}, false
	}
	p, ok := FindProbeFailure(pod, container, end)
	if !ok || p.Probe == nil || !p.MayBeCausedByCPUShortage() {
		return p, false
	}
	// The kubelet drops repeated events, so a short run also counts if the events do not show that the probe never passed.
	shortRun := container.StartupProbe == nil && !p.RespondedTooSlowly() && endedWithinProbeBudget(pod, container, p.Probe, end)
	neverPassed := p.Reason == StartupProbeFailed || p.stoppedEarly || p.refusedAtStartup
	return p, neverPassed || shortRun
}

// runUntilNow returns the current run of a container as if it ended now. It has no length unless the container is running.
func runUntilNow(pod *facts.Pod, container facts.Container) *corev1.ContainerStateTerminated {
	run := &corev1.ContainerStateTerminated{}
	run.StartedAt.Time = pod.At
	run.FinishedAt.Time = pod.At
	if container.Running() {
		run.StartedAt = container.Status.State.Running.StartedAt
	}
	return run
}

// endedWithinProbeBudget reports whether a run was no longer than it takes a probe that fails from the start to stop the container,
// including the termination grace period.
func endedWithinProbeBudget(pod *facts.Pod, container facts.Container, probe *corev1.Probe, end *corev1.ContainerStateTerminated) bool {
	const slackSeconds = 10
	beyondProbeBudget := end.FinishedAt.Sub(end.StartedAt.Time) - facts.StartupProbeBudget(&container.Container)
	return beyondProbeBudget.Seconds() <= graceSeconds(pod, probe)+slackSeconds
}

// MayBeCausedByCPUShortage reports whether too little CPU could explain the probe failure. It is false if the probe's result shows another
// cause, such as a wrong path.
func (p ProbeFailure) MayBeCausedByCPUShortage() bool {
	switch p.result() {
	case "", "Timeout", "SlowCommand", "ConnectTimeout", "ConnectionRefused", "ConnectionClosed", "GRPCConnectFailed", "DatabaseNotReady":
		return !p.gotResponse() && p.undeclaredPortAdvice() == ""
	}
	return false
}

// RespondedTooSlowly reports whether the probe reached the program, but got no response in time.
func (p ProbeFailure) RespondedTooSlowly() bool { return p.TimedOut() || p.result() == "SlowCommand" }

// IsExpensiveExecProbe reports whether an exec probe timed out because its command is expensive. That is so if the command starts a large
// program. A snapshot may lack the command, so it is also assumed if the timeout is longer than throttling can delay a small program.
func (p ProbeFailure) IsExpensiveExecProbe() bool {
	const longSeconds = 10
	if p.Probe == nil || p.Probe.Exec == nil {
		return false
	}
	return p.result() == "SlowCommand" || (p.TimedOut() && p.Probe.TimeoutSeconds >= longSeconds)
}

// RefusedPort returns the port that refused the probe's connection to the pod's IP address.
func (p ProbeFailure) RefusedPort() (intstr.IntOrString, bool) {
	if !p.connectionRefused() || !p.targetsPodIP() {
		return intstr.IntOrString{}, false
	}
	switch {
	case p.Probe.HTTPGet != nil:
		return p.Probe.HTTPGet.Port, true
	case p.Probe.TCPSocket != nil:
		return p.Probe.TCPSocket.Port, true
	case p.Probe.GRPC != nil:
		return intstr.FromInt32(p.Probe.GRPC.Port), true
	}
	return intstr.IntOrString{}, false
}

// targetsPodIP reports whether the failure message names no loopback address. It uses the message because a snapshot does not keep the
// probe's host field.
func (p ProbeFailure) targetsPodIP() bool {
	for _, host := range []string{"127.0.0.1:", "[::1]:", "localhost:"} {
		if strings.Contains(p.UnhealthyEvent.Message, host) {
			return false
		}
	}
	return true
}
