package drain

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// This file words the model's account of a node that is being drained. A PodDisruptionBudget that refuses a pod has its own finding.

func (n *Node) remaining() drains.Remaining { return drains.RemainingOn(n.Snap, n.State.Node, n.At) }

// notEmpty reports the pods that keep a drain from ending, whoever drains the node.
func (n *Node) notEmpty() (findings []check.Finding) {
	left := n.remaining()
	if left.Taint.Key == autoscaler.ToBeDeletedTaint && !n.State.Node.Spec.Unschedulable {
		// Cluster Autoscaler has a deadline of its own, and a silent node's machine has been removed.
		if passing.Within(placement.LateRemoval, left.Since, n.At) || n.State.ReadyStatus() == corev1.ConditionUnknown {
			return nil
		}
	}
	if len(left.Stuck) > 0 {
		findings = append(findings, n.stuckFinding(left.Stuck))
	}
	for _, pod := range left.Returned {
		f := n.returnedFinding(pod, left)
		if !slices.ContainsFunc(findings, func(other check.Finding) bool { return other.Key == f.Key }) {
			findings = append(findings, f)
		}
	}
	for _, pod := range left.Held {
		if pod.Outcome == report.DrainBlocked && pod.Reason == drains.VirtualMachine && len(pod.PDBs) == 0 {
			findings = append(findings, n.heldFinding(pod))
		}
	}
	return findings
}

func (n *Node) stuckFinding(stuck []*corev1.Pod) check.Finding {
	oldest := stuck[0]
	age := check.FormatDuration(n.At.Sub(oldest.DeletionTimestamp.Time))
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("%s accepts no pods, and a drain waits for %s stuck in Terminating. The oldest is %s, deleted %s ago.", n.Title(), check.Plural(len(stuck), "pod"), scaledown.PodName(oldest), age))
	for _, p := range stuck[:min(len(stuck), scaledown.MaxQuotedPods)] {
		e := scaledown.PodFieldEvidence(p, "metadata.deletionTimestamp", check.UTC(p.DeletionTimestamp.Time), "when the pod's grace period elapsed")
		e.At = *p.DeletionTimestamp
		f.Because = append(f.Because, e)
	}
	f.Headline = "a drain waits for pod " + scaledown.PodName(oldest) + ", stuck in Terminating for " + age
	f.Reason = "PodsTerminating"
	if len(oldest.Finalizers) > 0 {
		f.Figures = []report.Figure{{Name: "finalizer", Label: screen.Detail, Prefix: "finalizer: ", Text: check.Truncate(oldest.Finalizers[0], 80)}}
		f.Because = append(f.Because, scaledown.PodFieldEvidence(oldest, "metadata.finalizers", check.Truncate(strings.Join(oldest.Finalizers, ", "), 200), "the API server keeps the pod until they are removed"))
	}
	f.Remedies = []check.Remedy{{Summary: "Find out why the pod is stuck in Terminating.", Steps: change.ExplainPod(oldest.Namespace, oldest.Name)}}
	if n.State.ReadyStatus() == corev1.ConditionUnknown {
		describeUnreachableKubelet(n, &f, stuck)
	}
	return f
}

// describeUnreachableKubelet rewrites f for pods that are stuck because their kubelet is unreachable. The fix is the out-of-service taint,
// or a forced deletion if the cluster is too old for that taint.
func describeUnreachableKubelet(n *Node, f *check.Finding, stuck []*corev1.Pod) {
	f.Headline = "a drain waits for " + check.Plural(len(stuck), "pod") + " stuck in Terminating: the kubelet is unreachable"
	f.Reason = "NodeUnreachable"
	f.ShortFix = "taint it out-of-service"
	const outOfServiceMinor = 26 // the first minor version that acts on the taint without a gate
	r := check.Remedy{Harm: report.HarmRemovesProtection, Decision: "Restore the node, or confirm that its machine is permanently off.",
		Summary:  "If the machine is permanently off, taint the node out-of-service. Kubernetes then deletes the pods and detaches their volumes.",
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

func (n *Node) returnedFinding(pod *corev1.Pod, left drains.Remaining) check.Finding {
	name := scaledown.PodName(pod)
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("%s has been drained %s, but pod %s was created at %s and tolerates its taint, so each evicted pod's replacement can return to the node.",
			n.Title(), n.Since(metav1.NewTime(left.Since)), name, check.UTC(pod.CreationTimestamp.Time)),
		scaledown.PodFieldEvidence(pod, "spec.tolerations", check.Plural(len(pod.Spec.Tolerations), "toleration"), "one matches "+left.Taint.Key),
		n.Field("spec.taints", check.Truncate(left.Taint.ToString(), 200), "set when the drain began"))
	f.Reason = "PodsReturn"
	f.Key = scaledown.WorkloadKey(pod)
	f.ShortFix = "narrow the toleration"
	f.Headline = check.Headline("evicted pods of " + scaledown.WorkloadName(pod) + " return to the node")
	age := check.FormatDuration(n.At.Sub(left.Since))
	f.Figures = []report.Figure{report.FigureCause.Row(fmt.Sprintf("Pod %s tolerates the taint %s. The drain began %s ago.", name, left.Taint.Key, age))}
	f.Remedies = []check.Remedy{narrowTolerations(n.Cluster, pod)}
	return f
}

func (n *Node) heldFinding(pod drains.Pod) check.Finding {
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(), n.Title()+" cannot be drained: "+causeOf(pod)+".", evidenceOf(pod)...)
	fixes := fixesFor(n.Cluster, pod)
	f.Reason = pod.Reason
	f.Key = pod.Name()
	f.Headline = check.Headline(causeOf(pod))
	f.ShortFix = fixes[0].Action
	f.Remedies = scaledown.Remedies(fixes...)
	return f
}
