package snapshot

import (
	"bytes"
	"encoding/json"
	"iter"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
)

// partPods is the number of pods after which a part of a split snapshot takes no further node.
const partPods = 1000

// SplitByNode yields parts of the snapshot, each with the pods of some nodes and with all other data. Each node's pods are in one part.
// A caller that needs one node at a time can then let go of each part's decoded pods, which take over a kilobyte each however few fields
// they have. Only a large snapshot from a live cluster is split. Any other is yielded whole.
func (s *Snapshot) SplitByNode() iter.Seq[*Snapshot] {
	return func(yield func(*Snapshot) bool) {
		podsByNode := s.rawPodsByNode()
		if podsByNode == nil {
			yield(s)
			return
		}
		var part [][]byte
		for i, pods := range podsByNode {
			part = append(part, pods...)
			podsByNode[i] = nil
			if len(part) < partPods && i < len(podsByNode)-1 {
				continue
			}
			if !yield(s.withRawPods(part)) {
				return
			}
			part = nil
		}
	}
}

// rawPodsByNode returns the JSON of the pods, grouped by node in the order of each node's first pod. It returns nil if the snapshot should
// not be split.
func (s *Snapshot) rawPodsByNode() [][][]byte {
	// The collector uses a Builder, which sets decoded but leaves the pods as JSON.
	collected := s.decoded != nil && s.decoded["pods"] == nil && s.edited == nil
	if !collected {
		return nil
	}
	data, err := s.file(listPath("pods"))
	if err != nil {
		return nil
	}
	items, err := listItems(data)
	if err != nil || len(items) <= partPods {
		return nil
	}
	var groups [][][]byte
	groupOf := map[string]int{}
	for _, item := range items {
		var pod struct{ Spec struct{ NodeName string } }
		if json.Unmarshal(item, &pod) != nil {
			return nil
		}
		group, known := groupOf[pod.Spec.NodeName]
		if !known {
			group = len(groups)
			groupOf[pod.Spec.NodeName] = group
			groups = append(groups, nil)
		}
		groups[group] = append(groups[group], item)
	}
	return groups
}

// withRawPods returns a copy of the snapshot that has only these pods.
func (s *Snapshot) withRawPods(pods [][]byte) *Snapshot {
	part := *s
	part.added = map[string][]byte{}
	maps.Copy(part.added, s.added)
	part.added[listPath("pods")] = slices.Concat([]byte(listHead), bytes.Join(pods, []byte(",")), []byte(listEnd))
	part.derived = &sync.Map{}
	part.nodes = map[string]*Node{} // each Node refers to its snapshot, and would keep the part in memory
	part.rawIndexes = map[string]func() *rawIndex{}
	part.losses = maps.Clone(s.losses)
	part.pods = lazyList[corev1.Pod](&part, "pods", corev1.SchemeGroupVersion, "Pod")
	part.podsByNode = sync.OnceValue(part.indexPods)
	part.podsByOwner = sync.OnceValue(part.indexOwners)
	return &part
}
