package supply

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
	"github.com/noderes/kubectl-noderes/pkg/snapshot"
)

// This file has the Pending pods for which an autoscaler adds no node, whatever its pools allow.

// IgnoredRequirement returns the requirement for which Karpenter ignores a Pending pod. A DaemonSet's pod needs no new node.
func IgnoredRequirement(pod *corev1.Pod) (_ podfit.RequiredLabel, found bool) {
	if podfit.IsDaemon(pod) {
		return podfit.RequiredLabel{}, false
	}
	required, found := placement.IgnoredRequirement(pod)
	return podfit.RequiredLabel{Requirement: required}, found
}

func nodeSelectorTerms(pod *corev1.Pod) []corev1.NodeSelectorTerm {
	affinity := pod.Spec.Affinity
	if affinity == nil || affinity.NodeAffinity == nil || affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return nil
	}
	return affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
}

type autoscalerSettingsKey struct{}

// AutoscalerSettings returns the flags of Cluster Autoscaler's pod, or else the defaults.
func AutoscalerSettings(s *snapshot.Snapshot) autoscaler.Settings {
	if s == nil {
		return autoscaler.Defaults(autoscaler.Version{})
	}
	return s.Derived(autoscalerSettingsKey{}, func() autoscaler.Settings {
		var args []string
		if container := autoscalerContainer(s); container != nil {
			args = slices.Concat(container.Command, container.Args)
		}
		return autoscaler.ParseArgs(args, autoscaler.Version{})
	})
}

// HasClusterAutoscalerPod reports whether Cluster Autoscaler is among the active pods that were read.
func HasClusterAutoscalerPod(s *snapshot.Snapshot) bool { return autoscalerContainer(s) != nil }

func autoscalerContainer(s *snapshot.Snapshot) *corev1.Container {
	pods, _ := s.Pods()
	for i := range pods {
		pod := &pods[i]
		if index, found := autoscaler.IsController(pod.Labels, pod.Spec.Containers); found && facts.IsActivePod(pod) {
			return &pod.Spec.Containers[index]
		}
	}
	return nil
}

// isExpendable reports whether a pod's priority is below the cutoff of Cluster Autoscaler.
func (g Growth) isExpendable(pod *corev1.Pod) bool {
	if g.settings != nil {
		return autoscaler.IsExpendable(pod, *g.settings)
	}
	return autoscaler.IsExpendable(pod, AutoscalerSettings(g.Snap))
}
