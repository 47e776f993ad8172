package exits

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/signatures"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Reasons for a failed probe.
const (
	LivenessProbeFailed  report.Reason = "LivenessProbeFailed"
	StartupProbeFailed   report.Reason = "StartupProbeFailed"
	ReadinessProbeFailed report.Reason = "ReadinessProbeFailed"
)

var (
	// ProbeEvents tells which probe an Unhealthy event is about.
	ProbeEvents = signatures.Load("probe-events")
	// Stops tells why a container was stopped, by the message of an event.
	Stops = signatures.Load("container-stops")

	probeResults   = signatures.Load("probe-results")
	probeResponses = signatures.Load("probe-responses")
)

// ProbeKind is "liveness", "startup" or "readiness".
func ProbeKind(reason report.Reason) string {
	return map[report.Reason]string{LivenessProbeFailed: "liveness", StartupProbeFailed: "startup", ReadinessProbeFailed: "readiness"}[reason]
}

// Name is the probe as a sentence names it.
func (p ProbeFailure) Name() string { return ProbeKind(p.Reason) + " probe" }

// ProbeFailure is what events tell of a liveness or startup probe for which the kubelet
// stopped a container.
type ProbeFailure struct {
	Reason          report.Reason
	Stopped, Failed *corev1.Event
	InRun           bool // the kubelet stopped it in this very run
	early           bool // before the probe can have passed once
	refusedSoon     bool // nobody listened in the first minutes, and no startup probe holds this one off
	Probe           *corev1.Probe
	CPULimit        resource.Quantity
	// Pod has the declared ports, with which the probe is compared.
	Pod *corev1.Pod
}

// ProbeFailed looks for one in the container's last run, else in earlier ones.
func ProbeFailed(c *facts.Pod, k facts.Container, end *corev1.ContainerStateTerminated) (ProbeFailure, bool) {
	p := ProbeFailure{Pod: c.Object, CPULimit: *k.Resources.Limits.Cpu()}
	for _, e := range ContainerEvents(c, k, "Killing") {
		if m, _ := Stops.Match(e.Message); m.Reason == LivenessProbeFailed || m.Reason == StartupProbeFailed || m.Reason == "ProbeFailed" {
			p.Stopped = &e
		}
	}
	for _, e := range ContainerEvents(c, k, "Unhealthy") {
		if !ProbeEvents.Is(e.Message, ReadinessProbeFailed) {
			p.Failed = &e
		}
	}
	if p.Stopped == nil && p.Failed == nil {
		return p, false
	}
	p.Reason = whichProbe(k, p.Stopped, p.Failed)
	p.InRun = p.Stopped != nil && (DuringRun(end, facts.LastSeen(*p.Stopped)) || p.Failed != nil && DuringRun(end, facts.LastSeen(*p.Failed)))
	p.Probe = k.LivenessProbe
	if p.Reason == StartupProbeFailed {
		p.Probe = k.StartupProbe
	}
	if p.stale(end) {
		return p, false
	}
	p.early = p.InRun && !p.answered() && p.beforeFirstPass(k, end)
	const minutes = 5 * time.Minute
	p.refusedSoon = !p.early && k.StartupProbe == nil && p.Failed != nil && (p.InRun || DuringRun(end, facts.LastSeen(*p.Failed))) && probeResults.Is(p.Failed.Message, "ConnectionRefused") && end.FinishedAt.Sub(end.StartedAt.Time) < minutes
	return p, true
}

// ContainerEvents are the pod's events of one reason that speak of a container.
func ContainerEvents(c *facts.Pod, k facts.Container, reason string) []corev1.Event {
	var out []corev1.Event
	for _, e := range c.PodEvents(reason) {
		if name := facts.EventContainer(e); name == k.Name || name == "" && strings.Contains(e.Message, k.Name) {
			out = append(out, e)
		}
	}
	return out
}

// DuringRun says whether a moment falls into a container's last run.
func DuringRun(end *corev1.ContainerStateTerminated, t time.Time) bool {
	return !t.Before(end.StartedAt.Time) && !t.After(end.FinishedAt.Add(2*time.Second))
}

// beforeFirstPass says whether the kubelet gave up so soon after the start that no probe can
// have passed: the first comes after initialDelaySeconds, and as many as failureThreshold
// in a row have to fail, each a period after the one before.
func (p ProbeFailure) beforeFirstPass(k facts.Container, end *corev1.ContainerStateTerminated) bool {
	if k.StartupProbe != nil || p.Probe == nil || end.StartedAt.IsZero() {
		return false
	}
	stopped := end.FinishedAt.Time
	if DuringRun(end, facts.LastSeen(*p.Stopped)) {
		stopped = facts.LastSeen(*p.Stopped)
	}
	seconds := p.Probe.InitialDelaySeconds + cmp.Or(p.Probe.FailureThreshold, 3)*cmp.Or(p.Probe.PeriodSeconds, 10)
	return stopped.Sub(end.StartedAt.Time) < time.Duration(seconds)*time.Second
}

// answered says whether the program was up and gave an answer, if not the wanted one, or the probe itself is wrong.
func (p ProbeFailure) answered() bool {
	if p.Failed == nil {
		return false
	}
	_, ok := probeResponses.Match(p.Failed.Message)
	return ok
}

// stale says that the kubelet never stopped the container for it, and that it failed too seldom for that.
func (p ProbeFailure) stale(end *corev1.ContainerStateTerminated) bool {
	return p.Stopped == nil && p.Probe != nil && p.Failed.Series == nil && max(p.Failed.Count, 1) < cmp.Or(p.Probe.FailureThreshold, 3) && end.FinishedAt.Sub(facts.LastSeen(*p.Failed)) > 10*time.Minute
}

// path is what the probe asks an HTTP server for.
func (p ProbeFailure) path() string {
	if p.Probe == nil || p.Probe.HTTPGet == nil {
		return ""
	}
	return check.Cut(cmp.Or(p.Probe.HTTPGet.Path, "/"), 60)
}

// Answer is what the probe met at last, "" where no event tells, and what to do about it.
func (p ProbeFailure) Answer() (text, fix string) {
	fix = "Check the log for why the probe failed. If the container was only slow, raise the probe's timeoutSeconds."
	if p.Failed == nil {
		return "", fix
	}
	m := probeSays.FindStringIndex(p.Failed.Message)
	if m == nil {
		return "", fix
	}
	text = strings.TrimSpace(p.Failed.Message[m[1]:])
	if code, ok := strings.CutPrefix(text, "HTTP probe failed with statuscode: "); ok {
		code = check.Cut(code, 3)
		path := p.path()
		switch {
		case path != "" && (code == "404" || code == "401" || code == "403"):
			fix = fmt.Sprintf("Correct the probe's path: %s returns HTTP %s.", path, code)
		case code == "400":
			fix = "Check the log for why the probe got HTTP 400. If the port uses TLS, set scheme: HTTPS in the probe."
		default:
			fix = fmt.Sprintf("Check the log for why the probe got HTTP %s.", code)
		}
		return "HTTP status " + code, fix
	}
	result, known := probeResults.Match(text)
	if known {
		fix = result.Fix
	}
	fix = cmp.Or(p.portAdvice(), fix)
	if (result.Reason == "Timeout" || result.Reason == "SlowCommand") && p.Probe != nil {
		return fmt.Sprintf("timed out after %ds", max(p.Probe.TimeoutSeconds, 1)), fix
	}
	if result.Headline != "" {
		return result.Headline, fix
	}
	const longest = 50
	line, _, _ := strings.Cut(text, "\n")
	return check.Cut(line, longest), fix
}

// probeSays stands before what a probe met: kubelets say "failed" of an answer and "errored" where there was none.
var probeSays = regexp.MustCompile(`probe (?:failed: |errored(?: and resulted in \w+ state)?: )(?:rpc error: code = \w+ desc = )?`)

// Fix is what to do about the probe.
func (p ProbeFailure) Fix() string {
	_, fix := p.Answer()
	switch {
	case p.portAdvice() != "":
	case p.Reason == StartupProbeFailed && !p.answered():
		return "Check the log for how far startup got. If the container only needs more time, raise startupProbe.failureThreshold."
	case p.refusedSoon:
		return "Check the log for why the container was not listening yet. If it only needs more time to start, add a startupProbe."
	case p.early:
		return "Add a startupProbe, which delays the liveness probe until the container has started. The log shows how far startup got."
	}
	return fix
}

// Figure shows what the probe met.
func (p ProbeFailure) Figure() []report.Figure {
	text, _ := p.Answer()
	if text == "" {
		return nil
	}
	if p.Failed.Count > 1 {
		text += "; failed " + check.Times(uint64(p.Failed.Count))
	}
	out := []report.Figure{report.FigureProbe.Row(text)}
	const little = 500 // millicores: one busy thread then waits half of the time or more
	slow := p.early || p.refusedSoon || p.Reason == StartupProbeFailed && !p.answered() || p.result() == "Timeout" || p.result() == "SlowCommand"
	if slow && p.portAdvice() == "" && !p.CPULimit.IsZero() && p.CPULimit.MilliValue() <= little {
		out = append(out, report.FigureCPU.Row(fmt.Sprintf("limits.cpu of %s may be slowing the container", &p.CPULimit)))
	}
	return out
}

func (p ProbeFailure) Evidence() []report.Evidence {
	var out []report.Evidence
	if p.Stopped != nil {
		out = append(out, facts.EventEvidence(*p.Stopped, "the kubelet stopped the container because the probe failed"))
	}
	if p.Failed != nil {
		out = append(out, facts.EventEvidence(*p.Failed, fmt.Sprintf("seen %s", check.Plural(int64(max(p.Failed.Count, 1)), "time"))))
	}
	return out
}

// result is the reason of the probe's last failure, empty if it is not known.
func (p ProbeFailure) result() report.Reason {
	if p.Failed == nil {
		return ""
	}
	m, _ := probeResults.Match(p.Failed.Message)
	return m.Reason
}

// TimedOut reports whether the probe's last failure was a timeout without a known cause.
func (p ProbeFailure) TimedOut() bool { return p.result() == "Timeout" }

// whichProbe tells the liveness probe from the startup probe: by the events, or else by the spec.
func whichProbe(k facts.Container, stopped, failed *corev1.Event) report.Reason {
	if stopped != nil {
		if m, _ := Stops.Match(stopped.Message); m.Reason != "ProbeFailed" {
			return m.Reason
		}
	}
	if failed != nil {
		if m, ok := ProbeEvents.Match(failed.Message); ok {
			return m.Reason
		}
	}
	if k.LivenessProbe == nil && k.StartupProbe != nil {
		return StartupProbeFailed
	}
	return LivenessProbeFailed
}
