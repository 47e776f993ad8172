package snapshot

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/fragment"
)

// Names that earlier releases gave to what an excerpt did not name. Their bundles still have them. Now such a name is "<unknown>".
const (
	// UnnamedNode is the node of a log that names none.
	UnnamedNode = "node"
	// UnnamedPod is the name and the namespace of the pod of a container that kubectl describe has printed alone.
	UnnamedPod = "unnamed"
)

// OnlyLog is the node of an input that consists of its kernel log or its kubelet's.
func (s *Snapshot) OnlyLog() (node string, ok bool) {
	_, podsErr := s.Pods()
	_, nodesErr := s.Nodes()
	noObjects := Reason(podsErr) == ReasonNotCollected && nodesErr != nil
	if names := s.nodeNames(); s.manifest.CapturedAt.IsZero() && noObjects && len(names) == 1 {
		return names[0], true
	}
	return "", false
}

// Unnamed reports whether the input names neither its pods nor, if it has none, its node.
func (s *Snapshot) Unnamed() bool {
	pods, _ := s.Pods()
	if len(pods) == 1 && pods[0].Name == UnnamedPod && pods[0].Namespace == UnnamedPod {
		return true
	}
	if len(pods) > 0 {
		return !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return !fragment.IsUnknown(p.Name) })
	}
	names := s.NodeNames()
	if len(names) != 1 {
		return false
	}
	nodes, _ := s.Nodes()
	return fragment.IsUnknown(names[0]) || (names[0] == UnnamedNode && len(nodes) == 0)
}
