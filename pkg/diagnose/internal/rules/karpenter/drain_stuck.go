package karpenter

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(drainStuck, report.DrainStuck) }

// drainStuck: a node is deleted and pods that may not be evicted hold it, until
// its termination grace period ends or, without one, for ever (Karpenter 1.14,
// pkg/controllers/node/termination/terminator). Where none does, a later step may
// hang.
func drainStuck(n *nodeCase) []check.Finding {
	if !n.State.Managed() || n.PodsErr != nil {
		return nil
	}
	// The API refuses a pod of several budgets whatever Karpenter's version.
	evictions := n.Karpenter
	evictions.Rules.SeveralPDBsBlock = true
	drain, ok := evictions.DrainOf(n.State, n.At)
	if !ok {
		return nil
	}
	age := n.At.Sub(drain.Started)
	blocked := scaledown.BaseOverlay(n.Cluster.Cluster).BlockedInDrain(n.State, drain)
	var texts, held []string
	var because []report.Evidence
	var annotated, budgeted []*corev1.Pod
	var pdbs []types.NamespacedName
	for _, w := range drain.Waiting {
		for _, b := range w.Holds {
			if !w.Turn || n.passes(b) && age < passing.PodStart || !scaledown.IsBlocked(blocked, w.Pod) {
				continue
			}
			// From then on nothing holds it.
			if !w.DeletedAt.IsZero() && !w.DeletedAt.After(n.At) {
				continue
			}
			by, proof := n.hold(w.Pod, b)
			if b.Check == disruption.CheckPodDoNotDisrupt {
				annotated = append(annotated, w.Pod)
			} else {
				budgeted, pdbs = append(budgeted, w.Pod), append(pdbs, b.PDBs...)
			}
			text := fmt.Sprintf("pod %s/%s by %s", w.Pod.Namespace, w.Pod.Name, by)
			if !w.DeletedAt.IsZero() {
				text += ", until it is deleted at " + check.UTC(w.DeletedAt)
			} else if !b.Until.IsZero() {
				text += " until " + check.UTC(b.Until)
			}
			texts = append(texts, text)
			if name := scaledown.PodName(w.Pod); !slices.Contains(held, name) {
				held = append(held, name)
			}
			if len(because) < scaledown.MaxQuotedPods {
				because = append(because, proof)
			}
		}
	}
	if len(texts) == 0 {
		return n.deletionLate(drain)
	}
	ends, endless := n.endless()
	switch {
	case drain.Err != nil:
		ends = "the deadline is unknown: " + check.Truncate(drain.Err.Error(), 200)
	case !drain.Ends.IsZero():
		ends = fmt.Sprintf("the drain is forced at %s, when terminationGracePeriod elapses", check.UTC(drain.Ends))
	}
	f := check.NewFinding(report.DrainStuck, report.Proven, n.Subject(),
		fmt.Sprintf("%s has been draining %s, and eviction is blocked for %s; %s. Meanwhile the node counts against every disruption budget of its NodePool.", n.Title(), n.Since(*n.State.NodeClaim.DeletionTimestamp), check.JoinFirstFew(texts), ends))
	e := n.claimField("metadata.deletionTimestamp", check.UTC(drain.Started), "the drain began")
	e.At = *n.State.NodeClaim.DeletionTimestamp
	f.Because = append([]report.Evidence{e}, because...)
	if !drain.Ends.IsZero() {
		f.Because = append(f.Because, n.terminationEvidence())
	}
	if event, ok := n.LastEvent(func(e corev1.Event) bool { return e.Reason == "FailedDraining" }); ok {
		f.Because = append(f.Because, n.EventEvidence(event, "the event counts the pods but does not name their blockers"))
	}
	f.Arithmetic = fmt.Sprintf("%s waiting, %d of them blocked", check.Plural(len(drain.Waiting), "pod"), len(texts))
	if len(annotated) > 0 {
		f.Reason, f.Key, f.Remedies = "PodAnnotated", scaledown.WorkloadKey(annotated[0]), fixesFor(n, disruption.CheckPodDoNotDisrupt, annotated...)
	} else {
		f.Reason, f.Key = "PDBPreventsEviction", pdbs[0].String()
	}
	f.Remedies = append(f.Remedies, n.unblockDrain(budgeted)...)
	f.Headline = "draining for " + check.FormatDuration(age) + "; " + scaledown.PodsClause(held, "cannot be evicted", "cannot be evicted")
	if drain.Err == nil && drain.Ends.IsZero() {
		f.Figures = []report.Figure{report.FigureNote.Row(endless)}
	}
	if !drain.Ends.IsZero() && drain.Ends.After(n.At) {
		f.Headline += " until " + n.Clock(drain.Ends) + " (deadline)"
	}
	return []check.Finding{f}
}

// passes: the hold goes away without anybody's doing.
func (n *nodeCase) passes(b disruption.Blocker) bool {
	if b.Check != disruption.CheckPDB {
		return false
	}
	pdb := n.pdbNamed(b.PDBs[0].Namespace, b.PDBs[0].Name)
	return pdb != nil && !disruption.FullyBlocks(pdb) && pdb.Status.DesiredHealthy < pdb.Status.ExpectedPods
}

// hold says what holds a pod that should be evicted.
func (n *nodeCase) hold(pod *corev1.Pod, b disruption.Blocker) (by string, proof report.Evidence) {
	if b.Check == disruption.CheckPodDoNotDisrupt {
		value := check.Truncate(pod.Annotations[karpenter.DoNotDisruptAnnotation], 100)
		return fmt.Sprintf("%s: %q", karpenter.DoNotDisruptAnnotation, value), scaledown.PodFieldEvidence(pod, doNotDisruptField, value, "the drain does not evict the pod, and waits for it")
	}
	var names []string
	for _, key := range b.PDBs {
		names = append(names, key.String())
	}
	e := report.Evidence{Source: "api:poddisruptionbudgets/" + names[0], Field: "status.disruptionsAllowed", Means: "the eviction API rejects the pod"}
	if pdb := n.pdbNamed(b.PDBs[0].Namespace, b.PDBs[0].Name); pdb != nil {
		e.Value = fmt.Sprint(pdb.Status.DisruptionsAllowed)
	}
	return "PodDisruptionBudget " + strings.Join(names, " and "), e
}

// endless says why a drain has no end of itself. A NodeClaim keeps what its NodePool had when it was made.
func (n *nodeCase) endless() (clause, figure string) {
	name, _ := n.State.NodePool()
	if pool := n.Karpenter.Pools[name]; pool != nil && pool.Spec.Template.Spec.TerminationGracePeriod != nil {
		lasts := check.FormatDuration(pool.Spec.Template.Spec.TerminationGracePeriod.Duration)
		return fmt.Sprintf("the drain has no deadline: the NodeClaim has no terminationGracePeriod, and the %s in NodePool %s applies only to newer NodeClaims", lasts, name),
			fmt.Sprintf("The drain never times out: terminationGracePeriod in NodePool %s (%s) applies only to newer NodeClaims.", name, lasts)
	}
	return "the drain has no deadline: the NodeClaim has no terminationGracePeriod", "The drain never times out: the NodeClaim has no terminationGracePeriod."
}

func (n *nodeCase) terminationEvidence() report.Evidence {
	claim := n.State.NodeClaim
	if text, ok := claim.Annotations[karpenter.TerminationTimestampAnnotation]; ok {
		return n.claimField("metadata.annotations["+karpenter.TerminationTimestampAnnotation+"]", check.Truncate(text, 60), "when all pods are deleted regardless of blockers")
	}
	return n.claimField("spec.terminationGracePeriod", check.FormatDuration(claim.Spec.TerminationGracePeriod.Duration), "time from deletion until all pods are deleted regardless of blockers")
}
