package scaledown

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

const askOwner = "Ask the workload's owner first."

// UnprotectPods returns the fix that removes karpenter.sh/do-not-disrupt from all pods at once, because one annotated pod blocks a node.
// Static pods, pods without a controller and pods that run to completion get separate advice and no command.
func (o *Overlay) UnprotectPods(pods []*corev1.Pod) []FixOption {
	var controlled []*corev1.Pod
	var names []string
	var manual, waits []FixOption
	for _, pod := range pods {
		advice, needsAdvice := o.manualUnprotectAdvice(pod)
		if !needsAdvice {
			controlled = append(controlled, pod)
			names = append(names, PodName(pod))
			continue
		}
		if advice.Does() == report.ActionWait {
			waits = append(waits, FixOption{Remedy: advice})
		} else {
			manual = append(manual, FixOption{Remedy: advice, Action: advice.Short})
		}
	}
	manual = append(manual, waits...) // waiting for one pod frees nothing while another stays for good
	manual = manual[:min(len(manual), MaxNamed)]
	if len(controlled) == 0 {
		return manual
	}
	r := o.origin.AnnotatePods(Annotations(controlled, karpenter.DoNotDisruptAnnotation, ""), check.Remedy{
		Summary:  fmt.Sprintf("Remove do-not-disrupt from %s %s once %s safe to move.", check.Noun(len(names), "pod"), check.JoinFirstFew(names), check.Verb(len(names), "it is", "they are")),
		Effect:   check.Verb(len(names), "this pod no longer blocks its node", "these pods no longer block their node"),
		Risk:     report.Protection,
		Cautions: report.Warn(report.CautionPrecondition, askOwner)})
	if len(manual) > 0 {
		r.Check = &report.Check{Outcome: report.NotChecked, Reason: "PartialFix", Remaining: []report.Code{report.PodDoNotDisrupt},
			Detail: "Static pods, pods without a controller and pods that run to completion keep the annotation."}
	}
	return append([]FixOption{{Remedy: r, Target: WorkloadName(controlled[0]), Action: "remove do-not-disrupt", Planned: o.allReplaceable(pods)}}, manual...)
}

// manualUnprotectAdvice returns the advice for a pod whose do-not-disrupt annotation should not be removed by a command: a static pod, a
// pod without a controller, or one that runs to completion. It returns false for any other pod.
func (o *Overlay) manualUnprotectAdvice(pod *corev1.Pod) (check.Remedy, bool) {
	var advice check.Remedy
	switch name := PodName(pod); {
	case disruption.IsStaticPod(pod):
		advice = check.Remedy{Summary: fmt.Sprintf("Remove the annotation from the manifest of static pod %s on the node.", name),
			Effect: "this pod no longer blocks its node", Cautions: report.Warn(report.CautionNote, "The kubelet recreates the pod when its manifest changes.")}
	case !ControllerOf(pod).Exists(): // the bare-pod-lost finding recommends this annotation
		advice = check.Remedy{Summary: fmt.Sprintf("Run pod %s under a controller, then remove the annotation. Without a controller the pod is lost with its node.", name),
			Effect: "this pod no longer blocks its node"}
	case RunsToCompletion(pod):
		if unstarted, ok := UnstartedAdvice(o.origin, pod); ok {
			return unstarted, true
		}
		if deadline, ok := o.deadlineAdvice(pod); ok {
			return deadline, true
		}
		advice = check.Wait(fmt.Sprintf("Let pod %s finish: evicting it would lose its work. If such pods keep arriving, give them their own NodePool.", name))
	default:
		return advice, false
	}
	return advice, true
}

// unprotectPods returns the fixes that remove karpenter.sh/do-not-disrupt from the block's pods.
func (f *Fixer) unprotectPods(b Block) []FixOption { return f.UnprotectPods(b.Pods) }

func (o *Overlay) allReplaceable(pods []*corev1.Pod) bool {
	return !slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return !o.isReplaceable(pod) })
}

// InheritsDoNotDisrupt reports whether the template of the node's NodePool sets karpenter.sh/do-not-disrupt to "true".
func (o *Overlay) InheritsDoNotDisrupt(n *disruption.Node) bool {
	name, _ := n.NodePool()
	pool := o.Cluster.Pools[name]
	return pool != nil && pool.Spec.Template.Metadata.Annotations[karpenter.DoNotDisruptAnnotation] == "true"
}

// UnprotectNode returns the fixes that remove karpenter.sh/do-not-disrupt from a node, and from its NodePool's template if it is set there.
// In that case the fixes are not marked as routine (Planned), because every replacement node has the annotation too.
func (o *Overlay) UnprotectNode(n *disruption.Node) []FixOption {
	const key = karpenter.DoNotDisruptAnnotation
	annotated := change.NodeClaim(n.Name())
	if n.Node != nil && n.Registered() { // from then on, the Node's annotations count
		annotated = change.Node(n.Node.Name)
	}
	nodeFix := unannotateNode(annotated, key, "remove do-not-disrupt", "the blocker clears immediately; it never applied to expiration or repair")
	if !o.InheritsDoNotDisrupt(n) {
		return []FixOption{nodeFix}
	}
	pool, _ := n.NodePool()
	nodeFix.Planned = false
	return []FixOption{nodeFix, {Summary: "Remove the annotation from the NodePool template too, so that new nodes do not inherit it.",
		Steps: patchPoolSpec(pool, nil, "template", "metadata", "annotations", key), Effect: "existing nodes keep the annotation", Risk: report.Protection,
		Cautions: report.Warn(report.CautionRestart, "The template hash changes, so every node in the NodePool drifts (NodePoolDrifted).")}}
}

// unprotectNode returns the fixes that remove karpenter.sh/do-not-disrupt from the block's node.
func (f *Fixer) unprotectNode(b Block) []FixOption { return f.UnprotectNode(b.Node) }

// enableScaleDown returns the fix that removes the scale-down-disabled annotation from the block's node.
func (*Fixer) enableScaleDown(b Block) []FixOption {
	return []FixOption{unannotateNode(change.Node(b.Node.Name()), autoscaler.ScaleDownDisabled, "remove scale-down-disabled", "the blocker clears at the next scan")}
}

// unannotateNode returns the fix that removes the annotation key from a Node or NodeClaim. action and effect describe the fix to the user.
func unannotateNode(o change.Object, key, action, effect string) FixOption {
	return FixOption{Target: o.String(), Action: action, Planned: true,
		Summary: "Remove the annotation from the node.", Steps: change.RemoveAnnotation(o, key), Effect: effect, Risk: report.Protection}
}

// BehindAnnotation returns the blockers that a pod would have without its do-not-disrupt annotation. Karpenter checks no
// PodDisruptionBudget for an annotated pod.
func (o *Overlay) BehindAnnotation(pod *corev1.Pod) []disruption.Blocker {
	without := *pod
	without.Annotations = maps.Clone(pod.Annotations)
	delete(without.Annotations, karpenter.DoNotDisruptAnnotation)
	return o.Cluster.PodBlockers(&disruption.Node{Pods: []*corev1.Pod{&without}}, o.Known.Now)
}
