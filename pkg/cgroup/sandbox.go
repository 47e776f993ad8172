package cgroup

import corev1 "k8s.io/api/core/v1"

// Sandboxed reports whether a pod's containers run in one sandbox, whose cgroup accounts for all their usage. gVisor gives each container
// an empty cgroup, and Kata Containers gives it none, so container cgroups show no usage and enforce no limits.
func (p PodGroups) Sandboxed(pod *corev1.Pod) bool {
	podUsed, ok := p.Pod.usedCPU()
	if !ok || podUsed == 0 {
		return false
	}
	// A container that is merely newer than the pod's status also has an unknown cgroup. Unlike a sandbox, that cgroup
	// lacks most of the pod's CPU time, which includes that of exited containers.
	oneCgroupDominates := len(p.Unknown) == 1
	if oneCgroupDominates {
		cgroupUsed, ok := p.Unknown[0].usedCPU()
		oneCgroupDominates = ok && cgroupUsed >= podUsed/2
	}
	running := 0
	for status := range containerStatuses(pod) {
		if status.State.Running == nil {
			continue
		}
		running++
		c, hasCgroup := p.Container(status.ContainerID)
		switch {
		case hasCgroup && c.Group.unused():
			continue
		case !hasCgroup && pod.Spec.RuntimeClassName != nil && oneCgroupDominates:
			continue
		default:
			return false
		}
	}
	return running > 0
}

// unused reports whether the cgroup's counters show that it has never used CPU time and holds no memory.
func (g Group) unused() bool {
	used, ok := g.usedCPU()
	held, err := g.MemoryCurrent()
	noCPU := ok && used == 0
	noMemory := err == nil && held == 0
	return noCPU && noMemory
}

// usedCPU returns the total CPU time that the cgroup has used, in microseconds.
func (g Group) usedCPU() (usec uint64, ok bool) {
	stat, err := g.CPUStat()
	if err != nil {
		return 0, false
	}
	return stat.UsageUsec()
}
