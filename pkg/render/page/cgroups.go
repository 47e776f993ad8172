package page

import (
	"github.com/noderes/kubectl-noderes/pkg/render"
	"github.com/noderes/kubectl-noderes/pkg/render/page/markup"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// cgroups draws the tree from kubepods down to the containers, with usage and limits. The report lists the levels in reverse order.
func (d *writer) cgroups(levels []report.ResourceLevel) {
	deep := 0
	for i := len(levels) - 1; i >= 0; i-- {
		l := levels[i]
		switch {
		case i == len(levels)-1 || levels[i+1].Level != l.Level:
			d.Open(markup.UL, markup.Class.Is("cgroup-tree"))
			deep++
		default:
			d.Shut() // a sibling of the previous level
		}
		d.Open(markup.LI)
		d.cgroup(l)
	}
	for range deep {
		d.Shut()
		d.Shut()
	}
}

// levelNames label the cgroups whose names are paths.
var levelNames = map[string]string{"qos": "QoS class", "kubepods": "all pods on the node"}

func (d *writer) cgroup(l report.ResourceLevel) {
	d.Open(markup.Div, markup.Class.Is("cgroup"))
	name, known := levelNames[l.Level]
	if !known {
		name = l.Level + " " + l.Name
	}
	d.Put(markup.Strong, name)
	if m := l.Memory; m != nil && (m.Current != nil || m.Max != nil) {
		d.Open(markup.Div)
		hasLimit := m.Max != nil && !m.Max.Unlimited && m.Max.Value > 0
		if hasLimit && m.Current != nil {
			d.bar(float64(*m.Current)/float64(m.Max.Value), "bar")
		}
		d.Text(render.MemoryUse(*m))
		d.Shut()
	}
	if c := l.CPU; c != nil && (c.Quota != nil || c.Periods != nil) {
		d.Open(markup.Div)
		if c.Periods != nil && c.Throttled != nil && *c.Periods > 0 {
			d.bar(float64(*c.Throttled)/float64(*c.Periods), "bar held")
		}
		d.Text(render.CPUUse(*c))
		d.Shut()
	}
	d.Shut()
}
