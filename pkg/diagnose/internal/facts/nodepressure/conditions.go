package nodepressure

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// SignalsWithThresholds returns the eviction signals for which the kubelet has a threshold, except allocatableMemory.available.
func SignalsWithThresholds(n *facts.Node) []string {
	thresholds, _ := n.Config.EvictionThresholds()
	var out []string
	for _, t := range thresholds {
		if t.Signal != SignalAllocatable && !slices.Contains(out, t.Signal) {
			out = append(out, t.Signal)
		}
	}
	return out
}

// MayEvictOn reports whether the kubelet has an eviction threshold for a signal. It is also true if the configuration is unknown.
func MayEvictOn(n *facts.Node, signal string) bool {
	return n.ConfigErr != nil || slices.Contains(SignalsWithThresholds(n), signal)
}

// ConditionOf returns the node pressure condition that an eviction signal, such as memory.available, causes.
func ConditionOf(signal string) corev1.NodeConditionType {
	switch signal {
	case SignalMemory, SignalAllocatable:
		return corev1.NodeMemoryPressure
	case SignalPIDs:
		return corev1.NodePIDPressure
	default:
		return corev1.NodeDiskPressure
	}
}

// ConditionEvidence quotes the node's pressure condition for a signal, if it is True.
func ConditionEvidence(n *facts.Node, signal string) (report.Evidence, bool) {
	if n.Object == nil {
		return report.Evidence{}, false
	}
	for _, c := range n.Object.Status.Conditions {
		if c.Type == ConditionOf(signal) && c.Status == corev1.ConditionTrue {
			e := n.APIEvidence("status.conditions["+string(c.Type)+"]", string(c.Status), c.Message)
			e.At = c.LastTransitionTime
			return e, true
		}
	}
	return report.Evidence{}, false
}

// ActiveConditions lists the node's pressure conditions that are True.
func ActiveConditions(n *facts.Node) []string {
	var out []string
	for _, signal := range []string{SignalMemory, "nodefs.available", SignalPIDs} {
		if _, ok := ConditionEvidence(n, signal); ok {
			out = append(out, string(ConditionOf(signal)))
		}
	}
	return out
}
