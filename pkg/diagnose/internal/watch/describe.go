package watch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

func (v *Verdict) headline() string {
	r, g := v.log.Rollout, v.growth
	switch v.Reason {
	case Completed:
		return "completed without a failure"
	case NoFailure:
		if v.confidence() == report.Possible {
			return "no restart in " + v.covered()
		}
		return "no restart, memory growth or throttling in " + v.covered()
	case TooShort:
		return "no failure in " + v.covered() + ", which is too short to tell"
	case StillGrowing:
		return fmt.Sprintf("memory of container %s still grows %s", v.Container.Name, perMinute(g))
	case NotMeasured:
		return fmt.Sprintf("no restart in %s, but %s was not measured", v.covered(), v.unmeasured())
	case StillRunning:
		return "still running after " + v.covered() + ", without a failure"
	case NotRunYet:
		return "no Job has run with the present template"
	case RolloutIncomplete:
		return "the rollout is not complete: " + v.progress()
	case RolloutStuck:
		waiting := cmp.Or(v.Pod, &Pod{}).Waiting
		return "the rollout is stuck: " + cmp.Or(waiting, r.Failed, check.Clip(r.Refused), "the new pod is not Ready")
	case MemoryLeak:
		if v.end != nil {
			return "OOMKilled again under a higher limit, after growing " + perMinute(g)
		}
		return fmt.Sprintf("memory grows %s, and reaches the limit in %s", perMinute(g), check.Lasted(g.Left))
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
		return fmt.Sprintf("terminated with %s, exit code %d, after %s", cmp.Or(e.Reason, "no reason"), e.ExitCode, check.Lasted(e.Lasted()))
	}
	return "failed with " + cmp.Or(cmp.Or(v.end, &End{}).Reason, r.Failed)
}

func perMinute(g Growth) string { return memsize.Text(uint64(g.PerSecond*60)) + " a minute" }

func (v *Verdict) covered() string { return check.Lasted(v.Watched + v.Stored) }

func (v *Verdict) unmeasured() string {
	if len(v.Container.Samples) > 0 || v.Container.Stored != nil {
		return "CPU throttling"
	}
	return "usage"
}

func (v *Verdict) progress() string {
	r := v.log.Rollout
	switch {
	case r.Batch:
		return "no pod is running yet"
	case v.log.Ref.IsPod() && r.Updated == 0:
		return "the resize is pending"
	}
	return fmt.Sprintf("%d of %s updated, %d ready", r.Updated, check.Plural(int64(r.Wanted), "pod"), r.Ready)
}

// Progress is a line for someone who waits.
func (v *Verdict) Progress() string {
	switch v.Reason {
	case RolloutIncomplete:
		return "waiting for the rollout: " + v.progress()
	case NotRunYet:
		return "waiting for the next Job"
	case StillRunning:
		return "waiting for completion: running for " + Duration(v.Watched)
	case StillGrowing:
		return fmt.Sprintf("watched %s: %s", Duration(v.Watched), v.headline())
	}
	return fmt.Sprintf("watched %s of %s: no failure", Duration(v.Watched+v.Stored), Duration(v.Needed))
}

// Duration is as a flag takes it: "45s", "2m" or "1h30m".
func Duration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.Round(time.Second).String())
}

// confidence is that of the state fixed. Only completion proves it: a service may not have seen its highest load.
func (v *Verdict) confidence() report.Confidence {
	runs := v.runs()
	switch {
	case v.Reason == Completed:
		return report.Proven
	case slices.ContainsFunc(runs, func(r run) bool {
		return !slices.ContainsFunc(runs, func(o run) bool {
			hasCounters := len(o.series) > 0 && o.series[0].Source != FromMetrics
			return o.Name == r.Name && (o.Stored != nil || hasCounters)
		})
	}):
		return report.Possible // neither throttling nor the kill of a single process would have shown
	}
	return report.Likely
}

// next is what to do about a verdict that is too early.
func (v *Verdict) next() report.Remedy {
	l := v.log
	switch v.Reason {
	case NotRunYet:
		return report.Remedy{Summary: "Verify again after the next Job has started, or wait for it with --for.", Steps: Command(l.Ref, 0)}
	case NotMeasured:
		return report.Remedy{Summary: "Verify again with permission to get nodes/proxy or to create pods/exec (--access=exec), or with history from Prometheus (--since)."}
	case RolloutIncomplete:
		r := report.Remedy{Summary: "Verify again when the rollout is complete.", Steps: Command(l.Ref, l.For)}
		if l.Rollout.Held {
			r.Summary = "Finish the rollout, which is paused, suspended, partitioned or waits for pods to be deleted. Then verify again."
		}
		return r
	case StillRunning:
		return report.Remedy{Summary: "Verify again: only completion shows that it works.", Steps: Command(l.Ref, 0)}
	}
	total := v.Watched + v.Stored + v.Remaining
	r := report.Remedy{Summary: fmt.Sprintf("Watch for %s in all: %s is still needed.", Duration(roundUp(total)), Duration(v.Remaining)), Steps: Command(l.Ref, total)}
	if total > Longest {
		r.Summary += " Or come back then with --since, so that history from Prometheus stands in."
	}
	return r
}

// Command verifies a subject. It names a duration only if the default would be too short.
func Command(ref workload.Ref, d time.Duration) change.Steps {
	steps := change.Plugin("verify", ref.Argument(), "-n", ref.Namespace)
	if d > Usual {
		return steps.Flags("--for", Duration(roundUp(d)))
	}
	return steps
}

func roundUp(d time.Duration) time.Duration {
	unit := time.Minute
	if d > 2*time.Hour {
		unit = time.Hour
	}
	return (d + unit - 1).Truncate(unit)
}

func (v *Verdict) evidence() []report.Evidence {
	l := v.log
	source := "api:" + cmp.Or(l.Ref.Kind.Resource, l.Ref.Kind.Kind) + "/" + l.Ref.Namespace + "/" + l.Ref.Name
	because := []report.Evidence{{Source: source, Field: "status", Value: v.progress(), At: metav1.NewTime(l.Now)}}
	if l.Rollout.Batch {
		because[0].Value = fmt.Sprintf("complete: %t", l.Rollout.Complete)
	}
	for _, k := range v.Containers() {
		if k.PeakBytes != nil {
			because = append(because, report.Evidence{Source: "bundle:" + workload.WatchFile, Field: "peak of container " + k.Name, Value: fmt.Sprint(*k.PeakBytes),
				Means: fmt.Sprintf("bytes, in %s from source %s", check.Plural(k.Samples, "sample"), cmp.Or(k.Source, "history"))})
		}
	}
	return because
}

// Describe turns the draft of the leading finding into the answer of the watch.
func (v *Verdict) Describe(d *check.Draft) {
	d.Restate(v.State)
	d.Reason, d.Title = v.Reason, check.Sentence(strings.ReplaceAll(v.State, "-", " "))
	all := v.Containers()
	switch {
	case v.worse != "":
		d.ShowFirst(report.Figure{Name: "before", Text: v.worse})
	case v.State == report.StateFixed, v.State == report.StateTooEarly:
		throttled := v.throttledFigure(all)
		d.Figures = slices.Concat(throttled, usageFigures(all, 2-len(throttled)), v.timeFigure())
	}
	if i := slices.IndexFunc(all, func(k report.WatchedContainer) bool { return k.Samples > 0 }); i >= 0 && Owns(d.Finding) {
		from := map[Source]string{FromCgroup: "cgroup files", FromKubelet: "kubelet counters", FromMetrics: "the Metrics API"}[Source(all[i].Source)]
		d.Proof = fmt.Sprintf("pod status, %s of %s", check.Plural(all[i].Samples, "sample"), from)
	} else if Owns(d.Finding) {
		d.Proof = "pod status"
	}
	if v.Stored > 0 && Owns(d.Finding) {
		d.Proof += ", Prometheus"
	}
}

// throttledFigure shows what a higher CPU limit was meant to change, for the container that is still throttled most.
func (v *Verdict) throttledFigure(all []report.WatchedContainer) []report.Figure {
	var highest *float64
	for _, k := range all {
		if k.Throttled != nil {
			highest = higher(highest, *k.Throttled)
		}
	}
	if highest == nil || !v.RaisedCPU() {
		return nil
	}
	return []report.Figure{{Name: "throttled", Share: highest, Text: "in " + check.Percent(*highest) + " of CFS periods"}}
}

// usageFigures show that many containers, those that use most memory.
func usageFigures(all []report.WatchedContainer, containers int) []report.Figure {
	measured := slices.DeleteFunc(slices.Clone(all), func(k report.WatchedContainer) bool { return k.PeakBytes == nil })
	slices.SortStableFunc(measured, func(a, b report.WatchedContainer) int { return cmp.Compare(*b.PeakBytes, *a.PeakBytes) })
	var figures []report.Figure
	var cpu []string
	for _, k := range measured[:min(len(measured), containers)] {
		f, whose := report.Figure{Name: "peak", Text: memsize.Text(*k.PeakBytes) + ", no limit"}, ""
		if len(all) > 1 {
			whose = " in " + k.Name
		}
		if k.LimitBytes > 0 {
			f.Share, f.Text = new(min(float64(*k.PeakBytes)/float64(k.LimitBytes), 1)), memsize.Text(*k.PeakBytes)+" of limits.memory: "+memsize.Quantity(k.LimitBytes).String()
		}
		f.Text += whose
		if figures = append(figures, f); k.PeakCPU != nil {
			cpu = append(cpu, check.Cores(*k.PeakCPU)+whose)
		}
	}
	if len(cpu) > 0 {
		figures = append(figures, report.Figure{Name: "cpu", Text: "at most " + check.Join(cpu) + " between two samples"})
	}
	return figures
}

func (v *Verdict) timeFigure() []report.Figure {
	if v.log.RolledOut.IsZero() || v.log.Rollout.Batch || v.Reason == Completed {
		return nil
	}
	text := Duration(v.Watched)
	if v.Stored > 0 {
		text += " and " + check.Lasted(v.Stored) + " of history"
	}
	if v.log.Interrupted {
		text += ", then interrupted"
	}
	if v.before.lasted() > 0 {
		text += "; it used to fail after " + check.Lasted(v.before.lasted())
	} else if !v.RaisedCPU() { // throttling shows at once
		text += "; how long a failure used to take is not known"
	}
	return []report.Figure{{Name: "watched", Text: text}}
}
