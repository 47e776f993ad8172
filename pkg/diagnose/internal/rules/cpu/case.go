// Package cpu explains why containers wait for CPU time: quotas, weights, crowded CPUs, and what runtimes make of a limit.
package cpu

import (
	"sync"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
)

// Node is a node with the CPU facts that the rules share.
type Node struct {
	*facts.Node
	// Pool returns the shared pool and the containers that compete for its CPUs.
	Pool func() (PoolState, bool)
	// Usage returns how the CPU time of the whole node was used.
	Usage func() (nodeCPUUsage, bool)
}

var nodeOf = facts.MemoizePerNode(func(node *facts.Node) *Node {
	n := &Node{Node: node}
	n.Pool = sync.OnceValues(n.sharedPoolState)
	n.Usage = sync.OnceValues(n.readCPUUsage)
	return n
})

// Pod is a pod with the CPU facts that the rules share.
type Pod struct {
	*facts.Pod
	Host *Node
	// Contended are the containers that wait for CPUs, not for a quota.
	Contended func() []Contention
}

var podOf = facts.MemoizePerPod(func(pod *facts.Pod) *Pod {
	podFacts := &Pod{Pod: pod, Host: nodeOf(pod.Node)}
	podFacts.Contended = sync.OnceValue(podFacts.contentions)
	return podFacts
})

// Level, Container and Measurement are the facts that all rules here read.
type (
	Level       = cputime.Level
	Container   = cputime.Container
	Measurement = cputime.Measurement
)

// CPU returns the CPU time facts of each container.
func (p *Pod) CPU() []Container { return cputime.Containers(p.Pod) }

// throttledNow reports whether the cgroup of any container of the pod, or one of its ancestors, is being throttled.
func (p *Pod) throttledNow() bool {
	for _, container := range p.CPU() {
		for _, l := range container.Levels {
			if l.Measure().IsThrottled() {
				return true
			}
		}
	}
	return false
}
