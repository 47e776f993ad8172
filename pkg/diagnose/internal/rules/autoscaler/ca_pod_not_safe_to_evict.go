package autoscaler

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caPodNotSafeToEvict, report.CAPodNotSafeToEvict) }

// caPodNotSafeToEvict: a pod says of itself that it must not be evicted, or only
// once it has run to its end (Cluster Autoscaler 1.36,
// simulator/drainability/rules/notsafetoevict).
func caPodNotSafeToEvict(a *Node) []check.Finding {
	pods := a.podsBlockingBy(func(b autoscaler.Blocker) bool {
		return b.Reason == autoscaler.NotSafeToEvict || b.Reason == autoscaler.OnCompletion
	})
	if len(pods) == 0 {
		return nil
	}
	return []check.Finding{a.blockingPodsFinding(report.CAPodNotSafeToEvict, report.Proven,
		scaledown.PodsClause(podNames(pods), "is annotated as not safe to evict", "are annotated as not safe to evict"),
		fmt.Sprintf("%s is blocked by %s with the annotation %s: %s.", a.qualifiedTitle(), check.Plural(len(pods), "pod"), autoscaler.SafeToEvict, check.JoinFirstFew(podNames(pods))), pods,
		func(h blockingPod) report.Evidence {
			means := "blocks scale-down until the annotation or the pod is removed"
			if h.blockers[0].Reason == autoscaler.OnCompletion {
				means = "blocks scale-down until the pod completes"
			}
			return scaledown.PodFieldEvidence(h.pod, "metadata.annotations["+autoscaler.SafeToEvict+"]", h.pod.Annotations[autoscaler.SafeToEvict], means)
		})}
}
