package scaledown

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// FitRemedies returns fixes for the scheduling checks that keep a pod off other nodes: lower requests, a toleration, or the removal of a
// nodeSelector label. If none applies, it returns advice to look at the details.
func (n *Node) FitRemedies(pod placement.Pod) []check.Remedy {
	var out []check.Remedy
	for _, r := range pod.Reasons[:min(len(pod.Reasons), maxReasons)] {
		if lowerRequestSuffices := r.Enough; lowerRequestSuffices {
			out = append(out, n.cluster.PatchTemplate(pod.Pod, nil, check.Remedy{Summary: fmt.Sprintf("If pod %s needs no more, request at most %s of %s.", PodName(pod.Pod), FormatMilli(r.Resource, r.Free), r.Resource),
				Effect:   "node " + r.Example.Name() + " then has enough free capacity for the pod's requests",
				Cautions: report.Warn(report.CautionPrecondition, "Make the change in the pod's controller. Topology spread, anti-affinity and other volumes were not checked.")}))
		}
		const partialEffect = "the pod then passes this scheduling check and the earlier ones; later checks were not simulated"
		switch {
		case r.Check == placement.Taints && r.Taint != nil:
			out = append(out, n.cluster.PatchTemplate(pod.Pod, nil, check.Remedy{Summary: fmt.Sprintf("If %s can run on those nodes, let it tolerate the taint %s.", WorkloadName(pod.Pod), check.Truncate(r.Taint.Key, 100)), Effect: partialEffect}))
		case r.Check == placement.NodeAffinity && r.Label != "":
			out = append(out, n.cluster.PatchTemplate(pod.Pod, removeSelectorPatch(pod.Pod, r.Label), check.Remedy{Summary: fmt.Sprintf("Remove nodeSelector %s=%s from %s.", check.Truncate(r.Label, 100), check.Truncate(r.Value, 60), WorkloadName(pod.Pod)), Effect: partialEffect}))
		}
	}
	if len(out) == 0 {
		return []check.Remedy{{Action: report.ActionNext, Summary: "Run with -o wide to see which taints, labels or ports exclude the pod. No single change makes it fit."}}
	}
	return out
}

// removeSelectorPatch returns the patch that removes a label from the pod's nodeSelector, or nil if the label is not in it.
func removeSelectorPatch(pod *corev1.Pod, label string) any {
	if _, ok := pod.Spec.NodeSelector[label]; !ok {
		return nil
	}
	return change.Field(nil, "nodeSelector", label)
}

// ZonalVolumeFixes returns the advice for a pod that cannot leave a zone because its volume is there.
func ZonalVolumeFixes(zone string) []check.Remedy {
	return []check.Remedy{{Summary: fmt.Sprintf("To free the node, make room for the pod on another node in %s.", zone)},
		check.Instead("To move the pod to another zone, copy its data to a new volume there.")}
}
