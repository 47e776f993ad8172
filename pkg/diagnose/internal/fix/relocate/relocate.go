// Package relocate builds the fixes that get a pod admitted or aligned without a change of its spec or of a kubelet: they recreate it, put it
// on another node, or move a neighbor. Each fix is simulated on the kubelets that were read.
package relocate

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/kubelet"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/fix"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/scheduling/podfit"
)

// Options are the fixes for one pod, the most harmless first.
type Options struct {
	Fixes []check.Remedy
	// needsAllNodes is set if a neighbor's move would help, and the nodes that could take it were not listed.
	needsAllNodes bool
}

// Before returns the fixes followed by others. If there is none yet, the others ask for the nodes that could take a neighbor.
func (o Options) Before(others []check.Remedy) []check.Remedy {
	all := slices.Concat(o.Fixes, others)
	if len(o.Fixes) > 0 || !o.needsAllNodes {
		return all
	}
	for i, r := range all {
		all[i].Check = new(*cmp.Or(r.Check, &report.Check{Outcome: report.NotChecked, Reason: report.NotSimulated, Detail: "Other nodes were not read."}))
		all[i].Check.NeedsAllNodes = true
	}
	return all
}

// search looks for a place where a pod's replacement reaches a goal.
type search struct {
	pod     *facts.Pod
	kubelet *kubelet.Node
	goal    kubelet.Outcome
}

// For returns the fixes after which the pod's replacement has at least the given outcome.
func For(pod *facts.Pod, goal kubelet.Outcome) Options {
	if !canBeReplaced(pod) {
		return Options{}
	}
	s := search{pod, kubelet.Of(pod.Node), goal}
	elsewhere := destinationsOf(pod)
	// The scheduler may choose any node with room for a controller's replacement.
	risksRejection := !facts.IsBare(pod.Object) && facts.IsActivePod(pod.Object) && elsewhere.first(kubelet.Rejected) != ""
	if risksRejection {
		return Options{}
	}
	if r, found := s.recreateHere(); found {
		return Options{Fixes: []check.Remedy{r}}
	}
	options := s.moveNeighbor(elsewhere)
	if r, found := s.moveElsewhere(elsewhere); found {
		options.Fixes = slices.Insert(options.Fixes, 0, r)
	}
	for i := range options.Fixes {
		options.Fixes[i].Alternative = i > 0
	}
	return options
}

// canBeReplaced reports whether a pod is on a real, schedulable node, and its controller or the user can replace it without losing work.
func canBeReplaced(pod *facts.Pod) bool {
	if pod.Node.Object == nil || pod.Node.Object.Spec.Unschedulable || len(pod.Supposed) > 0 || pod.Planned {
		return false
	}
	if pod.Object.Status.Phase == "" || facts.IsStatic(pod.Object) { // a predicted pod has no phase
		return false
	}
	losesWork := facts.IsActivePod(pod.Object) && !isReplica(pod.Object) && !podfit.IsDaemon(pod.Object)
	return facts.IsBare(pod.Object) || (pod.Replaced() && !losesWork && !fix.IsLeftToOperator(pod))
}

// recreateHere returns the fix for a running pod whose node has a better place for it now.
func (s search) recreateHere() (check.Remedy, bool) {
	pod := s.pod.Object
	if !facts.IsActivePod(pod) || s.kubelet.Try([]*corev1.Pod{pod}, pod)[0] < s.goal {
		return check.Remedy{}, false
	}
	r := simulatedFix("Recreate the pod. One NUMA node has room for it now.", "recreate the pod")
	r.Steps = s.replacePod(&r, s.pod.Node.Name)
	// A ReplicaSet creates the new pod while the old one still holds its CPUs.
	if obeysCordon(s.pod) && s.kubelet.Try(nil, pod)[0] < s.goal {
		r.Steps = s.whileCordoned(r.Steps)
	}
	return r, true
}

// moveElsewhere returns the fix that puts the pod on another node, whose kubelet is known to align it.
func (s search) moveElsewhere(nodes destinations) (check.Remedy, bool) {
	target := nodes.first(kubelet.Aligned)
	if target == "" || hasHostPath(s.pod.Object) {
		return check.Remedy{}, false
	}
	r := simulatedFix("Move the pod to node "+target+", which admits and aligns it.", "move the pod to "+target)
	r.Steps = s.replacePod(&r, target)
	if facts.IsBare(s.pod.Object) {
		return r, true
	}
	r.Steps = s.whileCordoned(r.Steps.Then(awaitReplacement()))
	r.Warn(report.CautionPrecondition, "The scheduler can choose this node again for a later pod.")
	return r, obeysCordon(s.pod) && nodes.first(kubelet.Rejected) == "" && nodes.first(kubelet.Unaligned) == ""
}

func simulatedFix(summary, short string) check.Remedy {
	passed := []report.CheckName{report.CheckKubeletManagers}
	return check.Remedy{Summary: summary, Short: short, Relocates: true, Check: &report.Check{Outcome: report.Clears, Passed: passed, Detail: report.PassedText(passed)}}
}

// replacePod returns the steps that replace the pod, and adds their warnings to r. A pod without a controller is bound to the node.
func (s search) replacePod(r *check.Remedy, nodeName string) change.Steps {
	pod := s.pod.Object
	switch active := facts.IsActivePod(pod); {
	case active && facts.IsBare(pod):
		r.Warn(report.CautionDataLoss, "Nothing recreates "+pod.Name+", so have its manifest ready.")
		return change.ByHand(fmt.Sprintf("Delete pod %s, and create it again with nodeName: %s.", pod.Name, nodeName))
	case active:
		return deletePod(r, pod)
	case facts.IsBare(pod):
		steps, cautions := fix.CopyToNode(pod, nodeName)
		r.Cautions = r.Cautions.And(cautions)
		return steps
	}
	return fix.RerunJob(s.pod) // any other controller keeps trying
}

// deletePod returns the step that deletes a controller's pod, and adds its warning to r.
func deletePod(r *check.Remedy, pod *corev1.Pod) change.Steps {
	r.Warn(report.CautionRestart, "A deleted pod is down until its replacement is Ready.")
	return change.Delete(change.Pod(pod.Namespace, pod.Name))
}

// whileCordoned keeps new pods off the node during the steps. The node ends as it began, so the commands declare no edits.
func (s search) whileCordoned(steps change.Steps) change.Steps {
	name := s.pod.Node.Name
	return change.Cordon(name).Making(change.Modifies).Transient().Then(steps, change.Uncordon(name).Making(change.Modifies).Transient())
}

func awaitReplacement() change.Steps {
	return change.ByHand("Wait until the replacement runs on another node.")
}

// obeysCordon reports whether a cordon keeps the replacement of a controller's pod off its node.
func obeysCordon(pod *facts.Pod) bool {
	_, repelled := podfit.UntoleratedTaint(pod.Object, &corev1.Node{Spec: corev1.NodeSpec{Unschedulable: true}})
	return repelled && !facts.IsBare(pod.Object) && !podfit.IsDaemon(pod.Object) && pod.NamedNode() == ""
}
