package render

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen/compose"
)

// View provides a report's text and tables as in `-o wide`, for other layouts such as HTML. All of its text is escaped.
type View struct {
	r     report.Report
	paths paths
	marks marks
}

// ViewOf shortens paths as text for a terminal does.
func ViewOf(r report.Report) View {
	v := View{r: r, paths: foldPaths(r, Style{Width: answerWidth})}
	if r.Placement != nil {
		v.marks = newMarks(r.Placement.Layout)
	}
	return v
}

// Table is a table of facts. Figures marks the right-aligned columns.
type Table struct {
	Title, Remark string
	Heads         []string
	Figures       []bool
	Rows          [][]string
}

// exportTables converts tables to their exported form, and omits those without rows.
func exportTables(all []table) []Table {
	var out []Table
	for _, t := range all {
		t = t.said()
		if len(t.rows) == 0 {
			continue
		}
		table := Table{Title: t.title, Remark: t.remark, Rows: t.rows}
		for i, c := range t.columns {
			table.Heads = append(table.Heads, c.head)
			table.Figures = append(table.Figures, c.figure && i >= t.keys)
		}
		out = append(out, table)
	}
	return out
}

// Resources returns the tables with the limits, counters and usage of each cgroup.
func (v View) Resources() []Table {
	if v.r.Resources == nil {
		return nil
	}
	return exportTables(resources(*v.r.Resources))
}

// Placement returns the tables of a node's NUMA nodes, devices and per-container allocations, and the source of the allocations.
func (v View) Placement() (tables []Table, source string) {
	if v.r.Placement == nil {
		return nil, ""
	}
	holders, source := holders(v.r.Placement.Containers, v.marks, v.paths)
	return exportTables(slices.Concat(numaNodes(v.r.Placement.NUMANodes), []table{devices(v.r.Placement.Devices)}, holders)), source
}

// OnNUMANode returns a line for each type of memory on a NUMA node, and for each group of its devices.
func (v View) OnNUMANode(id int) (lines []string) {
	if v.r.Placement == nil {
		return nil
	}
	for _, n := range v.r.Placement.NUMANodes {
		for _, m := range n.Memory {
			if n.ID == id && m.Total > 0 {
				lines = append(lines, Escape(m.Type)+": "+byteSize(m.Free)+" of "+byteSize(m.Total)+" unallocated")
			}
		}
	}
	here := slices.DeleteFunc(slices.Clone(v.r.Placement.Devices), func(d report.PlacementDevice) bool { return !slices.Contains(d.NUMANodes, id) })
	for _, row := range devices(here).rows {
		name := row[0]
		count := row[2]
		owner := row[3]
		if owner == none {
			owner = "free"
		}
		lines = append(lines, count+" "+name+": "+owner)
	}
	return lines
}

// Budgets are those of each NodePool, what they come to, and who consumes them.
func (v View) Budgets() []Table { return exportTables(budgets(v.r.Budgets)) }

// Consolidation are the tables of the nodes of a NodePool, and of why they stay.
func (v View) Consolidation() []Table { return exportTables(consolidationTables(v.r)) }

// Places is the table of the CPUs and NUMA nodes that a pod's containers would get on a node.
func (v View) Places(w report.WhatIf) []Table {
	return exportTables([]table{whatIfPlaces(w.Containers)})
}

// Mark is what stands for a CPU in a map of the node.
func (v View) Mark(cpu report.PlacementCPU) string { return v.marks.thread(cpu) }

// Path is a directory that sources have by a short name.
type Path struct{ Label, Directory string }

// Paths returns the directories that the report abbreviates, each with its short label.
func (v View) Paths() []Path {
	var out []Path
	for _, dir := range v.paths.order {
		out = append(out, Path{Escape(v.paths.labels[dir]), Escape(dir)})
	}
	return out
}

// Exhibit is a piece of evidence: a field, its value, where it was read, and what it means.
type Exhibit struct{ Field, Value, Origin, Means string }

// Evidence returns the evidence of a finding, formatted for display.
func (v View) Evidence(f report.Finding) []Exhibit {
	var out []Exhibit
	for _, e := range f.Because {
		exhibit := exhibitOf(e, v.paths, v.r.ObservedAt)
		out = append(out, Exhibit{exhibit.field, exhibit.value, exhibit.origin, Escape(exhibit.means)})
	}
	return out
}

func exhibitOf(e report.Evidence, paths paths, observed metav1.Time) exhibit {
	exhibit := exhibit{field: fieldName(e), value: shown(e.Value) + byteRemark(e), origin: trimRight(Escape(paths.fold(e.Source))), means: e.Means}
	if !e.At.IsZero() {
		exhibit.origin = strings.TrimSpace(exhibit.origin + " at " + clock(e.At, observed))
	}
	return exhibit
}

// Subject names what a finding is about, as far as the report's own subject does not.
func (v View) Subject(f report.Finding) string { return findingSubject(f.Subject, v.r) }

// Name is what the report is about, such as "pod shop/web-0".
func (v View) Name() string {
	if v.r.Scan != nil {
		return "scan of " + Escape(v.r.Scan.Of)
	}
	if v.r.Upgrade != nil {
		return "upgrade of " + Escape(compose.UpgradedCluster(v.r))
	}
	if v.r.Review != nil {
		return "review of " + Escape(cmp.Or(v.r.Metadata.Namespace, "all namespaces"))
	}
	if v.r.Plan != nil && v.r.Metadata.Name == "" {
		return "plan for all pools"
	}
	return kindNoun(v.r) + " " + qualified(v.r.Metadata.Namespace, v.r.Metadata.Name)
}

// Further returns the other critical and warning findings, most severe first and each cause once.
func (v View) Further() []report.Finding {
	var out []report.Finding
	lead := v.r.LeadIndex()
	for i, f := range v.r.Findings {
		if i != lead && f.Severity != report.Info && !f.Repeats {
			out = append(out, f)
		}
	}
	return out
}

// HeadlineOf is the shortest form of a finding, without what happened and to whom.
func HeadlineOf(f report.Finding) string { return headlineOf(f) }

// Capacity returns a NodePool's current size, and the lower bounds on it.
func Capacity(pool report.NodePoolCapacity) (has string, needs []string) {
	for _, f := range pool.Floors {
		needs = append(needs, floorText(f))
	}
	return poolHas(pool), needs
}

func floorText(f report.NodeFloor) string {
	what := f.By
	if f.Of != "" {
		what += " of " + f.Of
	}
	return strconv.Itoa(f.Nodes) + " for " + what + ": " + f.Arithmetic
}

// MemoryUse describes a cgroup's memory usage and limit.
func MemoryUse(m report.MemoryFacts) string {
	text := "memory limit " + limit(m.Max, byteSize)
	switch {
	case m.Current != nil && (m.Max == nil || m.Max.Unlimited):
		text = size(m.Current) + " memory used, no limit"
	case m.Current != nil:
		text = size(m.Current) + " of " + limit(m.Max, byteSize) + " memory used"
	}
	if m.Peak != nil {
		text += ", peak " + size(m.Peak)
	}
	if m.OOM != nil && *m.OOM > 0 {
		text += ", " + countOf(int(min(*m.OOM, 1<<30)), "OOM event") + " (not every event ends in a kill)"
	}
	return text
}

// CPUUse describes a cgroup's CPU limit and throttling.
func CPUUse(c report.CPUFacts) string {
	text := "no CPU limit"
	if !unlimited(c.Quota) {
		text = "CPU limit " + cpuLimit(c.Quota, c.Period)
	}
	if c.Periods != nil && c.Throttled != nil && *c.Periods > 0 {
		text = "throttled in " + count(c.Throttled) + " of " + count(c.Periods) + " CFS periods, " + text
	}
	return text
}
