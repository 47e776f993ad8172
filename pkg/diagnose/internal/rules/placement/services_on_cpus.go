package placement

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/alloc/cpuset"
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// hostProcessFigures warns that host services can run on a container's exclusive CPUs, because the kubelet excludes only other pods.
// It names the processes if they were read.
func (n *nodeView) hostProcessFigures(set cpuset.Set) []report.Figure {
	const warning = " can also run on these CPUs: the kubelet excludes only pods (isolcpus, or CPUAffinity in systemd's system.conf, excludes services)"
	processes, _ := n.Processes()
	first := ""
	others := 0
	known := false
	for _, p := range processes {
		allowed, err := cpuset.Parse(p.CPUsAllowed)
		hostProcess := p.HasMemory && p.Cgroup != "" && cgroup.ParsePath(p.Cgroup).PodUID == ""
		if err != nil || p.CPUsAllowed == "" || !hostProcess {
			continue
		}
		known = true
		switch {
		case allowed.Intersection(set).IsEmpty():
			continue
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
	return []report.Figure{{Name: "host", Text: who + warning}}
}
