package cpu

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { podRule(cpuQuotaThrottled, report.CPUQuotaThrottled, report.CPUQuotaBurstThrottled) }

// cpuQuotaThrottled reports containers that their own CPU limit throttles, according to cgroup files or any other source that was read.
func cpuQuotaThrottled(pod *Pod) []check.Finding {
	var out []check.Finding
	for _, m := range pod.throttledByOwnLimit() {
		if pod.isStarved(m.Container) {
			continue // it would also wait without a limit
		}
		if m.CoversEarlierRuns() && !pod.killedWhileThrottled(m) {
			continue // the throttling of earlier runs matters only if it ended them
		}
		f := cpulimit.Finding(pod.Pod, m)
		pod.addThrottlingDetails(&f, m)
		if m.Window == cputime.EarlierUsage {
			f.RunShows = "how much it is throttled"
		}
		if container := m.Container.Container; m.Reason() == check.ReasonSustainedThrottling && pod.mayHaveTimedOut(container) {
			f.Explains = append(f.Explains, report.ProgramEnded)
			f.Figures = append(report.Figures(f.Figures).Top(report.MaxFigures-1), report.FigureNote.Row("Its last run was CPU-bound until it exited, so a timeout may have expired. If its log shows another error, fix that first."))
		}
		out = append(out, f)
	}
	return out
}

// throttledByOwnLimit returns the measurements of the containers that their own limit throttles. A quota on exclusive CPUs has its own
// finding.
func (p *Pod) throttledByOwnLimit() []Measurement {
	return slices.DeleteFunc(slices.Clone(cputime.Measurements(p.Pod)), func(m Measurement) bool {
		return !m.IsThrottled() || p.OwnsCPUs(p.UID, m.Container.Name)
	})
}

// killedWhileThrottled reports whether the throttling of earlier runs explains why the container is not running.
func (p *Pod) killedWhileThrottled(m Measurement) bool {
	container := m.Container.Container
	probeFailure, failed := exits.FindProbeFailure(p.Pod, container, container.End())
	if m.Reason() != check.ReasonSustainedThrottling {
		return false
	}
	return (failed && probeFailure.MayBeCausedByCPUShortage()) || p.mayHaveTimedOut(container)
}

// mayHaveTimedOut reports whether a container exited with an error after a run that it spent on a CPU or waiting for one, as a program does
// when its own timeout expires. A run of a few seconds is more likely a failed start.
func (p *Pod) mayHaveTimedOut(container facts.Container) bool {
	const minRunTime = 10 * time.Second
	end := container.End()
	if end == nil || end.Reason != "Error" || end.StartedAt.IsZero() {
		return false
	}
	if _, signalled := facts.SignalOf(end.ExitCode); signalled || end.FinishedAt.Sub(end.StartedAt.Time) < minRunTime {
		return false
	}
	_, busy := cputime.CPUBound(p.Pod, container)
	return busy
}

// addCgroupDetails adds the evidence and calculations from a running container's cgroup files to its throttling finding, and accounts for
// known kernel and runtime bugs.
func (p *Pod) addCgroupDetails(f *check.Finding, m Measurement) {
	f.Because = slices.Insert(f.Because, len(m.Evidence()), p.quotaEvidenceFromFiles(m)...) // before the evidence about threads
	f.Arithmetic = p.quotaArithmetic(m)
	if p.mayExpireSlices(m.Throttle) {
		f.Cap(report.Likely)
		f.CapCause(report.Possible) // the kernel's slice expiration bug looks the same as bursts
	}
	if p.hasMinimumQuotaBug(m.Container.Name) {
		f.Remedies = minimumQuotaBugFixes()
	}
}

// addMemoryPeak adds a note to f if memory peaked above 90% of the limit, because garbage collection may then have used the CPU time.
func (p *Pod) addMemoryPeak(f *check.Finding, m Measurement) {
	limit := m.Container.Resources.Limits.Memory()
	if peak, err := m.Level.Group.MemoryPeak(); err == nil && !limit.IsZero() && float64(peak) > 0.9*limit.AsApproximateFloat64() {
		f.Summary += fmt.Sprintf(" Its memory peaked at %s of %s, including page cache, so check that too once it has more CPU.", check.Bytes(peak), limit)
		f.Because = append(f.Because, p.FileEvidence(m.Level.Group.File("memory.peak"), "", fmt.Sprint(peak), "the most that the pod has used"))
	}
}

// addThrottlingDetails adds to a throttling finding what the source of m can show: the container's cgroup files, the pod's memory peak in
// earlier runs, or else whether a kernel bug can explain throttling that is not steady.
func (p *Pod) addThrottlingDetails(f *check.Finding, m Measurement) {
	switch {
	case len(m.Container.Levels) > 0:
		p.addCgroupDetails(f, m)
	case m.Window == cputime.EarlierRuns && m.Level != nil:
		p.addMemoryPeak(f, m)
	case !m.Steady():
		p.addKernelQuotaBug(m.Throttle, f)
	}
}
