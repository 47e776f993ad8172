package cli

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/internal/apijson"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/tables/program"
)

// preloadTables warms up the lookup tables that nearly every report needs, so that this work can overlap with reading the input. Each JSON
// package builds a table for a type on first use, which for a Pod takes longer than decoding twenty pods.
func preloadTables() {
	_ = apijson.Unmarshal([]byte("{}"), new(corev1.Pod))
	program.Runtimes()
	_, _ = json.Marshal(new(corev1.Pod))
}

// preloadPodEvidence makes the snapshot load and cache the events and the kernel log that a pod's report needs, so that a second CPU can
// share the work. It ignores errors, because the report handles them later.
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
