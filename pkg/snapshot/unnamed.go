package snapshot

// Names that stand in for those that an excerpt does not have. No command is printed with them.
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

// Unnamed reports whether the names of the input's node and pod are stand-ins.
func (s *Snapshot) Unnamed() bool {
	if pods, _ := s.Pods(); len(pods) == 1 && pods[0].Name == UnnamedPod && pods[0].Namespace == UnnamedPod {
		return true
	}
	names := s.nodeNames()
	if len(names) != 1 || names[0] != UnnamedNode {
		return false
	}
	nodes, _ := s.Nodes()
	return len(nodes) == 0
}
