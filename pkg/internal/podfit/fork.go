package podfit

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// This file lets many filters follow one changing cluster, without counting all of its pods again.

// Fork returns the filter for a clone of its cluster, with counts of its own. The caller passes each change of that clone to
// [Filter.CountPod] or [Filter.CountNode].
func (f *Filter) Fork(clone *Cluster) *Filter {
	affinity := *f.affinity
	affinity.targets = maps.Clone(affinity.targets)
	affinity.conflictKeys = slices.Clip(affinity.conflictKeys)
	affinity.conflicts = make(map[domain][]conflict, len(affinity.conflicts))
	for place, conflicts := range f.affinity.conflicts {
		affinity.conflicts[place] = slices.Clone(conflicts)
	}
	fork := *f
	fork.cluster = clone
	fork.affinity = &affinity
	fork.Spreads = nil
	for _, spread := range f.Spreads {
		own := *spread
		own.sharesNodes = true
		own.Pods = maps.Clone(spread.Pods)
		fork.Spreads = append(fork.Spreads, &own)
	}
	return &fork
}

// Counts reports whether the place of another pod matters to the filter. repels are the [AntiAffinityTerms] of that pod.
func (f *Filter) Counts(other *corev1.Pod, repels []Term) bool {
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
func (f *Filter) CountNode(node *corev1.Node, pods []*corev1.Pod) {
	for _, spread := range f.Spreads {
		isIncluded := hasAllKeys(node, f.Spreads) && spread.includes(node)
		_, wasIncluded := spread.included[node.Name]
		if isIncluded && !wasIncluded {
			spread.include(node, pods)
		} else if !isIncluded && wasIncluded {
			spread.exclude(node, pods)
		}
	}
}

func (s *Spread) include(node *corev1.Node, pods []*corev1.Pod) {
	s.ownNodes()
	value := node.Labels[s.TopologyKey]
	s.included[node.Name] = value
	s.sizes[value]++
	s.Pods[value] += 0 // an empty domain counts
	s.fewest = nil
	for _, pod := range pods {
		s.count(pod, node, 1)
	}
}

// exclude drops a node, and its domain if that has no other.
func (s *Spread) exclude(node *corev1.Node, pods []*corev1.Pod) {
	for _, pod := range pods {
		s.count(pod, node, -1)
	}
	s.ownNodes()
	value := s.included[node.Name]
	delete(s.included, node.Name)
	s.sizes[value]--
	if s.sizes[value] == 0 {
		delete(s.Pods, value)
		s.fewest = nil
	}
}

func (s *Spread) ownNodes() {
	if s.sharesNodes {
		s.included = maps.Clone(s.included)
		s.sizes = maps.Clone(s.sizes)
		s.sharesNodes = false
	}
}
