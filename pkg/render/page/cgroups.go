package page

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// writeCgroupTree writes the cgroups from kubepods down to the containers as nested lists, with usage and limits. levels is in the opposite
// order.
func (w *writer) writeCgroupTree(levels []report.ResourceLevel) {
	depth := 0
	for i, l := range slices.Backward(levels) {
		if isSibling := i+1 < len(levels) && levels[i+1].Level == l.Level; isSibling {
			w.Shut() // the <li> of the previous cgroup
		} else {
			w.Open(markup.UL, markup.Class.Is("cgroup-tree"))
			depth++
		}
		w.Open(markup.LI)
		w.writeCgroup(l)
	}
	for range depth { // each level has an open <li> and <ul>
		w.Shut()
		w.Shut()
	}
}

// levelNames label the cgroups whose names are paths.
var levelNames = map[string]string{"qos": "QoS class", "kubepods": "all pods on the node"}

// writeCgroup writes a cgroup's name, its memory usage and its CPU throttling, with a bar for each if it has a limit.
func (w *writer) writeCgroup(l report.ResourceLevel) {
	w.Open(markup.Div, markup.Class.Is("cgroup"))
	name, known := levelNames[l.Level]
	if !known {
		name = l.Level + " " + l.Name
	}
	w.Put(markup.Strong, name)
	if m := l.Memory; m != nil && (m.Current != nil || m.Max != nil) {
		w.Open(markup.Div)
		hasLimit := m.Max != nil && !m.Max.Unlimited && m.Max.Value > 0
		if hasLimit && m.Current != nil {
			w.writeBar(float64(*m.Current)/float64(m.Max.Value), "bar")
		}
		w.Text(render.MemoryUse(*m))
		w.Shut()
	}
	if c := l.CPU; c != nil && (c.Quota != nil || c.Periods != nil) {
		w.Open(markup.Div)
		if c.Periods != nil && c.Throttled != nil && *c.Periods > 0 {
			w.writeBar(float64(*c.Throttled)/float64(*c.Periods), "bar held")
		}
		w.Text(render.CPUUse(*c))
		w.Shut()
	}
	w.Shut()
}
