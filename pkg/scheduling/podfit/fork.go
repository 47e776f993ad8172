package podfit

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Fork is a clone of an indexed cluster, which many filters follow without counting all of its pods again. The caller passes each change
// of a node to [Fork.CountNode], and each move of a pod to the filters of [Fork.Counting].
type Fork struct {
	Cluster *Cluster

	index   *Index
	filters []*Filter
	// byAnchor finds filters by the pods that they may select, and byLabel by their own pod.
	byAnchor, byLabel positions
	// spreads are grouped by the domains with which they started. A group gets its own copy at its first change.
	spreads map[*domains][]*Spread
}

// Fork returns a clone of the cluster, without filters.
func (index *Index) Fork() *Fork {
	cluster := index.cluster.Clone()
	cluster.shared = nil // a filter that starts later must not join the domains of earlier ones
	return &Fork{Cluster: cluster, index: index, byAnchor: positions{}, byLabel: positions{}, spreads: map[*domains][]*Spread{}}
}

// Copy returns a filter of the index with counts of its own. It must precede every change.
func (f *Fork) Copy(original *Filter) *Filter {
	affinity := *original.affinity
	affinity.targets = maps.Clone(affinity.targets)
	affinity.conflictKeys = slices.Clip(affinity.conflictKeys)
	affinity.conflicts = make(map[domain][]conflict, len(affinity.conflicts))
	for place, conflicts := range original.affinity.conflicts {
		affinity.conflicts[place] = slices.Clone(conflicts)
	}
	filter := *original
	filter.cluster = f.Cluster
	filter.affinity = &affinity
	filter.Spreads = nil
	for _, spread := range original.Spreads {
		own := *spread
		own.Pods = maps.Clone(spread.Pods)
		filter.Spreads = append(filter.Spreads, &own)
	}
	return f.follow(&filter)
}

// FilterFor is [Cluster.FilterFor] at any later time.
func (f *Fork) FilterFor(pod *corev1.Pod) *Filter { return f.follow(f.Cluster.FilterFor(pod)) }

func (f *Fork) follow(filter *Filter) *Filter {
	f.byAnchor.add(len(f.filters), f.index.anchorsOfFilter(filter)...)
	f.byLabel.add(len(f.filters), labelsOf(filter.pod)...)
	f.filters = append(f.filters, filter)
	for _, spread := range filter.Spreads {
		f.spreads[spread.domains] = append(f.spreads[spread.domains], spread)
	}
	return filter
}

// Counting returns the filters to which the place of a pod matters. repels are the [AntiAffinityTerms] of that pod.
func (f *Fork) Counting(pod *corev1.Pod, repels []Term) (filters []*Filter) {
	candidates := append(f.byAnchor.under(labelsOf(pod)), f.byLabel.under(f.index.anchorsOfTerms(repels))...)
	slices.Sort(candidates)
	for _, i := range slices.Compact(candidates) {
		if f.filters[i].counts(pod, repels) {
			filters = append(filters, f.filters[i])
		}
	}
	return filters
}

func (f *Filter) counts(other *corev1.Pod, repels []Term) bool {
	own := f.affinity
	hasAffinity := maySelect(own.attracts, other) || maySelect(own.repels, other) || maySelect(repels, own.pod)
	return hasAffinity || slices.ContainsFunc(f.Spreads, func(spread *Spread) bool { return spread.selects(other) })
}

func maySelect(terms []Term, pod *corev1.Pod) bool {
	return slices.ContainsFunc(terms, func(term Term) bool { return term.Match(pod) != NoMatch })
}

// CountPod notes that a pod came to a node, if delta is 1, or left it, if delta is -1.
func (f *Filter) CountPod(pod *corev1.Pod, node *corev1.Node, delta int) { f.count(pod, node, delta) }

// CountNode notes that a node is new, or has other labels or taints. pods are those that it had at that moment.
func (f *Fork) CountNode(node *corev1.Node, pods []*corev1.Pod) {
	for original, spreads := range f.spreads {
		_, wasIncluded := spreads[0].included[node.Name]
		if spreads[0].includes(node) == wasIncluded {
			continue
		}
		if spreads[0].domains == original {
			own := &domains{included: maps.Clone(original.included), sizes: maps.Clone(original.sizes)}
			for _, spread := range spreads {
				spread.domains = own
			}
		}
		if wasIncluded {
			exclude(spreads, node, pods)
		} else {
			include(spreads, node, pods)
		}
	}
}

// include adds a node to the domains that some constraints share.
func include(spreads []*Spread, node *corev1.Node, pods []*corev1.Pod) {
	shared := spreads[0].domains
	value := node.Labels[spreads[0].TopologyKey]
	shared.add(node.Name, value)
	if shared.sizes[value] == 1 {
		for _, spread := range spreads {
			spread.Pods[value] = 0
			spread.fewest = nil
		}
	}
	countPods(spreads, node, pods, 1)
}

// exclude drops a node, and its domain if that has no other.
func exclude(spreads []*Spread, node *corev1.Node, pods []*corev1.Pod) {
	countPods(spreads, node, pods, -1)
	shared := spreads[0].domains
	value := shared.included[node.Name]
	delete(shared.included, node.Name)
	shared.sizes[value]--
	if shared.sizes[value] == 0 {
		for _, spread := range spreads {
			delete(spread.Pods, value)
			spread.fewest = nil
		}
	}
}
