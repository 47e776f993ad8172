package cpu

import (
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// nodeTime is what became of the CPU time of a node, counted in CPUs.
type nodeTime struct {
	cpus, used float64
	// Those are known only from two readings of /proc/stat.
	interrupts, stolen float64
	// interrupted are CPUs that do hardly anything but interrupts.
	interrupted []int
	sampled     bool
	window      string
	takers      []taker // who used most comes first
	because     []report.Evidence
}

// taker is a pod or a service of the node with the CPUs that it used.
type taker struct {
	name string
	pod  *corev1.Pod // nil for what is no pod
	unit string      // the systemd unit of what is none, "" where it has none
	cpus float64
}

// Shares of a node's CPU time from which something is worth a finding; conventions of this project.
const (
	stolenShare      = 0.1  // taken by the hypervisor
	interruptsShare  = 0.3  // of all CPUs, in interrupts
	interruptedShare = 0.85 // of one CPU, in interrupts
	serviceShare     = 0.3  // of all CPUs, used by one service
)

// readTime says what became of the node's CPU time: by two samples, else by the kubelet's own average of the last 10 to 15 seconds.
func (n *Node) readTime() (nodeTime, bool) {
	if n.First != nil {
		return n.sampledTime()
	}
	return n.timeFromKubelet()
}

func (n *Node) sampledTime() (nodeTime, bool) {
	const file = "proc/stat"
	before, errA := cgroup.ReadCPUTimes(n.First.Files)
	after, errB := cgroup.ReadCPUTimes(n.Last.Files)
	if errA != nil || errB != nil {
		return nodeTime{}, false
	}
	all := after.CPUs()
	u, ok := before.Usage(after, all)
	total := float64(u.Busy + u.Idle + u.Stolen)
	if !ok || total == 0 {
		return nodeTime{}, false
	}
	t := nodeTime{cpus: float64(all.Size()), sampled: true, window: check.Usec(float64(n.WallUsec))}
	part := func(ticks uint64) float64 { return t.cpus * float64(ticks) / total }
	t.used = part(u.Busy)
	t.interrupts = part(u.Interrupts)
	t.stolen = part(u.Stolen)
	t.because = []report.Evidence{n.FileEvidence(file, "cpu", fmt.Sprintf("+%d busy, +%d of it in interrupts, +%d idle, +%d stolen", u.Busy, u.Interrupts, u.Idle, u.Stolen), "ticks in the sample, of all CPUs")}
	for _, id := range all.List() {
		cpuTime := before[id]
		time := after[id]
		spent := time.Busy - cpuTime.Busy + time.Idle - min(cpuTime.Idle, time.Idle)
		if float64(time.Interrupts-min(cpuTime.Interrupts, time.Interrupts)) >= interruptedShare*float64(max(spent, 1)) {
			t.interrupted = append(t.interrupted, id)
		}
	}
	if n.TreeErr == nil && n.Mode == cgroup.V2 {
		t.takers = n.takersBelow(cgroup.Group{FS: n.FS, Path: "/"}, 0)
		sortTakers(t.takers)
	}
	return t, true
}

func (n *Node) timeFromKubelet() (nodeTime, bool) {
	stats, err := n.Stats()
	hasUsage := err == nil && stats.Node.CPU != nil && stats.Node.CPU.NanoCores != nil
	if !hasUsage || n.Object == nil {
		return nodeTime{}, false
	}
	t := nodeTime{cpus: n.Object.Status.Capacity.Cpu().AsApproximateFloat64(), used: float64(*stats.Node.CPU.NanoCores) / 1e9, window: "the last 10 to 15 s"}
	t.because = []report.Evidence{{Source: "kubelet:/stats/summary", Field: "node.cpu.usageNanoCores", Value: fmt.Sprint(*stats.Node.CPU.NanoCores), Means: "billionths of a CPU that the node uses"}}
	rest := t.used
	for _, p := range stats.Pods {
		if p.CPU == nil || p.CPU.NanoCores == nil {
			continue
		}
		used := float64(*p.CPU.NanoCores) / 1e9
		rest -= used
		t.takers = append(t.takers, taker{name: "pod " + p.PodRef.Namespace + "/" + p.PodRef.Name, pod: n.podOf(p.PodRef.UID), cpus: used})
	}
	if len(t.takers) > 0 {
		t.takers = append(t.takers, taker{name: "processes outside pods", cpus: max(rest, 0)})
	}
	sortTakers(t.takers)
	return t, t.cpus > 0
}

func sortTakers(list []taker) {
	slices.SortStableFunc(list, func(left, right taker) int { return compareDesc(left.cpus, right.cpus) })
}

// podOf is the pod with that UID of the kubelet's, nil for none.
func (n *Node) podOf(uid string) *corev1.Pod {
	for i := range n.Pods {
		if cgroup.PodUID(&n.Pods[i]) == uid {
			return &n.Pods[i]
		}
	}
	return nil
}

// takersBelow are the pods and services below a group with what they used in the sample.
func (n *Node) takersBelow(g cgroup.Group, depth int) []taker {
	const deepest = 6
	names, err := g.Children()
	if err != nil || depth == deepest {
		return nil
	}
	var out []taker
	for _, name := range names[:min(len(names), maxSiblings)] {
		child := g.Child(name)
		at := cgroup.ParsePath(child.Path)
		if at.Level != cgroup.Pod && (at.Level != cgroup.Other || strings.HasPrefix(n.Tree.Kubepods+"/", child.Path+"/")) {
			out = append(out, n.takersBelow(child, depth+1)...)
			continue
		}
		usec, ok := n.Grown(child, usedTotal)
		used := facts.TimeFraction(usec, n.WallUsec)
		if !ok || used < runnableShare {
			continue
		}
		if at.Level == cgroup.Pod {
			t := taker{name: "a pod that the API server does not list (" + at.PodUID + ")", pod: n.podOf(at.PodUID), cpus: used}
			if t.pod != nil {
				t.name = "pod " + t.pod.Namespace + "/" + t.pod.Name
			}
			out = append(out, t)
			continue
		}
		out = append(out, n.service(child, used))
	}
	return out
}

// service names the group below one outside of pods that used nearly all of it.
func (n *Node) service(g cgroup.Group, used float64) taker {
	const (
		nearlyAll = 0.7
		deepest   = 6
	)
	for range deepest {
		names, _ := g.Children()
		i := slices.IndexFunc(names[:min(len(names), maxSiblings)], func(name string) bool {
			usec, ok := n.Grown(g.Child(name), usedTotal)
			return ok && facts.TimeFraction(usec, n.WallUsec) >= nearlyAll*used
		})
		if i < 0 {
			break
		}
		g = g.Child(names[i])
	}
	t := taker{name: strings.TrimPrefix(g.Path, "/"), cpus: used}
	if unit := path.Base(g.Path); strings.HasSuffix(unit, ".service") || strings.HasSuffix(unit, ".scope") || strings.HasSuffix(unit, ".slice") {
		t.name = unit
		t.unit = unit
	}
	return t
}

// shown names those who used most, in a few words.
func (t nodeTime) shown() string {
	var parts []string
	for _, taker := range t.takers[:min(len(t.takers), 3)] {
		if taker.cpus >= 0.05*t.cpus {
			parts = append(parts, fmt.Sprintf("%s (%s)", taker.name, check.Cores(taker.cpus)))
		}
	}
	return strings.Join(parts, ", ")
}
