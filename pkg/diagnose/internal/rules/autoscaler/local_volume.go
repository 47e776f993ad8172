package autoscaler

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// localVolume: a pod uses a volume that this node alone can have, such as a disk of its
// own. The Cluster Autoscaler finds the pod no place then, whatever its annotations say;
// Karpenter leaves such a volume out.
func (a *Node) localVolume(answer *placement.Answer) []report.Finding {
	known := a.PlacementInputs()
	if known.Claims == nil || known.Volumes == nil {
		return nil
	}
	for _, pod := range answer.Pods {
		for _, v := range pod.Pod.Spec.Volumes {
			if v.PersistentVolumeClaim == nil {
				continue
			}
			volume := boundTo(&known, pod.Pod.Namespace, v.PersistentVolumeClaim.ClaimName)
			if volume == nil || !a.onlyHere(volume) {
				continue
			}
			claim := v.PersistentVolumeClaim.ClaimName
			f := report.NewFinding(report.PodsFitNowhere, a.Belongs, a.Subject(),
				fmt.Sprintf("Pod %s on node %s uses volume %s, which no other node can attach, so Cluster Autoscaler cannot reschedule the pod and keeps the node.", scaledown.PodName(pod.Pod), a.State.Name(), volume.Name),
				report.Evidence{Source: "api:persistentvolumes/" + volume.Name, Field: "spec.nodeAffinity", Value: a.State.Name(), Means: "matches only this node"},
				scaledown.PodField(pod.Pod, "spec.volumes[].persistentVolumeClaim", claim, "the pod uses it"), a.Tie)
			f.Headline = fmt.Sprintf("pod %s cannot move: only this node has its volume %s", scaledown.PodName(pod.Pod), check.Cut(volume.Name, 60))
			f.Reason, f.Key, f.ShortFix = "LocalVolume", volume.Name, "move the local volume"
			f.Remedies = []report.Remedy{{Summary: "If the data is disposable, delete the PersistentVolumeClaim and the pod. The next pod gets a new volume on another node.",
				Steps: change.Delete(change.Object{APIVersion: "v1", Kind: "PersistentVolumeClaim", Namespace: pod.Pod.Namespace, Name: claim}).Flags("--wait=false").
					Then(change.Delete(change.Pod(pod.Pod.Namespace, pod.Pod.Name))),
				Cautions: report.Warn(report.CautionDataLoss, "The volume's data is lost. Make sure first that it is replicated or backed up.")}}
			return []report.Finding{f}
		}
	}
	return nil
}

func boundTo(known *placement.Known, namespace, claim string) *corev1.PersistentVolume {
	for _, c := range *known.Claims {
		if c.Namespace != namespace || c.Name != claim || c.Spec.VolumeName == "" || c.DeletionTimestamp != nil {
			continue
		}
		for i := range *known.Volumes {
			if v := &(*known.Volumes)[i]; v.Name == c.Spec.VolumeName {
				return v
			}
		}
	}
	return nil
}

// onlyHere reports whether the volume can be had on this node, and on none of the others.
func (a *Node) onlyHere(volume *corev1.PersistentVolume) bool {
	if volume.Spec.NodeAffinity == nil || volume.Spec.NodeAffinity.Required == nil {
		return false
	}
	selector, err := nodeaffinity.NewNodeSelector(volume.Spec.NodeAffinity.Required)
	if err != nil || !selector.Match(a.State.Node) {
		return false
	}
	for _, other := range a.Nodes {
		if other.Node != nil && other.Node.Name != a.State.Node.Name && selector.Match(other.Node) {
			return false
		}
	}
	return true
}
