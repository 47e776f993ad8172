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
	// podOfContainer has the UID in a victim's cgroup by the container ID in it.
	podOfContainer map[string]string
	// noVictimCgroup are the kills whose report does not name the victim's own cgroup.
	noVictimCgroup []kernlog.Kill
}

var killIndexOf = facts.MemoizePerNode(func(n *facts.Node) killIndex {
	index := killIndex{byPod: map[string][]int{}, byInvoker: map[string][]int{}, podOfContainer: map[string]string{}}
	log, _ := n.KernelLog()
	for i, kill := range log.Kills {
		if victim := cgroup.ParsePath(victimCgroup(kill)); victim.PodUID != "" {
			index.byPod[victim.PodUID] = append(index.byPod[victim.PodUID], i)
			index.podOfContainer[victim.ContainerID] = victim.PodUID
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
	positions := slices.Clone(index.byPod[cgroupUID(pod.Node, pod.Object)])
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
		pods[cgroupUID(n, &n.Pods[i])] = &n.Pods[i]
	}
	return pods
})

// cgroupUID returns the UID that names a pod's cgroup. kubectl describe prints none, but the kill of one of its containers shows it.
func cgroupUID(n *facts.Node, pod *corev1.Pod) string {
	if uid := cgroup.PodUID(pod); uid != "" {
		return uid
	}
	for _, container := range facts.ContainersOf(pod) {
		for _, id := range container.IDs() {
			if uid := killIndexOf(n).podOfContainer[id]; uid != "" {
				return uid
			}
		}
	}
	return ""
}
