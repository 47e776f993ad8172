package watch

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func (v *Verdict) headline() string {
	r := v.log.Rollout
	g := v.growth
	switch v.Reason {
	case Completed:
		if v.neededRuns > 1 {
			return fmt.Sprintf("%d Jobs in a row completed without a failure", v.completedRuns)
		}
		return "completed without a failure"
	case TooFewRuns:
		return v.runsText() + " in a row, too few after the earlier failures"
	case Interrupted:
		return "no failure in " + v.covered() + ", but interrupted before the logs and the node were read"
	case OutOfMemoryLogged:
		return "logged that it ran out of memory, and kept running"
	case NoFailure:
		return v.fixedHeadline()
	case TooShort:
		return "no failure in " + v.covered() + ", which is too short for an answer"
	case StillGrowing:
		return fmt.Sprintf("memory of container %s still grows %s", v.Container.Name, perMinute(g))
	case NotMeasured:
		return fmt.Sprintf("no restart in %s, but %s was not measured", v.covered(), v.unmeasured())
	case PodVanished:
		latest := v.log.pods(true)
		return "pod " + latest[slices.IndexFunc(latest, hasVanished)].Name + " was deleted between two readings, so it may have failed unseen"
	case StillRunning:
		return "still running after " + v.covered() + ", without a failure"
	case NotSynced:
		return v.log.origin.Manager.Release() + " has the fix, but has not applied it"
	case NotRunYet:
		return "no Job has run with the present template"
	case RolloutIncomplete:
		if !v.log.RolledOut.IsZero() && !r.Batch {
			return "a pod was lost after the rollout: " + v.progress()
		}
		return "the rollout is not complete: " + v.progress()
	case RolloutStuck:
		if v.Pod == nil && v.log.denial.By != "" {
			return v.log.denial.By + " denies the new pods"
		}
		waiting := cmp.Or(v.Pod, &Pod{}).Waiting
		return "the rollout is stuck: " + cmp.Or(waiting, r.Failed, check.Clip(r.Refused), "the new pod is not Ready")
	case MemoryLeak:
		if v.end != nil {
			return "OOMKilled again under a higher limit, after growing " + perMinute(g)
		}
		return fmt.Sprintf("memory grows %s, and reaches the limit in %s", perMinute(g), check.Duration(g.Left))
	case ProcessOOMKilled:
		return "a process was OOM-killed, and the container kept running"
	case Thrashing:
		return fmt.Sprintf("waited for memory at its limit in %s of the time", check.Percent(v.load.stalled))
	case Throttled:
		return fmt.Sprintf("throttled in %s of CFS periods", check.Percent(v.load.Ratio))
	case NotReady:
		return "stopped being Ready after the rollout"
	}
	if e := v.end; e != nil && e.Container != "" {
		return fmt.Sprintf("terminated with %s, exit code %d, after %s", cmp.Or(e.Reason, "no reason"), e.ExitCode, check.Duration(e.Lasted()))
	}
	return "failed with " + cmp.Or(cmp.Or(v.end, &End{}).Reason, v.jobFailure())
}

func perMinute(g Growth) string { return memsize.FormatSize(uint64(g.PerSecond*60)) + " a minute" }

func (v *Verdict) covered() string { return check.Duration(v.Watched + v.earlier()) }

func (v *Verdict) unmeasured() string {
	if len(v.Container.Samples) > 0 || v.Container.Stored != nil {
		return "CPU throttling"
	}
	return "usage"
}

// confidence is that of the state fixed. Only completion proves it: a service may not have seen its highest load.
func (v *Verdict) confidence() report.Confidence {
	runs := v.runs()
	lacksCounters := func(r run) bool {
		return !slices.ContainsFunc(runs, func(replica run) bool {
			hasCounters := len(replica.series) > 0 && replica.series[0].Source != FromMetrics
			return replica.Name == r.Name && (replica.Stored != nil || hasCounters)
		})
	}
	switch {
	case v.Reason == Completed && v.neededRuns > 1: // the failure was intermittent
		return report.Likely
	case v.Reason == Completed:
		return report.Proven
	case slices.ContainsFunc(runs, lacksCounters):
		return report.Possible // neither throttling nor the kill of a single process would have shown
	}
	return report.Likely
}

// next is what to do about a verdict that is too early.
func (v *Verdict) next() check.Remedy {
	l := v.log
	switch v.Reason {
	case NotRunYet, TooFewRuns:
		return v.nextRun()
	case NotSynced:
		return v.afterSync()
	case Interrupted:
		return check.Remedy{Summary: "Verify again, and let it finish. Out-of-memory lines in the logs are read last.", Steps: v.command(0)}
	case PodVanished:
		return check.Remedy{Summary: "Verify again, at a time when nothing deletes or evicts the pods.", Steps: v.command(0)}
	case NotMeasured:
		return check.Remedy{Summary: "Verify again with permission to get nodes/proxy or to create pods/exec (--access=exec), or with history from Prometheus (--since)."}
	case RolloutIncomplete:
		r := check.Remedy{Summary: "Verify again when the rollout is complete.", Steps: v.command(0)}
		if l.Rollout.Held {
			r.Summary = "Finish the rollout, which is paused, suspended, partitioned or waits for pods to be deleted. Then verify again."
		}
		return r
	case StillRunning:
		return check.Remedy{Summary: "Verify again: only completion shows that it works.", Steps: v.command(2 * v.Watched)}
	}
	total := v.Watched + v.earlier() + v.Remaining
	r := check.Remedy{Summary: fmt.Sprintf("Watch for %s in total.", Duration(roundUp(max(total, minPrinted)))), Steps: v.command(total)}
	if total > Longest && v.Remaining > minPrinted {
		r.Summary = fmt.Sprintf("Run this in %s. The time since the rollout counts, so it then takes a few minutes.", check.Duration(roundUp(v.Remaining-minPrinted)))
	}
	return r
}

func (v *Verdict) evidence() []report.Evidence {
	l := v.log
	source := "api:" + cmp.Or(l.Ref.Kind.Resource, l.Ref.Kind.Kind) + "/" + l.Ref.Namespace + "/" + l.Ref.Name
	because := []report.Evidence{{Source: source, Field: "status", Value: v.progress(), At: metav1.NewTime(l.Now)}}
	if l.Rollout.Batch {
		because[0].Value = fmt.Sprintf("complete: %t", v.Reason == Completed)
	}
	for _, container := range v.Containers() {
		if container.PeakBytes != nil {
			because = append(because, report.Evidence{Source: "bundle:" + workload.WatchFile, Field: "peak of container " + container.Name, Value: fmt.Sprint(*container.PeakBytes),
				Means: fmt.Sprintf("bytes, in %s from source %s", check.Plural(container.Samples, "sample"), cmp.Or(container.Source, "history"))})
		}
	}
	return append(slices.Clone(v.logged), because...)
}

// Describe turns the draft of the leading finding into the answer of the watch.
func (v *Verdict) Describe(d *check.Draft) {
	d.SetState(v.State)
	d.Reason = v.Reason
	d.Title = v.title()
	if v.Reason == Interrupted {
		d.Gaps = nil // the headline says what was not read, and why
	}
	all := v.Containers()
	if v.Reason == RolloutStuck && v.Pod == nil && v.log.denial.By != "" {
		v.showDenial(d)
	}
	if v.failed() {
		for _, f := range v.changeFigure() {
			d.PrependFigure(f)
		}
	} else {
		first := slices.Concat(v.changeFigure(), v.throttledFigure())
		last := slices.Concat(v.unmeasuredFigure(), v.timeFigure())
		d.Figures = slices.Concat(first, v.usageFigures(all, report.MaxFigures-len(first)-len(last)), last)
	}
	if i := slices.IndexFunc(all, func(container report.WatchedContainer) bool { return container.Samples > 0 }); i >= 0 && Owns(d.Finding) {
		from := map[Source]string{FromCgroup: "cgroup files", FromKubelet: "kubelet counters", FromMetrics: "the Metrics API"}[Source(all[i].Source)]
		d.Proof = fmt.Sprintf("%s of %s, pod status", check.Plural(all[i].Samples, "sample"), from)
	} else if Owns(d.Finding) {
		d.Proof = "pod status"
	}
	if len(v.logged) > 0 && Owns(d.Finding) {
		d.Proof = "container log"
	}
	if v.Stored > 0 && Owns(d.Finding) {
		d.Proof += ", Prometheus"
	}
}

// showDenial quotes the policy, in place of a message that begins with the controller's and the API server's prefixes.
func (v *Verdict) showDenial(d *check.Draft) {
	const maxQuoted = 300
	message := report.FigureMessage.Row(check.Truncate(v.log.denial.Says, maxQuoted))
	d.Figures = slices.DeleteFunc(slices.Clone(d.Figures), func(f report.Figure) bool { return f.Kind == report.FigureMessage })
	d.PrependFigure(message)
}

// throttledFigure shows what a higher CPU limit was meant to change.
func (v *Verdict) throttledFigure() []report.Figure {
	share, measured := v.throttledAfterRaise()
	if !measured {
		return nil
	}
	inHeadline := v.Reason == NoFailure && v.before.failure == nil
	return []report.Figure{{Name: "throttled", Share: &share, Text: "in " + check.Percent(share) + " of CFS periods", Wide: inHeadline}}
}

// unmeasuredFigure says why a raised memory limit gets no settle command. A short run can end before its cgroup is read.
func (v *Verdict) unmeasuredFigure() []report.Figure {
	names := v.raisedWithoutPeak()
	if v.State != report.StateFixed || len(names) == 0 {
		return nil
	}
	return []report.Figure{{Name: "sizing", Text: "the full peak of " + check.Join(names) + " was not measured, so a lower limit may be enough"}}
}

// usageFigures fill that many rows: the memory of the changed containers or else the largest, and then their CPU usage.
func (v *Verdict) usageFigures(all []report.WatchedContainer, rows int) []report.Figure {
	const maxContainers = 2
	unchanged := func(container report.WatchedContainer) int {
		if slices.ContainsFunc(v.changes, func(d facts.Difference) bool { return d.Container == container.Name }) {
			return 0
		}
		return 1
	}
	measured := slices.DeleteFunc(slices.Clone(all), func(container report.WatchedContainer) bool { return container.PeakBytes == nil })
	slices.SortStableFunc(measured, func(left, right report.WatchedContainer) int {
		return cmp.Or(unchanged(left)-unchanged(right), cmp.Compare(*right.PeakBytes, *left.PeakBytes))
	})
	var figures []report.Figure
	var cpu []string
	for _, container := range measured[:min(len(measured), maxContainers)] {
		f := report.Figure{Name: "peak", Text: memsize.FormatSize(*container.PeakBytes) + ", no limit"}
		suffix := ""
		if len(all) > 1 {
			suffix = " in " + container.Name
		}
		if container.LimitBytes > 0 {
			f.Share = new(min(float64(*container.PeakBytes)/float64(container.LimitBytes), 1))
			f.Text = memsize.FormatSize(*container.PeakBytes) + " of a " + memsize.Quantity(container.LimitBytes).String() + " limit"
		}
		memory, cpuLimit := v.limitsOf(&Container{Name: container.Name, MemoryLimit: container.LimitBytes})
		if than := timesOldLimit(float64(*container.PeakBytes), memory); than != "" && container.LimitBytes > 0 {
			f.Text = memsize.FormatSize(*container.PeakBytes) + than
		}
		f.Text += suffix
		f.Wide = v.RaisedCPU() && !memory.raised()
		figures = append(figures, f)
		if container.PeakCPU != nil {
			cpu = append(cpu, check.Cores(*container.PeakCPU)+suffix+timesOldLimit(1000**container.PeakCPU, cpuLimit))
		}
	}
	if len(cpu) > 0 {
		at := len(figures)
		if v.RaisedCPU() {
			at = 0
		}
		figures = slices.Insert(figures, at, report.Figure{Name: "cpu", Text: "up to " + check.Join(cpu), Wide: !v.RaisedCPU()})
	}
	return figures[:min(len(figures), rows)]
}

func (v *Verdict) timeFigure() []report.Figure {
	if v.log.RolledOut.IsZero() || v.log.Rollout.Batch || v.Reason == Completed {
		return nil
	}
	text := Duration(v.Watched)
	if v.Stored > 0 {
		text += " and " + check.Duration(v.Stored) + " of history"
	}
	if v.uptime > v.Stored {
		text = Duration(v.Watched) + ", and " + check.Duration(v.uptime) + " without a restart before that"
	}
	if v.log.Interrupted {
		text += ", then interrupted"
	}
	if v.before.lasted() > 0 {
		text += "; it used to fail after " + check.Duration(v.before.lasted())
	} else if _, cpuFix := v.throttledAfterRaise(); v.before.failure == nil && !cpuFix {
		text += "; no earlier failure is known"
	}
	return []report.Figure{{Name: "watched", Text: text}}
}
