// Package memcg reads the memory controller of the cgroups of a pod: usage, limits and events.
package memcg

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Thresholds for memory findings. They are conventions of this project.
const (
	// NearLimitShare is the share of the limit at which unreclaimable memory is close to an OOM kill.
	NearLimitShare = 0.9
	// StalledShare is the share of time spent waiting for memory (PSI some) at which reclaim slows the workload.
	StalledShare = 0.01
	// AtHigh is the share of memory.high at which a cgroup counts as throttled. It is below 1 because pages are charged in batches.
	AtHigh = 0.95
	// LittleLeft is the share of the usage below which too little memory is reclaimable.
	LittleLeft = 0.05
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
func ReadGroup(c *facts.Pod, g cgroup.Group, label, container string, events Events) Group {
	m := Group{Group: g, Who: label, Container: container, Events: events}
	m.Current, m.CurrentErr = g.MemoryCurrent()
	m.Limit, m.LimitErr = g.MemoryMax()
	m.Stat, m.StatErr = g.MemoryStat()
	return m
}

// IsPod reports whether this is the pod-level cgroup rather than a container's.
func (m Group) IsPod(c *facts.Pod) bool { return m.Group.Path == c.Groups.Pod.Path }

// HasLimit reports whether the cgroup has a memory limit.
func (m Group) HasLimit() bool { return m.LimitErr == nil && !m.Limit.Max && m.Limit.Bytes > 0 }

// EventCount returns a counter from memory.events.local, with local set, or else from memory.events, which includes descendants.
func (m Group) EventCount(key string) (value uint64, local, ok bool) {
	if value, ok = m.Events.LocalCount(key); ok {
		return value, true, true
	}
	value, ok = m.Events.SubtreeCount(key)
	return value, false, ok
}

// AnonMeans explains the key anon of memory.stat.
const AnonMeans = "heap and stacks; reported as container_memory_rss"

// StatEvidence quotes values of memory.stat. keyAndMeaning alternates keys and their explanations. Keys that the file lacks are skipped.
func (m Group) StatEvidence(c *facts.Pod, keyAndMeaning ...string) []report.Evidence {
	if m.StatErr != nil {
		return nil
	}
	var out []report.Evidence
	for pair := range slices.Chunk(keyAndMeaning, 2) {
		if v, ok := m.Stat.Get(pair[0]); ok {
			out = append(out, c.FileEvidence(m.Group.File("memory.stat"), pair[0], fmt.Sprint(v), pair[1]))
		}
	}
	return out
}
