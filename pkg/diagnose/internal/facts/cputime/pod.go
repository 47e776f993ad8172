package cputime

import (
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// ancestorLevels are the levels above the pods of a node, by path. All its pods share them.
var ancestorLevels = facts.MemoizePerNode(func(*facts.Node) map[string]*Level { return map[string]*Level{} })

// PodAndAncestorLevels are the pod's level and those above it.
var PodAndAncestorLevels = facts.MemoizePerPod(func(pod *facts.Pod) []*Level {
	if pod.GroupsErr != nil {
		return nil
	}
	out := []*Level{ReadLevel(pod.Node, cgroup.Pod, pod.Object.Name, pod.Groups.Pod, pod.PodWants)}
	above := ancestorLevels(pod.Node)
	for _, g := range pod.Groups.Ancestors {
		if above[g.Path] == nil {
			above[g.Path] = ReadLevel(pod.Node, cgroup.ParsePath(g.Path).Level, g.Path, g, nil)
		}
		out = append(out, above[g.Path])
	}
	return out
})

// Containers are the levels of every container that has a cgroup.
var Containers = facts.MemoizePerPod(func(pod *facts.Pod) []Container {
	var out []Container
	for _, container := range pod.Containers() {
		if g, ok := pod.QuotaGroup(container.Name); ok {
			own := ReadLevel(pod.Node, cgroup.Container, container.Name, g, func() []cgroup.FileValues { return pod.ContainerWants(container.Name) })
			read := Container{Container: container, Levels: append([]*Level{own}, PodAndAncestorLevels(pod)...)}
			discardThrottlingByExec(pod, read)
			out = append(out, read)
		}
	}
	return out
})
