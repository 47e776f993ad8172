package plan

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// readWorkloads returns the snapshot's Deployments, StatefulSets and DaemonSets, keyed by "Kind namespace/name".
func readWorkloads(s *snapshot.Snapshot) map[string]*facts.Workload {
	out := map[string]*facts.Workload{}
	for _, w := range facts.ReadWorkloads(s) {
		if w.Kind == workload.Deployment.Kind || w.Kind == workload.StatefulSet.Kind || w.Kind == workload.DaemonSet.Kind {
			out[w.String()] = w
		}
	}
	return out
}

func workloadName(ref workload.Ref) string {
	return ref.Kind.Kind + " " + ref.Namespace + "/" + ref.Name
}
