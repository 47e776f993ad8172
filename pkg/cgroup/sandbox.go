package cgroup

import corev1 "k8s.io/api/core/v1"

// Sandboxed says whether a pod's containers run in one sandbox, in whose cgroup all that they use is counted: gVisor gives each an empty
// cgroup of its own, Kata Containers none. Such a cgroup shows nothing about its container, and its limits bind nobody.
func (p PodGroups) Sandboxed(pod *corev1.Pod) bool {
	used, ok := p.Pod.usedCPU()
	if !ok || used == 0 {
		return false
	}
	// A container that is merely newer than the pod's status also has an unknown cgroup. Unlike a sandbox, that cgroup
	// lacks most of the pod's CPU time, which includes that of exited containers.
	holdsMost := len(p.Unknown) == 1
	if holdsMost {
		own, ok := p.Unknown[0].usedCPU()
		holdsMost = ok && own >= used/2
	}
	running := 0
	for status := range containerStatuses(pod) {
		if status.State.Running == nil {
			continue
		}
		running++
		c, stands := p.Container(status.ContainerID)
		switch {
		case stands && c.Group.unused():
			continue
		case !stands && pod.Spec.RuntimeClassName != nil && holdsMost:
			continue
		default:
			return false
		}
	}
	return running > 0
}

// unused says whether nothing ever ran in a group, as far as its counters were read.
func (g Group) unused() bool {
	used, ok := g.usedCPU()
	held, err := g.MemoryCurrent()
	noCPU := ok && used == 0
	noMemory := err == nil && held == 0
	return noCPU && noMemory
}

// usedCPU is the CPU time in µs of a group's whole life.
func (g Group) usedCPU() (usec uint64, ok bool) {
	stat, err := g.CPUStat()
	if err != nil {
		return 0, false
	}
	return stat.UsageUsec()
}
