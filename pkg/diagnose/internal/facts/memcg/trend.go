package memcg

import (
	"fmt"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Peak is the most that a cgroup has used, without page cache as far as that can be known.
type Peak struct {
	Bytes   uint64
	Because []report.Evidence
}

// PeakOf estimates a cgroup's peak unreclaimable memory as memory.peak minus the current page cache. That underestimates a peak that
// occurred before the cache filled.
func PeakOf(c *facts.Pod, g cgroup.Group) (Peak, bool) {
	peak, errPeak := g.MemoryPeak()
	current, errCurrent := g.MemoryCurrent()
	held, ok := unreclaimableIn(g)
	allRead := errPeak == nil && errCurrent == nil && ok
	if !allRead || peak == 0 {
		return Peak{}, false
	}
	cache := current - min(current, held)
	return Peak{max(held, peak-min(peak, cache)), []report.Evidence{
		c.FileEvidence(g.File("memory.peak"), "", fmt.Sprint(peak), fmt.Sprintf("the highest usage so far; %d bytes are reclaimable now", cache)),
	}}, true
}

func unreclaimableIn(g cgroup.Group) (uint64, bool) {
	stat, err := g.MemoryStat()
	if err != nil {
		return 0, false
	}
	held, ok := stat.Held()
	return held.Bytes, ok && held.Bytes < 1<<60
}

// Trend is how a container's unreclaimable memory changed between the two samples.
type Trend struct {
	Before, Now uint64
	// Over is the time between the samples, and Age how long the container has run.
	Over, Age time.Duration
	Because   []report.Evidence
}

// TrendOf returns how a container's unreclaimable memory changed between the two samples. The status lags behind a restart, so the pod's
// cgroup is used if its only container is not shown as running.
func TrendOf(c *facts.Pod, k facts.Container) (Trend, bool) {
	if c.GroupsErr != nil || c.First == nil || c.WallUsec == 0 {
		return Trend{}, false
	}
	g, own := c.ContainerGroup(k.Name)
	var started time.Time
	switch end := k.End(); {
	case own && k.Running():
		started = k.Status.State.Running.StartedAt.Time
	case len(c.Containers()) == 1 && end != nil && !k.Running():
		g, started = c.Groups.Pod, end.FinishedAt.Time
	}
	if started.IsZero() {
		return Trend{}, false
	}
	before, okBefore := unreclaimableIn(cgroup.Group{FS: c.First.Files, Path: g.Path})
	now, okNow := unreclaimableIn(cgroup.Group{FS: c.Last.Files, Path: g.Path})
	const sandbox = 1 << 20
	onlySandbox := !k.Running() && before < sandbox
	if !okBefore || !okNow || onlySandbox {
		return Trend{}, false
	}
	t := Trend{Before: before, Now: now, Over: time.Duration(min(c.WallUsec, 1<<50)) * time.Microsecond, Age: max(c.Last.Time.Sub(started), 0)}
	t.Because = []report.Evidence{c.FileEvidence(g.File("memory.stat"), "unreclaimable", fmt.Sprint(now), fmt.Sprintf("%d bytes %s earlier", before, t.Over.Round(time.Millisecond)))}
	return t, true
}

// Grew is the increase between the samples, 0 for a decrease.
func (t Trend) Grew() uint64 { return t.Now - min(t.Now, t.Before) }

// PerSecond is the growth in bytes.
func (t Trend) PerSecond() float64 { return float64(t.Grew()) / t.Over.Seconds() }

// Growing reports whether growth exceeds the normal fluctuation of an idle allocator.
func (t Trend) Growing() bool { return t.Grew() >= 512<<10 }

// TimeToLimit is the time until a limit is reached at this rate, at most a year.
func (t Trend) TimeToLimit(limit uint64) time.Duration {
	const year = 365 * 24 * time.Hour
	if t.Grew() == 0 {
		return year
	}
	return time.Duration(min(float64(limit-min(limit, t.Now))/t.PerSecond(), year.Seconds()) * float64(time.Second))
}

// Steady reports whether the same rate since the start would explain the current usage. One short slope proves nothing; this is
// a second, independent measurement.
func (t Trend) Steady() bool {
	share := t.PerSecond() * t.Age.Seconds() / float64(t.Now)
	return t.Growing() && share >= 0.5 && share <= 2
}
