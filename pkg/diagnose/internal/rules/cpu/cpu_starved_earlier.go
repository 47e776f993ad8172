package cpu

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// starvedInEarlierRuns reports containers that a probe stopped while they waited for a CPU. No sample shows that in back-off, but the
// totals of the pod's cgroup do.
func (c *Pod) starvedInEarlierRuns(sampled []starvation) []starvation {
	var out []starvation
	for _, k := range c.Containers() {
		seen := slices.ContainsFunc(sampled, func(s starvation) bool { return s.container == k.Name })
		if seen || !c.stoppedByProbeLately(k) {
			continue
		}
		w, waited := cputime.CPUStarvedAcrossRuns(c.Pod, k)
		t, known := c.Host.Time()
		requestCoversDemand := k.Resources.Requests.Cpu().AsApproximateFloat64() >= w.Used+w.Share
		if !waited || requestCoversDemand || (known && t.usedOutsidePods()) {
			continue
		}
		out = append(out, starvation{container: k.Name, waited: w.Share, finding: func(whose string) check.Finding { return c.starvedEarlierFinding(k, w, whose) }})
	}
	return out
}

// stoppedByProbeLately reports whether a probe failed in a way that a lack of CPU explains, and no later run has outlived that one.
func (c *Pod) stoppedByProbeLately(k facts.Container) bool {
	end := k.End()
	if end == nil || end.Reason == facts.ReasonOOMKilled {
		return false
	}
	outlived := k.Running() && c.At.Sub(k.Status.State.Running.StartedAt.Time) > 2*end.FinishedAt.Sub(end.StartedAt.Time)
	p, failed := exits.FindProbeFailure(c.Pod, k, end)
	return failed && p.MayBeCausedByCPUShortage() && !outlived
}

func (c *Pod) starvedEarlierFinding(k facts.Container, w cputime.Waited, whose string) check.Finding {
	request := requestText(k.Resources.Requests.Cpu())
	f := check.NewFinding(report.CPUStarvedByWeight, report.Likely, c.Subject(k.Name), fmt.Sprintf(
		"Container %s requests %s. In about %s of runs, it waited for a CPU %s of the time and used %s. No quota explains that.",
		k.Name, request, check.Duration(w.Ran), check.Percent(w.Share), check.Cores(w.Used)), w.Evidence...)
	f.Headline, f.Harm, f.Arithmetic = fmt.Sprintf("waited for a CPU %.0f%% of the time behind other containers", 100*w.Share), w.Share, w.Arithmetic
	f.Starved = true
	cause, confidence := fmt.Sprintf("It requests %s. The node may have been busy then.", request), report.Possible
	if t, known := c.Host.Time(); known && t.used >= busyShare*t.cpus {
		cause, confidence = fmt.Sprintf("It requests %s, and %.1f of the node's %.3g CPUs are in use.", request, t.used, t.cpus), report.Likely
		f.Because = append(f.Because, t.because...)
	}
	f.CapCause(confidence)
	f.Figures = []report.Figure{{Name: "waiting", Share: &w.Share, Text: check.Percent(w.Share) + " of the time, in all runs"}, report.FigureCause.Row(cause)}
	demand := Contention{Container: Container{Container: k}, waited: w.Share, used: w.Used, usedKnown: true}
	f.Remedies = c.starvedRemedies(demand, whose)
	return f
}
