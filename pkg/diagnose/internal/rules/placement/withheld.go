package placement

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// inferExclusiveCPUs derives the exclusively assigned CPUs from the cpuset of a container in the shared pool, when no checkpoint was read.
func (n *nodeView) inferExclusiveCPUs(f *check.Finding) {
	topo, err := n.Topology()
	if static, _ := n.StaticCPU(); err != nil || !static {
		return
	}
	var pool cpuset.Set
	var because []report.Evidence
	var entitled int64
	for i := range n.Pods {
		if !facts.IsActivePod(&n.Pods[i]) {
			continue
		}
		pod := n.pod(&n.Pods[i])
		for _, container := range pod.Containers() {
			own, _ := alloc.GuaranteedCPUs(pod.Object, container.Name, pod.Rules)
			entitled += own
			if live, file, ok := pod.LiveCPUs(container.Name); ok && own == 0 && pool.IsEmpty() {
				pool, _ = cpuset.Parse(live)
				because = []report.Evidence{pod.FileEvidence(file, "", live, "a container in the shared pool")}
			}
		}
	}
	reserved, _ := n.managers.ReservedCPUs()
	withheld := topo.AllCPUs().Difference(pool).Difference(reserved)
	if pool.IsEmpty() || withheld.IsEmpty() {
		return
	}
	f.Cap(report.Likely)
	f.Because = because
	f.State = "placed"
	f.Headline = check.Headline(fmt.Sprintf("the shared pool is CPUs %s and excludes %s", pool, withheld))
	if int64(withheld.Size()) > entitled {
		f.Figures = []report.Figure{report.FigureNote.Row(fmt.Sprintf("listed pods account for up to %d; the rest may be allocated to deleted pods", entitled))}
		f.Remedies = []check.Remedy{{Summary: "Check the assignments in cpu_manager_state. The next admission or a kubelet restart releases the CPUs of deleted pods."}}
	}
}
