package kernlog

import (
	"path"
	"slices"
	"strings"
)

// dropOtherNodes removes the kills that share the kernel with this node, but are not its own: those in another kubelet's tree of
// pods and, if the node is a container itself, as on kind, those in the host's other containers. The node's cgroups are learned from
// the kills of containers that the API knows. If there is none, and the node's cgroups count no kill, every nested node with a killed
// pod is another one. Kills for lack of memory on the whole host, or at a limit above the node, are kept.
func (p *parser) dropOtherNodes() {
	var roots, trees []string
	for _, k := range p.log.Kills {
		if p.isOwn(containerID(k.TaskMemcg)) {
			roots = append(roots, nodeContainer(k.TaskMemcg))
			trees = append(trees, podTree(k.TaskMemcg))
		}
	}
	root := agreed(roots)
	tree := agreed(trees)
	other := func(k Kill) bool {
		if in := nodeContainer(k.TaskMemcg); in != "" && len(roots) == 0 && p.clock.NoPodKilled {
			return k.OOMMemcg != "" && isBelow(k.OOMMemcg, in)
		}
		if in := podTree(k.OOMMemcg); tree != "" && in != "" && path.Dir(in) != path.Dir(tree) { // the name differs by cgroup driver
			return true
		}
		if root == "" || k.OOMMemcg == "" {
			return false
		}
		return !isBelow(k.OOMMemcg, root) && !isBelow(root, k.OOMMemcg)
	}
	p.log.NodeCgroup = root
	p.log.Kills = slices.DeleteFunc(p.log.Kills, other)
	p.log.NoKillable = slices.DeleteFunc(p.log.NoKillable, other)
}

// isOwn reports whether the API knows a container on this node.
func (p *parser) isOwn(id string) (known bool) {
	if id != "" && p.clock.Run != nil {
		_, known = p.clock.Run(id)
	}
	if id != "" && !known && p.clock.Ended != nil {
		_, known = p.clock.Ended(id)
	}
	return known
}

// agreed is the value that all have, else "".
func agreed(values []string) string {
	values = slices.Compact(values)
	if len(values) != 1 {
		return ""
	}
	return values[0]
}

// podTree is the outermost cgroup in a path that holds all pods of a kubelet, "" if there is none.
func podTree(memcg string) string {
	elements := strings.Split(memcg, "/")
	i := slices.IndexFunc(elements, func(name string) bool { return name == "kubepods" || strings.HasSuffix(name, "kubepods.slice") })
	return strings.Join(elements[:i+1], "/")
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
