package nodefix

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
)

// This file has the steps with which a rule states advice about a node. They have no text until [Complete] gives them one.

// The settings whose sum the Static Memory Manager compares with reservedMemory.
const (
	SystemReservedMemory = "systemReserved.memory"
	KubeReservedMemory   = "kubeReserved.memory"
	MemoryThreshold      = "evictionHard.memory.available"
)

// SetKubelet states that the user changes settings of a kubelet. Without fields, any setting may change. If the rule knows the values, it
// uses [change.KubeletConfig] instead.
func SetKubelet(node string, fields ...string) change.Steps {
	return stated(check.NodeStep{Does: check.SetsKubelet, Node: node, Fields: fields})
}

// RelaxKubelet is [SetKubelet] for a change that leaves the pods more, such as a lower reservation.
func RelaxKubelet(node string, fields ...string) change.Steps {
	return stated(check.NodeStep{Does: check.SetsKubelet, Node: node, Fields: fields, Relaxes: true})
}

// UpgradeKubelet states that the user upgrades a kubelet, and changes the given settings.
func UpgradeKubelet(node string, fields ...string) change.Steps {
	return stated(check.NodeStep{Does: check.UpgradesKubelet, Node: node, Fields: fields})
}

// Drain states that the user drains a node.
func Drain(node string) change.Steps {
	return stated(check.NodeStep{Does: check.Drains, Node: node})
}

// Reboot states that the user reboots a node.
func Reboot(node string) change.Steps {
	return stated(check.NodeStep{Does: check.Reboots, Node: node})
}

// RemovePod states that the user deletes one of the pods.
func RemovePod(pods ...*corev1.Pod) change.Steps {
	if len(pods) == 0 {
		return nil
	}
	return stated(check.NodeStep{Does: check.RemovesPod, Node: pods[0].Spec.NodeName, Pods: pods})
}

func stated(intent check.NodeStep) change.Steps { return withIntent(change.ByHand(""), intent) }

// byHand returns a manual step of a complete procedure.
func byHand(instruction string, action check.NodeAction, node string) change.Steps {
	return withIntent(change.ByHand(instruction), check.NodeStep{Does: action, Node: node, Completed: true})
}

// withIntent sets the intent of the last step.
func withIntent(steps change.Steps, intent check.NodeStep) change.Steps {
	steps = steps.Then()
	steps[len(steps)-1].Intent = intent
	return steps
}
