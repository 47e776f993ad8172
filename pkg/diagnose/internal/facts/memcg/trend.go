package memcg

import (
	"fmt"
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Peak is the highest memory usage of a cgroup, without page cache as far as that can be known.
type Peak struct {
	Bytes   uint64
	Because []report.Evidence
}

// PeakOf estimates a cgroup's peak unreclaimable memory as memory.peak minus the current page cache. That underestimates a peak that
// occurred before the cache filled.
func PeakOf(pod *facts.Pod, g cgroup.Group) (Peak, bool) {
	peak, errPeak := g.MemoryPeak()
	current, errCurrent := g.MemoryCurrent()
	unreclaimable, ok := readUnreclaimableBytes(g)
	allRead := errPeak == nil && errCurrent == nil && ok
	if !allRead || peak == 0 {
		return Peak{}, false
	}
	cache := current - min(current, unreclaimable)
	return Peak{max(unreclaimable, peak-min(peak, cache)), []report.Evidence{
		pod.FileEvidence(g.File("memory.peak"), "", fmt.Sprint(peak), fmt.Sprintf("the highest usage so far; %d bytes are reclaimable now", cache)),
	}}, true
}

// MinPeakOf is like [PeakOf] for a cgroup on a node that ran out of memory. The kernel has then reclaimed page cache that memory.peak
// includes, so that is subtracted too.
func MinPeakOf(pod *facts.Pod, g cgroup.Group) (Peak, bool) {
	peak, measured := PeakOf(pod, g)
	if !measured {
		return Peak{}, false
	}
	now, _ := readUnreclaimableBytes(g)
	stat, _ := g.MemoryStat()
	reclaimedPages, counted := stat.Get("pgsteal")
	if !counted || reclaimedPages > peak.Bytes/PageSize {
		reclaimedPages = peak.Bytes / PageSize
	}
	peak.Bytes = max(now, peak.Bytes-reclaimedPages*PageSize)
	return peak, true
}

// readUnreclaimableBytes returns a cgroup's unreclaimable memory according to memory.stat, or false if it is unknown or implausibly large.
func readUnreclaimableBytes(g cgroup.Group) (uint64, bool) {
	stat, err := g.MemoryStat()
	if err != nil {
		return 0, false
	}
	held, ok := stat.Held()
	const implausibleBytes = 1 << 60
	return held.Bytes, ok && held.Bytes < implausibleBytes
}

// Trend is how a container's unreclaimable memory changed between the two samples.
type Trend struct {
	Before, Now uint64
	// SharedBefore and SharedNow are the shared memory among that.
	SharedBefore, SharedNow uint64
	// Interval is the time between the samples, and Age is how long the container has run.
	Interval, Age time.Duration
	Because       []report.Evidence
}

// TrendOf returns how a container's unreclaimable memory changed between the two samples. The status lags behind a restart, so the pod's
// cgroup is used if its only container is not shown as running.
func TrendOf(pod *facts.Pod, container facts.Container) (Trend, bool) {
	if pod.GroupsErr != nil || pod.First == nil || pod.WallUsec == 0 {
		return Trend{}, false
	}
	g, hasCgroup := pod.ContainerGroup(container.Name)
	var started time.Time
	switch end := container.End(); {
	case hasCgroup && container.Running():
		started = container.Status.State.Running.StartedAt.Time
	case len(pod.Containers()) == 1 && end != nil && !container.Running():
		g = pod.Groups.Pod
		started = end.FinishedAt.Time
	}
	if started.IsZero() {
		return Trend{}, false
	}
	before, okBefore := readUnreclaimableBytes(cgroup.Group{FS: pod.First.Files, Path: g.Path})
	now, okNow := readUnreclaimableBytes(cgroup.Group{FS: pod.Last.Files, Path: g.Path})
	onlySandbox := !container.Running() && !(holdsContainer(cgroup.Group{FS: pod.First.Files, Path: g.Path}) && holdsContainer(cgroup.Group{FS: pod.Last.Files, Path: g.Path}))
	if !okBefore || !okNow || onlySandbox {
		return Trend{}, false
	}
	const maxUsec = 1 << 50 // keeps the duration from overflowing
	t := Trend{Before: before, Now: now, Interval: time.Duration(min(pod.WallUsec, maxUsec)) * time.Microsecond, Age: max(pod.Last.Time.Sub(started), 0)}
	t.SharedBefore = min(readSharedBytes(cgroup.Group{FS: pod.First.Files, Path: g.Path}), before)
	t.SharedNow = min(readSharedBytes(cgroup.Group{FS: pod.Last.Files, Path: g.Path}), now)
	t.Because = []report.Evidence{pod.FileEvidence(g.File("memory.stat"), "unreclaimable", fmt.Sprint(now), fmt.Sprintf("%d bytes %s earlier", before, t.Interval.Round(time.Millisecond)))}
	return t, true
}

// readSharedBytes returns 0 if memory.stat does not have the shared memory, so that nothing is attributed to it.
func readSharedBytes(g cgroup.Group) uint64 {
	stat, _ := g.MemoryStat()
	shared, _ := stat.Get("shmem")
	return shared
}

// WithoutShared returns the trend of the memory that is not shared.
func (t Trend) WithoutShared() Trend {
	return Trend{Before: t.Before - t.SharedBefore, Now: t.Now - t.SharedNow, Interval: t.Interval, Age: t.Age}
}

// OnlyFillsSharedPool reports whether all that grows is a pool of shared buffers, which fits beside the other memory once it is full.
func (t Trend) OnlyFillsSharedPool(size, limit uint64) bool {
	full := size + size/8 // with its descriptors, locks and log buffers
	rest := t.WithoutShared()
	return t.SharedNow <= full && !rest.Growing() && rest.Now+full < limit
}

// holdsContainer reports whether a pod's cgroup has that of a container beside the sandbox's.
func holdsContainer(pod cgroup.Group) bool {
	children, _ := pod.Children()
	containers := slices.DeleteFunc(children, func(name string) bool { return cgroup.ParsePath(pod.Child(name).Path).Level != cgroup.Container })
	return len(containers) > 1
}

// GrowthBytes returns the increase in unreclaimable memory between the two samples, or 0 if it decreased.
func (t Trend) GrowthBytes() uint64 { return t.Now - min(t.Now, t.Before) }

// BytesPerSecond returns the rate at which unreclaimable memory grew between the two samples.
func (t Trend) BytesPerSecond() float64 { return float64(t.GrowthBytes()) / t.Interval.Seconds() }

// Growing reports whether memory grew by at least 512 KiB between the samples, which exceeds the fluctuation of an idle allocator.
func (t Trend) Growing() bool { return t.GrowthBytes() >= noticeableGrowth }

const noticeableGrowth = 512 << 10

// SlowestPerMinute returns the lowest rate, in bytes a minute, at which the samples would show growth.
func (t Trend) SlowestPerMinute() uint64 { return uint64(noticeableGrowth / t.Interval.Minutes()) }

// TimeToLimit returns how long memory usage takes to reach limit at the current growth rate, capped at one year.
func (t Trend) TimeToLimit(limit uint64) time.Duration {
	const year = 365 * 24 * time.Hour
	if t.GrowthBytes() == 0 {
		return year
	}
	return time.Duration(min(float64(limit-min(limit, t.Now))/t.BytesPerSecond(), year.Seconds()) * float64(time.Second))
}

// Steady reports whether memory is growing at a rate that, kept up since the container started, would explain its current usage within a
// factor of two. This is a second, independent check, because growth between two close samples proves little.
func (t Trend) Steady() bool {
	explainedShare := t.BytesPerSecond() * t.Age.Seconds() / float64(t.Now)
	return t.Growing() && explainedShare >= 0.5 && explainedShare <= 2
}
