package scaledown

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/operators"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/report/screen"
)

// PDBFinding returns the finding for a PodDisruptionBudget that allows no eviction of the named pods. suffix is appended to its summary.
func (n *Node) PDBFinding(pdb *policyv1.PodDisruptionBudget, pods []string, suffix string) check.Finding {
	s := pdb.Status
	outlook, confidence := pdbOutlook(pdb)
	f := check.NewFinding(report.PDBBlocks, confidence, n.Subject(),
		fmt.Sprintf("%s is blocked by PodDisruptionBudget %s/%s, which allows 0 disruptions (%d of %d expected pods healthy, %d desired) and selects %s; %s%s.",
			n.Title(), pdb.Namespace, pdb.Name, s.CurrentHealthy, s.ExpectedPods, s.DesiredHealthy, check.JoinFirstFew(pods), outlook, suffix))
	f.Because = PDBEvidence(pdb)
	f.Key = pdb.Namespace + "/" + pdb.Name
	switch {
	case facts.SyncFailedCondition(pdb) != nil:
		f.Reason = policyv1.SyncFailedReason
	case s.CurrentHealthy < s.ExpectedPods && s.DesiredHealthy < s.ExpectedPods:
		f.Reason = "UnhealthyPods"
		f.ShortFix = "fix the unready pods"
	default:
		f.Reason = policyv1.InsufficientPodsReason
	}
	f.Arithmetic = fmt.Sprintf("currentHealthy %d - desiredHealthy %d = %d, so disruptionsAllowed is %d; with all %d expected pods healthy it would be %d",
		s.CurrentHealthy, s.DesiredHealthy, int64(s.CurrentHealthy)-int64(s.DesiredHealthy), s.DisruptionsAllowed, s.ExpectedPods, max(0, int64(s.ExpectedPods)-int64(s.DesiredHealthy)))
	n.addPDBHeadlineAndFigures(&f, pdb)
	var blockedPods []*corev1.Pod
	for _, pod := range n.State.Pods {
		if slices.Contains(pods, PodName(pod)) {
			blockedPods = append(blockedPods, pod)
		}
	}
	if n.cluster.Recovering(pdb) {
		passing.Wait(&f, "Its pods are being replaced, and it allows an eviction once the new ones are Ready.")
		return f
	}
	block := Block{Check: Check(disruption.CheckPDB), Node: n.State, Pods: blockedPods, PDBs: []*policyv1.PodDisruptionBudget{pdb}}
	if m := n.Considered(); m != nil {
		block.Group = m.Verdict()
	}
	f.Remedies = FixerOf(n.cluster).Remedies(block)
	if len(f.Remedies) == 0 {
		f.Remedies = []check.Remedy{n.unhealthyPodsAdvice(pdb)}
	}
	return f
}

// addPDBHeadlineAndFigures sets the headline and the figures of f, the finding for a PodDisruptionBudget that allows no eviction.
func (n *Node) addPDBHeadlineAndFigures(f *check.Finding, pdb *policyv1.PodDisruptionBudget) {
	s := pdb.Status
	f.Headline = fmt.Sprintf("PodDisruptionBudget %s/%s allows 0 disruptions", pdb.Namespace, pdb.Name)
	if s.ExpectedPods > 0 {
		f.Figures = []report.Figure{{Name: "pods", Label: screen.Pods, Text: fmt.Sprintf("%d of %d healthy, %d required", s.CurrentHealthy, s.ExpectedPods, s.DesiredHealthy)}}
	}
	if text := n.unreadyPodText(pdb); text != "" {
		f.Figures = append(f.Figures, report.FigureCause.Row(text))
	}
	if failed := facts.SyncFailedCondition(pdb); failed != nil {
		f.Headline = fmt.Sprintf("PodDisruptionBudget %s/%s allows 0 disruptions (SyncFailed)", pdb.Namespace, pdb.Name)
		f.Figures = append(f.Figures, report.FigureMessage.Row(check.Clip(failed.Message)))
	}
}

// unhealthyPodsAdvice returns the advice to find out why the pods of a PodDisruptionBudget are not ready. It names a Pending pod if that
// pod alone would let the budget allow an eviction.
func (n *Node) unhealthyPodsAdvice(pdb *policyv1.PodDisruptionBudget) check.Remedy {
	if pod := n.unscheduledPodOf(pdb); pod != nil && pdb.Status.CurrentHealthy >= pdb.Status.DesiredHealthy {
		return check.Remedy{Summary: fmt.Sprintf("Find out why pod %s is Pending: eviction is allowed once it runs. If a drain cordoned all other nodes, uncordon one.", pod.Name),
			Steps: change.ExplainPod(pod.Namespace, pod.Name)}
	}
	return check.Remedy{Summary: "Find out why the pods of the PodDisruptionBudget are not ready. It allows an eviction once they are ready.",
		Steps: change.Describe(PDBObject(pdb))}
}

// unscheduledPodOf returns a pod that the PodDisruptionBudget selects and that has no node, or nil.
func (n *Node) unscheduledPodOf(pdb *policyv1.PodDisruptionBudget) *corev1.Pod {
	pods, err := n.cluster.Snap.Pods()
	if err != nil {
		return nil
	}
	for i := range pods {
		if p := &pods[i]; p.Namespace == pdb.Namespace && isUnscheduled(p) && slices.Contains(n.cluster.Matching.Matching(p), pdb) {
			return p
		}
	}
	return nil
}

// pdbOutlook describes whether and when the PodDisruptionBudget will allow an eviction without any change, and returns the confidence that
// it really blocks.
func pdbOutlook(pdb *policyv1.PodDisruptionBudget) (string, report.Confidence) {
	s := pdb.Status
	switch {
	case facts.SyncFailedCondition(pdb) != nil:
		return fmt.Sprintf("the disruption controller cannot compute its status, and allows no eviction until it can (%s)", cmp.Or(check.Truncate(facts.SyncFailedCondition(pdb).Message, 200), "SyncFailed")), report.Proven
	case s.ObservedGeneration == 0 && s.ExpectedPods == 0 && s.DesiredHealthy == 0:
		return "its status was never populated, so the 0 may only mean that no controller has counted the pods", report.Likely
	case pdb.Generation > s.ObservedGeneration && s.ObservedGeneration > 0:
		return "its status is older than its spec and may change at any moment", report.Proven
	case disruption.FullyBlocks(pdb):
		return "its spec allows no eviction regardless of pod health", report.Proven
	case s.DesiredHealthy >= s.ExpectedPods:
		return "it blocks eviction even with every pod healthy, until you add replicas or change its spec", report.Proven
	case s.CurrentHealthy < s.ExpectedPods:
		return fmt.Sprintf("it allows an eviction once %s", moreHealthyText(int64(s.DesiredHealthy)+1-int64(s.CurrentHealthy))), report.Proven
	}
	return "it allows an eviction once the evictions in progress complete", report.Proven
}

func moreHealthyText(n int64) string {
	if n == 1 {
		return "1 more pod is healthy"
	}
	return fmt.Sprintf("%d more pods are healthy", n)
}

// PDBEvidence returns evidence that quotes a PodDisruptionBudget's status counts, minAvailable or maxUnavailable, and selector.
func PDBEvidence(pdb *policyv1.PodDisruptionBudget) []report.Evidence {
	source := "api:poddisruptionbudgets/" + pdb.Namespace + "/" + pdb.Name
	field := func(name, value, means string) report.Evidence {
		return report.Evidence{Source: source, Field: name, Value: value, Means: means}
	}
	out := []report.Evidence{field("status.disruptionsAllowed", fmt.Sprint(pdb.Status.DisruptionsAllowed), "evictions currently allowed"),
		field("status.currentHealthy/desiredHealthy", fmt.Sprintf("%d/%d", pdb.Status.CurrentHealthy, pdb.Status.DesiredHealthy), fmt.Sprintf("of %d expected pods", pdb.Status.ExpectedPods))}
	if value := pdb.Spec.MinAvailable; value != nil {
		out = append(out, field("spec.minAvailable", value.String(), ""))
	}
	if value := pdb.Spec.MaxUnavailable; value != nil {
		out = append(out, field("spec.maxUnavailable", value.String(), ""))
	}
	selector := check.Truncate(metav1.FormatLabelSelector(pdb.Spec.Selector), 300)
	means := "the pods that it protects"
	if pdb.Spec.Selector != nil && len(pdb.Spec.Selector.MatchLabels)+len(pdb.Spec.Selector.MatchExpressions) == 0 {
		selector = "{}"
		means = "empty: every pod of its namespace"
	}
	return append(out, field("spec.selector", selector, means))
}

// unreadyPodText names the pod that must become ready before the budget allows an eviction, and why it is not ready.
func (n *Node) unreadyPodText(pdb *policyv1.PodDisruptionBudget) string {
	s := pdb.Status
	unready := n.cluster.unreadyPodOf(pdb)
	if unready == nil || s.CurrentHealthy >= s.ExpectedPods {
		return ""
	}
	return "pod " + PodName(unready) + " " + unreadyReason(unready)
}

// unreadyReason describes why a pod is not ready, from its container statuses.
func unreadyReason(pod *corev1.Pod) string {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		switch last := c.LastTerminationState.Terminated; {
		case c.Ready, c.State.Terminated != nil && c.State.Terminated.ExitCode == 0:
			continue
		case c.State.Waiting != nil && c.State.Waiting.Reason == "CrashLoopBackOff" && last != nil:
			return fmt.Sprintf("is in CrashLoopBackOff (%s, exit code %d)", cmp.Or(check.Truncate(last.Reason, 30), "Error"), last.ExitCode)
		case c.State.Waiting != nil && c.State.Waiting.Reason != "":
			return "cannot start: " + check.Truncate(c.State.Waiting.Reason, 60)
		}
	}
	return "is not ready"
}

// unreadyPodOf returns a pod with Ready=False that the PodDisruptionBudget selects, or nil. It skips terminating and finished pods.
func (c *Cluster) unreadyPodOf(pdb *policyv1.PodDisruptionBudget) *corev1.Pod {
	for i := range c.Pods {
		pod := &c.Pods[i]
		ended := pod.DeletionTimestamp != nil || pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
		if pod.Namespace != pdb.Namespace || ended || !HasReadyStatus(pod, corev1.ConditionFalse) {
			continue
		}
		if slices.Contains(c.Matching.Matching(pod), pdb) {
			return pod
		}
	}
	return nil
}

// HasReadyStatus reports whether the pod's Ready condition has the status.
func HasReadyStatus(pod *corev1.Pod, status corev1.ConditionStatus) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == status })
}

// AlwaysAllowsUnhealthyEviction reports whether the PodDisruptionBudget's unhealthyPodEvictionPolicy is AlwaysAllow.
func AlwaysAllowsUnhealthyEviction(pdb *policyv1.PodDisruptionBudget) bool {
	return pdb.Spec.UnhealthyPodEvictionPolicy != nil && *pdb.Spec.UnhealthyPodEvictionPolicy == policyv1.AlwaysAllow
}

// PDBObject returns a reference to the PodDisruptionBudget, for use as the target of an edit or command.
func PDBObject(pdb *policyv1.PodDisruptionBudget) change.Object {
	return change.PodDisruptionBudget(pdb.Namespace, pdb.Name)
}

// PDBName returns the display name of the PodDisruptionBudget whose namespace/name is key. Budgets that have an owner share a name that
// gives the owner's kind, and those of a known operator share one that gives the operator. pdb may be nil.
func PDBName(key string, pdb *policyv1.PodDisruptionBudget) string {
	if pdb != nil && len(pdb.OwnerReferences) > 0 {
		owner := pdb.OwnerReferences[0]
		group, _, _ := strings.Cut(owner.APIVersion, "/")
		return check.Truncate(fmt.Sprintf("PDBs of %s.%s objects", owner.Kind, group), 120)
	}
	if pdb != nil && operators.Of(pdb) != nil {
		return "PDBs of " + operators.Of(pdb).Name
	}
	return "PDB " + key
}

func isUnscheduled(pod *corev1.Pod) bool { return pod.Spec.NodeName == "" && facts.IsActivePod(pod) }
