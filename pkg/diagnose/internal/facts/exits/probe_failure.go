package exits

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Reasons for a failed probe.
const (
	LivenessProbeFailed  report.Reason = "LivenessProbeFailed"
	StartupProbeFailed   report.Reason = "StartupProbeFailed"
	ReadinessProbeFailed report.Reason = "ReadinessProbeFailed"
)

var (
	// ProbeEvents identifies the probe of an Unhealthy event.
	ProbeEvents = signatures.Load("probe-events")
	// Stops identifies why a container was stopped, from the message of an event.
	Stops = signatures.Load("container-stops")

	probeResults   = signatures.Load("probe-results")
	probeResponses = signatures.Load("probe-responses")
)

// ProbeKind returns "liveness", "startup" or "readiness" for the reason of a failed probe, and "" for any other reason.
func ProbeKind(reason report.Reason) string {
	return map[report.Reason]string{LivenessProbeFailed: "liveness", StartupProbeFailed: "startup", ReadinessProbeFailed: "readiness"}[reason]
}

// Name is the probe's name in a sentence, such as "liveness probe".
func (p ProbeFailure) Name() string { return ProbeKind(p.Reason) + " probe" }

// ProbeFailure is a failed liveness or startup probe, as the pod's events record it.
type ProbeFailure struct {
	Reason                       report.Reason
	KillingEvent, UnhealthyEvent *corev1.Event
	InRun                        bool // the kubelet stopped it in the run that was asked about
	stoppedEarly                 bool // before the probe can have passed once
	refusedAtStartup             bool // connection refused in the first minutes, without a startup probe
	Probe                        *corev1.Probe
	CPULimit                     resource.Quantity
	// Pod has the declared ports, with which the probe is compared.
	Pod *corev1.Pod
}

// FindProbeFailure returns the liveness or startup probe failure that events record for a container. InRun is set in the result if the
// kubelet stopped the container for it in the run that terminated with end.
func FindProbeFailure(pod *facts.Pod, container facts.Container, end *corev1.ContainerStateTerminated) (ProbeFailure, bool) {
	p := ProbeFailure{Pod: pod.Object, CPULimit: *container.Resources.Limits.Cpu()}
	p.KillingEvent, p.UnhealthyEvent = lastProbeEvents(pod, container)
	if p.KillingEvent == nil && p.UnhealthyEvent == nil {
		return p, false
	}
	p.Reason = failedProbeReason(container, p.KillingEvent, p.UnhealthyEvent)
	failedInRun := p.UnhealthyEvent != nil && DuringRun(end, facts.LastSeen(*p.UnhealthyEvent))
	if p.KillingEvent != nil {
		// Kubernetes does not record every repetition of an event, so the last Killing event can be from an earlier run.
		p.InRun = failedInRun || DuringRun(end, facts.LastSeen(*p.KillingEvent))
	}
	p.Probe = container.LivenessProbe
	if p.Reason == StartupProbeFailed {
		p.Probe = container.StartupProbe
	}
	p.InRun = p.InRun || p.isCountedDuring(end)
	if p.isStale(end) {
		return p, false
	}
	p.stoppedEarly = p.InRun && !p.gotResponse() && p.stoppedBeforeFirstPass(container, end)
	p.refusedAtStartup = (p.InRun || failedInRun) && !p.stoppedEarly && refusedDuringUnprotectedStart(p.UnhealthyEvent, container, end)
	return p, true
}

// isCountedDuring reports whether a repeated Killing event can include the stop of a run: it began before the run's end and went on after
// it, and the run was long enough for the probe to fail.
func (p ProbeFailure) isCountedDuring(end *corev1.ContainerStateTerminated) bool {
	if p.KillingEvent == nil || p.Probe == nil {
		return false
	}
	encloses := !facts.FirstSeen(*p.KillingEvent).After(end.FinishedAt.Time) && facts.LastSeen(*p.KillingEvent).After(end.FinishedAt.Time)
	return encloses && runSeconds(end) >= minSecondsToStop(p.Probe)
}

// refusedDuringUnprotectedStart reports whether a probe's connection was refused in a run that lasted only a few minutes, in a container
// without a startup probe. unhealthy may be nil.
func refusedDuringUnprotectedStart(unhealthy *corev1.Event, container facts.Container, end *corev1.ContainerStateTerminated) bool {
	const startupWindow = 5 * time.Minute
	refused := unhealthy != nil && probeResults.Is(unhealthy.Message, "ConnectionRefused")
	return refused && container.StartupProbe == nil && end.FinishedAt.Sub(end.StartedAt.Time) < startupWindow
}

// lastProbeEvents returns a container's last Killing event for a failed probe, and its last Unhealthy event that is not about the readiness
// probe. Either may be nil.
func lastProbeEvents(pod *facts.Pod, container facts.Container) (killing, unhealthy *corev1.Event) {
	for _, e := range ContainerEvents(pod, container, "Killing") {
		if m, _ := Stops.Match(e.Message); m.Reason == LivenessProbeFailed || m.Reason == StartupProbeFailed || m.Reason == "ProbeFailed" {
			killing = &e
		}
	}
	for _, e := range ContainerEvents(pod, container, "Unhealthy") {
		if !ProbeEvents.Is(e.Message, ReadinessProbeFailed) {
			unhealthy = &e
		}
	}
	return killing, unhealthy
}

// ContainerEvents returns the pod's events with that reason that refer to the container.
func ContainerEvents(pod *facts.Pod, container facts.Container, reason string) []corev1.Event {
	var out []corev1.Event
	for _, e := range pod.PodEvents(reason) {
		if name := facts.EventContainer(e); name == container.Name || (name == "" && strings.Contains(e.Message, container.Name)) {
			out = append(out, e)
		}
	}
	return out
}

// DuringRun reports whether t lies between the start and finish of a terminated container run, or up to two seconds after it.
func DuringRun(end *corev1.ContainerStateTerminated, t time.Time) bool {
	return !t.Before(end.StartedAt.Time) && !t.After(end.FinishedAt.Add(2*time.Second))
}

// stoppedBeforeFirstPass reports whether the kubelet stopped the container so soon that no probe can have passed. The first probe runs after
// initialDelaySeconds, and then failureThreshold probes must fail, periodSeconds apart.
func (p ProbeFailure) stoppedBeforeFirstPass(container facts.Container, end *corev1.ContainerStateTerminated) bool {
	if container.StartupProbe != nil || p.Probe == nil || end.StartedAt.IsZero() {
		return false
	}
	stopped := end.FinishedAt.Time
	if DuringRun(end, facts.LastSeen(*p.KillingEvent)) {
		stopped = facts.LastSeen(*p.KillingEvent)
	}
	failures := facts.ProbeFailureThreshold(p.Probe)
	seconds := p.Probe.InitialDelaySeconds + failures*facts.ProbePeriodSeconds(p.Probe)
	return stopped.Sub(end.StartedAt.Time) < time.Duration(seconds)*time.Second
}

// gotResponse reports whether the program responded to the probe, even with an error, or the probe is misconfigured.
func (p ProbeFailure) gotResponse() bool {
	if p.UnhealthyEvent == nil {
		return false
	}
	_, ok := probeResponses.Match(p.UnhealthyEvent.Message)
	return ok
}

// isStale reports whether the probe failure is unrelated to the termination end: it was over ten minutes earlier, and occurred too rarely
// for the kubelet to stop the container.
func (p ProbeFailure) isStale(end *corev1.ContainerStateTerminated) bool {
	if p.KillingEvent != nil || p.Probe == nil {
		return false
	}
	belowThreshold := p.UnhealthyEvent.Series == nil && max(p.UnhealthyEvent.Count, 1) < facts.ProbeFailureThreshold(p.Probe)
	return belowThreshold && end.FinishedAt.Sub(facts.LastSeen(*p.UnhealthyEvent)) > 10*time.Minute
}

// httpPath returns the URL path of an HTTP probe, truncated for display, or "" for any other probe.
func (p ProbeFailure) httpPath() string {
	if p.Probe == nil || p.Probe.HTTPGet == nil {
		return ""
	}
	return check.Truncate(cmp.Or(p.Probe.HTTPGet.Path, "/"), 60)
}

// ResultAndFix returns a short description of the probe's last result, "" if no event records it, and advice on how to fix that result.
func (p ProbeFailure) ResultAndFix() (text, fix string) {
	fix = "Check the log for why the probe failed. If the container was only slow, raise the probe's timeoutSeconds."
	if p.UnhealthyEvent == nil {
		return "", fix
	}
	m := probeResultPrefix().FindStringIndex(p.UnhealthyEvent.Message)
	if m == nil {
		return "", fix
	}
	text = strings.TrimSpace(p.UnhealthyEvent.Message[m[1]:])
	if code, ok := strings.CutPrefix(text, "HTTP probe failed with statuscode: "); ok {
		code = check.Truncate(code, 3)
		return "HTTP status " + code, probeStatusCodeAdvice(code, p.httpPath())
	}
	result, known := probeResults.Match(text)
	if known {
		fix = result.Fix
	}
	fix = cmp.Or(p.undeclaredPortAdvice(), fix)
	if (result.Reason == "Timeout" || result.Reason == "SlowCommand") && p.Probe != nil {
		return fmt.Sprintf("timed out after %ds", max(p.Probe.TimeoutSeconds, 1)), fix
	}
	if result.Headline != "" {
		return result.Headline, fix
	}
	const maxLength = 100
	line, _, _ := strings.Cut(text, "\n")
	return check.CutAtWord(line, maxLength), fix
}

// probeStatusCodeAdvice returns advice for an HTTP probe that got this status code. path is the probe's URL path, or "" if it is unknown.
func probeStatusCodeAdvice(code, path string) string {
	switch {
	case path != "" && slices.Contains([]string{"401", "403", "404"}, code):
		return fmt.Sprintf("Correct the probe's path: %s returns HTTP %s.", path, code)
	case code == "400":
		return "Check the log for why the probe got HTTP 400. If the port uses TLS, set scheme: HTTPS in the probe."
	}
	return fmt.Sprintf("Check the log for why the probe got HTTP %s.", code)
}

// probeResultPrefix precedes the result in an Unhealthy event. The kubelet writes "errored" if it could not run the probe.
var probeResultPrefix = lazyregexp.New(`probe (?:failed: |errored(?: and resulted in \w+ state)?: )(?:rpc error: code = \w+ desc = )?`)

// Fix returns advice on how to fix the failing probe, taking into account whether the container was still starting.
func (p ProbeFailure) Fix() string {
	_, fix := p.ResultAndFix()
	switch {
	case p.KillingEvent == nil && p.UnhealthyEvent == nil:
		return "Check the log for what preceded the stop. After the next restart, the Unhealthy event shows the probe's result for an hour."
	case p.undeclaredPortAdvice() != "": // fix already has that advice, which takes precedence
		return fix
	case p.Reason == StartupProbeFailed && !p.gotResponse():
		return "Check the log for how far startup got. If the container only needs more time, raise startupProbe.failureThreshold."
	case p.refusedAtStartup:
		return "Check the log for why the container was not listening yet. If it only needs more time to start, add a startupProbe."
	case p.stoppedEarly:
		return "Add a startupProbe, which delays the liveness probe until the container has started. The log shows how far startup got."
	}
	return fix
}

// Figures returns report rows with the probe's last result and, if it may be the cause, a low CPU limit.
func (p ProbeFailure) Figures() []report.Figure {
	text, _ := p.ResultAndFix()
	if text == "" {
		return nil
	}
	if p.UnhealthyEvent.Count > 1 {
		text += "; failed " + check.Times(uint64(p.UnhealthyEvent.Count))
	}
	out := []report.Figure{report.FigureProbe.Row(text)}
	const lowCPULimit = 500 // millicores: one busy thread then waits half of the time or more
	lowLimit := !p.CPULimit.IsZero() && p.CPULimit.MilliValue() <= lowCPULimit
	if lowLimit && p.suggestsSlowness() && p.undeclaredPortAdvice() == "" {
		out = append(out, report.FigureCPU.Row(fmt.Sprintf("limits.cpu of %s may be slowing the container", &p.CPULimit)))
	}
	return out
}

// suggestsSlowness reports whether the probe timed out, or failed because the program had not finished starting.
func (p ProbeFailure) suggestsSlowness() bool {
	if p.stoppedEarly || p.refusedAtStartup || p.RespondedTooSlowly() || p.timedOutConnecting() {
		return true
	}
	return p.Reason == StartupProbeFailed && !p.gotResponse()
}

// timedOutConnecting reports whether the probe got no connection in time. A gRPC probe reports a closed port in the same way.
func (p ProbeFailure) timedOutConnecting() bool {
	return p.result() == "ConnectTimeout" || p.result() == "GRPCConnectFailed"
}

// connectionRefused reports whether nothing listened on the probe's port.
func (p ProbeFailure) connectionRefused() bool {
	result := p.result()
	return result == "ConnectionRefused" || result == "GRPCConnectFailed"
}

// Evidence lists the events that record the failure.
func (p ProbeFailure) Evidence() []report.Evidence {
	var out []report.Evidence
	if p.KillingEvent != nil {
		out = append(out, facts.EventEvidence(*p.KillingEvent, "the kubelet stopped the container because the probe failed"))
	}
	if p.UnhealthyEvent != nil {
		out = append(out, facts.EventEvidence(*p.UnhealthyEvent, fmt.Sprintf("seen %s", check.Plural(int64(max(p.UnhealthyEvent.Count, 1)), "time"))))
	}
	return out
}

// result classifies the probe's last failure, for example as "Timeout" or "ConnectionRefused". It returns "" if that is not known.
func (p ProbeFailure) result() report.Reason {
	if p.UnhealthyEvent == nil {
		return ""
	}
	m, _ := probeResults.Match(p.UnhealthyEvent.Message)
	return m.Reason
}

// TimedOut reports whether the probe's last failure was a timeout without a known cause.
func (p ProbeFailure) TimedOut() bool { return p.result() == "Timeout" }

// failedProbeReason determines whether the liveness or the startup probe failed, from the events or else the spec.
func failedProbeReason(container facts.Container, stopped, failed *corev1.Event) report.Reason {
	if stopped != nil {
		if m, _ := Stops.Match(stopped.Message); m.Reason != "ProbeFailed" { // that message does not say which probe failed
			return m.Reason
		}
	}
	if failed != nil {
		if m, ok := ProbeEvents.Match(failed.Message); ok {
			return m.Reason
		}
	}
	if container.LivenessProbe == nil && container.StartupProbe != nil {
		return StartupProbeFailed
	}
	return LivenessProbeFailed
}
