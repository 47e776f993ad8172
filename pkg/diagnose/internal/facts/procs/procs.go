// Package procs joins the node's processes with the containers that they run in.
package procs

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// byPod indexes processes by pod UID, then by container ID.
var byPod = facts.MemoizePerNode(func(n *facts.Node) map[string]map[string][]cgroup.Process {
	all, err := n.Processes()
	if err != nil {
		return nil
	}
	index := map[string]map[string][]cgroup.Process{}
	for _, p := range all {
		if info := cgroup.ParsePath(p.Cgroup); info.ContainerID != "" && !info.Deleted {
			if index[info.PodUID] == nil {
				index[info.PodUID] = map[string][]cgroup.Process{}
			}
			index[info.PodUID][info.ContainerID] = append(index[info.PodUID][info.ContainerID], p)
		}
	}
	return index
})

// Of returns the processes of the container's current run, ordered by PID.
func Of(c *facts.Pod, k facts.Container) []cgroup.Process {
	if k.Status == nil {
		return nil
	}
	return slices.Clone(byPod(c.Node)[c.UID][cgroup.ContainerID(k.Status.ContainerID)])
}

// Unlisted returns the pod's processes whose container ID is neither k's current nor its previous one, ordered by PID. That includes the
// processes of the pod's other containers.
func Unlisted(c *facts.Pod, k facts.Container) []cgroup.Process {
	var out []cgroup.Process
	for id, list := range byPod(c.Node)[c.UID] {
		if !slices.Contains(k.IDs(), id) {
			out = append(out, list...)
		}
	}
	slices.SortFunc(out, func(a, b cgroup.Process) int { return a.PID - b.PID })
	return out
}

// WithOOMScores returns the processes of a running container whose memory and oom_score_adj were read.
func WithOOMScores(c *facts.Pod, k facts.Container) []cgroup.Process {
	if !k.Running() {
		return nil
	}
	return slices.DeleteFunc(Of(c, k), func(p cgroup.Process) bool { return !p.HasOOMScoreAdj || !p.HasMemory })
}

// OOMScoreAdjs returns the distinct oom_score_adj values of a running container's processes.
func OOMScoreAdjs(c *facts.Pod, k facts.Container) []int {
	var out []int
	for _, p := range WithOOMScores(c, k) {
		out = append(out, p.OOMScoreAdj)
	}
	slices.Sort(out)
	return slices.Compact(out)
}
