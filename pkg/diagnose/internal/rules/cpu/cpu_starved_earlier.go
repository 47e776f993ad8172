package cpu

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/internal/screen"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// starvedInEarlierRuns reports containers that a probe stopped while they waited for a CPU. No sample shows that in back-off, but the
// totals of the pod's cgroup do.
func (p *Pod) starvedInEarlierRuns(sampled []starvation) []starvation {
	var out []starvation
	for _, container := range p.Containers() {
		seen := slices.ContainsFunc(sampled, func(s starvation) bool { return s.container == container.Name })
		if seen || !p.recentlyStoppedByProbe(container) {
			continue
		}
		w, waited := cputime.CPUStarvedAcrossRuns(p.Pod, container)
		usage, known := p.Host.Time()
		requestCoversDemand := container.Resources.Requests.Cpu().AsApproximateFloat64() >= w.Used+w.Share
		if !waited || requestCoversDemand || (known && usage.usedOutsidePods()) {
			continue
		}
		out = append(out, starvation{container: container.Name, waited: w.Share, finding: func(whose string) check.Finding { return p.starvedEarlierFinding(container, w, whose) }})
	}
	return out
}

// recentlyStoppedByProbe reports whether a probe failed in a way that a lack of CPU explains, and no later run has outlived that one.
func (p *Pod) recentlyStoppedByProbe(container facts.Container) bool {
	end := container.End()
	if end == nil || end.Reason == facts.ReasonOOMKilled {
		return false
	}
	outlived := container.Running() && p.At.Sub(container.Status.State.Running.StartedAt.Time) > 2*end.FinishedAt.Sub(end.StartedAt.Time)
	probeFailure, failed := exits.FindProbeFailure(p.Pod, container, end)
	return failed && probeFailure.MayBeCausedByCPUShortage() && !outlived
}

func (p *Pod) starvedEarlierFinding(container facts.Container, w cputime.Waited, whose string) check.Finding {
	request := requestText(container.Resources.Requests.Cpu())
	f := check.NewFinding(report.CPUStarvedByWeight, report.Likely, p.Subject(container.Name), fmt.Sprintf(
		"Container %s requests %s. In about %s of runs, it waited for a CPU %s of the time and used %s. No quota explains that.",
		container.Name, request, check.Duration(w.Ran), check.Percent(w.Share), check.Cores(w.Used)), w.Evidence...)
	f.Headline = fmt.Sprintf("waited for a CPU %.0f%% of the time behind other containers", 100*w.Share)
	f.Harm = w.Share
	f.Arithmetic = w.Arithmetic
	f.Starved = true
	cause := fmt.Sprintf("It requests %s. The node may have been busy then.", request)
	confidence := report.Possible
	if usage, known := p.Host.Time(); known && usage.used >= busyShare*usage.cpus {
		cause = fmt.Sprintf("It requests %s, and %.1f of the node's %.3g CPUs are in use.", request, usage.used, usage.cpus)
		confidence = report.Likely
		f.Because = append(f.Because, usage.because...)
	}
	f.CapCause(confidence)
	f.Figures = []report.Figure{{Name: "waiting", ShownAs: screen.CPU, Share: &w.Share, Text: "waited " + check.Percent(w.Share) + " of the time, in all runs"}, report.FigureCause.Row(cause)}
	demand := Contention{Container: Container{Container: container}, waited: w.Share, used: w.Used, usedKnown: true}
	f.Remedies = p.starvedFixes(demand, whose)
	return f
}
