package drain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts"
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
	age := check.FormatDuration(n.At.Sub(node.DeletionTimestamp.Time))
	i := max(0, slices.Index(node.Finalizers, karpenterFinalizer)) // Karpenter's finalizer, or else the first
	finalizer := check.Truncate(node.Finalizers[i], 80)
	if f, gone := n.FinalizerFinding(finalizer); gone {
		return []check.Finding{f}
	}
	owner := facts.FinalizerOwner(finalizer)
	deleted := n.Field("metadata.deletionTimestamp", check.UTC(node.DeletionTimestamp.Time), "when deletion of the Node was requested")
	deleted.At = *node.DeletionTimestamp
	f := check.NewFinding(report.DrainStuck, report.Likely, n.Subject(),
		fmt.Sprintf("%s was deleted %s ago but still exists: the API server keeps it until its finalizers are removed: %s.", n.Title(), age, check.JoinFirstFew(node.Finalizers)),
		n.Field("metadata.finalizers", check.Truncate(strings.Join(node.Finalizers, ", "), 300), "the API server keeps the node until they are removed"), deleted)
	f.Headline = "deleted " + age + " ago, but finalizer " + finalizer + " remains"
	f.Reason = "Finalizer"
	f.Key = finalizer
	f.ShortFix = "check the finalizer"
	remove := check.Remedy{Summary: "If it is uninstalled, remove the finalizer yourself.", Steps: change.RemoveFinalizers(change.Node(node.Name)), Harm: report.HarmRemovesProtection,
		Cautions: report.Warn(report.CautionPrecondition, "Removing the finalizer skips its cleanup. Confirm that the instance is terminated at the cloud provider.")}
	if others := slices.Delete(slices.Clone(node.Finalizers), i, i+1); len(others) > 0 {
		remove.Warn(report.CautionSideEffect, "The command also removes "+check.Clip(check.JoinFirstFew(others))+".")
	}
	switch {
	case owner == "":
		remove.Decision = "Check the controller that set the finalizer, and its log."
	case owner == "Karpenter" && karpenterDown:
		f.Headline = "deleted " + age + " ago, but Karpenter is not running to terminate the node"
		remove.Decision = "Start Karpenter to finish the deletion."
		remove.Summary = "If it is uninstalled, remove its finalizer and terminate the instance yourself."
	default:
		remove.Decision = fmt.Sprintf("Check that %s, which removes this finalizer, is running, and read its log.", owner)
	}
	f.Remedies = []check.Remedy{remove}
	return []check.Finding{f}
}
