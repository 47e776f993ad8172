package diagnose

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/lastrun"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/rules/termination"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/runs"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file shows a recorded run in the answer about a pod, or offers to record one.

// DefaultWait is how long explain --wait waits for a run to end.
const DefaultWait = 10 * time.Minute

// runToShow returns the container run that --wait recorded for the named container. If no container is selected, it returns the longest
// run.
func runToShow(pod *facts.Pod, container string) (shown lastrun.Run, found bool) {
	for _, candidate := range pod.Containers() {
		r, ok := lastrun.Of(pod, candidate)
		wanted := cmp.Or(container, pod.Only) // "" for any container
		selected := wanted == "" || wanted == candidate.Name
		if ok && selected && (!found || r.Lasted() > shown.Lasted()) {
			shown = r
			found = true
		}
	}
	return shown, found
}

// reportedRun returns the run that --wait recorded for the main finding's container, in its report form, or nil if there is none.
func reportedRun(pod *facts.Pod, lead check.Finding) *report.Run {
	const maxPoints = 120
	r, ok := runToShow(pod, lead.Subject.Container)
	if !ok {
		return nil
	}
	out := &report.Run{Pod: r.Pod, Container: r.Container, Source: string(r.Source), StartedAt: metav1.NewTime(r.Started), Seconds: r.Lasted().Seconds(),
		Failed: r.End.Failed(), Shape: r.Shape().Kind, PeakBytes: r.Peak, LimitBytes: r.MemoryLimit, Points: r.ChartPoints(maxPoints)}
	if r.End != nil {
		out.Reason = r.End.Reason
		out.ExitCode = new(r.End.ExitCode)
	}
	if share, counted := throttledShare(r); counted {
		out.Throttled = new(math.Round(share*1e4) / 1e4) // four decimal places
	}
	return out
}

// throttledShare returns the fraction of CFS periods in which a run was throttled, and false if no period was counted.
func throttledShare(r lastrun.Run) (float64, bool) {
	counters, _, _ := r.LastCPUCounters()
	return min(facts.TimeFraction(uint64(counters.Throttled), uint64(counters.Periods)), 1), counters.Periods > 0
}

// describeRun adds a memory chart of the recorded container run to the answer, in place of the uptime row, or says why there is no run.
// If no recording was attempted, it may suggest --wait.
func describeRun(pod *facts.Pod, draft *check.Draft) {
	record := lastrun.Record(pod.Node)
	if record == nil {
		suggestWait(pod, draft)
		return
	}
	var added []report.Figure
	if r, ok := runToShow(pod, draft.Subject.Container); ok {
		draft.Figures = report.Figures(draft.Figures).Without(report.FigureUptime)
		added = append(added, runFigure(r))
		if caveat := samplingCaveat(r.Source); caveat != "" {
			added = append(added, report.FigureNote.Row(caveat))
		}
	} else if why := whyNoRun(record); why != "" {
		added = append(added, report.FigureRun.Row("not recorded: "+why))
	}
	draft.Figures = append(report.Figures(draft.Figures).Top(report.MaxFigures-len(added)), added...)
}

// samplingCaveat returns a note on what usage samples from this source miss, or "" for samples from a debug pod.
func samplingCaveat(source runs.Source) string {
	switch source {
	case runs.FromExec:
		return "without a debug pod, the samples miss the first seconds and short spikes"
	case runs.FromKubelet:
		return "the kubelet's samples miss the processes and the last 15 s"
	case runs.FromMetrics:
		return "the Metrics API's samples miss the processes, throttling and the last minute"
	}
	return ""
}

// whyNoRun returns why --wait recorded no container run, as a phrase for the user, or "" if the wait ended normally.
func whyNoRun(record *runs.Record) string {
	switch record.Stop {
	case runs.TimeIsUp:
		return "no run was sampled in " + check.Duration(record.Waited)
	case runs.Interrupted:
		return "the wait was interrupted after " + check.Duration(record.Waited)
	case runs.NoNextRun:
		return "the container will not run again"
	case runs.RunsMissed:
		return "its runs ended before a sample could be taken"
	}
	return ""
}

// runFigure returns a sparkline of a run's memory usage, scaled to its limit, with a summary of the run.
func runFigure(r lastrun.Run) report.Figure {
	const cells = 16
	marks := []rune(report.RunLevels)
	fullScale := max(r.MemoryLimit, r.Peak, 1)
	levels := r.IntervalPeaks(cells)
	nearPeak := func(bytes uint64) bool { return bytes >= r.Peak-r.Peak/10 } // within 10%
	if !slices.ContainsFunc(levels, nearPeak) && r.End.Failed() {
		levels[len(levels)-1] = r.Peak // the kernel recorded the peak after the last sample
	}
	var sparkline strings.Builder
	for _, bytes := range levels {
		height := int(float64(bytes) / float64(fullScale) * float64(len(marks)))
		sparkline.WriteRune(marks[min(height, len(marks)-1)])
	}
	if r.End.Failed() {
		sparkline.WriteString(report.RunFailed)
	}
	f := report.FigureRun.Row(strings.Join(runSummaryParts(r), ", "))
	f.Marks = sparkline.String()
	return f
}

// runSummaryParts returns the phrases that summarize a run: its duration and end, its memory growth or peak, and its throttling.
func runSummaryParts(r lastrun.Run) []string {
	killed := r.End != nil && r.End.Reason == facts.ReasonOOMKilled
	lasted := check.Duration(max(r.Lasted().Round(time.Second), time.Second))
	switch {
	case r.End == nil:
		lasted = "still running after " + lasted
	case killed:
		lasted += " from the start to the kill"
	default:
		lasted += fmt.Sprintf(" from the start to exit code %d", r.End.ExitCode)
	}
	if !r.InThisPod {
		lasted += " in pod " + r.Pod
	}
	out := []string{lasted}
	if !r.FromStart() {
		out = append(out, "the last "+check.Duration(max(r.Lasted()-r.Age(r.Samples[0]), time.Second))+" recorded")
	}
	out = append(out, runMemoryPhrase(r, killed))
	if g, ok := r.ProcessesWithMostGrowth(); ok && killed {
		out = append(out, describeGrowthShare(g))
	}
	if share, _ := throttledShare(r); share >= cputime.FrequentShare {
		out = append(out, "throttled in "+check.Percent(share)+" of CFS periods")
	}
	return out
}

// runMemoryPhrase returns the rate at which a run's memory grew, if it grew steadily or until an OOM kill. Otherwise it returns the peak.
func runMemoryPhrase(r lastrun.Run, oomKilled bool) string {
	shape := r.Shape()
	if shape.PerSecond > 0 && (oomKilled || shape.Kind == report.ShapeGrowth) {
		return memsize.FormatRate(shape.PerSecond)
	}
	if r.KilledFarBelowLimit() && !r.Exact { // the samples may have missed the real peak
		return "highest sample " + memsize.FormatSize(r.Peak)
	}
	return "peak " + memsize.FormatSize(r.Peak)
}

// describeGrowthShare says how much of the memory growth was in one program, such as "80% in 4 php-fpm processes".
func describeGrowthShare(g lastrun.ProcessGroup) string {
	part := "all"
	name := "the " + check.Clip(g.Name) + " process"
	const nearlyAll = 0.95
	if g.Share < nearlyAll {
		part = fmt.Sprintf("%.0f%%", 100*g.Share)
	}
	if g.Count > 1 {
		name = fmt.Sprintf("%d %s processes", g.Count, check.Clip(g.Name))
	}
	return part + " in " + name
}

// suggestWait adds to the answer an explain --wait command that records the container's next run, if the finding needs that data and the
// run is expected to end in time.
func suggestWait(pod *facts.Pod, draft *check.Draft) {
	const (
		maxRunDuration = 30 * time.Minute
		maxBackOff     = 5 * time.Minute
	)
	index := slices.IndexFunc(pod.Containers(), func(container facts.Container) bool { return container.Name == draft.Subject.Container })
	if draft.RunShows == "" || index < 0 || len(draft.RerunCommand) == 0 || pod.IsFragment() {
		return
	}
	container := pod.Containers()[index]
	command := change.ExplainPod(pod.Object.Namespace, pod.Object.Name)
	end := container.End()
	if end == nil || end.StartedAt.Unix() <= 0 { // there is no earlier run from which to estimate the duration
		return
	}
	lastRunDuration := end.FinishedAt.Sub(end.StartedAt.Time)
	// A container that has already run much longer than last time is not expected to end soon.
	outlivesLastRun := container.Running() && pod.Snap.Manifest().CapturedAt.Sub(container.Status.State.Running.StartedAt.Time) > 2*lastRunDuration+time.Minute
	if lastRunDuration > maxRunDuration || outlivesLastRun {
		return
	}
	// If this pod will not run the container again, only a CronJob has a next run to wait for.
	if pod.Ended() || !termination.Restarts(pod, container) {
		owner := pod.Workload()
		if owner == nil || owner.Kind != workload.CronJob.Kind {
			return
		}
		command = change.Plugin("explain", "cronjob/"+owner.Name, "-n", owner.Namespace)
	}
	// Allow for the longest restart back-off, and for twice the duration of the last run.
	flag := "--wait"
	if needed := (maxBackOff + 2*lastRunDuration).Round(time.Minute); needed > DefaultWait {
		flag += "=" + check.FormatDuration(needed)
	}
	draft.Record = &report.RunOffer{Shows: draft.RunShows, Command: command.Flags(flag).String(), Decides: draft.RunDecides}
}
