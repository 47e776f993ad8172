package drains

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/workload"
)

// Loss is what does not come back after a pod, or its node, is gone.
type Loss struct {
	// Pod is nil for a claim that no pod uses.
	Pod      *corev1.Pod
	Workload workload.Subject
	// Harm is empty for [UnknownFiles].
	Harm report.FixHarm
	// Volume has the files. It is nil if the pod itself is lost, or a claim.
	Volume *corev1.Volume
	// OfClaim is set for a PersistentVolume, which no eviction deletes.
	OfClaim bool
}

// Name returns the namespace and name of the workload.
func (l Loss) Name() string { return l.Workload.Namespace + "/" + l.Workload.Name }

// What names the volume, such as "emptyDir data". It is "" if the pod itself is lost.
func (l Loss) What() string {
	switch {
	case l.OfClaim:
		return "PersistentVolume"
	case l.Volume == nil:
		return ""
	}
	return describeVolume(l.Volume)
}

// StaysOnNode reports whether the files are still there for a pod that returns to the node.
func (l Loss) StaysOnNode() bool { return l.OfClaim || (l.Volume != nil && l.Volume.HostPath != nil) }

func describeVolume(volume *corev1.Volume) string {
	const maxLength = 70
	switch {
	case volume.HostPath != nil:
		return "hostPath " + check.Truncate(volume.HostPath.Path, maxLength)
	case volume.EmptyDir != nil:
		return "emptyDir " + check.Truncate(volume.Name, maxLength)
	}
	return "ephemeral volume " + check.Truncate(volume.Name, maxLength)
}

// HarmOfRemoving returns the harm of evicting or deleting the pods, or "" if each of them comes back with its data.
func HarmOfRemoving(pods ...*corev1.Pod) report.FixHarm {
	switch {
	case slices.ContainsFunc(pods, IsLostIfRemoved):
		return report.HarmDeletesPod
	case slices.ContainsFunc(pods, losesData):
		return report.HarmDeletesData
	}
	return ""
}

// IsLostIfRemoved reports whether a pod runs, and nothing would recreate it.
func IsLostIfRemoved(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil && facts.IsBare(pod)
}

func losesData(pod *corev1.Pod) bool {
	return slices.ContainsFunc(LossesOfReplacing(pod), func(loss Loss) bool { return loss.Harm != "" })
}

// LossesOfRemoving returns what evicting or deleting a pod loses.
func LossesOfRemoving(pod *corev1.Pod) []Loss {
	if IsLostIfRemoved(pod) {
		return []Loss{lossOf(pod, report.HarmDeletesPod, nil)}
	}
	return LossesOfReplacing(pod)
}

// LossesOfReplacing returns the files that a new pod in the place of this one lacks.
func LossesOfReplacing(pod *corev1.Pod) []Loss {
	return slices.DeleteFunc(filesOf(pod), func(loss Loss) bool { return loss.StaysOnNode() && isTiedToNode(pod) })
}

// filesOf returns a loss for each volume of a started pod that is not scratch space.
func filesOf(pod *corev1.Pod) (losses []Loss) {
	if !hasStarted(pod) {
		return nil
	}
	for i := range pod.Spec.Volumes {
		switch volume := &pod.Spec.Volumes[i]; ContentsOf(pod, volume) {
		case DataFiles:
			losses = append(losses, lossOf(pod, report.HarmDeletesData, volume))
		case UnknownFiles:
			losses = append(losses, lossOf(pod, "", volume))
		case ScratchFiles:
		}
	}
	return losses
}

// hasStarted is false for the pod of a manifest, and for one that is ending anyway.
func hasStarted(pod *corev1.Pod) bool {
	isPlaced := pod.Status.Phase == corev1.PodRunning || pod.Spec.NodeName != ""
	return isPlaced && pod.Status.Phase != corev1.PodPending && pod.DeletionTimestamp == nil && facts.IsActivePod(pod)
}

func lossOf(pod *corev1.Pod, harm report.FixHarm, volume *corev1.Volume) Loss {
	return Loss{Pod: pod, Workload: workload.SubjectOf(&pod.ObjectMeta), Harm: harm, Volume: volume}
}

// isTiedToNode reports whether a pod's spec names the only node on which it can run.
func isTiedToNode(pod *corev1.Pod) bool {
	if pod.Spec.NodeSelector[corev1.LabelHostname] != "" {
		return true
	}
	affinity := pod.Spec.Affinity
	if affinity == nil || affinity.NodeAffinity == nil || affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return false
	}
	namesOneNode := func(r corev1.NodeSelectorRequirement) bool {
		return (r.Key == corev1.LabelHostname || r.Key == metav1.ObjectNameField) && r.Operator == corev1.NodeSelectorOpIn && len(r.Values) == 1
	}
	terms := affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
	return len(terms) == 1 && slices.ContainsFunc(slices.Concat(terms[0].MatchExpressions, terms[0].MatchFields), namesOneNode)
}

// LossesOfDraining returns what evicting the pods of a node loses, if its disks stay.
func (c *Cluster) LossesOfDraining(node string) (losses []Loss) {
	for _, pod := range c.podsByNode[node] {
		losses = append(losses, LossesOfRemoving(pod)...)
	}
	return losses
}

// LossesOn returns what deleting a node with its disks loses.
func (c *Cluster) LossesOn(node string) (losses []Loss) {
	for _, pod := range c.podsByNode[node] {
		if IsLostIfRemoved(pod) {
			losses = append(losses, lossOf(pod, report.HarmDeletesPod, nil))
		} else {
			losses = append(losses, filesOf(pod)...)
		}
	}
	for _, user := range c.LocalVolumesOn(node) {
		losses = append(losses, Loss{Pod: user.Pod, Workload: user.Workload, Harm: report.HarmDeletesData, OfClaim: true})
	}
	return losses
}
