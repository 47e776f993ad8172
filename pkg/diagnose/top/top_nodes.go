package top

import (
	"io/fs"
	"math"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/cputime"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/nodepressure"
	"github.com/noderes/kubectl-noderes/pkg/kubeletstats"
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
	metrics := readMetricsAPI(s, kubeletstats.NodeMetrics, &gaps)
	for _, name := range known {
		if wanted.take(name) {
			n := newTopNode(s, name, o.Usage)
			row := n.row()
			metrics.fillNode(&row, n.Object)
			top.Nodes = append(top.Nodes, row)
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

func (n *topNode) row() report.TopNode {
	r := report.TopNode{Name: n.Name, SampleSeconds: n.sampleSeconds(), CPU: n.topNodeCPU(), Memory: n.topNodeMemory()}
	if n.TreeErr != nil || n.onlyContainerCgroups {
		n.kubeletUsage.fillNode(&r, n.tableNode)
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
		running := 0
		for i := range n.Pods {
			if facts.IsActivePod(&n.Pods[i]) {
				running++
			}
		}
		r.Pods = &running
	}
	r.Exclusive, r.Shared = n.topCPUSets()
	return r
}

// topNodeCPU takes the CPU time of the root's cpu.stat, as that of the pods is
// read, else of /proc/stat. Time stolen by the hypervisor is not used.
func (n *tableNode) topNodeCPU() report.TopNodeCPU {
	var out report.TopNodeCPU
	if online, ok := n.OnlineCPUs(); ok && !online.IsEmpty() {
		count := online.Size()
		out.Online = &count
	}
	if n.First == nil {
		return out
	}
	root := cgroup.Group{FS: n.FS, Path: "/"}
	usec, ok := n.Grown(root, cputime.UserAndSystemUsec)
	out.Source = n.Source(root.File("cpu.stat"))
	if !ok {
		const file = "proc/stat"
		before, errA := cgroup.ReadCPUTimes(n.First.Files)
		after, errB := cgroup.ReadCPUTimes(n.Last.Files)
		u, known := before.Usage(after, after.CPUs())
		if errA != nil || errB != nil || !known || u.Busy > math.MaxUint64/cputime.UsecPerTick {
			n.Gaps.AddError(n.FilePath(file), errB, "how much CPU the node uses", "the debug pod")
			out.Source = ""
			return out
		}
		usec, out.Source = u.Busy*cputime.UsecPerTick, n.Source(file)
	}
	used := facts.TimeFraction(usec, n.WallUsec)
	out.Used = &used
	return out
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

// topNodeMemory is the kubelet's signal memory.available: as it measures it, else
// computed from the node's files.
func (n *tableNode) topNodeMemory() report.TopNodeMemory {
	signals := nodepressure.Signals(n.Node)
	i := slices.IndexFunc(signals, func(s nodepressure.Signal) bool { return s.Name == nodepressure.SignalMemory })
	if i < 0 || signals[i].Available < 0 || signals[i].Capacity < signals[i].Available {
		const costs = "the eviction signal memory.available"
		_, err := cgroup.ReadMeminfo(n.FS)
		n.Gaps.AddError(n.FilePath("proc/meminfo"), err, costs, "the debug pod")
		root := cgroup.Group{FS: n.FS, Path: "/"}
		_, err = root.MemoryStat()
		n.Gaps.AddError(n.FilePath(root.File("memory.stat")), err, costs, "the debug pod")
		return report.TopNodeMemory{}
	}
	s := signals[i]
	available, working := uint64(s.Available), uint64(s.Capacity-s.Available)
	return report.TopNodeMemory{WorkingSet: &working, Available: &available, Source: s.Source()}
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
