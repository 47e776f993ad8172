package autoscaler

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/floor"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(autoscalerSpread, report.TopologySpreadFloor) }

// autoscalerSpread: some releases of the Cluster Autoscaler keep the node that they
// would remove in their simulation. A spread over hostnames then counts it as a domain
// without pods, so that no other node may take a second one.
func autoscalerSpread(a *Node) []report.Finding {
	if a.Belongs == report.Possible || a.NodesErr != nil || a.PodsErr != nil {
		return nil
	}
	emptied := a.EmptiedNode()
	if emptied == autoscaler.Gone {
		return nil
	}
	for _, pod := range a.Elsewhere().Pods {
		apart, is := a.Constrained(pod)
		if !is || apart.Kind != floor.TopologySpread || !countsEmptied(pod.Pod, emptied) {
			continue
		}
		counts, remedy := "emptied and tainted, as one with 0 pods", a.InTemplate(pod.Pod, scaledown.SpreadPatch(pod.Pod, corev1.LabelHostname, "nodeTaintsPolicy", corev1.NodeInclusionPolicyHonor), report.Remedy{Summary: "Set nodeTaintsPolicy: Honor in the topology spread constraint of " + scaledown.WorkloadName(pod.Pod) + ".",
			Effect: "the drained node no longer counts as a topology domain"})
		if emptied == autoscaler.Stays {
			counts = "emptied, as one with 0 pods"
			remedy = report.Remedy{Summary: "Upgrade Cluster Autoscaler to 1.32.3 or later, and set nodeTaintsPolicy: Honor in the topology spread constraint of " + scaledown.WorkloadName(pod.Pod) + " for later versions.",
				Effect: "the drained node no longer counts as a topology domain", Cautions: report.Warn(report.CautionNote, "A managed Cluster Autoscaler is upgraded with the cluster.")}
		}
		f := report.NewFinding(report.TopologySpreadFloor, report.Likely, a.Subject(),
			fmt.Sprintf("Pod %s on node %s fits nowhere else in Cluster Autoscaler's simulation: its hostname topology spread counts the node itself, %s, so a second pod on another node exceeds maxSkew.", scaledown.PodName(pod.Pod), a.State.Name(), counts),
			append(apart.Evidence(), a.Tie)...)
		f.Arithmetic = scaledown.PodName(pod.Pod) + " on " + apart.Target.Name() + ": " + apart.Arithmetic()
		f.Headline = "the hostname topology spread of pod " + scaledown.PodName(pod.Pod) + " prevents rescheduling"
		f.Reason, f.Key = "EmptiedNodeCounts", scaledown.WorkloadName(pod.Pod)
		f.Remedies = []report.Remedy{remedy}
		return []report.Finding{f}
	}
	return nil
}

// countsEmptied: a required spread over hostnames counts the node that is to go. Only one
// that honors taints leaves out a tainted node.
func countsEmptied(pod *corev1.Pod, emptied autoscaler.Emptied) bool {
	for _, c := range pod.Spec.TopologySpreadConstraints {
		honors := emptied == autoscaler.StaysTainted && c.NodeTaintsPolicy != nil && *c.NodeTaintsPolicy == corev1.NodeInclusionPolicyHonor
		if c.TopologyKey == corev1.LabelHostname && c.WhenUnsatisfiable == corev1.DoNotSchedule && !honors {
			return true
		}
	}
	return false
}
