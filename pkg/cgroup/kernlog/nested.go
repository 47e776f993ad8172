package kernlog

import (
	"slices"
	"strings"
)

// dropOtherContainers removes the kills at the limits of the host's other containers, if the node is a container itself, as on kind:
// all of them share one kernel log. The node's own cgroup is learned from the kills of containers that the API knows.
// Kills for lack of memory on the whole host, or at a limit above the node, concern the node and are kept.
func (p *parser) dropOtherContainers() {
	root := p.ownRoot()
	if root == "" {
		return
	}
	other := func(k Kill) bool {
		return k.OOMMemcg != "" && !isBelow(k.OOMMemcg, root) && !isBelow(root, k.OOMMemcg)
	}
	p.log.Kills, p.log.NoKillable = slices.DeleteFunc(p.log.Kills, other), slices.DeleteFunc(p.log.NoKillable, other)
}

// ownRoot is the cgroup of the container that the node runs in. It is "" if there is none, no kill shows it, or the kills disagree.
func (p *parser) ownRoot() string {
	var roots []string
	for _, k := range p.log.Kills {
		if id := containerID(k.TaskMemcg); id != "" && p.clock.Ended != nil {
			if _, known := p.clock.Ended(id); known {
				roots = append(roots, nodeContainer(k.TaskMemcg))
			}
		}
	}
	if roots = slices.Compact(roots); len(roots) != 1 {
		return ""
	}
	return roots[0]
}

// nodeContainer is the cgroup of the innermost container that has a kubepods tree below it, "" if the path has none.
func nodeContainer(memcg string) string {
	elements := strings.Split(memcg, "/")
	belowKubepods := false
	for i, name := range slices.Backward(elements) {
		if belowKubepods && containerID(name) != "" {
			return strings.Join(elements[:i+1], "/")
		}
		belowKubepods = belowKubepods || strings.Contains(name, "kubepods")
	}
	return ""
}

// isBelow reports whether a cgroup is an ancestor's descendant, or that cgroup itself.
func isBelow(memcg, ancestor string) bool {
	return strings.HasPrefix(memcg+"/", strings.TrimSuffix(ancestor, "/")+"/")
}
