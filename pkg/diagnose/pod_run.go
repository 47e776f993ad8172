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
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/watch"
	"github.com/noderes/kubectl-noderes/pkg/internal/records/runs"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// This file shows a recorded run in the answer about a pod, or offers to record one.

// DefaultWait is how long explain --wait waits for a run to end.
const DefaultWait = 10 * time.Minute

// runToShow is the recorded run of a container. If no container is selected, it is the longest run of any.
func runToShow(c *facts.Pod, container string) (shown lastrun.Run, found bool) {
	for _, k := range c.Containers() {
		r, ok := lastrun.Of(c, k)
		if ok && cmp.Or(container, c.Only, k.Name) == k.Name && (!found || r.Lasted() > shown.Lasted()) {
			shown, found = r, true
		}
	}
	return shown, found
}

// reportedRun converts the recorded run of the lead finding's container to its form in a report. It returns nil if there is none.
func reportedRun(c *facts.Pod, lead check.Finding) *report.Run {
	const maxPoints = 120
	r, ok := runToShow(c, lead.Subject.Container)
	if !ok {
		return nil
	}
	out := &report.Run{Pod: r.Pod, Container: r.Container, Source: string(r.Source), StartedAt: metav1.NewTime(r.Started), Seconds: r.Lasted().Seconds(),
		Failed: r.End.Failed(), Shape: r.Shape().Kind, PeakBytes: r.Peak, LimitBytes: r.MemoryLimit, Points: r.Points(maxPoints)}
	if r.End != nil {
		out.Reason, out.ExitCode = r.End.Reason, new(r.End.ExitCode)
	}
	if share, counted := throttledShare(r); counted {
		out.Throttled = new(math.Round(share*1e4) / 1e4)
	}
	return out
}

// throttledShare returns the fraction of CFS periods in which a run was throttled, and false if no period was counted.
func throttledShare(r lastrun.Run) (float64, bool) {
	counters, _, _ := r.CPU()
	return min(facts.Share(uint64(counters.Throttled), uint64(counters.Periods)), 1), counters.Periods > 0
}

// describeRun adds a chart of the recorded run to the answer in place of the uptime, or says why there is none. If no recording was
// attempted, it may suggest --wait.
func describeRun(c *facts.Pod, d *check.Draft) {
	record := lastrun.Record(c.Node)
	if record == nil {
		suggestWait(c, d)
		return
	}
	var added []report.Figure
	if r, ok := runToShow(c, d.Subject.Container); ok {
		d.Figures = report.Figures(d.Figures).Without(report.FigureUptime)
		added = append(added, runFigure(r))
		if missed := samplingCaveat(r.Source); missed != "" {
			added = append(added, report.FigureNote.Row(missed))
		}
	} else if why := whyNoRun(record); why != "" {
		added = append(added, report.FigureRun.Row("not recorded: "+why))
	}
	d.Figures = append(report.Figures(d.Figures).Top(report.MaxFigures-len(added)), added...)
}

// samplingCaveat returns a note on what the samples from a source miss, or "" for those of a debug pod.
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
	marks, top := []rune(report.RunLevels), max(r.MemoryLimit, r.Peak, 1)
	levels := r.IntervalPeaks(cells)
	if !slices.ContainsFunc(levels, func(bytes uint64) bool { return bytes >= r.Peak-r.Peak/10 }) && r.End.Failed() {
		levels[len(levels)-1] = r.Peak // the kernel saw it after the last sample
	}
	var picture strings.Builder
	for _, bytes := range levels {
		picture.WriteRune(marks[min(int(float64(bytes)/float64(top)*float64(len(marks))), len(marks)-1)])
	}
	if r.End.Failed() {
		picture.WriteString(report.RunFailed)
	}
	f := report.FigureRun.Row(strings.Join(runSummaryParts(r), ", "))
	f.Marks = picture.String()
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
	if !r.Own {
		lasted += " in pod " + r.Pod
	}
	out := []string{lasted}
	if !r.FromStart() {
		out = append(out, "the last "+check.Duration(max(r.Lasted()-r.Age(r.Samples[0]), time.Second))+" recorded")
	}
	shape := r.Shape()
	if shape.PerSecond > 0 && (killed || shape.Kind == report.ShapeGrowth) {
		out = append(out, memsize.FormatRate(shape.PerSecond))
	} else if r.KilledFarBelowLimit() && !r.Exact {
		out = append(out, "highest sample "+memsize.Text(r.Peak))
	} else {
		out = append(out, "peak "+memsize.Text(r.Peak))
	}
	if g, ok := r.LargestGrower(); ok && killed {
		out = append(out, growerText(g))
	}
	if share, _ := throttledShare(r); share >= cputime.FrequentShare {
		out = append(out, "throttled in "+check.Percent(share)+" of CFS periods")
	}
	return out
}

// growerText says how much of the memory growth was in one program, such as "80% in 4 php-fpm processes".
func growerText(g lastrun.Grower) string {
	part, name := "all", "the "+check.Clip(g.Name)+" process"
	if g.Share < 0.95 {
		part = fmt.Sprintf("%.0f%%", 100*g.Share)
	}
	if g.Count > 1 {
		name = fmt.Sprintf("%d %s processes", g.Count, check.Clip(g.Name))
	}
	return part + " in " + name
}

// suggestWait suggests the command that records the next run, if a rule needs that data and the run is expected to end in time.
func suggestWait(c *facts.Pod, d *check.Draft) {
	const longest, backOff = 30 * time.Minute, 5 * time.Minute
	at := slices.IndexFunc(c.Containers(), func(k facts.Container) bool { return k.Name == d.Subject.Container })
	if d.RunShows == "" || at < 0 || len(d.Again) == 0 || c.IsFragment() {
		return
	}
	k, command := c.Containers()[at], d.Again
	end := k.End()
	if end == nil || end.StartedAt.Unix() <= 0 {
		return
	}
	lasted := end.FinishedAt.Sub(end.StartedAt.Time)
	outlived := k.Running() && c.Snap.Manifest().CapturedAt.Sub(k.Status.State.Running.StartedAt.Time) > 2*lasted+time.Minute
	if lasted > longest || outlived {
		return
	}
	switch o := c.Workload(); {
	case !c.Ended() && termination.Restarts(c, k):
	case o != nil && o.Kind == workload.CronJob.Kind:
		command = change.Plugin("explain", "cronjob/"+o.Name, "-n", o.Namespace)
	default:
		return
	}
	flag := "--wait"
	if needed := (backOff + 2*lasted).Round(time.Minute); needed > DefaultWait {
		flag += "=" + watch.Duration(needed)
	}
	d.Record = &report.RunOffer{Shows: d.RunShows, Command: command.Flags(flag).String(), Decides: d.RunDecides}
}
