package watch

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Source is where a sample comes from.
type Source string

// Sources of samples.
const (
	FromCgroup  Source = "cgroup"
	FromKubelet Source = "kubelet"
	FromMetrics Source = "metrics"
)

// Sample is one reading of a running container. Its counters are totals since the container started.
type Sample struct {
	At     time.Time `json:"at"`
	Source Source    `json:"source,omitempty"`
	// Held is the memory that counts toward an OOM kill, and Total includes page cache.
	Held  uint64 `json:"held"`
	Total uint64 `json:"total,omitempty"`
	// Millis is when the counters were read, by the clock of their source. It is 0 without counters.
	Millis        int64  `json:"millis,omitempty"`
	UsageUsec     uint64 `json:"usageUsec,omitempty"`
	Periods       int64  `json:"periods,omitempty"`
	Throttled     int64  `json:"throttled,omitempty"`
	ThrottledUsec uint64 `json:"throttledUsec,omitempty"`
	HasPeriods    bool   `json:"hasPeriods,omitempty"`
	// StalledUsec is the time in which a thread waited for memory.
	StalledUsec uint64 `json:"stalledUsec,omitempty"`
	// CPUs is the average usage of a source without counters.
	CPUs float64 `json:"cpus,omitempty"`
}

func (s Sample) counters() cgroup.CPUCounters {
	return cgroup.CPUCounters{Periods: s.Periods, Throttled: s.Throttled, ThrottledUsec: s.ThrottledUsec, UsageUsec: s.UsageUsec, HasBandwidth: s.HasPeriods, HasUsage: s.Millis != 0}
}

func (s *Sample) setCounters(c cgroup.CPUCounters, millis int64) {
	if c.HasUsage {
		s.Millis = millis
		s.UsageUsec = c.UsageUsec
		s.Periods = c.Periods
		s.Throttled = c.Throttled
		s.ThrottledUsec = c.ThrottledUsec
		s.HasPeriods = c.HasBandwidth
	}
}

// Sample records the usage that a snapshot has of the pods of the latest revision.
func (l *Log) Sample(s *snapshot.Snapshot) {
	pods, _ := s.Pods()
	nodes := map[string]*facts.Node{}
	for _, p := range l.pods(true) {
		i := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return pod.UID == p.UID && pod.Name == p.Name })
		if i < 0 || !p.Scheduled {
			continue
		}
		name := pods[i].Spec.NodeName
		if nodes[name] == nil {
			nodes[name] = facts.NewNode(s, name, time.Time{})
		}
		l.samplePod(p, facts.NewPod(nodes[name], &pods[i]))
	}
}

func (l *Log) samplePod(p *Pod, pod *facts.Pod) {
	if pod.GroupsErr == nil {
		if peak, err := pod.Groups.Pod.MemoryPeak(); err == nil && peak >= p.Peak {
			p.Peak = peak
			p.PeakAt = l.Now
		}
	}
	for _, container := range pod.Containers() {
		to := p.Container(container.Name)
		m, measured := inuse.MemoryOf(pod, container)
		if to == nil || !measured {
			continue
		}
		r := read(pod, container, m)
		firstReading := len(to.Samples) == 0 && to.Kills == 0
		if firstReading && p.Resized && to.Started.Before(l.Started) {
			to.KillsBefore = r.kills
		}
		to.Kills = max(to.Kills, r.kills)
		to.Cache = max(to.Cache, r.Total-min(r.Total, r.Held))
		to.Peak = max(to.Peak, r.Held, r.peak)
		to.Exact = to.Exact || r.peak > 0
		r.At = l.Now
		if !l.closed {
			to.add(r.Sample)
		}
	}
}

// Inspect records the ceilings of the programs, from a snapshot that has their command lines. Replicas share them.
func (l *Log) Inspect(s *snapshot.Snapshot) {
	v := l.Judge()
	pods, _ := s.Pods()
	i := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return v.Pod != nil && pod.UID == v.Pod.UID })
	if v.Reason != MemoryLeak || i < 0 {
		return
	}
	p := profile.ForContainerName(facts.NewPod(facts.NewNode(s, pods[i].Spec.NodeName, time.Time{}), &pods[i]), v.Container.Name)
	heap, _ := p.Heap(v.Container.MemoryLimit)
	cache, _ := p.Flag(program.CacheMax)
	ceiling := max(heap.Bytes, cache.Bytes)
	for _, replica := range l.pods(true) {
		if container := replica.Container(v.Container.Name); container != nil && (ceiling < container.MemoryLimit || container.MemoryLimit == 0) {
			container.Ceiling = ceiling
		}
	}
}

// reading is a sample with what the kernel has recorded since the container started. peak is 0 if the source has none.
type reading struct {
	Sample
	peak, kills uint64
}

func read(pod *facts.Pod, container facts.Container, m inuse.Memory) reading {
	r := reading{Sample: Sample{Source: FromMetrics, Held: m.Held, Total: m.Total}}
	if g, ok := pod.ContainerGroup(container.Name); ok && m.Basis >= inuse.PartlyUnreclaimable {
		r.Source = FromCgroup
		r.readGroup(pod, container, g)
		return r
	}
	if len(exits.MemoryVolumes(pod)) > 0 { // memory-backed volumes do not count as anonymous memory
		r.Held = m.Total
	}
	r.kills, _ = inuse.OOMKillCount(pod, container)
	counters, ok := inuse.CadvisorCounters(pod, container.Status.ContainerID)
	if !ok || container.Status.ContainerID == "" {
		r.CPUs, _, _ = inuse.CPUUsageOf(pod, container)
		return r
	}
	r.Source = FromKubelet
	r.setCounters(counters.CPUStat(), max(counters.At.UnixMilli(), 0))
	r.StalledUsec, _ = kubeletstats.Usec(counters.MemoryWaiting)
	peak, _ := kubeletstats.Whole(counters.Peak)
	pageCache := r.Total - min(r.Total, r.Held)
	r.peak = peak - min(peak, pageCache)
	return r
}

func (r *reading) readGroup(pod *facts.Pod, container facts.Container, g cgroup.Group) {
	if peak, ok := memcg.PeakOf(pod, g); ok {
		r.peak = peak.Bytes
	}
	// Count only kills of single processes. A kill of the whole container shows in the container's status.
	events := memcg.ReadEvents(pod.Node, g)
	if whole, _ := events.SubtreeCount("oom_group_kill"); whole == 0 {
		r.kills, _ = events.SubtreeCount("oom_kill")
	}
	if pressure, err := g.Pressure("memory"); err == nil && pressure.Some != nil {
		r.StalledUsec = pressure.Some.Total
	}
	millis := pod.At.UnixMilli()
	if all := pod.Files.Samples(); len(all) > 0 && all[len(all)-1].HasTime {
		millis = all[len(all)-1].Uptime.Milliseconds()
	}
	quota, _ := pod.QuotaGroup(container.Name)
	if stat, err := quota.CPUStat(); err == nil {
		r.setCounters(stat.Counters(), millis)
	}
}

// maxSamples bounds those of a container. A longer watch keeps them further apart.
const maxSamples = 400

func (c *Container) add(s Sample) {
	if n := len(c.Samples); n > 0 {
		last := c.Samples[n-1]
		repeated := s.Source == last.Source && s.Millis != 0 && s.Millis == last.Millis // a kubelet has not read the cgroup again
		if repeated || s.At.Sub(last.At) < s.At.Sub(c.Samples[0].At)/maxSamples {
			return
		}
	}
	if len(c.Samples) >= maxSamples {
		for i := range maxSamples / 2 {
			c.Samples[i] = c.Samples[2*i]
		}
		c.Samples = c.Samples[:maxSamples/2]
	}
	c.Samples = append(c.Samples, s)
}

// series are the samples of the latest run from a moment on. Sources do not measure alike, so only the most frequent one counts.
func (c *Container) series(from time.Time) []Sample {
	var longest []Sample
	for _, source := range []Source{FromCgroup, FromKubelet, FromMetrics} {
		of := slices.DeleteFunc(slices.Clone(c.Samples), func(s Sample) bool { return s.Source != source || s.At.Before(from) })
		if len(of) > len(longest) {
			longest = of
		}
	}
	return longest
}

// load is how a container used its CPU quota and waited for memory in the second half of a series.
type load struct {
	cgroup.Throttle
	grown cgroup.CPUCounters
	// stalled is the share of the time in which a thread waited for memory.
	stalled float64
}

func loadOf(series []Sample) (load, bool) {
	if len(series) < 2 {
		return load{}, false
	}
	middle := series[(len(series)-1)/2]
	last := series[len(series)-1]
	if middle.Millis == 0 || last.Millis <= middle.Millis {
		return load{}, false
	}
	wall := uint64(last.Millis-middle.Millis) * 1000
	t, err := cgroup.Throttling(middle.counters(), last.counters(), wall, 0, 0)
	grown := cgroup.CPUCounters{Periods: int64(t.Periods), Throttled: int64(t.Throttled), ThrottledUsec: t.ThrottledUsec, UsageUsec: t.UsageUsec, HasBandwidth: t.HasBandwidth, HasUsage: t.HasUsage}
	return load{t, grown, facts.TimeFraction(last.StalledUsec-min(middle.StalledUsec, last.StalledUsec), wall)}, err == nil
}

// peakCPU is the highest average usage between two samples.
func peakCPU(series []Sample) (peak float64, measured bool) {
	for i, s := range series {
		if s.Source == FromMetrics {
			peak = max(peak, s.CPUs)
			measured = true
		} else if l, ok := loadOf(series[max(i-1, 0) : i+1]); ok {
			peak = max(peak, l.UsedCPUs)
			measured = true
		}
	}
	return peak, measured
}
