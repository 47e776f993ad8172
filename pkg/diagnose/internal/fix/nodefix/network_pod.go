package nodefix

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// networkPodFix returns a function that builds a remedy for a node by calling build with the node's CNI plugin pod. If that pod is not
// known, the remedy lists the node's pods instead.
func networkPodFix(build func(*corev1.Pod) check.Remedy) func(*facts.Node) check.Remedy {
	return func(n *facts.Node) check.Remedy {
		if n.Snap != nil {
			if pod, _ := n.NetworkPod(); pod != nil {
				return build(pod)
			}
		}
		return ListPodsFix(n)
	}
}

var (
	explainNetworkPod = networkPodFix(func(p *corev1.Pod) check.Remedy { return check.Remedy{Steps: change.ExplainPod(p.Namespace, p.Name)} })
	deleteNetworkPod  = networkPodFix(func(p *corev1.Pod) check.Remedy {
		return check.Remedy{Steps: change.Delete(change.Pod(p.Namespace, p.Name)), Cautions: report.Warn(report.CautionAvailability, "Pod networking on the node may be interrupted until the DaemonSet has recreated the pod.")}
	})
	readNetworkLog = networkPodFix(func(p *corev1.Pod) check.Remedy {
		return check.Remedy{Steps: change.Inspect(p.Namespace, "logs", p.Name, "--all-containers", "--tail=50")}
	})
)
