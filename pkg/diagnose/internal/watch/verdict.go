package watch

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Times of a watch. They are conventions of this project.
const (
	// Usual is the least that a watch takes by default, and Longest the most.
	Usual   = 2 * time.Minute
	Longest = 30 * time.Minute
	// maxNeeded covers a daily peak. A failure that took weeks does not ask for months.
	maxNeeded = day
	// grace is how long an error of a rollout may last, such as a failed image pull, before it counts.
	grace = time.Minute
)

// Reasons of a verdict, by state.
const (
	NoFailure report.Reason = "NoFailure"
	Completed report.Reason = "Completed"

	OOMKilled        report.Reason = "OOMKilled"
	ProcessOOMKilled report.Reason = "ProcessOOMKilled"
	Restarted        report.Reason = "Restarted"
	PodFailed        report.Reason = "PodFailed"
	NotReady         report.Reason = "NotReady"
	RolloutStuck     report.Reason = "RolloutStuck"
	MemoryLeak       report.Reason = "MemoryLeak"
	Throttled        report.Reason = "Throttled"
	Thrashing        report.Reason = "Thrashing"
	FindingRemains   report.Reason = "FindingRemains"

	RolloutIncomplete report.Reason = "RolloutIncomplete"
	NotRunYet         report.Reason = "NotRunYet"
	StillRunning      report.Reason = "StillRunning"
	StillGrowing      report.Reason = "StillGrowing"
	TooShort          report.Reason = "TooShort"
	NotMeasured       report.Reason = "NotMeasured"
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
	// Watched since the rollout and Stored before the watch count toward Needed.
	Watched, Stored, Needed, Remaining time.Duration

	log    *Log
	before baseline
	end    *End
	growth Growth
	load   load
	// worse says how the previous revision did better.
	worse string
}

// Judge gives the verdict on what was seen so far.
func (l *Log) Judge() Verdict {
	v := Verdict{State: report.StateTooEarly, log: l, before: l.baseline()}
	v.Needed = max(min(2*v.before.lasted(), maxNeeded), l.For)
	if l.For == 0 {
		v.Needed = max(v.Needed, Usual)
	}
	if !l.RolledOut.IsZero() {
		v.Watched = max(l.Now.Sub(l.RolledOut), 0)
	}
	switch {
	case v.failure():
	case l.Rollout.Complete:
		v.State, v.Reason, v.Final, v.Needed = report.StateFixed, Completed, true, 0
	case l.RolledOut.IsZero():
		v.rollout()
	case l.Rollout.Batch:
		v.Reason, v.Final = StillRunning, v.timeIsUp()
	default:
		v.usage()
	}
	if v.State == report.StateFixed && l.Interrupted { // the rules have not seen the node
		v.State, v.Reason = report.StateTooEarly, TooShort
	}
	return v
}

// Budget is how long the watch goes on after the rollout, at most.
func (l *Log) Budget() time.Duration {
	if l.For > 0 {
		return l.For
	}
	return Longest
}

func (v *Verdict) timeIsUp() bool { return v.Watched >= v.log.Budget() }

func (v *Verdict) failed() bool {
	return v.State == report.StateFailing || v.State == report.StateWorse
}

// fail ends the watch.
func (v *Verdict) fail(reason report.Reason, p *Pod, k *Container) {
	v.State, v.Reason, v.Final, v.Pod, v.Container, v.Remaining = report.StateFailing, reason, true, p, k, 0
	if v.worse = v.regression(); v.worse != "" {
		v.State = report.StateWorse
	}
}

// failure looks for one in any pod of the latest revision, whatever the others do.
func (v *Verdict) failure() bool {
	latest := v.log.pods(true)
	for _, p := range latest {
		if i := slices.IndexFunc(p.Ends, func(e End) bool { return !e.Earlier }); i >= 0 {
			v.end = &p.Ends[i]
			v.fail(v.reasonOfEnd(p), p, p.Container(v.end.Container))
			return true
		}
		for i := range p.Containers {
			if k := &p.Containers[i]; k.Kills > k.KillsBefore {
				v.fail(ProcessOOMKilled, p, k)
				return true
			}
		}
	}
	if i := slices.IndexFunc(latest, func(p *Pod) bool { return p.LostReadiness }); i >= 0 {
		v.fail(NotReady, latest[i], nil)
	} else if r := v.log.Rollout; r.Batch && r.Failed != "" {
		v.fail(PodFailed, nil, nil)
	}
	return v.Final
}

func (v *Verdict) reasonOfEnd(p *Pod) report.Reason {
	k := p.Container(v.end.Container)
	switch {
	case k == nil, !v.end.OOM() && !p.Live:
		return PodFailed
	case !v.end.OOM():
		return Restarted
	}
	// Batch work and init containers grow until they are done.
	run := slices.DeleteFunc(k.series(v.end.Started), func(s Sample) bool { return !s.At.Before(v.end.At) })
	memory, _ := v.log.limitsOf(k)
	steadyState := !k.Init && !v.log.Rollout.Batch && !v.log.RolledOut.IsZero()
	g := growthOf(run, k.MemoryLimit, true)
	grewUntilKilled := g.Span >= FromCgroup.minSpan() && g.explains(v.end.Lasted())
	if memory.raised() && steadyState && grewUntilKilled {
		v.growth = g
		return MemoryLeak
	}
	return OOMKilled
}

// rollout judges one that is not complete.
func (v *Verdict) rollout() {
	l := v.log
	waited := l.Now.Sub(l.Started)
	soon := min(grace, l.RolloutTimeout)
	v.Reason, v.Remaining, v.Final = RolloutIncomplete, v.Needed, waited >= l.RolloutTimeout || l.Rollout.Held && waited >= soon
	if l.Ref.Kind.Kind == workload.CronJob.Kind && l.Rollout.Revision == "" {
		v.Reason, v.Remaining, v.Final = NotRunYet, 0, waited >= l.For
		return
	}
	for _, p := range l.pods(true) {
		age := l.Now.Sub(p.Created)
		if p.Resized {
			age = waited
		}
		late := l.Rollout.Failed != "" || max(age, waited) >= l.RolloutTimeout && age >= soon/2
		switch {
		case !p.Live, p.Ready && !l.Ref.IsPod(), p.Initializing:
		case late, p.Waiting != "" && p.Waiting != corev1.PodReasonUnschedulable && p.Scheduled && age >= soon: // an autoscaler takes minutes to add a node
			v.fail(RolloutStuck, p, nil)
			return
		}
	}
	if l.Rollout.Failed != "" || l.Rollout.Refused != "" && waited >= soon {
		v.fail(RolloutStuck, nil, nil)
	}
}
