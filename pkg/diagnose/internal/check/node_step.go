package check

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
)

// NodeAction is what a step does to a node or to one of its pods.
type NodeAction int

// Kinds of work on a node.
const (
	SetsKubelet NodeAction = iota + 1
	UpgradesKubelet
	RestartsKubelet
	Drains
	Reboots
	RemovesPod
)

// NodeStep is the intent of a step on a node. Rules state it with the constructors of package nodefix, which also completes it.
type NodeStep struct {
	Does NodeAction
	// Node is empty if the advice is about no particular node.
	Node string
	// Fields are the kubelet's settings that change, such as systemReserved.memory.
	Fields []string
	// Relaxes is set if the new settings leave the pods at least as much as the old ones.
	Relaxes bool
	// Pods are those of which the user removes one.
	Pods []*corev1.Pod
	// Completed is set once the fix has the other steps that this one needs.
	Completed bool
}

// NodeStepOf returns the intent of a step. Its action is 0 if the step is no work on a node.
func NodeStepOf(step change.Step) NodeStep {
	intent, _ := step.Intent.(NodeStep)
	return intent
}

// HasNodeStep reports whether one of the steps does one of the actions.
func HasNodeStep(steps change.Steps, actions ...NodeAction) bool {
	return slices.ContainsFunc(steps, func(step change.Step) bool { return slices.Contains(actions, NodeStepOf(step).Does) })
}

// IsAdvice reports whether a remedy leaves the change to the user: it has no steps, or only those of work on a node without a value or
// a command.
func IsAdvice(r Remedy) bool {
	isConcrete := func(step change.Step) bool { return len(step.Pipeline)+len(step.Edits) > 0 || step.Sets != nil }
	isOnNode := func(step change.Step) bool { return NodeStepOf(step).Does != 0 }
	return len(r.Steps) == 0 || (slices.ContainsFunc(r.Steps, isOnNode) && !slices.ContainsFunc(r.Steps, isConcrete))
}

// With returns the remedy with further steps.
func (r Remedy) With(steps ...change.Steps) Remedy {
	r.Steps = r.Steps.Then(steps...)
	return r
}
