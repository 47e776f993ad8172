package termination

import (
	"fmt"
	"math"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(probeFailing, report.ProbeFailing) }

// recentFailure is the maximum age of a liveness probe failure that is still reported.
const recentFailure = 5 * time.Minute

// probeFailing reports running containers whose probe fails. Such a pod receives no traffic, or is restarted soon.
func probeFailing(pod *facts.Pod) []check.Finding {
	if endedOrDeleted(pod) {
		return nil
	}
	var out []check.Finding
	for _, container := range pod.Containers() {
		if !container.Running() || (container.Init && !container.Sidecar) {
			continue
		}
		status := container.Status
		started := container.Status.State.Running.StartedAt.Time
		ran := pod.At.Sub(started)
		switch {
		case container.StartupProbe != nil && status.Started != nil && !*status.Started:
			if ran >= passing.Probes {
				out = append(out, probeFailingFinding(pod, container, exits.StartupProbeFailed, container.StartupProbe, fmt.Sprintf("has run for %s without passing its startup probe", check.Duration(ran)), report.Proven))
			}
		case container.ReadinessProbe != nil && !status.Ready:
			if ran >= passing.Probes && isReadinessOverdue(pod, container, ran) {
				out = append(out, probeFailingFinding(pod, container, exits.ReadinessProbeFailed, container.ReadinessProbe, "is running but fails its readiness probe, so it receives no traffic", report.Proven))
			}
		case container.LivenessProbe != nil:
			if livenessFailsRepeatedly(pod, container) {
				threshold := facts.ProbeFailureThreshold(container.LivenessProbe)
				out = append(out, probeFailingFinding(pod, container, exits.LivenessProbeFailed, container.LivenessProbe, fmt.Sprintf("the liveness probe is failing; %d failures in a row trigger a restart", threshold), report.Likely))
			}
		}
	}
	return out
}

// isReadinessOverdue reports whether an unready container has run long enough to pass its readiness probe, or has a recorded failure.
func isReadinessOverdue(pod *facts.Pod, container facts.Container, ran time.Duration) bool {
	return ran >= maxTimeToReady(container.ReadinessProbe) || len(probeEvents(pod, container, exits.ReadinessProbeFailed)) > 0
}

// livenessFailsRepeatedly reports whether the liveness probe has failed at least twice in the current run, the last time recently.
func livenessFailsRepeatedly(pod *facts.Pod, container facts.Container) bool {
	failures := 0
	last := time.Time{}
	for _, e := range probeEvents(pod, container, exits.LivenessProbeFailed) {
		failures += int(max(e.Count, 1))
		last = facts.LastSeen(e)
	}
	return failures >= 2 && pod.At.Sub(last) <= recentFailure
}

// maxTimeToReady returns how long a container can stay unready without failing its readiness probe. It includes one extra period, because
// the kubelet's probe timer is not aligned with the initial delay.
func maxTimeToReady(p *corev1.Probe) time.Duration {
	const maxSuccesses = 1000
	successes := int64(min(max(p.SuccessThreshold, 1), maxSuccesses))
	period := int64(facts.ProbePeriodSeconds(p))
	timeout := int64(max(p.TimeoutSeconds, 1))
	seconds := int64(p.InitialDelaySeconds) + successes*period + timeout
	return time.Duration(min(seconds, math.MaxInt32)) * time.Second // the cap prevents an overflow
}

// probeEvents returns a probe's Unhealthy events in the container's current run.
func probeEvents(pod *facts.Pod, container facts.Container, reason report.Reason) []corev1.Event {
	var out []corev1.Event
	for _, e := range exits.ContainerEvents(pod, container, "Unhealthy") {
		if exits.ProbeEvents.Is(e.Message, reason) && !facts.LastSeen(e).Before(container.Status.State.Running.StartedAt.Time) {
			out = append(out, e)
		}
	}
	return out
}

// probeFailingFinding builds the finding for a running container whose probe fails, with the probe's last failure and a fix that matches
// it.
func probeFailingFinding(pod *facts.Pod, container facts.Container, reason report.Reason, probe *corev1.Probe, headline string, confidence report.Confidence) check.Finding {
	f := check.NewFinding(report.ProbeFailing, confidence, pod.Subject(container.Name), fmt.Sprintf("Container %s %s.", container.Name, headline))
	name := exits.ProbeKind(reason)
	f.Reason = reason
	if reason == exits.LivenessProbeFailed { // the container may still be ready
		f.State = "fails its probe"
		f.Summary = fmt.Sprintf("Container %s is running, but %s.", container.Name, headline)
	}
	f.Headline = headline
	f.Because = []report.Evidence{pod.PodField(container.Field("status")+".ready", fmt.Sprint(container.Status.Ready), "set by the container's probes")}
	fix := fmt.Sprintf("Check the log for why the %s probe fails.", name)
	if events := probeEvents(pod, container, reason); len(events) > 0 {
		failure := exits.ProbeFailure{Reason: reason, UnhealthyEvent: &events[len(events)-1], Probe: probe, Pod: pod.Object, CPULimit: *container.Resources.Limits.Cpu()}
		f.Figures = failure.Figures()
		f.Because = append(f.Because, failure.Evidence()...)
		f.ShortFix = failure.ShortFix()
		if text, resultFix := failure.ResultAndFix(); text != "" {
			fix = resultFix
		}
		if failure.TimedOut() {
			timeout := max(probe.TimeoutSeconds, 1)
			if len(f.Figures) > 1 {
				fix = "Raise the probe's timeoutSeconds, and raise limits.cpu if the container is throttled. Check the log for other causes of slowness."
			}
			f.Figures = append(f.Figures, report.FigureTimeout.Row(check.Plural(int64(timeout), "second")))
			f.Because = append(f.Because, pod.PodField(fmt.Sprintf("%s.%sProbe.timeoutSeconds", container.Field("spec"), name), fmt.Sprint(timeout), "how long the probe waits for a response"))
		}
		const maxMessageLength = 200
		f.Figures = append(f.Figures, report.FigureMessage.Row(check.TruncateMiddle(failure.UnhealthyEvent.Message, maxMessageLength)))
	}
	if hint := imageHint(container, probeFailureCode); hint != "" {
		fix += " " + hint
	}
	f.Remedies = []check.Remedy{{
		Summary: fix,
		Steps:   change.Inspect(pod.Object.Namespace, "logs", pod.Object.Name, "-c", container.Name, "--tail=50"),
	}}
	return f
}
