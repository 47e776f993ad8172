package top

import (
	"io/fs"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kubeletstats"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/capacity"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/inuse"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

var topNodeColumns = []column[report.TopNode]{
	{"cpu", func(r *report.TopNode) sortValue { return sortKey(r.CPU.Used) }},
	{"psi-cpu", func(r *report.TopNode) sortValue { return sortWaiting(r.Pressure.CPU) }},
	{"psi-memory", func(r *report.TopNode) sortValue { return sortWaiting(r.Pressure.Memory) }},
	{"psi-io", func(r *report.TopNode) sortValue { return sortWaiting(r.Pressure.IO) }},
	{"memory", func(r *report.TopNode) sortValue { return sortKey(r.Memory.WorkingSet) }},
	{"oom", func(r *report.TopNode) sortValue { return sortKey(r.OOMKills) }},
	{"pods", func(r *report.TopNode) sortValue { return sortKey(r.Pods) }},
	{"cpus", func(r *report.TopNode) sortValue {
		if r.Exclusive == nil {
			return sortValue{order: isUnknown}
		}
		set, _ := cpuset.Parse(*r.Exclusive)
		return sortValue{number: float64(set.Size())}
	}},
	{"cpu-req", func(row *report.TopNode) sortValue { return sortRequested(row.Account, "cpu") }},
	{"mem-req", func(row *report.TopNode) sortValue { return sortRequested(row.Account, "memory") }},
	{"name", nil},
}

// NodeColumns are the columns that Nodes can sort by, the default first.
func NodeColumns() []string { return columnNames(topNodeColumns) }

// Nodes compares nodes. Of the options Names, Usage and SortBy count. Errors are
// those of Pods.
func Nodes(s *snapshot.Snapshot, o Options) (report.Top, error) {
	top := newTop(s)
	top.Nodes = []report.TopNode{}
	wanted := newWantedNames(o.Names)
	known := s.NodeNames()
	if o.Labels != nil {
		var err error
		if known, err = facts.SelectNodes(s, o.Labels); err != nil {
			return report.Top{}, err
		}
	}
	var gaps gap.Log
	overview := overviewOf(s.WithoutReplicas(), o)
	for _, name := range known {
		if wanted.take(name) {
			n := newTopNode(s, name, o.Usage)
			top.Nodes = append(top.Nodes, withMachine(n.row(), s, overview))
			gaps.Join(n.Gaps)
		}
	}
	var err error
	byName := func(a, b *report.TopNode) int { return strings.Compare(a.Name, b.Name) }
	if top.SortBy, err = sortRows(top.Nodes, topNodeColumns, o.SortBy, byName); err != nil {
		return report.Top{}, err
	}
	top.Gaps = gaps.List()
	return top, wanted.missing("nodes", "", known)
}

// withMachine adds the node's size, pool, instance type and price to its row.
func withMachine(row report.TopNode, s *snapshot.Snapshot, overview *scaledown.Overview) report.TopNode {
	node, _ := s.NodeNamed(row.Name)
	if node == nil {
		return row
	}
	row.Allocatable = report.TopRequests{CPU: node.Status.Allocatable.Cpu().MilliValue(), Memory: node.Status.Allocatable.Memory().Value()}
	row.Pool = overview.PoolOf(node)
	row.InstanceType = node.Labels[corev1.LabelInstanceTypeStable]
	if hourly, known := overview.CostOf(node); known {
		row.HourlyCost = &hourly
	}
	return row
}

func (n *topNode) row() report.TopNode {
	r := report.TopNode{Name: n.Name, SampleSeconds: n.sampleSeconds(), CPU: n.topNodeCPU(), Memory: n.topNodeMemory()}
	if n.TreeErr != nil || n.onlyContainerCgroups {
		n.kubeletUsage.fillNode(&r)
	}
	for i, waiting := range []**report.TopWaiting{&r.Pressure.CPU, &r.Pressure.Memory, &r.Pressure.IO} {
		if *waiting == nil {
			*waiting = n.nodePressure([]string{"cpu", "memory", "io"}[i])
		}
	}
	if g, ok := n.Kubepods(); ok {
		r.OOMKills = memcg.ReadEvents(n.Node, g).OOMKilledProcesses()
	}
	if _, err := n.Snap.Pods(); err == nil {
		pods := capacity.SumOf(capacity.Pointers(n.Pods))
		r.Pods = new(pods.Pods)
		if capacity.IsReported(n.Object) {
			r.Account = new(capacity.OfNode(n.Object, pods, facts.HasAllPods(n.Node)))
		}
	}
	r.Exclusive, r.Shared = n.topCPUSets()
	return r
}

// topNodeCPU is the node's CPU usage. During --watch, two readings of the kubelet's counters are a sample too.
func (n *topNode) topNodeCPU() report.TopNodeCPU {
	cpu := inuse.CPUOfNode(n.Node).TopNodeCPU
	sampled := cpu.Used != nil && cpu.Over == ""
	if rate, _ := used(n.kubeletUsage.reading[kubeletstats.Cgroup{}], kubeletstats.Recent{}); rate != nil && !sampled {
		cpu = report.TopNodeCPU{Used: rate, Source: facts.CadvisorSource}
	}
	if !sampled && n.Last != nil {
		_, err := cgroup.ReadCPUTimes(n.Last.Files)
		n.Gaps.AddError(n.FilePath("proc/stat"), err, "how much CPU the node uses", "the debug pod")
	}
	if online, ok := n.OnlineCPUs(); ok && !online.IsEmpty() {
		cpu.Online = new(online.Size())
	} else if cpu.Used != nil && n.Object != nil && n.Object.Status.Capacity.Cpu().Value() > 0 {
		cpu.Online = new(int(n.Object.Status.Capacity.Cpu().Value()))
	}
	return cpu
}

// nodePressure is that of all tasks of the node: the root group's file, as that
// of the pods is read, or /proc/pressure, which the kernel fills from the same
// counters.
func (n *tableNode) nodePressure(resource string) *report.TopWaiting {
	sources := []func(fs.FS) (cgroup.Pressure, error){
		func(fsys fs.FS) (cgroup.Pressure, error) { return cgroup.Group{FS: fsys, Path: "/"}.Pressure(resource) },
		func(fsys fs.FS) (cgroup.Pressure, error) { return cgroup.ReadPressure(fsys, resource) },
	}
	read := sources[1]
	if _, err := sources[0](n.FS); err == nil {
		read = sources[0]
	}
	return n.waiting(
		func() (cgroup.Pressure, error) { return read(n.FS) },
		func() (uint64, bool) {
			if n.First == nil {
				return 0, false
			}
			before, errA := read(n.First.Files)
			after, errB := read(n.Last.Files)
			if errA != nil || errB != nil || before.Some == nil || after.Some == nil || after.Some.Total < before.Some.Total {
				return 0, false
			}
			return after.Some.Total - before.Some.Total, true
		},
		"proc/pressure/"+resource, "how long tasks of the node wait for "+resource)
}

// topNodeMemory is the node's working set. Without one, it records the files that were not read.
func (n *tableNode) topNodeMemory() report.TopNodeMemory {
	memory, _ := inuse.MemoryOfNode(n.Node)
	if memory.WorkingSet == nil {
		const costs = "the eviction signal memory.available"
		_, err := cgroup.ReadMeminfo(n.FS)
		n.Gaps.AddError(n.FilePath("proc/meminfo"), err, costs, "the debug pod")
		root := cgroup.Group{FS: n.FS, Path: "/"}
		_, err = root.MemoryStat()
		n.Gaps.AddError(n.FilePath(root.File("memory.stat")), err, costs, "the debug pod")
	}
	return memory
}

// topCPUSets are the CPUs that containers own and those that the others share.
func (n *tableNode) topCPUSets() (exclusive, shared *string) {
	static, known := n.StaticCPU()
	switch state, ok := n.CPUCheckpoint(); {
	case !known:
		return nil, nil
	case !static:
		none := ""
		if online, ok := n.OnlineCPUs(); ok {
			shared = check.CPUSetText(online)
		}
		return &none, shared
	case !ok:
		return nil, nil
	default:
		var all cpuset.Set
		for _, containers := range state.Entries {
			for _, set := range containers {
				all = all.Union(set)
			}
		}
		return check.CPUSetText(all), check.CPUSetText(state.Default)
	}
}
