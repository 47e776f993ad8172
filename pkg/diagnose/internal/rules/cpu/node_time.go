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
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// nodeCPUUsage is how a node's CPU time was used, in CPUs.
type nodeCPUUsage struct {
	cpus, used float64
	// interrupts and stolen are known only from two readings of /proc/stat.
	interrupts, stolen float64
	// interruptBoundCPUs are CPUs that do hardly anything but interrupts.
	interruptBoundCPUs []int
	sampled            bool
	window             string
	consumers          []cpuConsumer // highest usage first
	evidence           []report.Evidence
}

// cpuConsumer is a pod or a service of the node, with the CPUs that it used.
type cpuConsumer struct {
	name string
	pod  *corev1.Pod // nil for a service
	unit string      // the systemd unit of a service, or ""
	cpus float64
	// unmeasured stands for all pods without a rate of their own.
	unmeasured bool
}

// Shares of a node's CPU time from which something is worth a finding; conventions of this project.
const (
	stolenShare      = 0.1  // taken by the hypervisor
	interruptsShare  = 0.3  // of all CPUs, in interrupts
	interruptedShare = 0.85 // of one CPU, in interrupts
	serviceShare     = 0.3  // of all CPUs, used by one service
)

// readCPUUsage divides the node's CPU usage among its consumers. The Metrics API shows neither those nor whether a thread waits.
func (n *Node) readCPUUsage() (nodeCPUUsage, bool) {
	cpu := inuse.CPUOfNode(n.Node)
	if cpu.Used == nil || cpu.Source == inuse.NodeMetricsSource {
		return nodeCPUUsage{}, false
	}
	usage := nodeCPUUsage{used: cpu.Busy, sampled: cpu.Over == "", window: cpu.Window, evidence: slices.Clone(cpu.Evidence)}
	if n.First != nil {
		return n.usageFromSamples(usage)
	}
	return n.usageFromKubelet(usage)
}

// usageFromSamples adds interrupts, stolen time and the largest consumers, from two readings of /proc/stat and the cgroups.
func (n *Node) usageFromSamples(usage nodeCPUUsage) (nodeCPUUsage, bool) {
	const file = "proc/stat"
	before, errA := cgroup.ReadCPUTimes(n.First.Files)
	after, errB := cgroup.ReadCPUTimes(n.Last.Files)
	if errA != nil || errB != nil {
		return nodeCPUUsage{}, false
	}
	all := after.CPUs()
	u, ok := before.Usage(after, all)
	total := float64(u.Busy + u.Idle + u.Stolen)
	if !ok || total == 0 {
		return nodeCPUUsage{}, false
	}
	usage.cpus = float64(all.Size())
	toCPUs := func(ticks uint64) float64 { return usage.cpus * float64(ticks) / total }
	usage.interrupts = toCPUs(u.Interrupts)
	usage.stolen = toCPUs(u.Stolen)
	usage.evidence = []report.Evidence{n.FileEvidence(file, "cpu", fmt.Sprintf("+%d busy, +%d of it in interrupts, +%d idle, +%d stolen", u.Busy, u.Interrupts, u.Idle, u.Stolen), "ticks in the sample, of all CPUs")}
	for _, id := range all.List() {
		first := before[id]
		last := after[id]
		elapsedTicks := last.Busy - first.Busy + last.Idle - min(first.Idle, last.Idle)
		interruptTicks := last.Interrupts - min(first.Interrupts, last.Interrupts)
		if float64(interruptTicks) >= interruptedShare*float64(max(elapsedTicks, 1)) {
			usage.interruptBoundCPUs = append(usage.interruptBoundCPUs, id)
		}
	}
	if n.TreeErr == nil && n.Mode == cgroup.V2 {
		usage.consumers = n.consumersBelow(cgroup.Group{FS: n.FS, Path: "/"}, 0)
		sortConsumers(usage.consumers)
	}
	return usage, true
}

// usageFromKubelet adds the consumers from the kubelet's summary stats.
func (n *Node) usageFromKubelet(usage nodeCPUUsage) (nodeCPUUsage, bool) {
	stats, err := n.Stats()
	if err != nil || n.Object == nil {
		return nodeCPUUsage{}, false
	}
	usage.cpus = n.Object.Status.Capacity.Cpu().AsApproximateFloat64()
	rest := usage.used
	for _, p := range stats.Pods {
		if p.CPU == nil || p.CPU.NanoCores == nil {
			continue
		}
		used := float64(*p.CPU.NanoCores) / 1e9
		rest -= used
		usage.consumers = append(usage.consumers, cpuConsumer{name: "pod " + p.PodRef.Namespace + "/" + p.PodRef.Name, pod: n.podByUID(p.PodRef.UID), cpus: used})
	}
	for _, system := range stats.Node.SystemContainers {
		if system.Name == "pods" && system.CPU != nil && system.CPU.NanoCores != nil { // it includes the pods that are too young for a rate
			outside := min(rest, usage.used-float64(*system.CPU.NanoCores)/1e9)
			usage.consumers = append(usage.consumers, cpuConsumer{name: "pods that the kubelet has not measured yet", unmeasured: true, cpus: rest - outside})
			rest = outside
		}
	}
	if len(usage.consumers) > 0 {
		usage.consumers = append(usage.consumers, cpuConsumer{name: "processes outside pods", cpus: max(rest, 0)})
	}
	sortConsumers(usage.consumers)
	return usage, usage.cpus > 0
}

func sortConsumers(list []cpuConsumer) {
	slices.SortStableFunc(list, func(left, right cpuConsumer) int { return compareDesc(left.cpus, right.cpus) })
}

// podByUID returns the pod whose cgroup has a given UID, or nil.
func (n *Node) podByUID(uid string) *corev1.Pod {
	for i := range n.Pods {
		if cgroup.PodUID(&n.Pods[i]) == uid {
			return &n.Pods[i]
		}
	}
	return nil
}

// consumersBelow returns the pods and services below a cgroup, with their usage during the sample.
func (n *Node) consumersBelow(g cgroup.Group, depth int) []cpuConsumer {
	const maxDepth = 6
	names, err := g.Children()
	if err != nil || depth == maxDepth {
		return nil
	}
	var out []cpuConsumer
	for _, name := range names[:min(len(names), maxSiblings)] {
		child := g.Child(name)
		parsed := cgroup.ParsePath(child.Path)
		isOutsidePods := parsed.Level == cgroup.Other && !strings.HasPrefix(n.Tree.Kubepods+"/", child.Path+"/")
		if parsed.Level != cgroup.Pod && !isOutsidePods { // a cgroup that contains pods, such as kubepods or that of a QoS class
			out = append(out, n.consumersBelow(child, depth+1)...)
			continue
		}
		usec, ok := n.Grown(child, usedTotal)
		used := facts.TimeFraction(usec, n.WallUsec)
		if !ok || used < runnableShare {
			continue
		}
		if parsed.Level == cgroup.Pod {
			consumer := cpuConsumer{name: "a pod that the API server does not list (" + parsed.PodUID + ")", pod: n.podByUID(parsed.PodUID), cpus: used}
			if consumer.pod != nil {
				consumer.name = "pod " + consumer.pod.Namespace + "/" + consumer.pod.Name
			}
			out = append(out, consumer)
			continue
		}
		out = append(out, n.serviceConsumer(child, used))
	}
	return out
}

// serviceConsumer attributes the usage of a cgroup outside the pods to its deepest descendant that accounts for nearly all of it.
func (n *Node) serviceConsumer(g cgroup.Group, used float64) cpuConsumer {
	const (
		nearlyAll = 0.7
		maxDepth  = 6
	)
	for range maxDepth {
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
	consumer := cpuConsumer{name: strings.TrimPrefix(g.Path, "/"), cpus: used}
	if unit := path.Base(g.Path); strings.HasSuffix(unit, ".service") || strings.HasSuffix(unit, ".scope") || strings.HasSuffix(unit, ".slice") {
		consumer.name = unit
		consumer.unit = unit
	}
	return consumer
}

// topConsumersText lists up to three consumers that each use at least 5% of the node's CPUs.
func (u nodeCPUUsage) topConsumersText() string {
	var parts []string
	for _, consumer := range u.consumers[:min(len(u.consumers), 3)] {
		if consumer.cpus >= 0.05*u.cpus {
			parts = append(parts, fmt.Sprintf("%s (%s)", consumer.name, check.Cores(consumer.cpus)))
		}
	}
	return strings.Join(parts, ", ")
}
