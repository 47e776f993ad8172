package scaledown

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	podresource "k8s.io/component-helpers/resource"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// maxReasons is how many reasons are listed for a pod.
const maxReasons = 5

// ReasonsText lists why nodes reject a pod, such as "5 nodes: cpu 2 requested, at most 1.3 free".
func ReasonsText(reasons []placement.Reason) string {
	if len(reasons) == 0 {
		return "no other node remains"
	}
	var out []string
	for _, r := range reasons {
		out = append(out, check.Plural(r.Nodes, "node")+": "+ReasonText(r))
	}
	if len(out) > maxReasons {
		out = append(out[:maxReasons], fmt.Sprintf("and %s", check.Plural(len(out)-maxReasons, "more reason")))
	}
	return strings.Join(out, "; ")
}

// ReasonText describes one reason why nodes reject a pod, such as "hostPort 80 in use".
func ReasonText(r placement.Reason) string {
	switch r.Check {
	case placement.Resources:
		return fmt.Sprintf("%s %s requested, at most %s free", r.Resource, FormatMilli(r.Resource, r.Need), FormatMilli(r.Resource, r.Free))
	case placement.Taints:
		return "taint " + check.Truncate(r.Taint.ToString(), 150) + " not tolerated"
	case placement.HostPorts:
		return fmt.Sprintf("hostPort %d in use", r.Port)
	case placement.NodeAffinity:
		if r.Label != "" {
			return fmt.Sprintf("not %s=%s", check.Truncate(r.Label, 100), check.Truncate(r.Value, 100))
		}
		return "required node affinity does not match"
	case placement.VolumeZone:
		return fmt.Sprintf("volume %s can be attached in %s only", check.Truncate(r.Volume, 100), check.JoinFirstFew(r.Zones))
	}
	return r.Check.String()
}

// NoFitEvidence returns the evidence that a pod fits on no other node, and the calculation as text.
func NoFitEvidence(pod placement.Pod) (evidence []report.Evidence, calculation string) {
	var calculations []string
	for _, r := range pod.Reasons[:min(len(pod.Reasons), maxReasons)] {
		if r.Check != placement.Resources {
			evidence = append(evidence, report.Evidence{Source: "api:nodes/" + r.Example.Name(), Field: nodeFieldOf(r.Check), Value: ReasonText(r), Means: fmt.Sprintf("applies to %s for pod %s", check.Plural(r.Nodes, "node"), PodName(pod.Pod))})
			continue
		}
		need := FormatMilli(r.Resource, r.Need)
		free := FormatMilli(r.Resource, r.Free)
		evidence = append(evidence,
			PodFieldEvidence(pod.Pod, "spec.containers[].resources.requests."+string(r.Resource), need, "the pod's request"),
			report.Evidence{Source: "api:nodes/" + r.Example.Name(), Field: "status.allocatable." + string(r.Resource), Value: check.QuantityOrNone(r.Example.Node.Status.Allocatable, r.Resource), Means: fmt.Sprintf("has the most free capacity of the %s with too little: %s", check.Plural(r.Nodes, "node"), free)})
		calculations = append(calculations, fmt.Sprintf("%s on %s: %s allocatable - %s requested by its pods = %s < %s", r.Resource, r.Example.Name(), FormatMilli(r.Resource, r.Allocatable), FormatMilli(r.Resource, r.Used), free, need))
	}
	if len(calculations) == 0 {
		return evidence, PodName(pod.Pod) + ": " + ReasonsText(pod.Reasons)
	}
	return evidence, PodName(pod.Pod) + ": " + strings.Join(calculations, "; ")
}

// nodeFieldOf returns the field of a node that a scheduling check reads, for evidence.
func nodeFieldOf(check placement.Check) string {
	switch check {
	case placement.Uninitialized:
		return "metadata.labels[karpenter.sh/initialized]"
	case placement.Taints:
		return "spec.taints"
	case placement.HostPorts:
		return "pods' hostPort"
	}
	return "metadata.labels"
}

// maxMoves is how many pod moves are listed as evidence.
const maxMoves = 8

// MovesText lists the first three simulated pod moves as "pod → node", followed by the number of the others. They are those of a node
// that goes alone, and can differ from those of the forecast.
func MovesText(moves []placement.Move) string {
	const maxListed = 3
	var out []string
	for _, m := range moves[:min(len(moves), maxListed)] {
		out = append(out, PodName(m.Pod)+" → "+m.To.Name())
	}
	text := "if it goes alone: " + strings.Join(out, ", ")
	if len(moves) > maxListed {
		text += " and " + check.Plural(len(moves)-maxListed, "other")
	}
	return text
}

// MovesEvidence returns evidence for the first simulated pod moves, and a calculation of the free capacity on their target nodes.
func MovesEvidence(moves []placement.Move) (evidence []report.Evidence, calculation string) {
	var targets []*disruption.Node
	incoming := map[*disruption.Node][]*corev1.Pod{}
	for i, m := range moves {
		if i < maxMoves {
			cpu := podRequest(m.Pod, corev1.ResourceCPU)
			memory := podRequest(m.Pod, corev1.ResourceMemory)
			evidence = append(evidence, PodFieldEvidence(m.Pod, "spec.containers[].resources.requests", "cpu "+cpu.String()+", memory "+memory.String(), "if its node goes alone, the pod moves to node "+m.To.Name()))
		}
		if incoming[m.To] == nil {
			targets = append(targets, m.To)
		}
		incoming[m.To] = append(incoming[m.To], m.Pod)
	}
	var calculations []string
	for _, node := range targets[:min(len(targets), maxMoves)] {
		calculations = append(calculations, "node "+node.Name()+": "+freeCapacityText(node, incoming[node], corev1.ResourceCPU)+", "+freeCapacityText(node, incoming[node], corev1.ResourceMemory))
	}
	if more := len(targets) - maxMoves; more > 0 {
		calculations = append(calculations, check.Plural(more, "more node"))
	}
	return evidence, strings.Join(calculations, "; ")
}

// freeCapacityText describes how much of a resource the target node has free, and how much the incoming pods request.
func freeCapacityText(target *disruption.Node, incoming []*corev1.Pod, name corev1.ResourceName) string {
	free := target.Node.Status.Allocatable[name].DeepCopy()
	allocatable := free.DeepCopy()
	used := resource.Quantity{}
	wanted := resource.Quantity{}
	for _, p := range target.Pods {
		if p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed {
			used.Add(podRequest(p, name))
		}
	}
	for _, p := range incoming {
		wanted.Add(podRequest(p, name))
	}
	free.Sub(used)
	return fmt.Sprintf("%s %s allocatable - %s requested there = %s, %s incoming", name, allocatable.String(), used.String(), free.String(), wanted.String())
}

func podRequest(pod *corev1.Pod, name corev1.ResourceName) resource.Quantity {
	return podresource.PodRequests(pod, podresource.PodResourcesOptions{UseStatusResources: true})[name]
}
