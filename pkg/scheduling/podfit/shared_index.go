package podfit

import (
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
)

// sharedIndex is an [Index] that is built at its first use, and is safe for concurrent use.
type sharedIndex struct {
	cluster *Cluster

	mu    sync.Mutex
	index *Index
}

// ShareIndex lets [Cluster.FilterFor] use one [Index] for the cluster and its clones, until a clone's nodes or pods change. A trial for each
// workload then does not read every pod.
func (c *Cluster) ShareIndex() { c.shared = &sharedIndex{cluster: c.Clone()} }

func (s *sharedIndex) filterOn(cluster *Cluster, pod *corev1.Pod) *Filter {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.index == nil {
		s.index = NewIndex(s.cluster)
	}
	return s.index.filterOn(cluster, pod)
}

// hasPodsOf reports whether a clone still has the nodes and pods of the original. A host replaces its list of pods at each change, so it is
// enough to compare the lists' addresses.
func (c *Cluster) hasPodsOf(original *Cluster) bool {
	return slices.EqualFunc(c.Hosts, original.Hosts, func(left, right Host) bool {
		return left.Node == right.Node && len(left.Pods) == len(right.Pods) && (len(left.Pods) == 0 || &left.Pods[0] == &right.Pods[0])
	})
}
