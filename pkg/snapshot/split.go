package snapshot

import (
	"iter"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// partPods is the number of pods after which a part of a split snapshot takes no further node.
const partPods = 1000

// Replica is a pod that equals a stored pod in all other fields that were collected.
type Replica struct {
	// Of is the namespace/name of the stored pod.
	Of         string
	Name, Node string
	UID        types.UID
	// Created and Started are Unix times, or 0.
	Created, Started int64
}

// Apply sets the fields of a pod in which replicas differ.
func (r *Replica) Apply(pod *corev1.Pod) {
	pod.Name = r.Name
	pod.UID = r.UID
	pod.Spec.NodeName = r.Node
	pod.CreationTimestamp = metav1.Time{}
	pod.Status.StartTime = nil
	if r.Created != 0 {
		pod.CreationTimestamp = metav1.Unix(r.Created, 0)
	}
	if r.Started != 0 {
		pod.Status.StartTime = new(metav1.Unix(r.Started, 0))
	}
}

// foldedPod is a stored pod or, if replica is set, a replica of it.
type foldedPod struct {
	stored  *corev1.Pod
	replica *Replica
}

func (p foldedPod) node() string {
	if p.replica != nil {
		return p.replica.Node
	}
	return p.stored.Spec.NodeName
}

// WithReplicas returns a copy of the snapshot whose Pods also has the replicas. They need no decoding, and share the memory of their stored
// pods. They are in no file, so the copy must not be written as a bundle.
func (s *Snapshot) WithReplicas(replicas []Replica) *Snapshot {
	if len(replicas) == 0 {
		return s
	}
	pods, err := s.Pods()
	if err != nil {
		return s
	}
	folded := make([]foldedPod, 0, len(pods)+len(replicas))
	byName := make(map[string]*corev1.Pod, len(pods))
	for i := range pods {
		byName[pods[i].Namespace+"/"+pods[i].Name] = &pods[i]
		folded = append(folded, foldedPod{stored: &pods[i]})
	}
	for i := range replicas {
		if stored := byName[replicas[i].Of]; stored != nil { // an unreadable pod has already made the list partial
			folded = append(folded, foldedPod{stored, &replicas[i]})
		}
	}
	whole := s.withFoldedPods(folded)
	whole.unfolded = s
	return whole
}

// WithoutReplicas returns the snapshot that [Snapshot.WithReplicas] was called on, for a caller that needs only one pod of each kind.
func (s *Snapshot) WithoutReplicas() *Snapshot {
	if s.unfolded == nil || s.edited != nil {
		return s
	}
	return s.unfolded
}

// SplitByNode yields parts of the snapshot, each with the pods of some nodes and with all other data. Each node's pods are in one part.
// A caller that needs one node at a time can then let go of each part's pods, which take over a kilobyte each however few fields
// they have. Only a large snapshot with replicas is split. Any other is yielded whole.
func (s *Snapshot) SplitByNode() iter.Seq[*Snapshot] {
	return func(yield func(*Snapshot) bool) {
		if len(s.folded) <= partPods || s.edited != nil {
			yield(s)
			return
		}
		byNode := map[string][]foldedPod{}
		for _, pod := range s.folded {
			byNode[pod.node()] = append(byNode[pod.node()], pod)
		}
		var part []foldedPod
		for i, node := range slices.Sorted(maps.Keys(byNode)) {
			part = append(part, byNode[node]...)
			if len(part) < partPods && i < len(byNode)-1 {
				continue
			}
			if !yield(s.withFoldedPods(part)) {
				return
			}
			part = nil
		}
	}
}

// withFoldedPods returns a copy of the snapshot that has only these pods.
func (s *Snapshot) withFoldedPods(folded []foldedPod) *Snapshot {
	part := *s
	part.folded = folded
	part.derived = &sync.Map{}
	part.nodes = map[string]*Node{} // each Node refers to its snapshot, and would keep the part in memory
	part.pods = sync.OnceValues(func() ([]corev1.Pod, error) {
		pods := make([]corev1.Pod, len(folded))
		for i, pod := range folded {
			pods[i] = *pod.stored
			if pod.replica != nil {
				pod.replica.Apply(&pods[i])
			}
		}
		return pods, nil
	})
	part.podsByNode = sync.OnceValue(part.indexPods)
	part.podsByOwner = sync.OnceValue(part.indexOwners)
	return &part
}
