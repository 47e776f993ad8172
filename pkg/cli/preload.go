package cli

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"

	"github.com/noderes/kubectl-noderes/pkg/internal/tables/program"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// preloadTables builds the tables that nearly every report needs, so that this can overlap with reading the input. Each JSON package
// builds its own for a type at its first use, which for a Pod takes longer than decoding twenty of them.
func preloadTables() {
	_ = kjson.UnmarshalCaseSensitivePreserveInts([]byte("{}"), new(corev1.Pod))
	program.Runtimes()
	_, _ = json.Marshal(new(corev1.Pod))
}

// preloadPodEvidence makes a snapshot decode and cache what the report of a pod reads after the pods, so that a second CPU shares the
// work. The report itself handles the errors.
func preloadPodEvidence(s *snapshot.Snapshot) {
	_, _ = s.Events()
	nodes := s.ReadNodes()
	if len(nodes) != 1 { // the pod's node is not known yet
		return
	}
	if log, err := s.Node(nodes[0]).Log("kernel.log"); err == nil {
		_ = log.Close()
	}
}
