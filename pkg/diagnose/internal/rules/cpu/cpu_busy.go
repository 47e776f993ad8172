package cpu

import (
	"fmt"
	"math"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
)

// estimateBusyFromCgroups estimates how busy a container's CPUs were if /proc/stat was read only once, from the usage of the cgroups that
// may run on them. The kubelet reports the usage of the node and of kubepods, but not per CPU. If the bounds are inconclusive, the result
// stays unknown.
func (p *Pod) estimateBusyFromCgroups(contention *Contention) {
	root := cgroup.Group{FS: p.FS, Path: "/"}
	between, ok := p.ReadingsOf(root.Path)
	now, errTimes := cgroup.ReadCPUTimes(p.FS)
	stat, errStat := root.CPUStat()
	if !ok || errTimes != nil || errStat != nil {
		return
	}
	if !p.rootUsageIsComplete(root) {
		return
	}
	total, ok := p.usageGrowth(root, between)
	pods, okPods := p.usageGrowth(cgroup.Group{FS: p.FS, Path: p.Tree.Kubepods}, between)
	if !ok || !okPods {
		return
	}
	// The root's usage includes time that a hypervisor stole. How much of that falls within the sample is unknown.
	var stolen uint64
	if used, ok := stat.UsageUsec(); ok {
		if worked, ok := cputime.UserAndSystemUsec(root); ok {
			stolen = used - min(used, worked)
		}
	}
	all := now.CPUs()
	outside := total - min(total, pods) // daemons, which may run on any CPU
	contention.usedOf = func(set cpuset.Set) float64 {
		if all.IsSubsetOf(set) {
			return facts.TimeFraction(total, between.Usec)
		}
		ofPods, _ := p.usedOn(cgroup.Group{FS: p.FS, Path: p.Tree.Kubepods}, set, between, 0)
		return facts.TimeFraction(ofPods+outside, between.Usec)
	}
	contention.nodeIdle = 1 - min(1, contention.usedOf(all)/float64(all.Size()))
	contention.nodeIdleKnown = true
	contention.others = all.Difference(contention.set)
	if !contention.setKnown {
		return
	}
	unsure := stolen
	if !contention.others.IsEmpty() {
		unsure += outside
	}
	size := float64(contention.set.Size())
	most := contention.usedOf(contention.set) / size
	least := most - facts.TimeFraction(unsure, between.Usec)/size
	if least < busyShare && most >= busyShare {
		return
	}
	contention.busy = min(most, 1)
	contention.busyKnown = true
	if used, ok := stat.UsageUsec(); ok {
		contention.times = append(contention.times, p.FileEvidence(root.File("cpu.stat"), "usage_usec", fmt.Sprint(used),
			fmt.Sprintf("+%d µs in %s: the node used %s of %d; the CPUs the container may use were %s busy", total, between.Name(), check.Cores(facts.TimeFraction(total, between.Usec)), all.Size(), check.Percent(contention.busy))))
		contention.times = append(contention.times, between.Evidence(kubeletstats.UsageSeconds)...)
	}
}

// rootUsageIsComplete reports whether the root cgroup has counted about as much CPU time as its children together. The children count
// scheduler time, but the root counts ticks, and a virtual machine can lose many of them.
func (p *Pod) rootUsageIsComplete(root cgroup.Group) bool {
	all, ok := usedTotal(root)
	names, err := root.Children()
	if !ok || err != nil {
		return false
	}
	var below uint64
	for _, name := range names[:min(len(names), maxSiblings)] {
		used, _ := usedTotal(root.Child(name))
		below += min(used, math.MaxUint64-below) // saturates instead of overflowing
	}
	return float64(below) <= 1.1*float64(all)
}
