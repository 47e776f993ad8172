package placement

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// servicesOn says that services of the node may run on CPUs that a container owns: the kubelet keeps other pods off them, and nothing
// else. Where processes outside of the pods' cgroups were read, it names them.
func (n *nodeView) servicesOn(set cpuset.Set) []report.Figure {
	const keptOff = " can also run on these CPUs: the kubelet excludes only pods (isolcpus, or CPUAffinity in systemd's system.conf, excludes services)"
	processes, _ := n.Processes()
	first, others, known := "", 0, false
	for _, p := range processes {
		allowed, err := cpuset.Parse(p.CPUsAllowed)
		if err != nil || p.CPUsAllowed == "" || !p.HasMemory || p.Cgroup == "" || cgroup.ParsePath(p.Cgroup).PodUID != "" {
			continue
		}
		known = true
		switch {
		case allowed.Intersection(set).IsEmpty():
		case first == "":
			first = p.Name
		default:
			others++
		}
	}
	who := first
	switch isolated, _, ok := n.managers.IsolatedCPUs(); {
	case known && first == "", !known && ok && set.IsSubsetOf(isolated):
		return nil
	case !known:
		who = "the node's services"
	case others > 0:
		who = fmt.Sprintf("%s and %s on the node", first, check.Plural(int64(others), "more process"))
	}
	return []report.Figure{{Name: "host", Text: who + keptOff}}
}
