package autoscaler

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/platform"
)

// Matches say which node group each node is in. No API object records that.
type Matches struct {
	// Ties has the nodes that are at least likely in a group, by name.
	Ties map[string]Tie
	// Counts are the nodes that are tied to each group. A node that can be in several groups counts for each.
	Counts []int64
}

// Match ties nodes to groups by provider ID or label, then by name prefix, then by instance type and the groups' sizes. nodes are all
// that Karpenter does not manage; complete is false if the list may lack some, so that sizes show nothing.
func Match(nodes []*corev1.Node, groups []Group, complete bool) Matches {
	m := Matches{Ties: map[string]Tie{}, Counts: make([]int64, len(groups))}
	var workers []*corev1.Node
	for _, node := range nodes {
		if tie, ok := TieOf(node, groups); ok {
			m.add(node, tie)
		} else if !IsControlPlane(node) {
			workers = append(workers, node)
		}
	}
	m.byPrefix(workers, groups)
	if complete {
		m.byDeclaredType(m.unmatched(workers), groups)
		m.bySize(m.unmatched(workers), groups)
	}
	return m
}

// IsControlPlane reports whether the node has a control plane role. Such a node is rarely in a node group.
func IsControlPlane(node *corev1.Node) bool { return platform.IsControlPlane(node) }

func (m *Matches) add(node *corev1.Node, tie Tie) {
	m.Ties[node.Name] = tie
	for _, i := range tie.Groups {
		m.Counts[i]++
	}
}

func (m *Matches) unmatched(nodes []*corev1.Node) []*corev1.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(node *corev1.Node) bool { return len(m.Ties[node.Name].Groups) > 0 })
}

// vacancy is how many nodes of a group are not matched yet. Without a status, only its maximum is known.
func (m *Matches) vacancy(groups []Group, i int) int {
	size := groups[i].Health.Total
	if groups[i].Declared {
		size = groups[i].Max
	}
	return int(min(max(size, m.Counts[i])-m.Counts[i], 1<<30))
}

func typeOf(node *corev1.Node) string { return node.Labels[corev1.LabelInstanceTypeStable] }

func (g Group) allowsType(node *corev1.Node) bool {
	return g.InstanceType == "" || typeOf(node) == "" || strings.EqualFold(g.InstanceType, typeOf(node))
}

// stem is the part of a group's name with which many providers begin the names of its nodes. Gardener's Machine Controller Manager
// puts a namespace and a dot before it.
func (g Group) stem() string {
	name := shortName(g.Name)
	return name[strings.LastIndex(name, ".")+1:]
}

// NamedAfter is the index of the group after which a node is named, or -1. The longest name wins.
func NamedAfter(node string, groups []Group) int {
	best, length := -1, 0
	for i := range groups {
		stem := groups[i].stem()
		switch {
		case stem == "" || !strings.HasPrefix(node, stem+"-"):
		case len(stem) > length:
			best, length = i, len(stem)
		case len(stem) == length:
			best = -1
		}
	}
	return best
}

// byPrefix skips a group with more such nodes than it has, because static nodes can be named alike.
func (m *Matches) byPrefix(workers []*corev1.Node, groups []Group) {
	named := make([][]*corev1.Node, len(groups))
	for _, node := range workers {
		if i := NamedAfter(node.Name, groups); i >= 0 && groups[i].allowsType(node) {
			named[i] = append(named[i], node)
		}
	}
	for i, nodes := range named {
		if len(nodes) > m.vacancy(groups, i) {
			continue
		}
		for _, node := range nodes {
			m.add(node, Tie{Groups: []int{i}, Field: "metadata.name", Value: node.Name})
		}
	}
}

// byDeclaredType matches a group that has as many unmatched nodes as there are of its instance type.
func (m *Matches) byDeclaredType(workers []*corev1.Node, groups []Group) {
	byType, claimed := map[string][]*corev1.Node{}, map[string]int{}
	for _, node := range workers {
		name := strings.ToLower(typeOf(node))
		byType[name] = append(byType[name], node)
	}
	for i, g := range groups {
		if m.vacancy(groups, i) > 0 {
			claimed[strings.ToLower(g.InstanceType)]++
		}
	}
	for i, g := range groups {
		name := strings.ToLower(g.InstanceType)
		if name != "" && claimed[name] == 1 && m.fills(groups, i, len(byType[name])) {
			m.addCounted(byType[name], []int{i})
		}
	}
}

// fills reports whether so many nodes are what a group lacks. For a declared group that is any size within its bounds.
func (m *Matches) fills(groups []Group, i, nodes int) bool {
	if groups[i].Declared {
		return m.Counts[i] == 0 && int64(nodes) >= groups[i].Min && nodes <= m.vacancy(groups, i)
	}
	return nodes == m.vacancy(groups, i)
}

func (m *Matches) addCounted(nodes []*corev1.Node, groups []int) {
	for _, node := range nodes {
		m.add(node, Tie{Groups: groups, Field: "metadata.labels[" + corev1.LabelInstanceTypeStable + "]", Value: typeOf(node), Counted: true})
	}
}

// bySize applies if the unmatched workers are exactly as many as the groups lack. Nodes of one shape are then taken for the group of
// their number, if the shapes and the groups have the same sizes.
func (m *Matches) bySize(workers []*corev1.Node, groups []Group) {
	var vacant, sizes []int
	total := 0
	for i := range groups {
		// If some nodes of a group bear its name, the others do too.
		if free := m.vacancy(groups, i); free > 0 && m.Counts[i] == 0 {
			vacant, sizes, total = append(vacant, i), append(sizes, free), total+free
		}
	}
	switch {
	case len(vacant) == 0:
		return
	case len(vacant) == 1 && m.fills(groups, vacant[0], len(workers)):
		if !slices.ContainsFunc(workers, func(node *corev1.Node) bool { return !groups[vacant[0]].allowsType(node) }) {
			m.addCounted(workers, vacant)
		}
		return
	case groups[vacant[0]].Declared, total != len(workers):
		return
	}
	for _, shape := range []func(*corev1.Node) string{typeOf, shapeOf, zonalShapeOf} {
		if classes := classify(workers, shape); sameSizes(classes, sizes) {
			for _, class := range classes {
				var candidates []int
				for k, i := range vacant {
					if sizes[k] == len(class) {
						candidates = append(candidates, i)
					}
				}
				m.addCounted(class, candidates)
			}
			return
		}
	}
	m.addCounted(workers, vacant)
}

// shapeOf is what the nodes of a group usually share: the instance type and the taints that no controller set.
func shapeOf(node *corev1.Node) string {
	shape := []string{typeOf(node)}
	for _, t := range node.Spec.Taints {
		if t.Key != ToBeDeletedTaint && t.Key != DeletionCandidateTaint && !strings.HasPrefix(t.Key, "node.kubernetes.io/") {
			shape = append(shape, t.ToString())
		}
	}
	slices.Sort(shape[1:])
	return strings.Join(shape, " ")
}

func zonalShapeOf(node *corev1.Node) string {
	return node.Labels[corev1.LabelTopologyZone] + " " + shapeOf(node)
}

func classify(nodes []*corev1.Node, shape func(*corev1.Node) string) [][]*corev1.Node {
	classes := map[string][]*corev1.Node{}
	for _, node := range nodes {
		key := shape(node)
		classes[key] = append(classes[key], node)
	}
	return slices.Collect(maps.Values(classes))
}

func sameSizes(classes [][]*corev1.Node, sizes []int) bool {
	var have []int
	for _, class := range classes {
		have = append(have, len(class))
	}
	slices.Sort(have)
	return slices.Equal(have, slices.Sorted(slices.Values(sizes)))
}
