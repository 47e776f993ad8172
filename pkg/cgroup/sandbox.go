package cgroup

import corev1 "k8s.io/api/core/v1"

// Sandboxed reports whether a pod's containers run in one sandbox, whose cgroup accounts for all their usage. gVisor gives each container
// an empty cgroup, and Kata Containers gives it none, so container cgroups show no usage and enforce no limits.
func (p PodGroups) Sandboxed(pod *corev1.Pod) bool {
	podUsed, ok := p.Pod.usedCPU()
	if !ok || podUsed == 0 {
		return false
	}
	hasSandboxCgroup := p.hasSandboxCgroup(podUsed)
	running := 0
	for status := range containerStatuses(pod) {
		if status.State.Running == nil {
			continue
		}
		running++
		c, hasCgroup := p.Container(status.ContainerID)
		likeGVisor := hasCgroup && c.Group.unused()
		likeKata := !hasCgroup && pod.Spec.RuntimeClassName != nil && hasSandboxCgroup
		if !likeGVisor && !likeKata {
			return false
		}
	}
	return running > 0
}

// hasSandboxCgroup reports whether the pod has exactly one unknown cgroup, and that cgroup has used at least half of the pod's CPU time.
// A container that is merely newer than the pod's status also has an unknown cgroup. Unlike a sandbox, that cgroup lacks most of the
// pod's CPU time, which includes that of exited containers.
func (p PodGroups) hasSandboxCgroup(podUsedUsec uint64) bool {
	if len(p.Unknown) != 1 {
		return false
	}
	cgroupUsed, ok := p.Unknown[0].usedCPU()
	return ok && cgroupUsed >= podUsedUsec/2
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
