package lifecycle

import (
	"errors"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
	"github.com/noderes/kubectl-noderes/pkg/snapshot/records/unread"
	"github.com/noderes/kubectl-noderes/pkg/tables/trace"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

const (
	nodePools     = "nodepools.karpenter.sh"
	nodePoolsFile = "cluster/" + nodePools + ".json"
)

// dependsOnUnreadPools reports whether the answer for a Pending pod needs NodePools that could not be listed. A DaemonSet's pod never does.
// If the pod has an autoscaler's event, that must be Karpenter's and announce no node, and the list must have failed rather than be absent
// or not collected. Without such an event, a failed request for the NodePools suffices.
func dependsOnUnreadPools(pod *facts.Pod) bool {
	_, err := pod.Snap.CustomList(nodePools)
	var gap *snapshot.GapError
	if !errors.As(err, &gap) || gap.Path != nodePoolsFile || workload.SubjectOf(&pod.Object.ObjectMeta).Kind == workload.DaemonSet.Kind {
		return false
	}
	if event, nodeExpected := lastAutoscalerEvent(pod); event != nil {
		return trace.IsFromKarpenter(event) && !nodeExpected && gap.Reason != snapshot.ReasonNotFound && gap.Reason != snapshot.ReasonNotCollected
	}
	return slices.ContainsFunc(pod.Snap.FailedReads(), func(read snapshot.FailedRead) bool {
		return read.Path == nodePoolsFile || read.Path == unread.Path(unread.ForScheduling, "nodepools")
	})
}

// withUnreadPools returns the explanation of a pod whose NodePools are unknown. No event can replace them: Karpenter leaves out of its
// message each pool that is not Ready, and writes none if all are.
func withUnreadPools(e explanation) explanation {
	e.confidence = report.Likely
	e.shortFix = "check the NodePools"
	e.remedy = check.Next("The NodePools could not be read. Check that the one for this pod is Ready and below its limits, and that the pod matches it.",
		change.Inspect("", "get", nodePools))
	e.alternatives = nil
	return e
}
