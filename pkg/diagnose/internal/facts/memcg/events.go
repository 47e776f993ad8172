package memcg

import (
	"errors"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// Events are the memory events of one cgroup: of its subtree
// (memory.events) and of itself (memory.events.local).
type Events struct {
	Group             cgroup.Group
	subtree, Local    cgroup.MemoryEvents
	TreeErr, LocalErr error
}

// ReadEvents reads a cgroup's memory.events and memory.events.local. It records memory.events as missing data if that cannot be read.
func ReadEvents(n *facts.Node, g cgroup.Group) Events {
	e := Events{Group: g}
	e.subtree, e.TreeErr = g.MemoryEvents()
	e.Local, e.LocalErr = g.MemoryEventsLocal()
	n.Gaps.AddError(n.FilePath(g.File("memory.events")), e.TreeErr, "whether and where OOM kills occurred", "")
	return e
}

// Counter returns one counter of a memory events file. It returns false if err, the file's read error, is set or the key is missing.
func Counter(e cgroup.MemoryEvents, err error, key string) (uint64, bool) {
	if err != nil {
		return 0, false
	}
	return e.Get(key)
}

// SubtreeCount returns a counter of memory.events, which includes descendant cgroups.
func (e Events) SubtreeCount(key string) (uint64, bool) { return Counter(e.subtree, e.TreeErr, key) }

// LocalCount returns a counter of memory.events.local, which excludes descendant cgroups.
func (e Events) LocalCount(key string) (uint64, bool) { return Counter(e.Local, e.LocalErr, key) }

// OOMKilledProcesses returns a lower bound of the number of processes OOM-killed in the cgroup and its descendants, or nil if unknown.
func (e Events) OOMKilledProcesses() *uint64 {
	kills, ok := e.SubtreeCount("oom_kill")
	if !ok {
		return nil
	}
	if groups, ok := e.SubtreeCount("oom_group_kill"); ok && groups <= kills {
		kills = MinOOMVictims(kills, groups)
	}
	return &kills
}

// MinOOMVictims returns the smallest number of victims that explains the oom_kill and oom_group_kill counters. With memory.oom.group the
// first victim counts twice, unless it exits before the kernel kills its group. Each group kill has at least one victim.
func MinOOMVictims(kills, groupKills uint64) uint64 { return max(kills-groupKills, groupKills) }

// PodEvents are the memory events of a pod's cgroup and of the cgroups below and above it.
type PodEvents struct {
	Slice  Events
	Known  bool              // the events of the pod's cgroup were read
	Scopes map[string]Events // by container name
	Nested []Events          // cgroups that the application created inside its container
	Above  []Events          // the QoS cgroup, kubepods, and up
}

// errOutsidePodCgroup marks the counters of a pod's cgroup as unusable, because its containers run outside it.
var errOutsidePodCgroup = errors.New("the containers are outside the pod's cgroup")

// EventsOf returns the memory events of a pod, which are read only once.
var EventsOf = facts.MemoizePerPod(func(pod *facts.Pod) PodEvents {
	e := PodEvents{Scopes: map[string]Events{}}
	if pod.GroupsErr == nil {
		e.Slice = ReadEvents(pod.Node, pod.Groups.Pod)
		if pod.Groups.Stray {
			e.Slice.TreeErr = errOutsidePodCgroup
			e.Slice.LocalErr = errOutsidePodCgroup
		}
		e.Known = e.Slice.TreeErr == nil
		for _, container := range pod.Containers() {
			if g, ok := pod.ContainerGroup(container.Name); ok {
				e.Scopes[container.Name] = ReadEvents(pod.Node, g)
			}
		}
		for _, group := range pod.Groups.Containers {
			for _, g := range group.Nested {
				e.Nested = append(e.Nested, ReadEvents(pod.Node, g))
			}
		}
		for _, g := range pod.Groups.Ancestors {
			if !g.IsRoot() {
				e.Above = append(e.Above, ReadEvents(pod.Node, g))
			}
		}
	}
	return e
})
