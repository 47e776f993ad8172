package fix

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// defaultStartupTime is the time to allow for a start of unknown length. A long time does no harm, because the first successful probe ends
// the wait.
const defaultStartupTime = 10 * time.Minute

// ExtendStartupTime returns a fix that gives a container more time to start: it extends or adds a startup probe, or else delays the
// liveness probe.
func ExtendStartupTime(failure exits.ProbeFailure, pod *facts.Pod, container facts.Container) check.Remedy {
	allowed := facts.StartupProbeBudget(&container.Container)
	// The start never finished, so its length is unknown. Allow at least three times as long as now.
	wanted := max(defaultStartupTime, 3*allowed)
	want := change.Resources{Container: container.Name}
	var summary string
	port, portKnown := failure.RefusedPort()
	switch {
	case container.StartupProbe != nil:
		period := time.Duration(max(facts.ProbePeriodSeconds(container.StartupProbe), 1)) * time.Second
		want.StartupProbe = &corev1.Probe{PeriodSeconds: int32(period.Seconds()), FailureThreshold: int32((wanted + period - 1) / period)}
		summary = fmt.Sprintf("Let the startupProbe wait %s: %d failures × %s.", check.Duration(wanted), want.StartupProbe.FailureThreshold, period)
	case portKnown:
		want.StartupProbe = &corev1.Probe{TCPSocket: &corev1.TCPSocketAction{Port: port}, FailureThreshold: int32(wanted.Seconds() / facts.DefaultProbePeriodSeconds)}
		summary = fmt.Sprintf("Add a startupProbe. It holds off the liveness probe until port %s is open, for up to %d × 10s.", port.String(), want.StartupProbe.FailureThreshold)
	default:
		// A snapshot has no commands, headers or queries of probes, so the handler cannot be copied.
		wanted = max(defaultStartupTime/2, 3*allowed)
		want.LivenessProbe = &corev1.Probe{InitialDelaySeconds: int32(wanted.Seconds())}
		summary = fmt.Sprintf("Delay the liveness probe by %s. In the manifest, prefer a startupProbe with the same check.", check.Duration(wanted))
	}
	r := Configure(pod, summary, want)
	r.Effect = fmt.Sprintf("The probes now allow %s to start. How long the start takes is unknown, because it never finished.", check.Duration(allowed))
	return r
}

// RaiseLivenessTimeout returns a fix that raises timeoutSeconds so that a slow liveness probe finishes, and periodSeconds so that it runs
// at most half of the time.
func RaiseLivenessTimeout(pod *facts.Pod, container facts.Container) check.Remedy {
	const (
		minTimeout    = 30
		maxValue      = 3600 // caps the probe's values, so that the products below cannot overflow
		timeoutFactor = 4
	)
	probe := container.LivenessProbe
	timeout := max(timeoutFactor*min(probe.TimeoutSeconds, maxValue), minTimeout)
	period := max(probe.PeriodSeconds, 2*timeout)
	summary := fmt.Sprintf("Raise livenessProbe.timeoutSeconds to %d and set periodSeconds to %d, so that the probe finishes and uses less of the CPU limit.", timeout, period)
	r := Configure(pod, summary, change.Resources{Container: container.Name, LivenessProbe: &corev1.Probe{TimeoutSeconds: timeout, PeriodSeconds: period}})
	r.Effect = "How long the command needs is unknown, because it timed out. An HTTP probe would cost almost nothing."
	timeToRestart := time.Duration(min(facts.ProbeFailureThreshold(probe), maxValue)) * time.Duration(min(period, 24*maxValue)) * time.Second
	r.Warn(report.CautionSideEffect, fmt.Sprintf("A container that hangs is then restarted only after about %s.", check.Duration(timeToRestart)))
	return r
}

// AllowSlowResponse returns the alternative for a liveness probe that timed out: a timeout that outlasts a burst of work.
func AllowSlowResponse(pod *facts.Pod, container facts.Container) check.Remedy {
	const (
		minTimeout    = 5
		maxValue      = 3600 // keeps the product from overflowing
		timeoutFactor = 3
	)
	timeout := max(timeoutFactor*min(container.LivenessProbe.TimeoutSeconds, maxValue), minTimeout)
	summary := fmt.Sprintf("If it was only slow, raise livenessProbe.timeoutSeconds to %d.", timeout)
	r := Configure(pod, summary, change.Resources{Container: container.Name, LivenessProbe: &corev1.Probe{TimeoutSeconds: timeout}})
	r.Alternative = true
	return r
}
