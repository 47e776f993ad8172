package scaledown

import (
	"encoding/json"
	"slices"

	autoscalingv2 "k8s.io/api/autoscaling/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// FixOption is one way to remove a scale-down blocker, or a reason why a node is needed. [Blocker.Fixes] lists the options, best first.
type FixOption struct {
	check.Remedy
	// Target names the object, and Action says what is done to it, for a row of a plan.
	Target, Action string
	// Planned marks a fix that is safe enough for a plan to try first. The search tries other fixes only if no routine fix helps.
	Planned bool
	// CoversAll marks a setting that removes the blocker for every workload.
	CoversAll bool
	// Rebuild returns the steps for another overlay. It is set if they index a list that other fixes change too.
	Rebuild func(*Overlay) change.Steps
}

// Remedies returns the remedy of each fix option.
func Remedies(fixes ...FixOption) (out []check.Remedy) {
	for _, f := range fixes {
		out = append(out, f.Remedy)
	}
	return out
}

// BaseOverlay returns the shared editable view of the cluster, without any edits. Its methods build scale-down fixes.
func BaseOverlay(c *Cluster) *Overlay { return FixerOf(c).Overlay }

// SetsReplicas reports whether an edit sets the replicas of a workload, directly or by the minimum of its HorizontalPodAutoscaler.
func SetsReplicas(e change.Edit) bool {
	var hpa autoscalingv2.HorizontalPodAutoscaler
	if e.Subresource == "scale" {
		return true
	}
	return e.Kind == hpaKind && json.Unmarshal(e.Patch, &hpa) == nil && hpa.Spec.MinReplicas != nil
}

const hpaKind = "HorizontalPodAutoscaler"

// isReplaceable reports whether a built-in controller recreates the pod after an eviction, without losing work. It is false for the pods of
// Jobs and operators.
func (o *Overlay) isReplaceable(pod *corev1.Pod) bool {
	w, ok := o.origin.workloadOf(pod)
	return ok && !RunsToCompletion(pod) && facts.CustomResourceOwner(w.Meta) == nil
}

// ExposesIrreplaceable reports whether the edits remove the eviction protection of a pod of a Job or an operator, or of a pod without
// a controller.
func (o *Overlay) ExposesIrreplaceable(edits []change.Edit) bool {
	return slices.ContainsFunc(edits, func(e change.Edit) bool {
		if e.Kind == "PodDisruptionBudget" {
			pdb := o.PDB(e.Namespace, e.Name)
			return pdb != nil && !o.isPDBEditable(pdb, o.Selected(pdb))
		}
		return e.Kind == "Pod" && slices.ContainsFunc(o.podsInNamespace(e.Namespace), func(pod *corev1.Pod) bool { return pod.Name == e.Name && !o.isReplaceable(pod) })
	})
}

// EditsOnlyAutoscalerSettings reports whether edits change nothing but NodePools and the autoscalers' own Deployments.
func EditsOnlyAutoscalerSettings(c *Cluster, edits []change.Edit) bool {
	return !slices.ContainsFunc(edits, func(e change.Edit) bool { return e.Kind != "NodePool" && !c.isAutoscaler(e.Object) })
}

// isAutoscaler reports whether the object is the Deployment of Karpenter or of Cluster Autoscaler.
func (c *Cluster) isAutoscaler(o change.Object) bool {
	w := c.allWorkloads()[o]
	if w == nil || w.Deployment == nil {
		return false
	}
	_, isKarpenter := controllerContainer(w.Template.Labels, w.Template.Spec.Containers)
	_, isClusterAutoscaler := autoscaler.IsController(w.Template.Labels, w.Template.Spec.Containers)
	return isKarpenter || isClusterAutoscaler
}

// HigherRisk returns the higher of two risks, either of which may be empty.
func HigherRisk(left, right report.Risk) report.Risk {
	if left == "" || (right != "" && right.Rank() > left.Rank()) {
		return right
	}
	return left
}

// WaitWithoutChange returns the advice to wait for a blocker that is meant to be there, such as a budget's window.
func WaitWithoutChange(summary string) check.Remedy {
	wait := check.Wait(summary)
	wait.NoChange = true
	return wait
}

// ImpliedWarning returns a warning that is obvious from its fix, so that the screen shows no Warning row for it.
func ImpliedWarning(kind report.CautionKind, text string) report.Cautions {
	return report.Cautions{{Kind: kind, Text: text, Implied: true}}
}
