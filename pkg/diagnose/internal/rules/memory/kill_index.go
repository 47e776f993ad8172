package memory

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/cgroup/kernlog"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/memcg"
)

// killIndex holds the positions of kills in the node's kernel log, so that no pod has to read all of them.
type killIndex struct {
	byPod     map[string][]int // by the UID in the victim's cgroup
	byInvoker map[string][]int // kills that name no cgroup, by the ID of the container that met a limit
	// noVictimCgroup are the kills whose report does not name the victim's own cgroup.
	noVictimCgroup []kernlog.Kill
}

var killIndexOf = facts.MemoizePerNode(func(n *facts.Node) killIndex {
	index := killIndex{byPod: map[string][]int{}, byInvoker: map[string][]int{}}
	log, _ := n.KernelLog()
	for i, kill := range log.Kills {
		if uid := cgroup.ParsePath(victimCgroup(kill)).PodUID; uid != "" {
			index.byPod[uid] = append(index.byPod[uid], i)
		} else if id, ok := invokingContainerID(kill); ok {
			index.byInvoker[id] = append(index.byInvoker[id], i)
		}
		if kill.TaskMemcg == "" && kill.GroupKill == "" {
			index.noVictimCgroup = append(index.noVictimCgroup, kill)
		}
	}
	return index
})

// invokingContainerID returns the ID of the container that hit a memory limit, for an OOM report that names no other cgroup.
func invokingContainerID(kill kernlog.Kill) (string, bool) {
	namesNoCgroup := kill.OOMMemcg == "" && lacksVictimCgroup(kill)
	if kill.InvokedIn == "" || kill.Constraint != kernlog.ConstraintMemcg || !namesNoCgroup {
		return "", false
	}
	id, _, ok := cgroup.ParseContainerDir(kill.InvokedIn)
	return id, ok
}

// positionsFor returns the positions of a pod's kills in the kernel log, oldest first. A kill that names only the container that triggered
// it counts only if that container has its own limit.
func (index killIndex) positionsFor(pod *facts.Pod) []int {
	positions := slices.Clone(index.byPod[pod.UID])
	for _, container := range pod.Containers() {
		if len(memcg.ContainerLimits(container)) == 0 {
			continue
		}
		for _, id := range container.IDs() {
			positions = append(positions, index.byInvoker[id]...)
		}
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}

// podsByUID are the node's pods by the UID that names their cgroup.
var podsByUID = facts.MemoizePerNode(func(n *facts.Node) map[string]*corev1.Pod {
	pods := make(map[string]*corev1.Pod, len(n.Pods))
	for i := range n.Pods {
		pods[cgroup.PodUID(&n.Pods[i])] = &n.Pods[i]
	}
	return pods
})
