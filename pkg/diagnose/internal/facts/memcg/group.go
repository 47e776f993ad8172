// Package memcg reads the memory controller of the cgroups of a pod: usage, limits and events.
package memcg

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/prometheus"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Thresholds for memory findings. They are conventions of this project.
const (
	// NearLimitShare is the share of the limit at which unreclaimable memory is close to an OOM kill.
	NearLimitShare = prometheus.NearLimitShare
	// StalledShare is the share of time spent waiting for memory (PSI some) at which reclaim slows the workload.
	StalledShare = 0.01
	// AtHigh is the share of memory.high at which a cgroup counts as throttled. It is below 1 because pages are charged in batches.
	AtHigh = 0.95
	// MinReclaimableShare is the share of the usage below which too little memory is reclaimable.
	MinReclaimableShare = 0.05
)

// Group is the memory controller of a container's or of the pod's group.
type Group struct {
	Group cgroup.Group
	Who   string // "container app", "the pod's cgroup"
	// Container is the one that findings name. For the pod's cgroup it is empty, unless the limit is that of a single container.
	Container string
	Events    Events

	Current    uint64
	CurrentErr error
	Limit      cgroup.Limit
	LimitErr   error
	Stat       cgroup.MemoryStat
	StatErr    error
}

// ReadGroup reads a cgroup's memory.current, memory.max and memory.stat. label is its display name, such as "container app", and container
// is the container that findings about it refer to, or "".
func ReadGroup(pod *facts.Pod, g cgroup.Group, label, container string, events Events) Group {
	group := Group{Group: g, Who: label, Container: container, Events: events}
	group.Current, group.CurrentErr = g.MemoryCurrent()
	group.Limit, group.LimitErr = g.MemoryMax()
	group.Stat, group.StatErr = g.MemoryStat()
	return group
}

// IsPod reports whether this is the pod-level cgroup rather than a container's.
func (g Group) IsPod(pod *facts.Pod) bool { return g.Group.Path == pod.Groups.Pod.Path }

// HasLimit reports whether the cgroup has a memory limit.
func (g Group) HasLimit() bool { return g.LimitErr == nil && !g.Limit.Max && g.Limit.Bytes > 0 }

// EventCount returns a counter from memory.events.local, with local set, or else from memory.events, which includes descendants.
func (g Group) EventCount(key string) (value uint64, local, ok bool) {
	value, ok = g.Events.LocalCount(key)
	if ok {
		return value, true, true
	}
	value, ok = g.Events.SubtreeCount(key)
	return value, false, ok
}

// AnonMeans explains the key anon of memory.stat.
const AnonMeans = "heap and stacks; reported as container_memory_rss"

// StatEvidence quotes values of memory.stat. keyAndMeaning alternates keys and their explanations. Keys that the file lacks are skipped.
func (g Group) StatEvidence(pod *facts.Pod, keyAndMeaning ...string) []report.Evidence {
	if g.StatErr != nil {
		return nil
	}
	var out []report.Evidence
	for pair := range slices.Chunk(keyAndMeaning, 2) {
		if v, ok := g.Stat.Get(pair[0]); ok {
			out = append(out, pod.FileEvidence(g.Group.File("memory.stat"), pair[0], fmt.Sprint(v), pair[1]))
		}
	}
	return out
}
