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
		own.Pods = maps.Clone(spread.Pods)
		fork.Spreads = append(fork.Spreads, &own)
	}
	return &fork
}

// CountPod notes that a pod came to a node, if delta is 1, or left it, if delta is -1.
func (f *Filter) CountPod(pod *corev1.Pod, node *corev1.Node, delta int) { f.count(pod, node, delta) }

// CountNode notes that a node is new, or has other taints. pods are those that it had at that moment.
func (f *Filter) CountNode(node *corev1.Node, pods []*corev1.Pod) {
	for _, spread := range f.Spreads {
		isIncluded := hasAllKeys(node, f.Spreads) && spread.includes(node)
		if isIncluded && !spread.included[node.Name] {
			spread.include(node, pods)
		} else if !isIncluded && spread.included[node.Name] {
			spread.exclude(node, pods, f.cluster)
		}
	}
}

func (s *Spread) include(node *corev1.Node, pods []*corev1.Pod) {
	s.included = maps.Clone(s.included) // forks share it
	s.included[node.Name] = true
	s.Pods[node.Labels[s.TopologyKey]] += 0 // an empty domain counts
	s.fewest = nil
	for _, pod := range pods {
		s.count(pod, node, 1)
	}
}

// exclude drops a node, and its domain if that has no other.
func (s *Spread) exclude(node *corev1.Node, pods []*corev1.Pod, cluster *Cluster) {
	for _, pod := range pods {
		s.count(pod, node, -1)
	}
	s.included = maps.Clone(s.included)
	delete(s.included, node.Name)
	value := node.Labels[s.TopologyKey]
	sharesDomain := func(host Host) bool { return s.included[host.Node.Name] && host.Node.Labels[s.TopologyKey] == value }
	if !slices.ContainsFunc(cluster.Hosts, sharesDomain) {
		delete(s.Pods, value)
		s.fewest = nil
	}
}
