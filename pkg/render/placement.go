package render

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// placement writes who holds which CPUs and memory: the policies, the node's
// CPU sets, a map of its CPUs, its NUMA nodes, and the containers.
func (p *page) placement(l report.Placement) {
	p.section("PLACEMENT", "")
	p.policies(l)
	p.cpuSets(l.CPUs)
	m := newMarks(l.Layout)
	p.cpuMap(l.Layout, m)
	p.prose(2, p.palette.plain, m.others(l.Containers))
	p.tables(numaNodes(l.NUMANodes))
	holders, from := holders(l.Containers, m, p.paths)
	p.tables([]table{devices(l.Devices)})
	p.tables(holders)
	p.line(2, p.palette.faint, from)
}

func (p *page) policies(l report.Placement) {
	var parts []part
	add := func(name, value string) {
		if value != "" {
			parts = append(parts, part{name + " " + Escape(value), p.palette.plain})
		}
	}
	add("CPU Manager", l.Policy)
	for _, option := range slices.Sorted(maps.Keys(l.Options)) {
		add("", option+"="+l.Options[option])
	}
	add("Topology Manager", l.TopologyPolicy)
	add("scope", l.Scope)
	add("Memory Manager", l.MemoryPolicy)
	if len(parts) > 0 {
		p.heading("  ", 4, parts)
	}
}

func (p *page) cpuSets(c *report.PlacementCPUs) {
	if c == nil {
		return
	}
	var parts []part
	add := func(name string, set *string) {
		if set != nil {
			parts = append(parts, part{name + " " + cpuList(set), p.palette.plain})
		}
	}
	add("all", c.All)
	add("online", c.Online)
	add("reserved", c.Reserved)
	add("isolated", c.Isolated)
	add("shared", c.Shared)
	add("free", c.Free)
	if len(parts) > 0 {
		p.heading("  CPUs ", 7, parts)
	}
}

func numaNodes(nodes []report.NUMANode) []table {
	topology := table{keys: 1, columns: []column{{head: "NUMA"}, {head: "CPUS"}, {head: "FREE"}, {head: "DISTANCES"}}}
	memory := table{keys: 2, columns: []column{{head: "NUMA"}, {head: "MEMORY"}, {head: "TOTAL", figure: true},
		{head: "SYSTEM RESERVED", figure: true}, {head: "FREE", figure: true}}}
	for _, n := range nodes {
		id := strconv.Itoa(n.ID)
		topology.add(id, cpuList(&n.CPUs), cpuList(n.FreeCPUs), ints(n.Distances, " "))
		for _, m := range n.Memory {
			memory.add(id, Escape(m.Type), byteSize(m.Total), byteSize(m.Reserved), byteSize(m.Free))
		}
	}
	return []table{topology, memory}
}

// devices has one row for the devices of a resource that have the same NUMA nodes and owner.
func devices(all []report.PlacementDevice) table {
	t := table{keys: 2, columns: []column{{head: "DEVICE"}, {head: "NUMA"}, {head: "COUNT", figure: true}, {head: "OWNER"}, {head: "IDS"}}}
	ids := map[[3]string][]string{}
	for _, d := range all {
		key := [3]string{Escape(d.Resource), ints(d.NUMANodes, ","), orNone(Escape(d.Owner))}
		if d.PositionUnknown {
			key[1] = absent
		}
		ids[key] = append(ids[key], Escape(d.ID))
	}
	for _, key := range slices.SortedFunc(maps.Keys(ids), func(a, b [3]string) int { return slices.Compare(a[:], b[:]) }) {
		const most = 2
		shown := strings.Join(ids[key][:min(len(ids[key]), most)], ", ")
		if more := len(ids[key]) - most; more > 0 {
			shown += " and " + strconv.Itoa(more) + " more"
		}
		t.add(key[0], key[1], strconv.Itoa(len(ids[key])), key[2], shown)
	}
	return t
}

// holders have a row for each container, and below one for each block of
// memory, which few have. A source that all share is said once, by from.
func holders(containers []report.PlacementContainer, m marks, paths paths) (tables []table, from string) {
	t := table{keys: 2, columns: []column{{head: "POD"}, {head: "CONTAINER"}, {head: "MARK"}, {head: "CPUS"}, {head: "EXCLUSIVE"}, {head: "LIVE"},
		{head: "NUMA"}, {head: "SOURCE"}}}
	memory := table{keys: 2, columns: []column{{head: "POD"}, {head: "CONTAINER"}, {head: "MEMORY"}, {head: "ALLOCATED", figure: true}, {head: "NUMA"}}}
	others := table{keys: 2, columns: []column{{head: "POD"}, {head: "CONTAINER"}, {head: "CPUSET SET BY"}, {head: "MEMORY NODES"}}}
	shared := len(containers) > 0
	for _, c := range containers {
		shared = shared && c.Source == containers[0].Source
	}
	for _, c := range containers {
		name := orAbsent(c.Container)
		if c.Init {
			name += " (init)"
		}
		exclusive, source := "no", ""
		if c.Exclusive {
			exclusive = "yes"
		}
		if !shared {
			source = orNone(Escape(paths.fold(c.Source)))
		}
		t.add(podName(c), name, orNone(m.owner(c)), cpuList(c.CPUs), exclusive, cpuList(c.Live), ints(c.NUMANodes, ","), source)
		if c.SetBy != "" {
			others.add(podName(c), name, Escape(c.SetBy), cpuList(c.LiveMemoryNodes))
		}
		for _, b := range c.Memory {
			memory.add(podName(c), name, Escape(b.Type), byteSize(b.Size), ints(b.NUMANodes, ","))
		}
	}
	if shared && containers[0].Source != "" {
		from = "from " + Escape(paths.fold(containers[0].Source))
	}
	return []table{t, others, memory}, from
}

// podName falls back to the UID, which is all that a checkpoint knows.
func podName(c report.PlacementContainer) string {
	if c.Pod == "" && c.UID != "" {
		return "uid " + Escape(c.UID)
	}
	return qualified(c.Namespace, c.Pod)
}

// cpuList tells an empty set from one that is not known.
func cpuList(set *string) string {
	return optional(set, func(s string) string {
		if s == "" {
			return "none"
		}
		return Escape(s)
	})
}

func memoryBlocks(blocks []report.MemoryBlock) string {
	parts := make([]string, 0, len(blocks))
	for _, b := range blocks {
		parts = append(parts, Escape(b.Type)+" "+byteSize(b.Size)+" on "+ints(b.NUMANodes, ","))
	}
	return orNone(strings.Join(parts, ", "))
}

func ints[T int | uint64](list []T, separator string) string {
	parts := make([]string, 0, len(list))
	for _, n := range list {
		parts = append(parts, count(&n))
	}
	return orNone(strings.Join(parts, separator))
}

func orNone(list string) string {
	if list == "" {
		return none
	}
	return list
}
