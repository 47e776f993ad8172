package termination

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// SlowedStart joins a failed probe with the CPU findings of the same container. A container that was still busy starting gets more
// time. One that had started gets more CPU, if it is short of CPU; slight throttling does not make a probe fail.
var SlowedStart = check.Combiner[*facts.Pod]{Combine: slowedStart}

// KilledByProbe reports whether a finding is about a container that the kubelet restarted for a failed probe.
func KilledByProbe(f check.Finding) bool {
	return f.Code == report.RestartedByProbe || (f.Code == report.Exit137NotOOM && f.Reason == "ProbeFailed")
}

// AboutProbe reports whether a finding is about a probe that fails, or that stopped its container.
func AboutProbe(f check.Finding) bool { return KilledByProbe(f) || f.Code == report.ProbeFailing }

// slowedStart rewrites the findings about failed probes if a CPU-bound startup or a CPU shortage of the container explains them.
func slowedStart(pod *facts.Pod, findings []check.Finding) []check.Finding {
	for i := range findings {
		f := &findings[i]
		containerIndex := slices.IndexFunc(pod.Containers(), func(container facts.Container) bool { return container.Name == f.Subject.Container })
		if containerIndex < 0 || !AboutProbe(*f) {
			continue
		}
		if KilledByProbe(*f) && failsRestartingProbe(findings, f.Subject) {
			f.Explains = append(f.Explains, report.ProbeFailing)
		}
		if hasThrottlingVerdict(findings, f.Subject) {
			f.Figures = report.Figures(f.Figures).Without(report.FigureCPU)
		}
		shortage := findCPUShortage(findings, f.Subject)
		explained := explainSlowStartup(pod, pod.Containers()[containerIndex], f, shortage)
		if !explained && shortage != nil {
			explainProbeByCPUShortage(pod, pod.Containers()[containerIndex], f, shortage)
		}
		if !explained {
			offerLongerTimeout(pod, pod.Containers()[containerIndex], f, shortage)
		}
		starved := shortage != nil && isStarved(*shortage)
		if !starved && check.Has(findings, report.NodeCPUBusy) && len(f.Remedies) > 0 {
			f.Remedies[0].Summary += " The node is busy, so a higher requests.cpu may also help."
		}
	}
	return findings
}

// offerLongerTimeout adds an edit of timeoutSeconds to the finding of a liveness probe that timed out, unless it has one. shortage may be nil.
func offerLongerTimeout(pod *facts.Pod, container facts.Container, f, shortage *check.Finding) {
	p, _ := exits.FindNeverPassedProbe(pod, container, f.Code == report.ProbeFailing)
	timedOut := f.Reason != exits.ReadinessProbeFailed && p.Reason == exits.LivenessProbeFailed && p.Probe != nil && p.RespondedTooSlowly()
	if timedOut && (shortage == nil || !p.IsExpensiveExecProbe()) {
		f.Remedies = append(slices.Clip(f.Remedies), fix.AllowSlowResponse(pod, container))
	}
}

// failsRestartingProbe reports whether a finding says that the container's liveness or startup probe fails in its current run.
func failsRestartingProbe(findings []check.Finding, subject report.Subject) bool {
	return slices.ContainsFunc(findings, func(f check.Finding) bool {
		return f.Subject == subject && f.Code == report.ProbeFailing && f.Reason != exits.ReadinessProbeFailed
	})
}

// hasThrottlingVerdict reports whether one of the findings already says whether the container is throttled.
func hasThrottlingVerdict(findings []check.Finding, subject report.Subject) bool {
	return slices.ContainsFunc(findings, func(f check.Finding) bool {
		return f.Subject == subject && (f.Code == report.CPUQuotaThrottled || f.Code == report.CPUNotThrottled)
	})
}

// findCPUShortage returns the finding that a container is short of CPU, because of its quota or else its weight. It is nil if
// there is none.
func findCPUShortage(findings []check.Finding, subject report.Subject) *check.Finding {
	for _, short := range []func(check.Finding) bool{mostlyThrottled, isStarved} {
		for i, f := range findings {
			actionable := f.Severity != report.Info && len(f.Remedies) > 0
			if f.Subject == subject && actionable && short(f) {
				return &findings[i]
			}
		}
	}
	return nil
}

func isStarved(f check.Finding) bool {
	return f.Code == report.CPUStarvedByWeight && f.Confidence != report.Possible && f.Starved
}

// mostlyThrottled reports whether f is a finding about CPU throttling that is more than occasional.
func mostlyThrottled(f check.Finding) bool {
	if f.Code == report.CPUQuotaBurstThrottled {
		return f.Reason == check.ReasonSustainedThrottling
	}
	return f.Code == report.CPUQuotaThrottled && f.Reason != check.ReasonOccasionalThrottling
}

// explainSlowStartup rewrites f if the probe never passed while the container was CPU-bound, and reports whether it did. An idle container
// is left alone, because it waits for something else or listens on another port. shortage may be nil.
func explainSlowStartup(pod *facts.Pod, container facts.Container, f *check.Finding, shortage *check.Finding) bool {
	if f.Reason == exits.ReadinessProbeFailed {
		return false
	}
	p, starting := exits.FindNeverPassedProbe(pod, container, f.Code == report.ProbeFailing)
	if !starting || (p.RespondedTooSlowly() && shortage != nil) {
		return false // for timeouts, more CPU is the fix even if the container is still starting
	}
	busyText, busyEvidence, busy := describeCPUBoundStart(pod, container, shortage)
	if !busy {
		return false
	}
	allowed := facts.StartupProbeBudget(&container.Container)
	cause := report.FigureCause.Row(fmt.Sprintf("The probe allows %.0fs for startup, and startup is CPU-bound: the container %s.", allowed.Seconds(), busyText))
	f.Figures = slices.Concat([]report.Figure{cause}, report.Figures(p.Figures()).Without(report.FigureCPU), report.Figures(f.Figures).Without(report.FigureCPU, report.FigureProbe, report.FigureUptime, report.FigureMessage, report.FigureTimeout))
	f.Because = append(f.Because, busyEvidence...)
	leadingFixes := []check.Remedy{fix.ExtendStartupTime(p, pod, container)}
	f.Key = "SlowStart"
	f.ShortFix = "allow more time to start"
	switch {
	case f.Code != report.ProbeFailing: // the probe has already restarted the container
		f.Headline = "the " + p.Name() + " restarted it before it finished starting"
		f.Cap(report.Likely) // a program that spins forever looks the same
	case container.StartupProbe != nil && container.Status.RestartCount == 0:
		left := allowed - pod.At.Sub(container.Status.State.Running.StartedAt.Time)
		if hasTimeToSpare := left > allowed/3; hasTimeToSpare {
			f.Headline = "is still starting, within the time that its startup probe allows"
			f.ShortFix = "wait for the start"
			f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("Wait: the startup probe allows %s more. To start faster, give the container more CPU.", check.Duration(left))}}
			return true
		}
	default:
		f.Headline = "is still starting, and its " + p.Name() + " is about to restart it"
	}
	if shortage != nil {
		leadingFixes = append(leadingFixes, shortage.Remedies[0])
		shortage.Remedies = slices.Concat(leadingFixes[:1], shortage.Remedies) // both findings lead with the same fix
	}
	f.Remedies = append(leadingFixes, f.Remedies...)
	return true
}

// describeCPUBoundStart returns a phrase that completes "the container ...", on how busy the container is, and the evidence for it.
// If its CPU time does not show that it is CPU-bound, the phrase is the headline of shortage. ok is false if shortage is nil as well.
func describeCPUBoundStart(pod *facts.Pod, container facts.Container, shortage *check.Finding) (text string, evidence []report.Evidence, ok bool) {
	busy, cpuBound := cputime.CPUBound(pod, container)
	if shortage == nil {
		return busy.Text, busy.Evidence, cpuBound
	}
	throttled := mostlyThrottled(*shortage)
	if !cpuBound {
		text = check.HeadlineOf(*shortage)
		if throttled {
			text = "is " + text
		}
		return text, busy.Evidence, true
	}
	if limit := container.Resources.Limits.Cpu(); throttled && !limit.IsZero() {
		busy.Text += ", at limits.cpu: " + limit.String()
	}
	return busy.Text, busy.Evidence, true
}

// explainProbeByCPUShortage copies the cause and the fix of a CPU shortage finding to the probe finding f, if the shortage can explain the
// probe's failure. For a probe that is failing but has not restarted the container, it does so only if the probe timed out.
func explainProbeByCPUShortage(pod *facts.Pod, container facts.Container, f, shortage *check.Finding) {
	p, _ := exits.FindNeverPassedProbe(pod, container, f.Code == report.ProbeFailing)
	if !p.MayBeCausedByCPUShortage() {
		return
	}
	leadingFixes := slices.Clone(shortage.Remedies[:1])
	if isStarved(*shortage) {
		if f.Code != report.ProbeFailing || p.RespondedTooSlowly() || readinessTimedOut(pod, container, f) {
			explainProbeByStarvation(f, shortage)
		}
		return
	}
	if f.Reason != exits.ReadinessProbeFailed && p.Reason == exits.LivenessProbeFailed && p.IsExpensiveExecProbe() {
		leadingFixes = slices.Insert(leadingFixes, 0, explainExpensiveExecProbe(pod, container, f))
		shortage.Remedies = slices.Concat(leadingFixes[:1], shortage.Remedies) // both findings lead with the same fix
	}
	if f.Code == report.ProbeFailing {
		if p.RespondedTooSlowly() || readinessTimedOut(pod, container, f) {
			f.Remedies = append(leadingFixes, f.Remedies...)
		}
		return
	}
	f.Headline += " while CPU throttled"
	f.Figures = slices.Insert(report.Figures(f.Figures).Without(report.FigureCPU, report.FigureUptime), 0, report.FigureCPU.Row(check.HeadlineOf(*shortage)))
	f.Figures = report.Figures(f.Figures).Top(report.MaxFigures)
	f.Remedies = append(leadingFixes, f.Remedies...)
}

// readinessTimedOut reports whether a finding is about a readiness probe whose last failure was a timeout.
func readinessTimedOut(pod *facts.Pod, container facts.Container, f *check.Finding) bool {
	if f.Reason != exits.ReadinessProbeFailed || !container.Running() {
		return false
	}
	events := probeEvents(pod, container, f.Reason)
	return len(events) > 0 && exits.ProbeFailure{UnhealthyEvent: &events[len(events)-1]}.RespondedTooSlowly()
}

// explainProbeByStarvation rewrites the finding of a probe that fails because other containers take the CPUs.
func explainProbeByStarvation(f, shortage *check.Finding) {
	if f.Code != report.ProbeFailing {
		f.Headline += " while the container waited for a CPU"
	}
	figures := []report.Figure{report.FigureCPU.Row(check.HeadlineOf(*shortage))}
	if i := slices.IndexFunc(shortage.Figures, func(one report.Figure) bool { return one.Kind == report.FigureCause }); i >= 0 {
		figures = append(figures, shortage.Figures[i])
	}
	others := report.Figures(f.Figures).Without(report.FigureCPU, report.FigureCause, report.FigureUptime, report.FigureMessage, report.FigureTimeout)
	f.Figures = report.Figures(append(figures, others...)).Top(report.MaxFigures)
	f.CapCause(check.MinConfidence(report.Likely, cmp.Or(shortage.CauseConfidence, report.Likely))) // the program may also hang
	f.Because = check.DedupeEvidence(append(f.Because, shortage.Because...))
	f.ShortFix = "raise the CPU request"
	f.Remedies = slices.Concat(shortage.Remedies, f.Remedies)
}

// explainExpensiveExecProbe states that the probe's own command counts toward the CPU limit, and returns the fix that needs no more CPU.
func explainExpensiveExecProbe(pod *facts.Pod, container facts.Container, f *check.Finding) check.Remedy {
	quota := "the CPU limit"
	if limit := container.Resources.Limits.Cpu(); !limit.IsZero() {
		quota = "limits.cpu: " + limit.String()
	}
	cause := report.FigureCause.Row("The slow exec probe shares " + quota + " with the application.")
	f.Figures = report.Figures(slices.Insert(f.Figures, 0, cause)).Top(report.MaxFigures)
	f.ShortFix = "raise timeoutSeconds"
	f.CapCause(report.Likely)
	return fix.RaiseLivenessTimeout(pod, container)
}
