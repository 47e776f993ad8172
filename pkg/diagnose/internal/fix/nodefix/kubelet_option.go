package nodefix

import (
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/alloc"
	"github.com/noderes/kubectl-noderes/pkg/alloc/cpumanager"
	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/managers"
)

// This file finds what an edit of the resource managers' options needs and does: its feature gate, and the pods that it rejects.

const alphaCPUOptions = "CPUManagerPolicyAlphaOptions"

// optionGates enable the options that are not stable yet.
var optionGates = []string{alphaCPUOptions, "CPUManagerPolicyBetaOptions", "TopologyManagerPolicyAlphaOptions", "TopologyManagerPolicyBetaOptions"}

// admissionSettings are the fields of an edit that decide which pods the kubelet admits. An option that the edit removes is nil.
type admissionSettings struct {
	CPUManagerPolicyOptions, TopologyManagerPolicyOptions map[string]*string
	TopologyManagerPolicy, TopologyManagerScope           string
}

func admissionSettingsOf(edit change.Edit) (settings admissionSettings) {
	_ = json.Unmarshal(edit.Patch, &settings) // the patch is our own
	return settings
}

// enablesOption reports whether the edit enables a policy option of the CPU Manager or the Topology Manager.
func (s admissionSettings) enablesOption() bool {
	for _, options := range []map[string]*string{s.CPUManagerPolicyOptions, s.TopologyManagerPolicyOptions} {
		for _, value := range options {
			if value != nil && *value != "false" {
				return true
			}
		}
	}
	return false
}

// mayRejectPods reports whether the edit can make admission stricter. A kubelet admits its running pods again when it restarts.
func (s admissionSettings) mayRejectPods() bool {
	strictPolicy := s.TopologyManagerPolicy == "restricted" || s.TopologyManagerPolicy == "single-numa-node"
	return s.enablesOption() || strictPolicy || s.TopologyManagerScope == "pod"
}

// withOptionGate adds the feature gate without which the kubelet would reject an option that the first step sets.
func withOptionGate(n *managers.Node, steps change.Steps) change.Steps {
	edit, ok := ConfigEdit(steps[:min(len(steps), 1)])
	if !ok || edit.Touches("featureGates") || !admissionSettingsOf(edit).enablesOption() {
		return steps
	}
	for _, gate := range optionGates {
		gated := withGate(edit, gate)
		if needsGate(n, edit, gated, gate) {
			steps = slices.Clone(steps)
			steps[0].Edits = []change.Edit{gated}
			break
		}
	}
	return steps
}

// withGate returns a copy of a kubelet configuration edit that also enables the feature gate.
func withGate(edit change.Edit, gate string) change.Edit {
	var fields map[string]any
	_ = json.Unmarshal(edit.Patch, &fields) // the patch is our own
	fields["featureGates"] = map[string]bool{gate: true}
	return change.KubeletConfig(edit.Name, fields).Edits()[0]
}

// needsGate reports whether the kubelet accepts edit only with the feature gate enabled. gated is the same edit with that gate. The CPU
// Manager's alpha options are known from the kubelet's version. For other gates, it simulates the kubelet's start.
func needsGate(n *managers.Node, edit, gated change.Edit, gate string) bool {
	if gate != alphaCPUOptions {
		return rejectsConfig(n, edit) && !rejectsConfig(n, gated)
	}
	for name := range admissionSettingsOf(edit).CPUManagerPolicyOptions {
		if cpumanager.IsAlpha(name, n.Rules) && !n.Gate(gate) {
			return true
		}
	}
	return false
}

func rejectsConfig(n *managers.Node, edit change.Edit) bool {
	after := n.WithConfigPatch(edit.Patch)
	return after != nil && slices.ContainsFunc(after.StartFaults(), func(fault managers.StartFault) bool { return fault.Kind == managers.InvalidConfig })
}

// rejectionWarning returns a warning that names the node's pods that the kubelet would reject after the edit, even on an empty node. It
// returns "" if no such pod is known.
func rejectionWarning(n *managers.Node, edit change.Edit) string {
	const maxNamed = 3
	after := n.WithConfigPatch(edit.Patch)
	if after == nil {
		return ""
	}
	input, err := after.EmptyNodeReplayInput()
	if err != nil {
		return ""
	}
	var names []string
	for i := range n.Pods {
		pod := &n.Pods[i]
		guaranteed := facts.IsActivePod(pod) && alloc.QOSClass(pod, n.Rules) == corev1.PodQOSGuaranteed
		if guaranteed && rejectsOnEmptyNode(input, pod) {
			names = append(names, pod.Namespace+"/"+pod.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	pods := check.Noun(len(names), "pod")
	if more := len(names) - maxNamed; more > 0 {
		names = append(names[:maxNamed], fmt.Sprintf("%d more", more))
	}
	return fmt.Sprintf("The kubelet then rejects %s %s, and any replacement with the same requests.", pods, check.Join(names))
}

// rejectsOnEmptyNode reports whether the simulated kubelet rejects the pod as the only pod on the node. It checks only CPUs and memory,
// because an empty node has no record of its devices.
func rejectsOnEmptyNode(input managers.ReplayInput, pod *corev1.Pod) bool {
	started, err := input.Start()
	if err != nil || !input.Budget.TrySpend(input.Config) {
		return false
	}
	result, err := started.Admit(managers.KubeletPod(pod), nil)
	return err == nil && !result.Admit
}
