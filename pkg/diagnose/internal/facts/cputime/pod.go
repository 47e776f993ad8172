package cputime

import (
	"github.com/noderes/kubectl-noderes/pkg/cgroup"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
)

// ancestors are the levels above the pods of a node, by path. All its pods share them.
var ancestors = facts.MemoizePerNode(func(*facts.Node) map[string]*Level { return map[string]*Level{} })

// Shared are the pod's level and those above it.
var Shared = facts.MemoizePerPod(func(c *facts.Pod) []*Level {
	if c.GroupsErr != nil {
		return nil
	}
	out := []*Level{ReadLevel(c.Node, cgroup.Pod, c.Object.Name, c.Groups.Pod, c.PodWants)}
	above := ancestors(c.Node)
	for _, g := range c.Groups.Ancestors {
		if above[g.Path] == nil {
			above[g.Path] = ReadLevel(c.Node, cgroup.ParsePath(g.Path).Level, g.Path, g, nil)
		}
		out = append(out, above[g.Path])
	}
	return out
})

// Containers are the levels of every container that has a cgroup.
var Containers = facts.MemoizePerPod(func(c *facts.Pod) []Container {
	var out []Container
	for _, k := range c.Containers() {
		if g, ok := c.QuotaGroup(k.Name); ok {
			own := ReadLevel(c.Node, cgroup.Container, k.Name, g, func() []cgroup.FileValues { return c.ContainerWants(k.Name) })
			out = append(out, Container{Container: k, Levels: append([]*Level{own}, Shared(c)...)})
		}
	}
	return out
})

// UsecPerTick is a tick of /proc/stat: USER_HZ is 100 wherever Kubernetes runs.
const UsecPerTick = 10_000

// UserAndSystemUsec returns a cgroup's user plus system CPU time. Unlike the root cgroup's usage_usec, this excludes steal time.
func UserAndSystemUsec(g cgroup.Group) (uint64, bool) {
	s, err := g.CPUStat()
	if err != nil {
		return 0, false
	}
	user, okUser := s.UserUsec()
	system, okSystem := s.SystemUsec()
	return user + system, okUser && okSystem && user+system >= user
}
