package drains

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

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
	return facts.IsActivePod(pod) && pod.Status.Phase != corev1.PodPending && !supply.BelongsToNode(pod) && DataVolumeOf(pod) != ""
}

// HarmedByDeleting returns the harm of deleting a node with its disks, and the workloads that it does that harm to.
func (c *Cluster) HarmedByDeleting(node string) (report.FixHarm, []Pod) {
	if lost := c.evictedFrom(node, IsLostIfRemoved); len(lost) > 0 {
		return report.HarmDeletesPod, lost
	}
	if withData := append(c.evictedFrom(node, losesData), c.LocalVolumesOn(node)...); len(withData) > 0 {
		return report.HarmDeletesData, withData
	}
	return "", nil
}
