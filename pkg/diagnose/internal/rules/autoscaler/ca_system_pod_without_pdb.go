package autoscaler

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caSystemPodWithoutPDB, report.CASystemPodWithoutPDB) }

// caSystemPodWithoutPDB reports kube-system pods that block scale-down because no PodDisruptionBudget selects them. Since 1.33 they block
// only for a time after their creation (Cluster Autoscaler 1.36, simulator/drainability/rules/system). After that time the finding is only
// Possible, because an older autoscaler keeps waiting.
func caSystemPodWithoutPDB(node *Node) []check.Finding {
	pods := node.podsBlockingBy(func(b autoscaler.Blocker) bool { return b.Reason == autoscaler.UnmovableSystemPod })
	if len(pods) == 0 {
		return nil
	}
	expired := 0
	for _, pod := range pods {
		if pod.blockers[0].Over {
			expired++
		}
	}
	allExpired := expired == len(pods)
	timeoutKnown := (node.Settings.VersionKnown() && node.FlagsKnown) || (node.Settings.Version.Minor > 0 && node.Hosted)
	if allExpired && timeoutKnown {
		return nil // this version evicts the pods after the timeout
	}
	confidence, verb, durationText := systemPodBlockWording(node, allExpired)
	f := node.blockingPodsFinding(report.CASystemPodWithoutPDB, confidence,
		scaledown.PodsClause(podNames(pods), "has no PodDisruptionBudget", "in kube-system have no PodDisruptionBudget"),
		fmt.Sprintf("%s %s %s in kube-system without a PodDisruptionBudget: %s; %s.", node.qualifiedTitle(), verb, check.Plural(len(pods), "pod"), check.JoinFirstFew(podNames(pods)), durationText), pods,
		func(pod blockingPod) report.Evidence {
			b := pod.blockers[0]
			means := "no PodDisruptionBudget selects the pod, and it is not a DaemonSet or static pod"
			if !b.Until.IsZero() {
				means += "; in this version it blocks scale-down until " + check.UTC(b.Until)
			}
			return scaledown.PodFieldEvidence(pod.pod, "metadata.creationTimestamp", check.UTC(pod.pod.CreationTimestamp.Time), means)
		})
	if allExpired {
		f.Severity = report.Info
	}
	f.Because = append(f.Because, node.Setting(autoscaler.FlagSkipSystemPods, "true", "whether kube-system pods block scale-down"))
	if node.Settings.SystemPodTimeout > 0 {
		f.Because = append(f.Because, node.Setting(autoscaler.FlagSystemPodTimeout, check.FormatDuration(node.Settings.SystemPodTimeout), "how long, since 1.33"))
	}
	return []check.Finding{f}
}

// systemPodBlockWording returns how certain it is that kube-system pods block the node, the matching verb, and a clause that says for how
// long they block it. allExpired is set if the timeout of every pod has elapsed.
func systemPodBlockWording(node *Node, allExpired bool) (confidence report.Confidence, verb, durationText string) {
	confidence = node.FlagConfidence(autoscaler.FlagSkipSystemPods)
	verb = "is blocked by"
	durationText = "each blocks scale-down until a PodDisruptionBudget selects it or the pod is removed"
	if timeout := node.Settings.SystemPodTimeout; timeout > 0 {
		durationText = fmt.Sprintf("each blocks scale-down for %s after the pod's creation", check.FormatDuration(timeout))
		if node.Tag == "" { // the autoscaler's version is unknown
			confidence = check.MinConfidence(confidence, report.Likely)
			durationText += " since 1.33, and indefinitely in older versions"
		}
		if allExpired {
			confidence = report.Possible
			verb = "may be blocked by"
			durationText = fmt.Sprintf("since 1.33 each blocks scale-down for only %s after the pod's creation, which has elapsed; an older version, or a longer --%s, still blocks", check.FormatDuration(timeout), autoscaler.FlagSystemPodTimeout)
		}
	}
	return confidence, verb, durationText
}
