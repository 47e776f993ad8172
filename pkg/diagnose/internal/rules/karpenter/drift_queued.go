package karpenter

import (
	"cmp"
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(driftQueued, report.DriftQueued) }

// driftQueued reports a node that is to be replaced because it no longer matches its NodePool. Budgets limit the replacement, but not the
// marking. A dynamic pool replaces one node per pass (Karpenter 1.14, pkg/controllers/disruption/drift.go).
func driftQueued(n *nodeCase) []check.Finding {
	if n.pool == nil || !n.State.Managed() || n.isLeaving() {
		return nil
	}
	claim := n.State.NodeClaim
	computed := unmarkedDrift(n.Karpenter.DriftOf(n.pool.Object, claim, n.At), n.pool.Object, claim)
	reason := string(computed)
	confidence := report.Likely
	when := "according to its objects, although Karpenter has not marked it yet (it checks every 5m)"
	var because []report.Evidence
	if c := claim.Condition(karpenter.ConditionDrifted); c != nil && c.Status == "True" {
		reason = c.Reason
		confidence = report.Proven
		when = n.Since(c.LastTransitionTime)
		e := n.claimField("status.conditions["+karpenter.ConditionDrifted+"]", c.Reason, scaledown.DriftCause(reason))
		e.At = c.LastTransitionTime
		because = append(because, e)
	}
	if reason == "" {
		return nil
	}
	because = append(because, driftEvidence(n.pool, claim, reason)...)
	queue := n.driftQueue()
	because = append(because, queue.evidence(n.pool, n.events)...)
	f := check.NewFinding(report.DriftQueued, confidence, n.Subject(),
		fmt.Sprintf("%s is due for replacement because it is drifted (%s) %s; %s.", n.Title(), check.Truncate(reason, 60), when, queue.text(n.pool.Spec, n.At)), because...)
	f.Arithmetic = queue.arithmetic()
	f.Key = check.Truncate(reason, 60)
	f.Headline = "drifted (" + check.Truncate(reason, 40) + ") and waiting for replacement"
	if queue.skipsEmpty {
		f.Reason = "EmptyNodeSkipped"
		f.Headline = "drifted (" + check.Truncate(reason, 40) + "), but this Karpenter version skips empty nodes"
		f.Remedies = []check.Remedy{{Summary: "Delete the NodeClaim.", Steps: change.Delete(change.NodeClaim(claim.Name)),
			Cautions: report.Warn(report.CautionAvailability, "The node is drained and its instance terminated; no replacement is launched first.")},
			check.Instead("For all such nodes, upgrade Karpenter to 1.5.4, 1.6.2 or later.")}
	}
	if n.isDrifted() && queue.blockedByNodeLimit() {
		f.Reason = "NodeLimitReached"
		f.Headline = "drifted (" + check.Truncate(reason, 40) + "), but spec.limits.nodes prevents a replacement"
		f.Remedies = queue.limit.raiseFixes(n.pool.editor)
	}
	return []check.Finding{f}
}

// unmarkedDrift returns the drift that was computed from the objects, or "" if it rests only on labels that the NodeClaim lacks. Every
// NodeClaim has the labels of its pool's requirements from its launch, so a missing label means that the bundle is incomplete.
func unmarkedDrift(computed disruption.DriftReason, pool *karpenter.NodePool, claim *karpenter.NodeClaim) disruption.DriftReason {
	if computed != disruption.RequirementsDrifted {
		return computed
	}
	for _, key := range disruption.Unsatisfied(claim.Labels, pool.Spec.Template.Spec.Requirements) {
		if _, ok := claim.Labels[key]; ok {
			return computed
		}
	}
	return ""
}

func driftEvidence(pool *Pool, claim *karpenter.NodeClaim, reason string) []report.Evidence {
	switch disruption.DriftReason(reason) {
	case disruption.NodePoolDrifted:
		field := "metadata.annotations[" + karpenter.NodePoolHashAnnotation + "]"
		return []report.Evidence{claimEvidence(claim, field, cmp.Or(check.Truncate(claim.Annotations[karpenter.NodePoolHashAnnotation], 80), "(absent)"), "hash of the template at creation"),
			pool.Field(field, cmp.Or(check.Truncate(pool.Object.Annotations[karpenter.NodePoolHashAnnotation], 80), "(absent)"), "hash of the current template")}
	case disruption.RequirementsDrifted:
		var out []report.Evidence
		requirements := pool.Object.Spec.Template.Spec.Requirements
		for _, key := range disruption.Unsatisfied(claim.Labels, requirements) {
			value, ok := claim.Labels[key]
			if !ok {
				value = "(absent)"
			}
			for _, r := range requirements {
				if r.Key == key && len(out) < scaledown.MaxQuotedPods {
					out = append(out, pool.Field("spec.template.spec.requirements["+check.Truncate(key, 80)+"]", fmt.Sprintf("%s %s", r.Operator, check.JoinFirstFew(r.Values)), "the NodeClaim's label is "+check.Truncate(value, 80)))
				}
			}
		}
		return out
	}
	return nil
}
