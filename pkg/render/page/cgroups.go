package page

import (
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// cgroups draws the tree from kubepods down to the containers, with usage and limits. The report lists the levels in reverse order.
func (w *writer) cgroups(levels []report.ResourceLevel) {
	deep := 0
	for i := len(levels) - 1; i >= 0; i-- {
		l := levels[i]
		switch {
		case i == len(levels)-1 || levels[i+1].Level != l.Level:
			w.Open(markup.UL, markup.Class.Is("cgroup-tree"))
			deep++
		default:
			w.Shut() // a sibling of the previous level
		}
		w.Open(markup.LI)
		w.cgroup(l)
	}
	for range deep {
		w.Shut()
		w.Shut()
	}
}

// levelNames label the cgroups whose names are paths.
var levelNames = map[string]string{"qos": "QoS class", "kubepods": "all pods on the node"}

func (w *writer) cgroup(l report.ResourceLevel) {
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
			w.bar(float64(*m.Current)/float64(m.Max.Value), "bar")
		}
		w.Text(render.MemoryUse(*m))
		w.Shut()
	}
	if c := l.CPU; c != nil && (c.Quota != nil || c.Periods != nil) {
		w.Open(markup.Div)
		if c.Periods != nil && c.Throttled != nil && *c.Periods > 0 {
			w.bar(float64(*c.Throttled)/float64(*c.Periods), "bar held")
		}
		w.Text(render.CPUUse(*c))
		w.Shut()
	}
	w.Shut()
}
