package karpenter

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/drains"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(alreadyDisrupting, report.AlreadyDisrupting) }

// alreadyDisrupting: the node is on its way out (Karpenter 1.14,
// pkg/controllers/disruption/queue.go, pkg/controllers/node/termination). All
// that time it consumes budget.
func alreadyDisrupting(n *nodeCase) []check.Finding {

	if !n.State.Managed() || !n.isLeaving() {
		return nil
	}
	claim := n.State.NodeClaim
	text, headline := "", "Karpenter has selected the node for disruption"
	var because []report.Evidence
	if c := claim.Condition(karpenter.ConditionDisruptionReason); c != nil && c.Status == "True" {
		e := n.claimField("status.conditions["+karpenter.ConditionDisruptionReason+"]", c.Reason, "Karpenter selected the node for disruption")
		e.At = c.LastTransitionTime
		because = append(because, e)
		text = fmt.Sprintf("has been selected for disruption (%s) %s; Karpenter deletes it once any replacements are initialized, or cancels the disruption if that takes longer than a timeout of 10m to 1h", c.Reason, n.Since(c.LastTransitionTime))
	}
	drain, deleting := n.Karpenter.DrainOf(n.State, n.At)
	if deleting {
		e := n.claimField("metadata.deletionTimestamp", check.UTC(drain.Started), "the NodeClaim is being deleted")
		e.At = *claim.DeletionTimestamp
		because = append(because, e)
		text = fmt.Sprintf("is being deleted %s: %s", n.Since(*claim.DeletionTimestamp), n.drainStage(drain))
	}
	if deleting {
		headline = "deletion in progress for " + check.FormatDuration(n.At.Sub(drain.Started))
	}
	if text == "" && claim.IsTrue(karpenter.ConditionInstanceTerminating) {
		because = append(because, n.claimField("status.conditions["+karpenter.ConditionInstanceTerminating+"]", "True", "the cloud provider is terminating the instance"))
		text = "is being removed: its instance is terminating"
	}
	if text == "" {
		because = append(because, n.Field("spec.taints", karpenter.DisruptedTaint+":NoSchedule", "set when Karpenter selects the node, and removed if the disruption fails"))
		text = "has the disruption taint, but its NodeClaim is neither marked nor deleted: either the disruption is just starting, or Karpenter removes the taint in its next pass"
	}
	f := check.NewFinding(report.AlreadyDisrupting, report.Proven, n.Subject(), fmt.Sprintf("%s %s; meanwhile it counts against every disruption budget of its NodePool.", n.Title(), text), because...)
	f.Headline = headline
	f.Figures = departureFigures(scaledown.DepartureOf(n.Cluster.Cluster, n.State))
	ending := slices.DeleteFunc(slices.Clone(n.State.Pods), func(pod *corev1.Pod) bool { return !drains.EndsLate(pod, n.At) })
	if deleting && len(ending) > 0 {
		f.Remedies = []check.Remedy{check.Wait(drains.DescribeEnding(ending))}
	}
	return []check.Finding{f}
}

// drainStage says what the deletion waits for.
func (n *nodeCase) drainStage(d disruption.Drain) string {
	switch {
	case d.Stage == disruption.DrainInstance:
		return "the drain is complete and the instance is terminating"
	case n.PodsErr != nil:
		return "the state of the drain is unknown because the pods were not read"
	case d.Stage == disruption.DrainVolumes:
		if left := n.overdue(); len(left) > 0 {
			return fmt.Sprintf("the drain skips %s terminating for over 1m, %s, and volumes are being detached", check.Plural(len(left), "pod"), check.JoinFirstFew(left))
		}
		return "its pods are gone, its volumes are being detached"
	}
	var names []string
	for _, w := range d.Waiting {
		names = append(names, w.Pod.Namespace+"/"+w.Pod.Name)
	}
	text := fmt.Sprintf("the drain waits for %s, %s", check.Plural(len(names), "pod"), check.JoinFirstFew(names))
	switch {
	case d.Ends.IsZero():
	case d.Ends.After(n.At):
		text += ", at most until " + check.UTC(d.Ends)
	default:
		text += ", although terminationGracePeriod elapsed at " + check.UTC(d.Ends)
	}
	return text
}

// overdue are pods that should have ended, and that a drain waits for no longer
// (Karpenter 1.14, pkg/utils/pod/scheduling.go: IsStuckTerminating).
func (n *nodeCase) overdue() []string {
	var out []string
	for _, p := range n.State.Pods {
		over := p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
		if p.DeletionTimestamp != nil && n.At.Sub(p.DeletionTimestamp.Time) > time.Minute && !over && !disruption.IsStaticPod(p) {
			out = append(out, p.Namespace+"/"+p.Name)
		}
	}
	return out
}
