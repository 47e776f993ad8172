package drain

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// karpenterFinalizer is on Karpenter's nodes. Karpenter removes it once the instance is terminated.
const karpenterFinalizer = "karpenter.sh/termination"

// StuckOnFinalizers reports a deleted Node that still exists because of its finalizers. karpenterDown means that Karpenter is not running
// to remove its own finalizer.
func (n *Node) StuckOnFinalizers(karpenterDown bool) []check.Finding {
	node := n.State.Node
	if !n.DeletionOverdue() {
		return nil
	}
	age := scaledown.FormatDuration(n.At.Sub(node.DeletionTimestamp.Time))
	i := max(0, slices.Index(node.Finalizers, karpenterFinalizer)) // Karpenter's finalizer, or else the first
	finalizer := check.Truncate(node.Finalizers[i], 80)
	if f, gone := n.FinalizerFinding(finalizer); gone {
		return []check.Finding{f}
	}
	owner := facts.FinalizerOwner(finalizer)
	deleted := n.Field("metadata.deletionTimestamp", check.UTC(node.DeletionTimestamp.Time), "when deletion of the Node was requested")
	deleted.At = *node.DeletionTimestamp
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("%s was deleted %s ago but still exists: the API server keeps it until its finalizers are removed: %s.", n.Title(), age, scaledown.JoinFirstFew(node.Finalizers)),
		n.Field("metadata.finalizers", check.Truncate(strings.Join(node.Finalizers, ", "), 300), "the API server keeps the node until they are removed"), deleted)
	f.Headline = "deleted " + age + " ago, but finalizer " + finalizer + " remains"
	f.Reason = "Finalizer"
	f.Key = finalizer
	f.ShortFix = "check the finalizer"
	remove := check.Remedy{Steps: change.RemoveFinalizers(change.Node(node.Name)),
		Cautions: report.Warn(report.CautionPrecondition, "Removing the finalizer skips its cleanup. Confirm that the instance is terminated at the cloud provider.")}
	if others := slices.Delete(slices.Clone(node.Finalizers), i, i+1); len(others) > 0 {
		remove.Warn(report.CautionSideEffect, "The command also removes "+check.Clip(scaledown.JoinFirstFew(others))+".")
	}
	switch {
	case owner == "":
		remove.Summary = "Check the controller that set the finalizer, and its log. If it is uninstalled, remove the finalizer yourself."
	case owner == "Karpenter" && karpenterDown:
		f.Headline = "deleted " + age + " ago, but Karpenter is not running to terminate the node"
		remove.Summary = "Start Karpenter to finish the deletion. If it is uninstalled, remove its finalizer and terminate the instance yourself."
	default:
		remove.Summary = fmt.Sprintf("Check that %s, which removes this finalizer, is running, and read its log. If it is uninstalled, remove the finalizer yourself.", owner)
	}
	f.Remedies = []check.Remedy{remove}
	return []check.Finding{f}
}

// PodsStuckTerminating reports pods that are stuck in Terminating on a cordoned node.
func (n *Node) PodsStuckTerminating() []check.Finding {
	if n.State.Node == nil || !n.State.Node.Spec.Unschedulable {
		return nil
	}
	var stuck []*corev1.Pod
	for _, p := range n.State.Pods {
		if p.DeletionTimestamp != nil && n.At.Sub(p.DeletionTimestamp.Time) > passing.PodStop {
			stuck = append(stuck, p)
		}
	}
	if len(stuck) == 0 {
		return nil
	}
	slices.SortStableFunc(stuck, func(left, right *corev1.Pod) int { return left.DeletionTimestamp.Compare(right.DeletionTimestamp.Time) })
	oldest := stuck[0]
	age := scaledown.FormatDuration(n.At.Sub(oldest.DeletionTimestamp.Time))
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("%s is cordoned, and a drain waits for %s stuck in Terminating. The oldest is %s, deleted %s ago.", n.Title(), check.Plural(len(stuck), "pod"), scaledown.PodName(oldest), age))
	for _, p := range stuck[:min(len(stuck), scaledown.MaxQuotedPods)] {
		e := scaledown.PodFieldEvidence(p, "metadata.deletionTimestamp", check.UTC(p.DeletionTimestamp.Time), "when the pod's grace period elapsed")
		e.At = *p.DeletionTimestamp
		f.Because = append(f.Because, e)
	}
	f.Headline = "a drain waits for pod " + scaledown.PodName(oldest) + ", stuck in Terminating for " + age
	f.Reason = "PodsTerminating"
	if len(oldest.Finalizers) > 0 {
		f.Figures = []report.Figure{{Name: "finalizer", Text: check.Truncate(oldest.Finalizers[0], 80)}}
		f.Because = append(f.Because, scaledown.PodFieldEvidence(oldest, "metadata.finalizers", check.Truncate(strings.Join(oldest.Finalizers, ", "), 200), "the API server keeps the pod until they are removed"))
	}
	f.Remedies = []check.Remedy{{Summary: "Find out why the pod is stuck in Terminating.", Steps: change.ExplainPod(oldest.Namespace, oldest.Name)}}
	if n.State.ReadyStatus() == corev1.ConditionUnknown {
		describeUnreachableKubelet(n, &f, stuck)
	}
	return []check.Finding{f}
}

// describeUnreachableKubelet rewrites f for pods that are stuck because their kubelet is unreachable. The fix is the out-of-service taint,
// or a forced deletion if the cluster is too old for that taint.
func describeUnreachableKubelet(n *Node, f *check.Finding, stuck []*corev1.Pod) {
	f.Headline = "a drain waits for " + check.Plural(len(stuck), "pod") + " stuck in Terminating: the kubelet is unreachable"
	f.Reason = "NodeUnreachable"
	f.ShortFix = "taint it out-of-service"
	const outOfServiceMinor = 26 // the first minor version that acts on the taint without a gate
	r := check.Remedy{Summary: "If the machine is permanently off, taint the node out-of-service. Kubernetes then deletes the pods and detaches their volumes.",
		Steps:    change.Taint(n.State.Node, corev1.Taint{Key: corev1.TaintNodeOutOfService, Value: "nodeshutdown", Effect: corev1.TaintEffectNoExecute}),
		Cautions: report.Warn(report.CautionDataLoss, "Do not do this while the machine is running: its containers would run alongside their replacements.")}
	if minor := scaledown.ServerMinor(n.Cluster); minor > 0 && minor < outOfServiceMinor {
		r.Summary = "If the machine is permanently off, force-delete these pods."
		r.Steps = nil
		for _, p := range stuck {
			r.Steps = r.Steps.Then(change.Delete(change.Pod(p.Namespace, p.Name)).Flags("--force", "--grace-period=0"))
		}
	}
	f.Remedies = []check.Remedy{r}
}
