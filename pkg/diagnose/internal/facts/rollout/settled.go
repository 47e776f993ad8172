package rollout

import (
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// Settled reports whether all wanted replicas of a workload are updated and Ready. Its rejected pods are then history. owner may be nil.
func Settled(s *snapshot.Snapshot, owner *facts.Workload) bool {
	if owner == nil || owner.Meta == nil {
		return false
	}
	progress := owner.Rollout(s)
	if progress.Batch || progress.Wanted == 0 {
		return false
	}
	hasOldPods := owner.Deployment != nil && owner.Deployment.Status.Replicas > progress.Updated
	ready, _ := owner.ReadyPods()
	return progress.Updated >= progress.Wanted && max(ready, progress.Ready) >= progress.Wanted && !hasOldPods
}
