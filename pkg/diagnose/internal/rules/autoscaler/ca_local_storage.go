package autoscaler

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caLocalStorage, report.CALocalStorage) }

// caLocalStorage reports pods whose emptyDir on disk or hostPath blocks the scale-down of their node (Cluster Autoscaler 1.36,
// simulator/drainability/rules/localstorage).
func caLocalStorage(node *Node) []check.Finding {
	pods := node.podsBlockingBy(func(b autoscaler.Blocker) bool { return b.Reason == autoscaler.LocalStorage })
	if len(pods) == 0 {
		return nil
	}
	var texts []string
	for _, pod := range pods {
		texts = append(texts, fmt.Sprintf("%s/%s (%s)", pod.pod.Namespace, pod.pod.Name, check.JoinFirstFew(volumeTexts(pod.blockers[0].Volumes))))
	}
	f := node.blockingPodsFinding(report.CALocalStorage, node.FlagConfidence(autoscaler.FlagSkipLocalStorage),
		scaledown.PodsClause(podNames(pods), "uses local storage (emptyDir or hostPath)", "use local storage (emptyDir or hostPath)"),
		fmt.Sprintf("%s is blocked by %s with local storage: %s.", node.qualifiedTitle(), check.Plural(len(pods), "pod"), check.JoinFirstFew(texts)), pods,
		func(pod blockingPod) report.Evidence {
			return scaledown.PodFieldEvidence(pod.pod, "spec.volumes", check.JoinFirstFew(volumeTexts(pod.blockers[0].Volumes)), "the data would be lost with the node, so Cluster Autoscaler does not evict the pod")
		})
	f.Because = append(f.Because, node.Setting(autoscaler.FlagSkipLocalStorage, "true", "whether local storage blocks scale-down"))
	injector := scaledown.InjectorOf(node.Cluster.Cluster, placement.Hold{Pod: pods[0].pod, Blocker: pods[0].blockers[0]})
	if injector != nil {
		cause := fmt.Sprintf("The volumes of pod %s are injected by %s, as in other workloads.", scaledown.PodName(pods[0].pod), injector.Name)
		f.Summary += " " + cause
		f.Figures = append(f.Figures, report.FigureCause.Row(cause))
	}
	// For a self-managed autoscaler, the plan command proposes this flag and compares it with the annotations.
	if how, ok := node.howToSet(autoscaler.FlagSkipLocalStorage, false); ok && node.Hosted {
		f.Remedies = append(f.Remedies, check.Instead("If no pod's local data matters, "+how+"."))
	}
	return []check.Finding{f}
}

// volumeTexts describes each emptyDir or hostPath volume by its name and kind, such as "cache: emptyDir".
func volumeTexts(volumes []corev1.Volume) []string {
	var out []string
	for _, v := range volumes {
		kind := "emptyDir"
		if v.HostPath != nil {
			kind = "hostPath " + check.Truncate(v.HostPath.Path, 100)
		}
		out = append(out, check.Truncate(v.Name, 70)+": "+kind)
	}
	return out
}
