package collect

import (
	"path"
	"strings"
	"sync"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/collect/reader"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
)

const (
	metricsFile     = "metrics-cadvisor.txt"
	metricsEndpoint = "metrics/cadvisor"
)

// maxCounterAge is the maximum age of kubelet counters that replace the first of two samples of a node's files.
const maxCounterAge = time.Minute

// Above both thresholds a node is sampled twice, because the kubelet lacks the counters that explain memory pressure.
const (
	memoryPressureShare = 0.8 // of the limit
	memoryStallSeconds  = 1   // in which some task waited for memory, since the cgroup was made
)

// sampleSchedule records how each node is sampled for rates: twice, or once if the kubelet's counters replace the first sample.
type sampleSchedule struct {
	mu     sync.Mutex
	sample time.Duration
	after  map[string]time.Time // of those read once, by node
}

// forNode returns the interval between a node's two samples. If the node is sampled only once, it returns 0 and the earliest time for
// that sample.
func (s *sampleSchedule) forNode(node string) (interval time.Duration, after time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if after, once := s.after[node]; once {
		return 0, after
	}
	return s.sample, time.Time{}
}

// scheduleReader returns the options and the earliest start of a reader whose sample is due at sampleAt. The reader takes over the end of
// the wait, which then overlaps its pause between two readings of the threads.
func scheduleReader(o reader.Options, sampleAt time.Time) (reader.Options, time.Time) {
	remaining := max(time.Until(sampleAt), 0)
	o.Programs.MinPause = min(remaining, o.Programs.ThreadPause)
	return o, sampleAt.Add(-o.Programs.MinPause)
}

// setSingleSample schedules only one sample of a node, to be taken after the given time.
func (s *sampleSchedule) setSingleSample(node string, after time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.after == nil {
		s.after = map[string]time.Time{}
	}
	s.after[node] = after
}

// readsCountersFirst reports whether the kubelet's counters are read before a node's files, so that they can replace the first sample.
// That is the case for pod reports, unless the user set a sample interval.
func (a *nodeAccess) readsCountersFirst() bool {
	readsPodFiles := a.access != AccessAPI && a.scope == reader.Pods
	return readsPodFiles && (a.asNeeded || a.pauses.sample == 0)
}

// useSingleSampleIfPossible schedules one sample of a node instead of two, if the kubelet's recent counters for all selected pods can
// serve as the first sample and no pod is short of memory. That sample is taken one interval after the counters. received is the local
// time at which metrics arrived. The node is also marked if one of the checked cgroups is short of CPU.
func (c *collector) useSingleSampleIfPossible(node string, configz, metrics []byte, received time.Time) {
	interval, _ := c.nodes.pauses.forNode(node)
	groups, _ := kubeletstats.ReadPaths(string(metrics))
	nodeNow := newestCounterTime(groups) // approximates the node's clock when the metrics were received
	serverNow := c.client.api.ServerTime()
	staleOrSkewed := !serverNow.IsZero() && serverNow.Sub(nodeNow).Abs() > maxCounterAge
	if interval == 0 || nodeNow.IsZero() || staleOrSkewed {
		return
	}
	latestCounters := nodeNow.Add(-interval) // older counters need no wait
	for _, name := range c.nodes.subjects.on(node) {
		object := c.store.object("pods", name)
		for _, path := range cgroupPathsOf(targetsOf(name, object, configz)) {
			counters, found := groups[path]
			if !found || nodeNow.Sub(counters.At) > maxCounterAge || isShortOfMemory(counters) {
				return
			}
			if isShortOfCPU(counters) {
				c.nodes.programs.cpuStarvedNodes.Store(node, true)
			}
			if counters.At.After(latestCounters) {
				latestCounters = counters.At
			}
		}
	}
	wait := latestCounters.Add(interval).Sub(nodeNow) // by the node's clock, which may differ from the local one
	c.nodes.pauses.setSingleSample(node, received.Add(wait))
}

// newestCounterTime returns the latest timestamp among the counters of a node's cgroups, or the zero time if there are none.
func newestCounterTime(groups map[string]kubeletstats.Counters) time.Time {
	var newest time.Time
	for _, counters := range groups {
		if counters.At.After(newest) {
			newest = counters.At
		}
	}
	return newest
}

// cgroupPathsOf returns the cgroup paths of the target containers and of their pods, which are the cgroups that rates are computed for.
func cgroupPathsOf(targets []target) []string {
	var out []string
	for _, t := range targets {
		containerPath := strings.TrimPrefix(t.folder, cgroupFolder)
		out = append(out, containerPath, path.Dir(containerPath))
	}
	return out
}

// isShortOfCPU reports whether a cgroup was throttled in 5% of its periods, or waited for a CPU half as long as it ran.
func isShortOfCPU(counters kubeletstats.Counters) bool {
	return counters.Throttled > counters.Periods/20 || counters.CPUWaiting > max(1, counters.CPU/2)
}

// isShortOfMemory reports whether a cgroup uses at least 80% of its memory limit, and has either stalled on memory for a second or has no
// PSI data.
func isShortOfMemory(counters kubeletstats.Counters) bool {
	nearLimit := counters.Limit > 0 && counters.Memory >= memoryPressureShare*counters.Limit
	stalledOrUnknown := !(counters.MemoryWaiting < memoryStallSeconds) // true for NaN: the kubelet reports no PSI
	return nearLimit && stalledOrUnknown
}
