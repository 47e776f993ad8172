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
func Of(pod *facts.Pod, container facts.Container) []cgroup.Process {
	if container.Status == nil {
		return nil
	}
	return slices.Clone(byPod(pod.Node)[pod.UID][cgroup.ContainerID(container.Status.ContainerID)])
}

// Unlisted returns the pod's processes that belong to neither the current nor the previous run of the container, ordered by PID. That
// includes the processes of the pod's other containers.
func Unlisted(pod *facts.Pod, container facts.Container) []cgroup.Process {
	var out []cgroup.Process
	for id, list := range byPod(pod.Node)[pod.UID] {
		if !slices.Contains(container.IDs(), id) {
			out = append(out, list...)
		}
	}
	slices.SortFunc(out, func(left, right cgroup.Process) int { return left.PID - right.PID })
	return out
}

// WithOOMScores returns the processes of a running container whose memory and oom_score_adj were read.
func WithOOMScores(pod *facts.Pod, container facts.Container) []cgroup.Process {
	if !container.Running() {
		return nil
	}
	return slices.DeleteFunc(Of(pod, container), func(p cgroup.Process) bool { return !p.HasOOMScoreAdj || !p.HasMemory })
}

// OOMScoreAdjs returns the distinct oom_score_adj values of a running container's processes.
func OOMScoreAdjs(pod *facts.Pod, container facts.Container) []int {
	var out []int
	for _, p := range WithOOMScores(pod, container) {
		out = append(out, p.OOMScoreAdj)
	}
	slices.Sort(out)
	return slices.Compact(out)
}
