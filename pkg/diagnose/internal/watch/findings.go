package watch

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/cpulimit"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Excuse downgrades the findings about failures from before the watch, which the watch has since tested.
func (l *Log) Excuse(pod *facts.Pod, findings []check.Finding) []check.Finding {
	p := l.entry(pod)
	for i, f := range findings {
		sameContainer := func(e End) bool { return cmp.Or(f.Subject.Container, e.Container) == e.Container }
		aboutExit := f.Category() == report.CategoryOOMKill || f.Category() == report.CategoryTerminated
		if !aboutExit || slices.ContainsFunc(p.Ends, func(e End) bool { return sameContainer(e) && !e.Earlier }) {
			continue
		}
		container := cmp.Or(p.Container(f.Subject.Container), &Container{})
		earlierExit := !f.Code.Has(report.ChildProcess) && slices.ContainsFunc(p.Ends, sameContainer)
		if container.Kills <= container.KillsBefore && (container.Kills > 0 || earlierExit) {
			findings[i].Severity = report.Info
			findings[i].Past = true
			findings[i].Remedies = nil
		}
	}
	return findings
}

func (l *Log) entry(pod *facts.Pod) *Pod {
	if i := slices.IndexFunc(l.Pods, func(p Pod) bool { return p.UID == pod.Object.UID && p.Name == pod.Object.Name }); i >= 0 {
		return &l.Pods[i]
	}
	return &Pod{}
}

// IsProblem reports whether a finding of the rules keeps a pod from counting as fixed. A busy node alone does not: a pod that
// suffers from it has a finding of its own.
func IsProblem(f check.Finding) bool {
	return f.Severity != report.Info && f.Plays() == report.RoleCause && f.Code != report.NodeCPUBusy
}

// ToExplain are the pods that the rules should see, the one that decides first. Else that is the one with the highest peak, which a
// lower limit has to hold. Pods of earlier revisions matter only if the rollout has stopped short of them.
func (v *Verdict) ToExplain(limit int) []*Pod {
	var pods []*Pod
	for _, p := range v.log.pods(true) {
		selected := p.Live && (p.sampled() || len(pods) < limit)
		if selected || (v.Reason == Completed && !p.hasFailed()) {
			pods = append(pods, p)
		}
	}
	peak := func(p *Pod) (sum uint64) {
		for _, container := range p.Containers {
			sum += container.Peak
		}
		return sum
	}
	slices.SortStableFunc(pods, func(left, right *Pod) int { return cmp.Compare(peak(right), peak(left)) })
	switch {
	case v.failed():
		pods = nil
	case v.Reason == RolloutIncomplete && v.Final && v.log.RolledOut.IsZero():
		pods = slices.DeleteFunc(slices.Clone(v.before.old), func(p *Pod) bool { return !p.Live })
		slices.SortStableFunc(pods, func(left, right *Pod) int { return len(right.Ends) - len(left.Ends) })
	}
	if v.Pod != nil {
		pods = slices.Insert(slices.DeleteFunc(pods, func(p *Pod) bool { return p == v.Pod }), 0, v.Pod)
	}
	return pods[:min(len(pods), limit)]
}

// Weigh lets a problem that the rules found overrule the samples, and reports whether it did. A pod that is still starting is left alone.
func (v *Verdict) Weigh(pod *facts.Pod, findings []check.Finding) bool {
	p := v.log.entry(pod)
	if v.Reason == NotSynced {
		return false
	}
	if v.failed() {
		if p == v.Pod {
			v.explainFailure(pod, findings)
		}
		return false
	}
	i := slices.IndexFunc(findings, IsProblem)
	startedLate := p.Created.After(v.log.RolledOut) && !p.Ready
	starting := p.Revision == v.log.Rollout.Revision && (v.log.RolledOut.IsZero() || startedLate)
	leftOver := !p.Live && v.Reason != Completed
	if starting || leftOver {
		return false
	}
	if i < 0 {
		return p.Revision == v.log.Rollout.Revision && v.weighLogs(pod, p)
	}
	f := findings[i]
	reason := FindingRemains
	switch {
	case f.Code.Has(report.Throttling):
		reason = Throttled
	case f.Code == report.MemoryReclaimThrash:
		reason = Thrashing
	case f.Code.Has(report.ChildProcess):
		reason = ProcessOOMKilled
	}
	container := p.Container(f.Subject.Container)
	if p.Revision != v.log.Rollout.Revision || reason == FindingRemains {
		container = nil // the finding cannot be attributed to a changed limit
	}
	v.growth = Growth{}
	v.load = load{}
	v.fail(reason, p, container)
	if reason == FindingRemains && p.Revision == v.log.Rollout.Revision {
		v.weighLogs(pod, p) // a logged out-of-memory error can link the finding to a lowered memory limit
	}
	return true
}

// Add adds the finding of the watch to those of the rules, unless one of them explains the failure. c is nil without a pod.
func (v *Verdict) Add(pod *facts.Pod, findings []check.Finding) []check.Finding {
	explained := slices.ContainsFunc(findings, IsProblem)
	switch {
	case v.State == report.StateFixed:
		return append(findings, v.finding(report.NothingHappened, v.confidence()))
	case v.State == report.StateTooEarly:
		f := v.finding(report.EvidenceMissing, report.Proven)
		f.Remedies = []check.Remedy{v.next()}
		return append(findings, f)
	case v.Reason == MemoryLeak:
		return v.addLeak(pod, findings)
	case pod != nil && v.onlySamplesShowThrottling(findings):
		container := profile.ForContainerName(pod, v.Container.Name).Container
		wall := time.Duration(min(v.load.WallUsec, 1<<50)) * time.Microsecond
		quota := cputime.QuotaFor(pod, container.Resources.Limits.Cpu().AsApproximateFloat64())
		m := cputime.NewMeasurement(cputime.Sample, v.load.grown, wall, quota, v.evidence()...)
		if wall == 0 {
			m.Window = cputime.Lifetime
		}
		return append(findings, cpulimit.Finding(pod, m.WithContainer(pod, cputime.Container{Container: container})))
	case explained:
		return findings
	}
	return append(findings, v.unexplained(pod))
}

// onlySamplesShowThrottling reports whether the watch measured throttling that no rule reports.
func (v *Verdict) onlySamplesShowThrottling(findings []check.Finding) bool {
	explained := slices.ContainsFunc(findings, func(f check.Finding) bool { return IsProblem(f) && f.Code.Group() != report.GroupPlacement })
	return v.Reason == Throttled && v.load.Periods > 0 && !explained
}

// Owns reports whether a finding is the one that [Verdict.Add] made to lead.
func Owns(f check.Finding) bool { return f.Key == key }

const key = "verify"

func (v *Verdict) finding(code report.Code, confidence report.Confidence) check.Finding {
	subject := report.Subject{Kind: v.log.Ref.Kind.Kind, Namespace: v.log.Ref.Namespace, Name: v.log.Ref.Name}
	if v.Pod != nil && v.State != report.StateTooEarly {
		subject.Kind = "Pod"
		subject.Name = v.Pod.Name
		if v.Container != nil {
			subject.Container = v.Container.Name
		}
	}
	f := check.NewFinding(code, confidence, subject, check.Capitalize(v.headline())+".", v.evidence()...)
	f.Headline = check.Headline(v.headline())
	f.Reason = v.Reason
	f.Key = key
	return f
}

// unexplained is a failure that the rules no longer see, as that of a pod which is gone.
func (v *Verdict) unexplained(pod *facts.Pod) check.Finding {
	codes := map[report.Reason]report.Code{OOMKilled: report.OOMCauseUnproven, ProcessOOMKilled: report.OOMVictimChild, Thrashing: report.MemoryReclaimThrash,
		NotReady: report.ProbeFailing, RolloutStuck: report.PodNotCreated, Throttled: report.CPUQuotaThrottled, OutOfMemoryLogged: report.ProgramLackedMemory}
	code := cmp.Or(codes[v.Reason], report.ContainerRestarted)
	if v.Reason == RolloutStuck && v.Pod != nil {
		code = report.ContainerNotCreated
		if v.Pod.Ran {
			code = codes[NotReady]
		}
	}
	f := v.finding(code, report.Likely)
	look := change.Object{APIVersion: "v1", Kind: "Pod", Namespace: v.log.Ref.Namespace, Name: f.Subject.Name}
	if pod == nil && v.log.Workload != nil {
		look = v.log.Workload.Object
	}
	f.Remedies = []check.Remedy{{Summary: "Check its events for the cause.", Steps: change.Describe(look)}}
	if v.Reason == Restarted && pod != nil && pod.Object.Name == v.Pod.Name {
		f.Remedies = []check.Remedy{fix.ShowLastLog(pod, v.Container.Name, "Check the log for the cause of the exit.")}
	}
	if v.Reason == OutOfMemoryLogged {
		f.Figures = []report.Figure{report.FigureMessage.Row(v.logged[0].Value)}
		f.Remedies = []check.Remedy{{Summary: "Raise the program's own memory cap together with limits.memory, or reduce what it has to hold. The log shows which requests failed.",
			Steps: change.Inspect(v.log.Ref.Namespace, "logs", v.Pod.Name, "-c", v.Container.Name, "--tail=50")}}
	}
	if aboutMemory := v.Reason == OOMKilled || v.Reason == ProcessOOMKilled || v.Reason == Thrashing; aboutMemory && pod != nil && v.Container != nil {
		if more, ok := memsize.RaiseLimit(pod, profile.ForContainerName(pod, v.Container.Name).Container, false, memsize.Need{}); ok {
			f.Remedies = []check.Remedy{more}
		}
	}
	return f
}

// addLeak keeps the fixes of the rules that bound the growth, and withdraws those that raise the limit again.
func (v *Verdict) addLeak(pod *facts.Pod, findings []check.Finding) []check.Finding {
	f := v.finding(report.MemoryNearLimit, report.Proven)
	g := v.growth
	f.CapCause(report.Likely)
	f.Figures = []report.Figure{report.FigureCause.Row("Most likely a leak: the growth has not slowed down in " + check.Duration(g.Span))}
	f.Arithmetic = fmt.Sprintf("(%d − %d) / %.0f bytes/s = %.0f s until the limit", v.Container.MemoryLimit, g.Now, g.PerSecond, g.Left.Seconds())
	for i, other := range findings {
		if other.Code.Group() != report.GroupMemory || other.Plays() != report.RoleCause || other.Subject.Container != v.Container.Name {
			continue
		}
		f.Explains = append(f.Explains, other.Code)
		findings[i].Remedies = nil
		f.Remedies = append(f.Remedies, slices.DeleteFunc(slices.Clone(other.Remedies), func(r check.Remedy) bool {
			return len(r.Settings)+len(r.Steps.Edits()) == 0 || slices.ContainsFunc(r.Steps.Edits(), func(e change.Edit) bool { return e.Touches("limits") })
		})...)
	}
	tool := "a heap profiler"
	if pod != nil {
		tool = cmp.Or(profile.ForContainerName(pod, v.Container.Name).Runtime.Profiler, tool)
	}
	f.Remedies = append(f.Remedies, check.Remedy{Summary: fmt.Sprintf("Find what grows, with %s. A higher limit only delays the kill.", tool),
		Effect: "If the program is still loading a data set of a fixed size, the limit has to hold that instead."})
	f.Explains = slices.DeleteFunc(f.Explains, func(code report.Code) bool { return code == f.Code })
	return append(slices.DeleteFunc(findings, func(other check.Finding) bool { return other.Code == f.Code && other.Subject == f.Subject }), f)
}
