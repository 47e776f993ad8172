package memory

import (
	"cmp"
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix/memsize"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/watch"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// growsAsBefore reports whether the current run grows at a rate that would end it after about as long as the killed one.
func (u full) growsAsBefore() bool {
	expected := u.trend.Age + u.trend.TimeToLimit(u.limit)
	pastStartup, similar := u.life > 0 && !u.shortRun(), expected >= u.life/3 && expected/3 <= u.life
	growing := u.sampled && u.trend.Growing()
	return growing && pastStartup && similar
}

// growsSinceStart reports whether the current run is past its start, and has grown at the same rate throughout.
func (u full) growsSinceStart() bool {
	ready := u.Container.Running() && u.Container.Status.Ready
	steady := u.sampled && u.trend.Steady()
	return ready && steady && u.trend.Age >= startup
}

func rate(t memcg.Trend) string {
	return memsize.FormatSize(uint64(t.BytesPerSecond()*60)) + " a minute"
}

// unboundedGrowth needs two measurements that agree: the slope between the samples, and either the length of the killed run or
// the growth since the start. A cache that fills shows the same, until a higher limit lets it level off.
func unboundedGrowth(u full) (cause, bool) {
	if grows := u.growsAsBefore() || u.growsSinceStart(); u.finishes() || !grows {
		return cause{}, false
	}
	t, tool := u.trend, cmp.Or(u.Runtime.Profiler, "a heap profiler")
	either := u.leakOrCache()
	why := cause{reason: reasonUnboundedGrowth, shortFix: "find the memory leak", confidence: report.Likely, because: t.Because,
		text: fmt.Sprintf("%s: usage grows %s, from %s now to the limit in about %s", either, rate(t), memsize.FormatSize(t.Now), check.Duration(t.TimeToLimit(u.limit))),
		arithmetic: fmt.Sprintf("(%d − %d) / %.1f s = %.0f bytes/s; (%d − %d) / %.0f = %.0f s",
			t.Now, t.Before, t.Over.Seconds(), t.BytesPerSecond(), u.limit, t.Now, t.BytesPerSecond(), t.TimeToLimit(u.limit).Seconds()),
		remedies: []check.Remedy{findGrowth(tool)},
	}
	if !u.killed {
		why.text = fmt.Sprintf("%s: usage has grown %s since the start %s ago", either, rate(t), check.Duration(t.Age))
	}
	if u.killed || float64(t.Now) >= nearLimit*float64(u.limit) { // with room left, the present limit is the test
		why.remedies, why.shortFix = append(u.experiment("it was a cache", "find it with "+tool), why.remedies...), "raise the limit as a test"
		if _, sized := u.sizing(); sized {
			why.remedies = append(why.remedies, u.settingInstead()...)
		}
	}
	return why, true
}

// leakOrCache names what steady growth can be.
func (u full) leakOrCache() string {
	if s, sized := u.sizing(); sized && s.Fills {
		return fmt.Sprintf("Most likely %s is still filling its %s", s.Program, s.Label())
	}
	return "A leak, or a cache that is still filling"
}

func findGrowth(tool string) check.Remedy {
	return check.Remedy{
		Summary: fmt.Sprintf("Find what grows, with %s. If usage does not level off, a higher limit only delays the kill.", tool),
		Effect:  "If the program is still loading a data set of a fixed size, the limit has to hold that instead.",
	}
}

// bounded reports whether the program has a ceiling of its own, which it approaches by design. fits is set if that is known to be
// below the limit.
func bounded(p *profile.Profile, limit uint64) (has, fits bool) {
	if cache, presence := p.Flag(program.CacheMax); presence == profile.Set && cache.Bytes > 0 {
		return true, cache.Bytes < limit
	}
	if heap, ok := p.Heap(limit); ok {
		return true, heap.Bytes < limit
	}
	s, known := p.MemorySizing()
	return p.Runtime.Bounded || (known && s.Fills), false
}

// growing reports a container that has not reached its limit, but will if it keeps growing as it has since its start.
func growing(c *facts.Pod, m memcg.Group) (check.Finding, bool) {
	const warmUp, soon, ever = 3 * time.Minute, 15 * time.Minute, 24 * time.Hour
	if m.IsPod(c) {
		return check.Finding{}, false
	}
	k := profile.ForContainerName(c, m.Container).Container
	if t, ok := memcg.TrendOf(c, k); !ok || !t.Steady() || t.TimeToLimit(m.Limit.Bytes) > ever {
		return check.Finding{}, false
	}
	u := fullNow(c, m.Container, m.Limit.Bytes)
	ceiling, fits := bounded(u.Profile, u.limit)
	if _, grows := unboundedGrowth(u); !grows || fits {
		return check.Finding{}, false
	}
	t, left := u.trend, u.trend.TimeToLimit(u.limit)
	f := check.NewFinding(report.MemoryNearLimit, report.Likely, c.Subject(k.Name), fmt.Sprintf(
		"Container %s uses %s of its limit of %s and grows %s, as it has on average since it started %s ago. At that rate it is OOM-killed in %s.",
		k.Name, check.BytesWithExact(t.Now), check.BytesWithExact(u.limit), rate(t), check.Duration(t.Age), check.Duration(left)),
		c.FileEvidence(m.Group.File("memory.max"), "", m.Limit.String(), m.Who))
	f.Headline = fmt.Sprintf("memory grows steadily; at this rate, an OOM kill in %s", check.Duration(left))
	share := min(float64(t.Now)/float64(u.limit), 1)
	f.Figures = []report.Figure{{Name: "memory", Share: &share, Text: memsize.FormatPartOf(t.Now, u.limit) + " now (unreclaimable)"}}
	why, early := u.cause(), t.Age < warmUp && left/2 > t.Age // a short run says little about a much longer time
	if early && why.reason == reasonUnboundedGrowth {
		why.text = fmt.Sprintf("Usage has grown %s since the start %s ago: too early to tell a leak from warm-up", rate(t), check.Duration(t.Age))
		why.shortFix, why.remedies = "check again later", []check.Remedy{{Summary: "Watch whether the usage levels off.", Steps: watch.Command(watch.PodRef(c), 0)}}
	}
	why.because, f.Harm = append(why.because, t.Because...), share
	why.describe(&f)
	if ceiling || early || left > soon { // it may level off
		f.Severity = report.Info
		f.Cap(report.Possible)
	}
	return f, true
}

// flat reports whether a container that nearly fills its limit stays there: it does not grow, and has never used much more.
func flat(c *facts.Pod, name string, limit uint64) bool {
	const settled, lasts = 30 * time.Second, time.Hour
	p := profile.ForContainerName(c, name)
	g, exists := c.ContainerGroup(name)
	t, sampled := memcg.TrendOf(c, p.Container)
	if !exists || !sampled {
		return false
	}
	if t.Age < settled || t.Now > limit/100*97 {
		return false
	}
	if heap, ok := p.Heap(limit); ok && heap.Bytes >= limit {
		return false
	}
	peak, measured := memcg.PeakOf(c, g)
	ceiling, _ := bounded(p, limit)
	levelsOff := t.TimeToLimit(limit) >= lasts || (ceiling && t.GrowthBytes() <= limit/500)
	return measured && inuse.IsFlatBelowLimit(peak.Bytes, t.Now, limit) && levelsOff
}
