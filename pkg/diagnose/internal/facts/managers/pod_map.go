package managers

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/alloc/topology"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// PodMapFigures draws a pod's CPUs among those of its neighbors, in at most two rows. It returns nil if the pod has no CPUs of its own.
func PodMapFigures(pod *facts.Pod) []report.Figure {
	const (
		maxRows  = 2
		maxWidth = 68 // beside the label, at 80 columns
	)
	m := Of(pod.Node).CPUMap()
	i := slices.IndexFunc(m.holders, func(h CPUHolder) bool { return h.Name == pod.Object.Namespace+"/"+pod.Object.Name })
	if i < 0 {
		return nil
	}
	own := m.holders[i].CPUs
	m.holders = slices.Insert(slices.Delete(m.holders, i, i+1), 0, CPUHolder{"this pod", own})
	m.letters = slices.Insert(slices.Delete(m.letters, i, i+1), 0, "#")

	nodes := m.topology.NUMANodes
	if len(nodes) > maxRows {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(node topology.NUMANode) bool { return node.CPUs.Intersection(own).IsEmpty() })
	}
	var figures []report.Figure
	for _, node := range nodes[:min(len(nodes), maxRows)] {
		figure := report.Figure{Name: numaName(node.ID), Marks: m.drawCores(node), Text: m.legend(node.CPUs, false)}
		if len(figure.Marks) > maxWidth {
			figure = m.Figure(node)
		} else if len(figure.Marks) > maxMapWidth { // there is no room to name the neighbors
			figure.Text = "# = this pod"
		}
		if devices := deviceCountTexts(Of(pod.Node).DevicesOf(pod.Object, ""), node.ID); len(devices) > 0 {
			figure.Text += "; the pod has " + check.Join(devices) + " here"
		}
		figures = append(figures, figure)
	}
	if more := len(nodes) - maxRows; more > 0 {
		figures[maxRows-1].Text += "; -o html has " + check.Plural(more, "more NUMA node")
	}
	return figures
}
