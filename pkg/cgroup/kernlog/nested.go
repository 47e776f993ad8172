package kernlog

import (
	"path"
	"slices"
	"strings"
)

// dropOtherNodes removes the kills of other nodes that share this node's kernel, as on kind. It learns this node's cgroups from the kills
// of containers that the API knows. If there are none and the node counts no kill, all kills inside nested nodes are removed. Host-wide
// kills, and kills at a limit above the node, are kept.
func (p *parser) dropOtherNodes() {
	var roots, trees []string
	for _, k := range p.log.Kills {
		if p.isKnownContainer(containerID(k.TaskMemcg)) {
			roots = append(roots, nodeContainer(k.TaskMemcg))
			trees = append(trees, podTree(k.TaskMemcg))
		}
	}
	root := commonValue(roots)
	tree := commonValue(trees)
	nodeHasNoKill := len(roots) == 0 && p.clock.NoPodKilled
	onOtherNode := func(k Kill) bool {
		if nestedNode := nodeContainer(k.TaskMemcg); nestedNode != "" && nodeHasNoKill {
			return k.OOMMemcg != "" && isBelow(k.OOMMemcg, nestedNode)
		}
		return isInOtherPodTree(k.OOMMemcg, tree) || isOnOtherBranch(k.OOMMemcg, root)
	}
	p.log.NodeCgroup = root
	p.log.Kills = slices.DeleteFunc(p.log.Kills, onOtherNode)
	p.log.NoKillable = slices.DeleteFunc(p.log.NoKillable, onOtherNode)
}

// isInOtherPodTree reports whether a cgroup is below another kubelet's kubepods cgroup than ownTree. It compares their parents, because
// the name of that cgroup differs by cgroup driver.
func isInOtherPodTree(memcg, ownTree string) bool {
	tree := podTree(memcg)
	return ownTree != "" && tree != "" && path.Dir(tree) != path.Dir(ownTree)
}

// isOnOtherBranch reports whether a cgroup is neither inside nor above the node's cgroup. It returns false if either is unknown.
func isOnOtherBranch(memcg, nodeCgroup string) bool {
	if nodeCgroup == "" || memcg == "" {
		return false
	}
	return !isBelow(memcg, nodeCgroup) && !isBelow(nodeCgroup, memcg)
}

// isKnownContainer reports whether the API knows a container on this node.
func (p *parser) isKnownContainer(id string) (known bool) {
	if id != "" && p.clock.Run != nil {
		_, known = p.clock.Run(id)
	}
	if id != "" && !known && p.clock.Ended != nil {
		_, known = p.clock.Ended(id)
	}
	return known
}

// commonValue returns the value that all elements share, or "" if they differ or there are none.
func commonValue(values []string) string {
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
