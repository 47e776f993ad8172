package verify

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Times of a watch. They are conventions of this project.
const (
	// DefaultWatchTime is the shortest time that a watch takes by default, and LongestWatchTime is the longest.
	DefaultWatchTime = 2 * time.Minute
	LongestWatchTime = 30 * time.Minute
)

// Reasons of a verdict, by state.
const (
	NoFailure report.Reason = "NoFailure"
	Completed report.Reason = "Completed"

	OOMKilled         report.Reason = "OOMKilled"
	ProcessOOMKilled  report.Reason = "ProcessOOMKilled"
	Restarted         report.Reason = "Restarted"
	PodFailed         report.Reason = "PodFailed"
	NotReady          report.Reason = "NotReady"
	RolloutStuck      report.Reason = "RolloutStuck"
	MemoryLeak        report.Reason = "MemoryLeak"
	Throttled         report.Reason = "Throttled"
	Thrashing         report.Reason = "Thrashing"
	OutOfMemoryLogged report.Reason = "OutOfMemoryLogged"
	FindingRemains    report.Reason = "FindingRemains"

	RolloutIncomplete report.Reason = "RolloutIncomplete"
	NotSynced         report.Reason = "NotSynced"
	NotRunYet         report.Reason = "NotRunYet"
	TooFewRuns        report.Reason = "TooFewRuns"
	Interrupted       report.Reason = "Interrupted"
	StillRunning      report.Reason = "StillRunning"
	StillGrowing      report.Reason = "StillGrowing"
	TooShort          report.Reason = "TooShort"
	PodVanished       report.Reason = "PodVanished"
	NotMeasured       report.Reason = "NotMeasured"
	NoPodStarted      report.Reason = "NoPodStarted"
	NoPressure        report.Reason = "NoPressure"
)

// Verdict is what a log shows.
type Verdict struct {
	State  string
	Reason report.Reason
	// Final: the watch can end.
	Final bool
	// Pod and Container are those that decide, nil if none does.
	Pod       *Pod
	Container *Container
	// Regression is the verdict that the last change made things worse, if a further change that is on its way overrules it.
	Regression *Verdict
	// Watched since the rollout and HistorySpan before the watch count toward Needed.
	Watched, HistorySpan, Needed, Remaining time.Duration
	// uptime is how long the containers had run with the fix before the watch. It counts instead of HistorySpan if it is longer.
	uptime time.Duration
	// awaitsSync is set if the verdict would be final, but a change may still arrive.
	awaitsSync bool

	log             *Log
	before          baseline
	decidingFailure *Failure
	growth          Growth
	placed          placed
	contention      contention
	pressure        pressure
	// changes are the fields that differ from the previous revision, if changeKnown. suspects are those that make the state worse.
	changes, suspects []facts.Difference
	changeKnown       bool
	// lacksMemory and lacksCPU are what the rules found to be the cause of a failure.
	lacksMemory, lacksCPU bool
	// heapRegression is set if the latest revision capped the heap below the live data.
	heapRegression *heapRegression
	// logged is the program's own out-of-memory line.
	logged                    []report.Evidence
	completedRuns, neededRuns int
}

// Judge gives the verdict on what was seen so far.
func (l *Log) Judge() Verdict {
	v := Verdict{State: report.StateTooEarly, log: l, before: l.baseline()}
	v.changes, v.changeKnown = l.latestChanges()
	v.Needed = max(requiredWatchTime(v.before.timeToFailure()), l.For)
	if l.For == 0 {
		v.Needed = max(v.Needed, DefaultWatchTime)
	}
	if !l.RolledOut.IsZero() {
		v.Watched = max(l.Now.Sub(l.RolledOut), 0)
	}
	if !v.detectFailure() && !v.failIfRejected() && !v.failIfDenied() {
		switch {
		case l.onlyTarget() && !l.Rollout.Complete && (l.Rollout.Done || !l.isCronJob()):
			v.judgeTarget()
		case l.isCronJob():
			v.judgeCronJob()
		case l.Rollout.Complete:
			v.markCompleted()
		case l.RolledOut.IsZero():
			v.judgeRollout()
		case l.Rollout.Batch:
			v.Reason = StillRunning
			v.Final = l.timeIsUp()
		default:
			v.judgeUsage()
		}
	}
	if v.Reason == NoFailure {
		v.requireStartWithConfig()
	}
	if v.State == report.StateFixed && l.Interrupted { // the rules have not seen the logs and the node
		v.State = report.StateTooEarly
		v.Reason = Interrupted
	}
	if v.Reason == Completed && l.Target.needsNode() { // a completed pod holds no CPUs
		v.State = report.StateTooEarly
		v.Reason = PlacementUnread
	}
	v.awaitSync()
	v.Final = v.Final || l.Elapsed() >= l.MaxTotalTime()
	return v
}

// timeBeforeWatch returns the time before the watch that counts toward v.Needed.
func (v *Verdict) timeBeforeWatch() time.Duration { return max(v.HistorySpan, v.uptime) }

func (v *Verdict) markCompleted() {
	v.State = report.StateFixed
	v.Reason = Completed
	v.Final = true
	v.Needed = 0
}

func (v *Verdict) failed() bool {
	return v.State == report.StateFailing || v.State == report.StateWorse
}

// fail makes the verdict a final failure of the given pod and container, which may be nil.
func (v *Verdict) fail(reason report.Reason, p *Pod, container *Container) {
	v.Reason = reason
	v.Final = true
	v.Pod = p
	v.Container = container
	v.Remaining = 0
	v.checkRegression()
}

// detectFailure fails the verdict if any pod or Job of the latest revision has failed since the fix, and reports whether one has.
func (v *Verdict) detectFailure() bool {
	latest := v.log.podsByRevision(true)
	if p, failure := v.log.newestFailure(); failure != nil {
		v.decidingFailure = failure
		v.fail(v.classifyFailure(p), p, p.Container(failure.Container))
		v.Final = !v.log.isJobInBackOff(p)
		return true
	}
	for _, p := range latest {
		for i := range p.Containers {
			if container := &p.Containers[i]; container.Kills > container.KillsBefore {
				v.fail(ProcessOOMKilled, p, container)
				return true
			}
		}
	}
	if i := slices.IndexFunc(latest, func(p *Pod) bool { return p.LostReadiness }); i >= 0 {
		v.fail(NotReady, latest[i], nil)
	} else if v.jobFailure() != "" {
		v.fail(PodFailed, nil, nil)
	}
	return v.Final
}

// newestFailure returns the pod of the latest revision that began to fail last since the fix, with that failure, or nil.
func (l *Log) newestFailure() (pod *Pod, newest *Failure) {
	replacesRejected := l.isLongRunning() || (l.awaitsParallelJob() && l.Rollout.Done)
	for _, p := range l.podsByRevision(true) {
		i := slices.IndexFunc(p.Failures, func(f Failure) bool { return !f.BeforeFix })
		if i < 0 || (p.rejection() != nil && replacesRejected) {
			continue
		}
		if newest == nil || p.Failures[i].At.After(newest.At) {
			pod = p
			newest = &p.Failures[i]
		}
	}
	return pod, newest
}

// jobFailure returns the reason why the watched Job, or a Job of the watched CronJob, has failed, or "".
func (v *Verdict) jobFailure() string {
	if job := v.log.failedJob(); job != nil {
		return job.Failed
	}
	if r := v.log.Rollout; r.Batch {
		return r.Failed
	}
	return ""
}

// classifyFailure returns the verdict's reason for the failure of pod p. An OOM kill after steady growth under a raised limit is a memory
// leak, whose growth it also records.
func (v *Verdict) classifyFailure(p *Pod) report.Reason {
	container := p.Container(v.decidingFailure.Container)
	switch {
	case container == nil, !v.decidingFailure.OOM() && !p.Live:
		return PodFailed
	case !v.decidingFailure.OOM():
		return Restarted
	}
	// Growth is normal for batch work and init containers, so it is not a leak there.
	run := slices.DeleteFunc(container.samplesSince(v.decidingFailure.Started), func(s Sample) bool { return !s.At.Before(v.decidingFailure.At) })
	memory, _ := v.limitChanges(container)
	steadyState := !container.Init && !v.log.Rollout.Batch && !v.log.RolledOut.IsZero()
	g := growthOf(run, container.MemoryLimit, true)
	grewUntilKilled := g.Span >= FromCgroup.minSpan() && g.accountsForUsage(v.decidingFailure.RunTime())
	if memory.raised() && steadyState && grewUntilKilled {
		v.growth = g
		return MemoryLeak
	}
	return OOMKilled
}
