package render

import (
	"io"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// scriptHeads are the columns that the tables of pods and nodes have under --no-headers. Scripts count them, so none is ever added.
var scriptHeads = []string{
	"NAMESPACE", "NAME", "CONTAINER", "NODE", "CPU", "CPU-LIMIT", "THROTTLED", "WAIT", "MEMORY", memoryShareHead, "NONRECLAIMABLE", "OOM-KILLS", "CPUS",
	"RESTARTS", "PEAK-MEMORY", "PEAK/LIMIT", "PSI-CPU", "PSI-MEMORY", "PSI-IO", "AVAILABLE", "PODS", "SHARED-CPUS",
}

// writeTopForScripts writes the rows of pods or nodes in their stable form.
func writeTopForScripts(w io.Writer, top report.Top, o TopOptions, s Style) error {
	p := &page{style: s, palette: newPalette(false)}
	var t table
	switch {
	case len(top.Pods) > 0 && !top.Since.IsZero():
		t = pastPods(top.Pods)
	case len(top.Pods) > 0:
		t = topPods(top.Pods, "", &p.palette)
	case len(top.Nodes) > 0:
		t = nodesForScripts(top.Nodes)
	default:
		return nil
	}
	for i := len(t.columns) - 1; i >= 0; i-- {
		if !slices.Contains(scriptHeads, t.columns[i].head) {
			t.drop(i)
		} else if t.columns[i].head == memoryShareHead || t.columns[i].head == "PEAK/LIMIT" {
			t.columns[i].head = "MEMORY%" // its width decides which columns fit a terminal
		}
	}
	if o.Namespaces && len(top.Pods) > 0 {
		t.columns[0].wide = ""
	}
	writeTopTable(p, &t, o, "WAIT", "RESTARTS", "PODS", "MEMORY", "CPU")
	return p.flush(w)
}

func nodesForScripts(rows []report.TopNode) table {
	t := table{columns: []column{
		{head: "NAME"}, {head: "CPU", figure: true}, {head: "PSI-CPU", figure: true}, {head: "PSI-MEMORY", figure: true, wide: "psi-memory"},
		{head: "PSI-IO", figure: true, wide: "psi-io"}, {head: "MEMORY", figure: true}, {head: "AVAILABLE", figure: true}, {head: "OOM-KILLS", figure: true},
		{head: "PODS", figure: true}, {head: "CPUS", wide: "cpus"}, {head: "SHARED-CPUS", wide: "shared-cpus"},
	}}
	for _, row := range rows {
		t.add(topName(row.Name), pair(cpusOver(row.CPU.Used, windowOf(row.CPU.Over, row.CPU.Source)), count(row.CPU.Online)),
			waiting(row.Pressure.CPU), waiting(row.Pressure.Memory), waiting(row.Pressure.IO), mebibytes(row.Memory.WorkingSet), mebibytes(row.Memory.Available),
			count(row.OOMKills), count(row.Pods), cpuList(row.Exclusive), cpuList(row.Shared))
	}
	return t
}
