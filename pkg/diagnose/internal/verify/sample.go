package verify

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/exits"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/profile"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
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
	At     time.Time `json:"at,omitzero"`
	Source Source    `json:"source,omitempty"`
	// Held is the memory that counts toward an OOM kill, and Total includes page cache.
	Held  uint64 `json:"held"`
	Total uint64 `json:"total,omitempty"`
	// Millis is when the counters were read, by the clock of their source. It is 0 without counters.
	Millis int64 `json:"millis,omitempty"`
	// ReadMillis is how long that reading took.
	ReadMillis    int64  `json:"readMillis,omitempty"`
	UsageUsec     uint64 `json:"usageUsec,omitempty"`
	Periods       int64  `json:"periods,omitempty"`
	Throttled     int64  `json:"throttled,omitempty"`
	ThrottledUsec uint64 `json:"throttledUsec,omitempty"`
	HasPeriods    bool   `json:"hasPeriods,omitempty"`
	// StalledUsec is the time in which a thread waited for memory.
	StalledUsec uint64 `json:"stalledUsec,omitempty"`
	// WaitedUsec is the time in which a thread waited for a CPU, or 0 if that was not read.
	WaitedUsec uint64 `json:"waitedUsec,omitempty"`
	// OfPod has the CPU counters of the pod's cgroup, if the container shares a pod-level CPU limit.
	OfPod *Sample `json:"ofPod,omitempty"`
	// DebugPod is the serial number of the debug pod that took the sample.
	DebugPod int `json:"debugPod,omitempty"`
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
	for _, p := range l.podsByRevision(true) {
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

// samplePod records the pod's memory peak, and the usage and OOM kills of each container.
func (l *Log) samplePod(p *Pod, pod *facts.Pod) {
	if pod.GroupsErr == nil {
		if peak, err := pod.Groups.Pod.MemoryPeak(); err == nil && peak >= p.Peak {
			p.Peak = peak
			p.PeakAt = l.Now
		}
	}
	for _, container := range pod.Containers() {
		entry := p.Container(container.Name)
		m, measured := inuse.MemoryOf(pod, container)
		if entry == nil || !measured {
			continue
		}
		r := readUsage(pod, container, m)
		firstReading := len(entry.Samples) == 0 && entry.Kills == 0
		if firstReading && p.Resized && entry.Started.Before(l.Started) {
			entry.KillsBefore = r.kills // the counter survives a resize, so these kills count as from before the fix
		}
		entry.Kills = max(entry.Kills, r.kills)
		entry.Cache = max(entry.Cache, r.Total-min(r.Total, r.Held))
		entry.Peak = max(entry.Peak, r.Held, r.peak)
		entry.ExactPeak = entry.ExactPeak || r.peak > 0
		r.At = l.Now
		r.DebugPod = l.DebugPodSerials[pod.Object.Spec.NodeName]
		if !l.closed {
			entry.addSample(r.Sample)
		}
	}
}

// RecordMemoryCeiling records the configured heap or cache size of a container that seems to leak, because a program grows up to that size
// by design. It does so for each replica whose limit is above that size. The snapshot must have the container's command line.
func (l *Log) RecordMemoryCeiling(s *snapshot.Snapshot) {
	v := l.Judge()
	pods, _ := s.Pods()
	i := slices.IndexFunc(pods, func(pod corev1.Pod) bool { return v.Pod != nil && pod.UID == v.Pod.UID })
	if v.Reason != MemoryLeak || i < 0 {
		return
	}
	p := profile.ForContainerName(facts.NewPod(facts.NewNode(s, pods[i].Spec.NodeName, time.Time{}), &pods[i]), v.Container.Name)
	heap, _ := p.Heap(v.Container.MemoryLimit)
	cache, _ := p.Flag(program.CacheMax)
	buffers, _ := p.Flag(program.SharedBuffers)
	ceiling := max(heap.Bytes, cache.Bytes, buffers.Bytes)
	for _, replica := range l.podsByRevision(true) {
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

// readUsage returns a container's usage from the best source: its cgroup, the kubelet's counters, or the Metrics API.
func readUsage(pod *facts.Pod, container facts.Container, m inuse.Memory) reading {
	r := reading{Source: FromMetrics, Held: m.UnreclaimableBytes, Total: m.Total}
	if g, ok := pod.ContainerGroup(container.Name); ok && m.Basis >= inuse.PartlyUnreclaimable {
		r.Source = FromCgroup
		r.readCgroup(pod, container, g)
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
	r.WaitedUsec, _ = kubeletstats.Usec(counters.CPUWaiting)
	// The kubelet's peak includes page cache, so subtract the current cache.
	peak, _ := kubeletstats.Whole(counters.Peak)
	pageCache := r.Total - min(r.Total, r.Held)
	r.peak = peak - min(peak, pageCache)
	return r
}

// readCgroup fills in the peak, OOM kills, memory pressure and CPU counters from the container's cgroup.
func (r *reading) readCgroup(pod *facts.Pod, container facts.Container, g cgroup.Group) {
	if peak, ok := memcg.PeakOf(pod, g); ok {
		r.peak = peak.Bytes
	}
	// Count only kills of single processes. A kill of the whole container shows in the container's status.
	events := memcg.ReadEvents(pod.Node, g)
	if groupKills, _ := events.SubtreeCount("oom_group_kill"); groupKills == 0 {
		r.kills, _ = events.SubtreeCount("oom_kill")
	}
	if pressure, err := g.Pressure("memory"); err == nil && pressure.Some != nil {
		r.StalledUsec = pressure.Some.Total
	}
	if pressure, err := g.Pressure("cpu"); err == nil && pressure.Some != nil {
		r.WaitedUsec = pressure.Some.Total
	}
	millis := pod.At.UnixMilli()
	if all := pod.Files.Samples(); len(all) > 0 && all[len(all)-1].HasTime {
		millis = all[len(all)-1].Uptime.Milliseconds()
		r.ReadMillis = all[len(all)-1].Length.Milliseconds()
	}
	quota, _ := pod.QuotaGroup(container.Name)
	if stat, err := quota.CPUStat(); err == nil {
		r.setCounters(stat.Counters(), millis)
	}
	if _, owner := pod.LimitField(container.Name, corev1.ResourceCPU); owner != facts.PodLimit || pod.GroupsErr != nil {
		return
	}
	if stat, err := pod.Groups.Pod.CPUStat(); err == nil {
		r.OfPod = &Sample{}
		r.OfPod.setCounters(stat.Counters(), millis)
	}
}

// maxSamples bounds those of a container. A longer watch keeps them further apart.
const maxSamples = 400

// addSample appends a sample unless it repeats the last one or follows it too closely. When the list is full, it first drops every second
// sample.
func (c *Container) addSample(s Sample) {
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

// samplesSince returns the container's samples since from. Sources measure differently, so it returns only those of the source with the
// most samples.
func (c *Container) samplesSince(from time.Time) []Sample {
	var longest []Sample
	for _, source := range []Source{FromCgroup, FromKubelet, FromMetrics} {
		fromSource := slices.DeleteFunc(slices.Clone(c.Samples), func(s Sample) bool { return s.Source != source || s.At.Before(from) })
		if len(fromSource) > len(longest) {
			longest = fromSource
		}
	}
	return longest
}
