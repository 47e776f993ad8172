package workload

import (
	"hash/crc32"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Names has the sorted checksums of the names and owners that a scan has seen. Its bundle lacks most healthy pods, and the names
// themselves would make it much larger.
type Names []uint32

// Has reports whether a name or owner was seen in a namespace. The namespace "" has those that the scan itself was asked about.
func (n Names) Has(namespace string, sought Sought) bool {
	_, found := slices.BinarySearch(n, checksumOf(namespace, sought))
	return found
}

func checksumOf(namespace string, sought Sought) uint32 {
	return crc32.ChecksumIEEE([]byte(namespace + " " + sought.String()))
}

// NameSet collects [Names].
type NameSet struct {
	checksums map[uint32]bool
	// controllers are those of which a pod has been added. Its other pods have the same owners.
	controllers map[Subject]bool
}

// NewNameSet returns an empty set.
func NewNameSet() NameSet { return NameSet{map[uint32]bool{}, map[Subject]bool{}} }

// Add records a name or owner that exists.
func (s NameSet) Add(namespace string, sought Sought) {
	s.checksums[checksumOf(namespace, sought)] = true
}

// AddPod records the controllers of a pod, or the pod if it has none. Each of its labels may name its owner.
func (s NameSet) AddPod(pod *metav1.ObjectMeta) {
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind != "Node" {
		controller := Subject{owner.Kind, pod.Namespace, owner.Name}
		if s.controllers[controller] {
			return
		}
		s.controllers[controller] = true
	}
	for _, subject := range subjectsOf(pod) {
		s.Add(pod.Namespace, Sought{Kind: subject.Kind, Name: subject.Name})
		s.Add(pod.Namespace, Sought{Name: subject.Name})
	}
	for key, value := range pod.Labels {
		s.Add(pod.Namespace, Sought{OwnerLabel: key, Owner: value})
	}
}

// Sorted returns the names so far. The result is not nil.
func (s NameSet) Sorted() Names { return append(Names{}, slices.Sorted(maps.Keys(s.checksums))...) }
