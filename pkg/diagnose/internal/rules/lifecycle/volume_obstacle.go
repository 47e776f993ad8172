package lifecycle

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// withObstacleNearVolume adds to e the fix for what keeps the pod off the nodes that reach its volume. The replay of the scheduler shows
// that, or else the scheduler's other reasons.
func withObstacleNearVolume(pod *facts.Pod, claim zonalClaim, reachable []corev1.Node, e explanation) explanation {
	filter := filterOf(pod)
	var closest podfit.Verdict
	for i := range reachable {
		if host := facts.SchedulerView(pod.Snap).Host(reachable[i].Name); host != nil {
			closest = closest.Or(filter.Check(host))
		}
	}
	name := reachable[0].Name
	if closest.Host != nil {
		name = closest.Host.Node.Name
	}
	describe := change.Inspect("", "describe", "node", name)
	misfit := closest.Reason()
	lacksRoom := misfit.Predicate == podfit.NodeResources || (misfit.Predicate == "" && otherNodesLackOnlyRoom(pod))
	switch {
	case lacksRoom && claim.key == corev1.LabelHostname:
		e.remedy = check.Remedy{Summary: fmt.Sprintf("Free capacity %s. The volume is available only there.", claim.locationPhrase())}
	case lacksRoom:
		e.remedy = check.Remedy{Summary: fmt.Sprintf("Free capacity on the nodes %s, or add one there. The volume is available only there.", claim.locationPhrase())}
	case misfit.Predicate != "":
		e.shortFix = "check the volume's node"
		e.remedy = check.Next(fmt.Sprintf("Node %s reaches the volume, but %s. Correct that, because the volume cannot move.", name, misfit), describe)
	default:
		e.confidence = report.Likely
		e.shortFix = "check the volume's node"
		e.remedy = check.Next(fmt.Sprintf("Node %s reaches the volume, and why the scheduler rejects it is not determined. Compare the node with the scheduler's message.", name), describe)
	}
	return e
}

// otherNodesLackOnlyRoom reports whether the scheduler rejects each node for a lack of room, unless its volumes or the node itself exclude
// the pod.
func otherNodesLackOnlyRoom(pod *facts.Pod) bool {
	return slices.ContainsFunc(schedulingWaits(pod), func(w Wait) bool {
		failures := parseFailures(w.message)
		hasOtherReason := slices.ContainsFunc(failures.list, func(f filterFailure) bool {
			return f.rank == rankCandidateNodes && !slices.Contains([]report.Reason{volumeUnreachable, insufficientResources, tooManyPods}, f.Reason)
		})
		return !failures.unknown && !hasOtherReason && (failures.has(insufficientResources) || failures.has(tooManyPods))
	})
}
