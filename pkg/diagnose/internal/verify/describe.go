package verify

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// headline returns the one-line summary of the verdict.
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
		return "no failure in " + v.coveredTimeText() + ", but interrupted before the logs and the node were read"
	case OutOfMemoryLogged:
		return "logged that it ran out of memory, and kept running"
	case NoFailure:
		return v.fixedHeadline()
	case TargetReached:
		return cmp.Or(v.placed.text(), "admitted and Ready")
	case NotPinned:
		return "has no exclusive CPUs"
	case PlacementUnread:
		return "admitted, but its placement was not read"
	case NoPressure:
		return "no eviction in " + v.coveredTimeText() + ", but no pressure has tested the fix"
	case TooShort:
		return "no failure in " + v.coveredTimeText() + ", which is too short for an answer"
	case StillGrowing:
		return fmt.Sprintf("memory of container %s still grows %s", v.Container.Name, perMinute(g))
	case NotMeasured:
		return fmt.Sprintf("no restart in %s, but %s was not measured", v.coveredTimeText(), v.unmeasuredMetric())
	case PodVanished:
		latest := v.log.podsByRevision(true)
		return "pod " + latest[slices.IndexFunc(latest, hasVanished)].Name + " was deleted between two readings, so it may have failed unseen"
	case NoPodStarted:
		return "no failure, but no pod has started since " + v.abandonedConfigTitle() + " changed"
	case StillRunning:
		return "still running after " + v.coveredTimeText() + ", without a failure"
	case NotSynced:
		if v.log.hasOldValue {
			return "the fix has not arrived: " + v.log.OldValue.unchangedText()
		}
		if !v.log.isFixUnapplied() {
			return "still fails, but Git has a change of it that is not applied yet"
		}
		return v.log.origin.Manager.Release() + " has the fix, but has not applied it"
	case NotRunYet:
		return "no Job has run with the present template"
	case RolloutIncomplete:
		if !v.log.RolledOut.IsZero() && !r.Batch {
			return "a pod was lost after the rollout: " + v.rolloutStatus()
		}
		return "the rollout is not complete: " + v.rolloutStatus()
	case RolloutStuck:
		if v.Pod == nil && v.log.denial.DeniedBy != "" {
			return v.log.denial.DeniedBy + " denies the new pods"
		}
		waiting := cmp.Or(v.Pod, &Pod{}).Waiting
		return "the rollout is stuck: " + cmp.Or(waiting, r.Failed, check.Clip(r.Refused), "the new pod is not Ready")
	case MemoryLeak:
		if v.decidingFailure != nil {
			return "OOMKilled again under a higher limit, after growing " + perMinute(g)
		}
		return fmt.Sprintf("memory grows %s, and reaches the limit in %s", perMinute(g), check.Duration(g.Left))
	case ProcessOOMKilled:
		return "a process was OOM-killed, and the container kept running"
	case Thrashing:
		return fmt.Sprintf("waited for memory at its limit in %s of the time", check.Percent(v.contention.stalled))
	case Throttled:
		return fmt.Sprintf("throttled in %s of CFS periods", check.Percent(v.contention.Ratio))
	case NotReady:
		return "stopped being Ready after the rollout"
	}
	if failure := v.decidingFailure; failure != nil && failure.Container != "" {
		return fmt.Sprintf("terminated with %s, exit code %d, after %s", cmp.Or(failure.Reason, "no reason"), failure.ExitCode, check.Duration(failure.RunTime()))
	}
	return "failed with " + cmp.Or(cmp.Or(v.decidingFailure, &Failure{}).Reason, v.jobFailure())
}

func perMinute(g Growth) string { return memsize.FormatSize(uint64(g.PerSecond*60)) + " a minute" }

func (v *Verdict) coveredTimeText() string { return check.Duration(v.Watched + v.timeBeforeWatch()) }

// unmeasuredMetric names what could not be measured for the deciding container.
func (v *Verdict) unmeasuredMetric() string {
	if len(v.Container.Samples) > 0 || v.Container.Stored != nil {
		return "CPU throttling"
	}
	return "usage"
}

// fixedConfidence returns the confidence of a "fixed" verdict. Only completion proves a fix, because a service may not have seen its
// highest load. The confidence is lowest if a container has neither history nor counters in any replica.
func (v *Verdict) fixedConfidence() report.Confidence {
	runs := v.runs()
	lacksCounters := func(r run) bool {
		return !slices.ContainsFunc(runs, func(replica run) bool {
			hasCounters := len(replica.series) > 0 && replica.series[0].Source != FromMetrics
			return replica.Name == r.Name && (replica.Stored != nil || hasCounters)
		})
	}
	switch {
	case v.Reason == TargetReached:
		return v.targetConfidence()
	case v.Reason == Completed && v.neededRuns > 1: // the failure was intermittent
		return report.Likely
	case v.Reason == Completed:
		return report.Proven
	case slices.ContainsFunc(runs, lacksCounters):
		return report.Possible // neither throttling nor the kill of a single process would have shown
	}
	return report.Likely
}

// nextStep returns what the user should do when it is too early for a verdict.
func (v *Verdict) nextStep() check.Remedy {
	l := v.log
	switch v.Reason {
	case NotRunYet, TooFewRuns:
		return v.startJobRemedy()
	case NotSynced:
		return v.syncRemedy()
	case NoPressure:
		return v.awaitPressure()
	case NoPodStarted:
		return v.startPodRemedy()
	case Interrupted:
		return check.Remedy{Summary: "Verify again, and let it finish. Out-of-memory lines in the logs are read last.", Steps: v.verifyCommand(0)}
	case PodVanished:
		return check.Remedy{Summary: "Verify again, at a time when nothing deletes or evicts the pods.", Steps: v.verifyCommand(0)}
	case PlacementUnread:
		return check.Next("Verify again with a debug pod, while the pod runs.", v.verifyCommand(0).Flags("--access=node"))
	case NotMeasured:
		return check.Remedy{Summary: "Verify again with permission to get nodes/proxy or to create pods/exec (--access=exec), or with history from Prometheus (--since)."}
	case RolloutIncomplete:
		r := check.Remedy{Summary: "Verify again when the rollout is complete.", Steps: v.verifyCommand(0)}
		if l.Rollout.Held {
			r.Summary = "Finish the rollout, which is paused, suspended, partitioned or waits for pods to be deleted. Then verify again."
		}
		return r
	case StillRunning:
		return check.Remedy{Summary: "Verify again: only completion shows that it works.", Steps: v.verifyCommand(2 * v.Watched)}
	}
	total := v.Watched + v.timeBeforeWatch() + v.Remaining
	r := check.Remedy{Summary: fmt.Sprintf("Watch for %s in total.", check.FormatDuration(roundUp(max(total, minSuggestedWatch)))), Steps: v.verifyCommand(total)}
	if total > LongestWatchTime && v.Remaining > minSuggestedWatch {
		r.Summary = fmt.Sprintf("Run this in %s. The time since the rollout counts, so it then takes a few minutes.", check.Duration(roundUp(v.Remaining-minSuggestedWatch)))
	}
	return r
}

// evidence returns the logged out-of-memory line, if any, the rollout's status, and each container's peak memory usage.
func (v *Verdict) evidence() []report.Evidence {
	l := v.log
	source := "api:" + cmp.Or(l.Ref.Kind.Resource, l.Ref.Kind.Kind) + "/" + l.Ref.Namespace + "/" + l.Ref.Name
	because := []report.Evidence{{Source: source, Field: "status", Value: v.rolloutStatus(), At: metav1.NewTime(l.Now)}}
	if l.Rollout.Batch {
		because[0].Value = fmt.Sprintf("complete: %t", v.Reason == Completed)
	}
	for _, container := range v.Containers() {
		if container.PeakBytes != nil && !l.onlyTarget() {
			because = append(because, report.Evidence{Source: "bundle:" + workload.WatchFile, Field: "peak of container " + container.Name, Value: fmt.Sprint(*container.PeakBytes),
				Means: fmt.Sprintf("bytes, in %s from source %s", check.Plural(container.Samples, "sample"), cmp.Or(container.Source, "history"))})
		}
	}
	return slices.Concat(v.logged, v.placed.because, because, v.pressure.because)
}

// Describe writes the verdict's state, title, figures and data sources into the draft of the answer.
func (v *Verdict) Describe(d *check.Draft) {
	d.SetState(v.State)
	d.Reason = v.Reason
	d.Title = v.title()
	if v.Reason == Interrupted {
		d.Gaps = nil // the headline says what was not read, and why
	}
	all := v.Containers()
	if v.Reason == RolloutStuck && v.Pod == nil && v.log.denial.DeniedBy != "" {
		v.showDenial(d)
	}
	if v.failed() {
		for _, f := range v.changeFigure() {
			d.PrependFigure(f)
		}
		d.Remedies = v.withoutAllClear(d.Remedies, d.Subject)
	} else if v.log.onlyTarget() {
		d.Figures = nil
		if !v.templateUnchanged() { // a placement fix may change only the node
			d.Figures = v.changeFigure()
		}
		if v.Reason != PlacementUnread {
			d.Gaps = nil
		}
	} else {
		first := slices.Concat(v.changeFigure(), v.pressureFigure(), v.placedFigure(), v.throttledFigure(), v.waitFigure())
		last := slices.Concat(v.unmeasuredFigure(), v.slightGrowthFigure(), v.toleratedBurstsFigure(), v.timeFigure())
		d.Figures = slices.Concat(first, v.usageFigures(all, max(report.MaxFigures-len(first)-len(last), 0)), last)
	}
	if IsVerdictFinding(d.Finding) && !v.log.onlyTarget() {
		d.Proof = verdictSourcesText(v, all)
	}
}

// withoutAllClear returns the remedies for a failed verdict. A rule sees one moment, and may advise doing nothing about what the watch saw
// fail.
func (v *Verdict) withoutAllClear(remedies []check.Remedy, subject report.Subject) []check.Remedy {
	remedies = slices.DeleteFunc(slices.Clone(remedies), func(r check.Remedy) bool { return r.Does() == report.ActionOK })
	if slices.ContainsFunc(remedies, func(r check.Remedy) bool { return !r.Alternative && !check.Failed(r) }) {
		return remedies
	}
	object := change.Pod(v.log.Ref.Namespace, cmp.Or(v.Pod, &Pod{Name: subject.Name}).Name)
	if v.Pod == nil && v.log.Workload != nil {
		object = v.log.Workload.Object
	}
	return append([]check.Remedy{check.Next("Check its events for the cause.", change.Describe(object))}, remedies...)
}

// verdictSourcesText names the data that a verdict is based on, such as "12 samples of cgroup files, pod status".
func verdictSourcesText(v *Verdict, containers []report.WatchedContainer) string {
	text := "pod status"
	if i := slices.IndexFunc(containers, func(container report.WatchedContainer) bool { return container.Samples > 0 }); i >= 0 {
		names := map[Source]string{FromCgroup: "cgroup files", FromKubelet: "kubelet counters", FromMetrics: "the Metrics API"}
		text = fmt.Sprintf("%s of %s, pod status", check.Plural(containers[i].Samples, "sample"), names[Source(containers[i].Source)])
	}
	if len(v.logged) > 0 {
		text = "container log"
	}
	if v.HistorySpan > 0 {
		text += ", Prometheus"
	}
	return text
}

// showDenial replaces the draft's message with the policy's own text, which lacks the prefixes of the controller and the API server.
func (v *Verdict) showDenial(d *check.Draft) {
	const maxQuoted = 300
	message := report.FigureMessage.Row(check.Truncate(v.log.denial.Message, maxQuoted))
	d.Figures = slices.DeleteFunc(slices.Clone(d.Figures), func(f report.Figure) bool { return f.Kind == report.FigureMessage })
	d.PrependFigure(message)
}

// throttledFigure returns a row with the remaining CPU throttling if the fix raised a CPU limit, and otherwise nil.
func (v *Verdict) throttledFigure() []report.Figure {
	share, measured := v.throttledAfterRaise()
	if !measured {
		return nil
	}
	inHeadline := v.Reason == NoFailure && v.before.failure == nil
	return []report.Figure{{Name: "throttled", Label: screen.CPU, Prefix: "throttled ", Share: &share, Text: "in " + check.Percent(share) + " of CFS periods", Wide: inHeadline}}
}

// unmeasuredFigure returns a row that names the containers whose raised memory limit cannot be tuned because their peak was not measured,
// or nil. A short run can end before its cgroup is read.
func (v *Verdict) unmeasuredFigure() []report.Figure {
	names := v.raisedWithoutPeak()
	if v.State != report.StateFixed || len(names) == 0 {
		return nil
	}
	return []report.Figure{{Name: "sizing", Label: screen.Memory, Text: "the full peak of " + check.Join(names) + " was not measured, so a lower limit may be enough"}}
}

// usageFigures returns at most the given number of rows with peak memory and CPU usage. It prefers the containers that the fix changed, and
// then those that use the most memory.
func (v *Verdict) usageFigures(all []report.WatchedContainer, rows int) []report.Figure {
	const maxContainers = 2
	measured := measuredContainersInOrder(all, v.changes)
	var figures []report.Figure
	var cpu []string
	moreCPU := slices.ContainsFunc(v.runs(), v.gotMoreCPU)
	for _, container := range measured[:min(len(measured), maxContainers)] {
		suffix := ""
		if len(all) > 1 {
			suffix = " in " + container.Name
		}
		memory, cpuLimit := v.limitChanges(&Container{Name: container.Name, MemoryLimit: container.LimitBytes})
		f := peakMemoryFigure(*container.PeakBytes, container.LimitBytes, memory)
		f.Text += suffix
		f.Wide = moreCPU && !memory.raised()
		figures = append(figures, f)
		if container.PeakCPU != nil {
			cpu = append(cpu, check.Cores(*container.PeakCPU)+suffix+timesOldLimit(1000**container.PeakCPU, cpuLimit))
		}
	}
	if len(cpu) > 0 {
		// After a CPU fix, the CPU row comes first. Otherwise it comes last, and only with -o wide.
		position := len(figures)
		if moreCPU {
			position = 0
		}
		figures = slices.Insert(figures, position, report.Figure{Name: "cpu", Label: screen.CPU, Text: "up to " + check.Join(cpu), Wide: !moreCPU})
	}
	return figures[:min(len(figures), rows)]
}

// measuredContainersInOrder returns the containers whose memory peak is known. Those with a changed field come first, and then those with
// the highest peak.
func measuredContainersInOrder(all []report.WatchedContainer, changes []facts.Difference) []report.WatchedContainer {
	changedFirst := func(container report.WatchedContainer) int {
		if slices.ContainsFunc(changes, func(d facts.Difference) bool { return d.Container == container.Name }) {
			return 0
		}
		return 1
	}
	measured := slices.DeleteFunc(slices.Clone(all), func(container report.WatchedContainer) bool { return container.PeakBytes == nil })
	slices.SortStableFunc(measured, func(left, right report.WatchedContainer) int {
		return cmp.Or(changedFirst(left)-changedFirst(right), cmp.Compare(*right.PeakBytes, *left.PeakBytes))
	})
	return measured
}

// peakMemoryFigure returns a row that compares a container's peak memory usage with its limit, or with its old limit if the peak exceeds
// that. A limit of 0 means unlimited.
func peakMemoryFigure(peak, limit uint64, memory limitChange) report.Figure {
	f := report.Figure{Name: "peak", Label: screen.Memory, Prefix: "peak ", Text: memsize.FormatSize(peak) + ", no limit"}
	if limit == 0 {
		return f
	}
	f.Share = new(min(float64(peak)/float64(limit), 1))
	f.Text = memsize.FormatSize(peak) + " of a " + memsize.Quantity(limit).String() + " limit"
	if comparison := timesOldLimit(float64(peak), memory); comparison != "" {
		f.Text = memsize.FormatSize(peak) + comparison
	}
	return f
}

// timeFigure returns the "watched" row, which shows the time that the verdict covers. It is nil for batch work and before the rollout is
// complete.
func (v *Verdict) timeFigure() []report.Figure {
	if v.log.RolledOut.IsZero() || v.log.Rollout.Batch || v.Reason == Completed {
		return nil
	}
	text := check.FormatDuration(v.Watched)
	if v.HistorySpan > 0 {
		text += " and " + check.Duration(v.HistorySpan) + " of history"
	}
	if v.uptime > v.HistorySpan {
		text = check.FormatDuration(v.Watched) + ", and " + check.Duration(v.uptime) + " without a restart before that"
	}
	if v.log.Interrupted {
		text += ", then interrupted"
	}
	if v.before.timeToFailure() > 0 {
		text += "; it used to fail after " + check.Duration(v.before.timeToFailure())
	} else if reason := v.log.earlierRejection(); reason != "" {
		text += "; it used to be rejected with " + check.Clip(reason)
	} else if _, cpuFix := v.throttledAfterRaise(); v.before.failure == nil && !cpuFix && !v.starvationEnded() && !v.isAboutEviction() {
		text += "; no earlier failure is known"
	}
	return []report.Figure{{Name: "watched", Label: screen.When, Prefix: "watched ", Text: text}}
}
