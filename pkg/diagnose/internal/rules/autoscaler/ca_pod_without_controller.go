package autoscaler

import (
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caPodWithoutController, report.CAPodWithoutController) }

// caPodWithoutController: a pod that nobody is known to make again holds its
// node: it has no controller, its controller is gone, or it is of a kind that
// the autoscaler does not know (Cluster Autoscaler 1.36,
// simulator/drainability/rules/replicated and customcontroller).
func caPodWithoutController(a *Node) []check.Finding {
	pods := a.podsBlockingBy(func(b autoscaler.Blocker) bool {
		return b.Reason == autoscaler.NotReplicated || b.Reason == autoscaler.ControllerNotFound
	})
	if len(pods) == 0 {
		return nil
	}
	confidence := report.Likely
	bare := 0
	for _, h := range pods {
		if metav1.GetControllerOf(h.pod) == nil {
			bare++
		}
		confidence = strongest(confidence, a.FlagConfidence(h.blockers[0].Flag))
	}
	what := fmt.Sprintf("%s without a controller", check.Plural(len(pods), "pod"))
	if bare < len(pods) {
		what = fmt.Sprintf("%s without a known controller (%d without any controller)", check.Plural(len(pods), "pod"), bare)
	}
	f := a.blockingPodsFinding(report.CAPodWithoutController, confidence,
		remadeByNobody(pods),
		fmt.Sprintf("%s is blocked by %s: %s.", a.qualifiedTitle(), what, check.JoinFirstFew(podNames(pods))), pods,
		func(h blockingPod) report.Evidence {
			b := h.blockers[0]
			controller := metav1.GetControllerOf(h.pod)
			switch {
			case controller == nil:
				return scaledown.PodFieldEvidence(h.pod, "metadata.ownerReferences", "(no controller)", "the pod would not be recreated, so Cluster Autoscaler never evicts it")
			case b.Reason == autoscaler.ControllerNotFound && scaledown.IsCustomController(controller):
				return scaledown.PodFieldEvidence(h.pod, "metadata.ownerReferences", controller.Kind+" "+controller.Name, "of "+check.Truncate(controller.APIVersion, 100)+"; Cluster Autoscaler finds no built-in "+controller.Kind+" of that name")
			case b.Reason == autoscaler.ControllerNotFound:
				return scaledown.PodFieldEvidence(h.pod, "metadata.ownerReferences", controller.Kind+" "+controller.Name, "no longer exists, so the pod would not be recreated")
			}
			return scaledown.PodFieldEvidence(h.pod, "metadata.ownerReferences", controller.Kind+" "+controller.Name, "a controller kind that Cluster Autoscaler does not recognize, with --"+b.Flag)
		})
	return []check.Finding{f}
}

// remadeByNobody says it in a few words. A pod of an operator is made again, which the
// autoscaler does not know.
func remadeByNobody(pods []blockingPod) string {
	kinds := map[string]bool{}
	for _, h := range pods {
		if c := metav1.GetControllerOf(h.pod); c != nil && (h.blockers[0].Reason == autoscaler.NotReplicated || scaledown.IsCustomController(c)) {
			kinds[c.Kind] = true
			continue
		}
		return scaledown.PodsClause(podNames(pods), "has no controller", "have no controller")
	}
	of := "custom controllers"
	for kind := range kinds {
		if len(kinds) == 1 {
			of = check.Truncate(kind, 40)
		}
	}
	return scaledown.PodsClause(podNames(pods), "is owned by "+of+", unknown to Cluster Autoscaler", "are owned by "+of+", unknown to Cluster Autoscaler")
}

// strongest is the surer of two confidences: one pod that holds for sure is enough.
func strongest(a, b report.Confidence) report.Confidence {
	if b.Rank() < a.Rank() {
		return b
	}
	return a
}
