package render

import (
	"io"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/report"
)

// scriptHeads are the columns that the tables of pods and nodes have under --no-headers. Scripts count them, so none is ever added.
var scriptHeads = []string{
	"NAMESPACE", "NAME", "CONTAINER", "NODE", "CPU", "LIMIT", "THROTTLED", "WAIT", "MEMORY", "MEMORY%", "NONRECLAIMABLE", "OOM-KILLS", "CPUS",
	"RESTARTS", "PEAK-MEMORY", "PSI-CPU", "PSI-MEMORY", "PSI-IO", "AVAILABLE", "PODS", "SHARED-CPUS",
}

// writeTopForScripts writes the rows of pods or nodes in their stable form.
func writeTopForScripts(w io.Writer, top report.Top, o TopOptions, s Style) error {
	p := &page{style: s, palette: newPalette(false)}
	var t table
	switch {
	case len(top.Pods) > 0 && !top.Since.IsZero():
		t = pastPods(top.Pods)
	case len(top.Pods) > 0:
		t = topPods(top.Pods, &p.palette)
	case len(top.Nodes) > 0:
		t = topNodes(withoutAccounts(top.Nodes), &p.palette)
	default:
		return nil
	}
	for i := len(t.columns) - 1; i >= 0; i-- {
		if !slices.Contains(scriptHeads, t.columns[i].head) {
			t.drop(i)
		}
	}
	if o.Namespaces && len(top.Pods) > 0 {
		t.columns[0].wide = ""
	}
	writeTopTable(p, &t, o, "WAIT", "RESTARTS", "PODS", "MEMORY", "CPU")
	return p.flush(w)
}

// withoutAccounts returns a copy of the rows, whose PODS is then a plain count.
func withoutAccounts(rows []report.TopNode) []report.TopNode {
	rows = slices.Clone(rows)
	for i := range rows {
		rows[i].Account = nil
	}
	return rows
}
