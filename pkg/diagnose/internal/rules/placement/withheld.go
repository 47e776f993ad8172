package placement

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// inferExclusiveCPUs rewrites f to show the exclusively assigned CPUs when no checkpoint was read. It infers them from the cpuset of a
// container in the shared pool.
func (n *nodeView) inferExclusiveCPUs(f *check.Finding) {
	topo, err := n.Topology()
	if static, _ := n.StaticCPU(); err != nil || !static {
		return
	}
	var pool cpuset.Set
	var because []report.Evidence
	var totalRequested int64
	for i := range n.Pods {
		if !facts.IsActivePod(&n.Pods[i]) {
			continue
		}
		pod := n.pod(&n.Pods[i])
		for _, container := range pod.Containers() {
			requested, _ := alloc.GuaranteedCPUs(pod.Object, container.Name, pod.Rules)
			totalRequested += requested
			if live, file, ok := pod.LiveCPUs(container.Name); ok && requested == 0 && pool.IsEmpty() {
				pool, _ = cpuset.Parse(live)
				because = []report.Evidence{pod.FileEvidence(file, "", live, "a container in the shared pool")}
			}
		}
	}
	reserved, _ := n.managers.ReservedCPUs()
	exclusive := topo.AllCPUs().Difference(pool).Difference(reserved)
	if pool.IsEmpty() || exclusive.IsEmpty() {
		return
	}
	f.Cap(report.Likely)
	f.Because = because
	f.State = "placed"
	f.Headline = check.Headline(fmt.Sprintf("the shared pool is CPUs %s and excludes %s", pool, exclusive))
	if int64(exclusive.Size()) > totalRequested {
		f.Figures = []report.Figure{report.FigureNote.Row(fmt.Sprintf("listed pods account for up to %d; the rest may be allocated to deleted pods", totalRequested))}
		f.Remedies = []check.Remedy{{Summary: "Check the assignments in cpu_manager_state. The next admission or a kubelet restart releases the CPUs of deleted pods."}}
	}
}
