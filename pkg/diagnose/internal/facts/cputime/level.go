// Package cputime reads the CPU controller of cgroups: quotas, throttling and usage.
package cputime

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// mostActive is the largest plausible ratio of the summed CFS periods to the sample's duration. It exceeds 1 because the files of a sample
// are read one after the other.
const mostActive = 1.5

// Level is the CPU controller of a container's cgroup or of one of its ancestors: its quota, and its counters between the two samples, or
// since the cgroup was created if there is only one reading.
type Level struct {
	Kind  cgroup.Level
	Name  string // the container's or the pod's name, else the group's path
	Group cgroup.Group

	Max    cgroup.CPUMax
	MaxErr error
	// Assumed: cpu.max was not read, and Max is derived from the spec.
	Assumed bool
	Stat    cgroup.CPUStat // the latest reading
	// StatErr says why there is none.
	StatErr error

	// Between are the two readings from which Rate is computed.
	Between facts.Readings
	Rate    cgroup.Throttle
	// RateErr says why there is no rate: ErrNoSample, cgroup.ErrCounterReset, …
	RateErr error

	Lifetime cgroup.Throttle // since the group was made; Periods 0 if unknown

	node *facts.Node
}

// ErrNoSample means that there is only one reading of the counters.
var ErrNoSample = errors.New("no second sample")

// Limited says whether the level has a quota.
func (l *Level) Limited() bool { return (l.MaxErr == nil || l.Assumed) && !l.Max.Max }

// Measure is the level's sample, or its totals if there is no sample or the sample fell between two bursts.
// It has no counters if the two readings contradict each other.
func (l *Level) Measure() Measurement {
	if errors.Is(l.RateErr, ErrNoSample) || l.Recurrence() == Recurs {
		return l.Totals()
	}
	if l.RateErr != nil {
		return l.measurement(Lifetime, cgroup.Throttle{})
	}
	m := l.measurement(Sample, l.Rate)
	if m.Periods >= cgroup.SurePeriods && !l.Assumed {
		m.Ceiling = report.Proven
	}
	return m
}

// Totals measures the level since its cgroup was created.
func (l *Level) Totals() Measurement {
	m := l.measurement(Lifetime, l.Lifetime)
	m.Stopped = m.Throttled > 0 && l.noRecentWait()
	return m
}

func (l *Level) measurement(w Window, t cgroup.Throttle) Measurement {
	return Measurement{Throttle: t, Max: l.Max, Window: w, Ceiling: report.Likely, Level: l, Evidence: func() []report.Evidence { return l.evidence(t, w == Sample) }}
}

// uptime is how long the level's container has run, 0 if unknown.
func (l *Level) uptime() time.Duration {
	uid, now := cgroup.ParsePath(l.Group.Path).PodUID, l.node.Snap.Manifest().CapturedAt
	if l.node.Last != nil && !l.node.Last.Time.IsZero() {
		now = l.node.Last.Time
	}
	for i := range l.node.Pods {
		if pod := &l.node.Pods[i]; cgroup.PodUID(pod) == uid {
			s := cmp.Or(facts.StatusOf(pod.Status.ContainerStatuses, l.Name), facts.StatusOf(pod.Status.InitContainerStatuses, l.Name))
			if s != nil && s.State.Running != nil && !s.State.Running.StartedAt.IsZero() {
				return now.Sub(s.State.Running.StartedAt.Time)
			}
		}
	}
	return 0
}

// noRecentWait reports that PSI shows no wait in the last minutes. A throttled thread counts as waiting.
func (l *Level) noRecentWait() bool {
	p, err := l.Group.Pressure("cpu")
	return err == nil && p.Some != nil && p.Some.Total > 0 && max(p.Some.Avg10, p.Some.Avg60, p.Some.Avg300) < 0.1
}

// RateOrLifetime returns the raw counters of the sample, or the totals if there is no sample. Judge throttling by [Level.Measure].
func (l *Level) RateOrLifetime() (t cgroup.Throttle, sampled bool) {
	if l.RateErr == nil {
		return l.Rate, true
	}
	if errors.Is(l.RateErr, ErrNoSample) {
		return l.Lifetime, false
	}
	return cgroup.Throttle{}, false
}

// Container is one container's levels, its own first.
type Container struct {
	facts.Container
	Levels []*Level
}

// Own is the level of the container itself.
func (k *Container) Own() *Level { return k.Levels[0] }

// ReadLevel reads one cgroup's CPU controller. wants, which may be nil, returns the expected file values. They supply the quota if cpu.max
// cannot be read.
func ReadLevel(n *facts.Node, kind cgroup.Level, name string, g cgroup.Group, wants func() []cgroup.FileValues) *Level {
	l := &Level{Kind: kind, Name: name, Group: g, node: n}
	l.Stat, l.StatErr = g.CPUStat()
	if l.Max, l.MaxErr = g.CPUMax(); l.MaxErr != nil && g.Path != "/" {
		n.Gaps.AddError(n.FilePath(g.File("cpu.max")), l.MaxErr, "the effective CPU limit of "+string(kind)+" "+name, "")
		if wants != nil {
			periods, _ := l.Stat.NrPeriods()
			l.Max, l.Assumed = assumedMax(wants(), periods > 0)
		}
	}
	if l.StatErr != nil {
		if g.Path == "/" {
			l.RateErr = l.StatErr
			return l
		}
		n.Gaps.AddError(n.FilePath(g.File("cpu.stat")), l.StatErr, "whether "+string(kind)+" "+name+" is throttled", "")
		l.RateErr = l.StatErr
		return l
	}
	quota, period := uint64(0), uint64(0)
	if l.Limited() {
		quota, period = l.Max.Quota, l.Max.Period
	}
	latest := l.Stat.Counters()
	if life, err := cgroup.Lifetime(latest, quota, period); err == nil {
		l.Lifetime = life
	}
	l.RateErr = ErrNoSample
	var two bool
	if l.Between, two = n.ReadingsOf(g.Path); !two {
		noteMissingReading(n, l)
		return l
	}
	if l.Between.Kubelet != nil {
		rateByKubelet(n, l, latest, quota, period)
		return l
	}
	before, err := cgroup.Group{FS: n.First.Files, Path: g.Path}.CPUStat()
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) && !facts.IsAbsent(err) {
			n.Gaps.AddError(n.FilePath(g.File("cpu.stat")), err, "the first of two samples of "+string(kind)+" "+name, "")
		}
		return l
	}
	after, err := cgroup.Group{FS: n.Last.Files, Path: g.Path}.CPUStat()
	if err != nil {
		return l
	}
	l.Rate, l.RateErr = cgroup.Throttling(before.Counters(), after.Counters(), l.Between.Usec, quota, period)
	if l.RateErr == nil && l.maxChanged(n) {
		l.RateErr = errMaxChanged
	}
	l.checkRate()
	noteRateGap(n, l)
	return l
}

// checkRate rejects a rate with more periods than fit into the sample.
func (l *Level) checkRate() {
	if l.RateErr == nil && l.Rate.ActiveShare > mostActive && l.Rate.Periods >= cgroup.LeastPeriods {
		l.RateErr = fmt.Errorf("%s of %s do not fit into %s", check.Plural(l.Rate.Periods, "period"), check.Usec(float64(l.Max.Period)), check.Usec(float64(l.Between.Usec)))
	}
}

// noteRateGap notes why the readings do not tell whether a level is throttled.
func noteRateGap(n *facts.Node, l *Level) {
	file := n.FilePath(l.Group.File("cpu.stat"))
	switch {
	case l.RateErr != nil:
		n.Gaps.AddText(file, l.RateErr.Error(), "how often "+l.Label()+" was throttled between the samples", "two new samples")
	case l.Limited() && TooFew(l.Rate), l.Rate.Periods < cgroup.LeastPeriods && l.Recurrence() == Recurs:
		n.Gaps.AddText(file, fmt.Sprintf("%s in the sample, too few to judge", check.Plural(l.Rate.Periods, "period")),
			"whether "+l.Label()+" is throttled", "a longer sample")
	}
}

// rateByKubelet computes the rate between cpu.stat and the kubelet's reading. If that fails, the lifetime totals apply, as with one
// reading.
func rateByKubelet(n *facts.Node, l *Level, now cgroup.CPUCounters, quota, period uint64) {
	told := l.Between.Kubelet.CPUStat()
	toldQuota, toldPeriod, ok := l.Between.Kubelet.CPUMax()
	if !told.HasBandwidth && quota == 0 && toldQuota == 0 {
		// The kubelet counts no periods without a quota, and none pass.
		told.Periods, told.Throttled, told.ThrottledUsec, told.HasBandwidth = now.Periods, now.Throttled, now.ThrottledUsec, now.HasBandwidth
	}
	if l.Between.Later {
		told, now = now, told
	}
	l.Rate, l.RateErr = cgroup.Throttling(told, now, l.Between.Usec, quota, period)
	if ok && l.MaxErr == nil && l.Group.Path != "/" && (toldQuota != quota || !l.Max.Max && toldPeriod != period) {
		l.RateErr = errMaxChanged
	}
	if l.RateErr == nil && resizedSince(n, cgroup.ParsePath(l.Group.Path).PodUID, l.Between.From) {
		l.RateErr = errMaxChanged // the kubelet tells the limits of now with the counters of before
	}
	l.checkRate()
	noteRateGap(n, l)
	if l.RateErr != nil {
		l.Rate, l.RateErr, l.Between = cgroup.Throttle{}, ErrNoSample, facts.Readings{}
	}
}

// resizedSince says whether the kubelet changed the limits of a pod in place since then.
func resizedSince(n *facts.Node, uid string, then time.Time) bool {
	events := n.EventsOf(func(e *corev1.Event) bool { return uid != "" && string(e.InvolvedObject.UID) == uid }, "ResizeStarted", "ResizeCompleted")
	return len(events) > 0 && facts.LastSeen(events[len(events)-1]).After(then)
}

// noteMissingReading notes a gap if a container has no second reading, although the kubelet reports other cgroups of the node.
func noteMissingReading(n *facts.Node, l *Level) {
	if n.Only == nil || l.Kind != cgroup.Container {
		return
	}
	if groups, err := n.Cadvisor(); err == nil && len(groups) > 0 {
		n.Gaps.AddText("nodes/"+n.Name+"/"+facts.CadvisorFile, "no reading of "+l.Label()+" there that is near the node's", "whether "+l.Label()+" is throttled now", "two samples")
	}
}

// assumedMax is the quota that cpu.max should hold.
// Where periods were counted there is a quota, also if the spec allows for none.
func assumedMax(wants []cgroup.FileValues, counted bool) (cgroup.CPUMax, bool) {
	for _, w := range wants {
		if w.File != "cpu.max" || len(w.Accept) == 0 {
			continue
		}
		for i, v := range w.Accept {
			var m cgroup.CPUMax
			if n, err := fmt.Sscanf(v.Text, "%d %d", &m.Quota, &m.Period); err == nil && n == 2 && m.Quota > 0 && m.Period > 0 && (i == 0 || counted) {
				return m, true
			}
		}
	}
	return cgroup.CPUMax{}, false
}

// TooFew reports whether there was throttling, but in a sample with too few periods to judge.
func TooFew(t cgroup.Throttle) bool {
	return t.Periods < cgroup.LeastPeriods && t.Throttled > 0
}

var errMaxChanged = errors.New("cpu.max changed between the samples")

// maxChanged reports whether cpu.max differs between the samples. It is false unless both have the file.
func (l *Level) maxChanged(n *facts.Node) bool {
	before, errA := cgroup.Group{FS: n.First.Files, Path: l.Group.Path}.CPUMax()
	after, errB := cgroup.Group{FS: n.Last.Files, Path: l.Group.Path}.CPUMax()
	return errA == nil && errB == nil && before != after
}

// Label is the display name of the level.
func (l *Level) Label() string {
	switch l.Kind {
	case cgroup.Container:
		return "container " + l.Name
	case cgroup.Pod:
		return "the pod's cgroup"
	default:
		return "cgroup " + l.Name
	}
}

// Evidence shows the quota and the counters of a level.
func (l *Level) Evidence() []report.Evidence { return l.Measure().Evidence() }

func (l *Level) evidence(t cgroup.Throttle, sampled bool) []report.Evidence {
	n := l.node
	var out []report.Evidence
	if l.MaxErr == nil {
		means := "no quota"
		if l.Limited() {
			means = fmt.Sprintf("%s: %s in each %s", l.Label(), check.Usec(float64(l.Max.Quota)), check.Usec(float64(l.Max.Period)))
		}
		out = append(out, n.FileEvidence(l.Group.File("cpu.max"), "", l.Max.String(), means))
	}
	if l.StatErr != nil {
		return out
	}
	field := func(key string, delta uint64, total string, what, series string) {
		means := what + " since the cgroup was created"
		if sampled {
			means = fmt.Sprintf("+%d in %s: %s", delta, l.Between.Name(), what)
		}
		out = append(out, n.FileEvidence(l.Group.File("cpu.stat"), key, total, means))
		if sampled {
			out = append(out, l.Between.Evidence(series)...)
		}
	}
	if v, ok := l.Stat.NrThrottled(); ok {
		field("nr_throttled", t.Throttled, fmt.Sprint(v), "throttled periods", kubeletstats.ThrottledPeriods)
	}
	if v, ok := l.Stat.NrPeriods(); ok {
		field("nr_periods", t.Periods, fmt.Sprint(v), "periods with runnable threads", kubeletstats.Periods)
	}
	if v, ok := l.Stat.ThrottledUsec(); ok {
		field("throttled_usec", t.ThrottledUsec, fmt.Sprint(v), "µs throttled, summed over CPUs; not the wait of one thread", kubeletstats.ThrottledSeconds)
	}
	if v, ok := l.Stat.UsageUsec(); ok {
		field("usage_usec", t.UsageUsec, fmt.Sprint(v), "µs of CPU used", kubeletstats.UsageSeconds)
	}
	return out
}
