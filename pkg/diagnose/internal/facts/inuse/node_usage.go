package inuse

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// NodeMetricsSource is the source of usage from the Metrics API.
const NodeMetricsSource = "api:" + kubeletstats.NodeMetrics

// FullShare is the share of a node's CPU time from which it counts as full.
const FullShare = 0.9

// NodeCPU is the CPU time that a node uses. Used is nil if no source has it.
type NodeCPU struct {
	report.TopNodeCPU
	// Window is the time of which Used is the average, such as "5 s".
	Window   string
	Evidence []report.Evidence
	// Busy is Used, except for a node that is itself a container. There it counts the whole machine, if that was sampled.
	Busy float64
}

// CPUOfNode returns a node's CPU usage from the sample, or else from the kubelet or the Metrics API.
var CPUOfNode = facts.MemoizePerNode(func(n *facts.Node) NodeCPU {
	if sampled, ok := sampledCPU(n); ok {
		return sampled
	}
	if stats, _ := n.Stats(); stats.Node.CPU != nil && stats.Node.CPU.NanoCores != nil {
		nano := *stats.Node.CPU.NanoCores
		return newNodeCPU(float64(nano)/1e9, report.OverKubelet, "the last 10 to 15 s", usageEvidence(nodepressure.StatsSource, "node.cpu.usageNanoCores", nano))
	}
	if used, ok := nodeMetric(n, corev1.ResourceCPU); ok {
		return newNodeCPU(used.AsApproximateFloat64(), report.OverKubelet, "the last scrape", usageEvidence(NodeMetricsSource, "usage.cpu", &used))
	}
	return NodeCPU{}
})

func newNodeCPU(used float64, over report.Window, window string, evidence report.Evidence) NodeCPU {
	return NodeCPU{Used: &used, Over: over, Source: evidence.Source, Window: window, Evidence: []report.Evidence{evidence}, Busy: used}
}

// sampledCPU reads the root cgroup, which is timed as the pods' cgroups are. On an overloaded node, a file can be read long after the time
// of its sample. The ticks of /proc/stat include idle time and need no clock, so they decide if either shows a full node.
func sampledCPU(n *facts.Node) (NodeCPU, bool) {
	const usecPerTick = 10_000 // USER_HZ is 100 wherever Kubernetes runs
	if n.First == nil {
		return NodeCPU{}, false
	}
	window := check.Usec(float64(n.WallUsec))
	root := cgroup.Group{FS: n.FS, Path: "/"}
	usec, hasRoot := n.Grown(root, UserAndSystemUsec)
	cpu := newNodeCPU(facts.TimeFraction(usec, n.WallUsec), "", window, n.FileEvidence(root.File("cpu.stat"), "user_usec + system_usec", fmt.Sprint("+", usec), "in the sample"))

	before, errBefore := cgroup.ReadCPUTimes(n.First.Files)
	after, errAfter := cgroup.ReadCPUTimes(n.Last.Files)
	ticks, known := before.Usage(after, after.CPUs())
	total := float64(ticks.Busy) + float64(ticks.Idle) + float64(ticks.Stolen)
	if errBefore != nil || errAfter != nil || !known || total == 0 {
		return cpu, hasRoot
	}
	cpus := float64(after.CPUs().Size())
	busy := cpus * float64(ticks.Busy) / total
	evidence := n.FileEvidence("proc/stat", "cpu", fmt.Sprintf("+%d busy, +%d idle", ticks.Busy, ticks.Idle), "ticks in the sample")
	switch {
	case hasRoot && !root.IsRoot():
		cpu.Busy = busy
	case max(busy, cpu.Busy) >= FullShare*cpus:
		cpu = newNodeCPU(busy, "", window, evidence)
	case !hasRoot:
		cpu = newNodeCPU(min(float64(ticks.Busy)*usecPerTick/float64(max(n.WallUsec, 1)), busy), "", window, evidence)
	}
	return cpu, true
}

// MemoryOfNode returns a node's working set, with the order of sources of [CPUOfNode]. The kubelet's reading can be older than those of
// the pods in a sample.
func MemoryOfNode(n *facts.Node) (report.TopNodeMemory, []report.Evidence) {
	if s, ok := nodepressure.MemorySignal(n); ok && s.Available >= 0 && s.Available <= s.Capacity {
		return report.TopNodeMemory{WorkingSet: new(uint64(s.Capacity - s.Available)), Available: new(uint64(s.Available)), Source: s.Source()}, s.Evidence
	}
	if stats, _ := n.Stats(); stats.Node.Memory != nil && stats.Node.Memory.WorkingSet != nil {
		memory := report.TopNodeMemory{WorkingSet: stats.Node.Memory.WorkingSet, Available: stats.Node.Memory.Available, Source: nodepressure.StatsSource}
		return memory, []report.Evidence{usageEvidence(memory.Source, "node.memory.workingSetBytes", *memory.WorkingSet)}
	}
	used, ok := nodeMetric(n, corev1.ResourceMemory)
	if !ok {
		return report.TopNodeMemory{}, nil
	}
	memory := report.TopNodeMemory{WorkingSet: new(uint64(used.Value())), Source: NodeMetricsSource}
	if n.Object != nil && n.Object.Status.Capacity.Memory().Cmp(used) >= 0 {
		memory.Available = new(uint64(n.Object.Status.Capacity.Memory().Value() - used.Value()))
	}
	return memory, []report.Evidence{usageEvidence(memory.Source, "usage.memory", &used)}
}

func usageEvidence(source, field string, value any) report.Evidence {
	return report.Evidence{Source: source, Field: field, Value: fmt.Sprint(value), Means: "what the node uses"}
}

func nodeMetric(n *facts.Node, name corev1.ResourceName) (resource.Quantity, bool) {
	usage, err := facts.NodeMetricsOf(n.Snap, n.Name)
	n.Gaps.AddError("cluster/"+kubeletstats.NodeMetrics+".json", err, "CPU and memory usage", "list "+kubeletstats.NodeMetrics)
	used, ok := usage[name]
	return used, ok && used.Value() >= 0
}

// UserAndSystemUsec returns a cgroup's user plus system CPU time. Unlike the root cgroup's usage_usec, this excludes steal time.
func UserAndSystemUsec(g cgroup.Group) (uint64, bool) {
	s, err := g.CPUStat()
	if err != nil {
		return 0, false
	}
	user, okUser := s.UserUsec()
	system, okSystem := s.SystemUsec()
	return user + system, okUser && okSystem && user+system >= user
}
