package karpenter

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/internal/support"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(driftQueued, report.DriftQueued) }

// driftQueued: the node is to be replaced because it no longer is what its pool
// asks for. Marking asks no budget, replacing does, one node of a dynamic pool
// in a pass (Karpenter 1.14, pkg/controllers/disruption/drift.go).
func driftQueued(n *nodeCase) []check.Finding {
	if n.pool == nil || !n.State.Managed() || n.going() {
		return nil
	}
	claim := n.State.NodeClaim
	computed := n.unmarkedDrift()
	reason := string(computed)
	confidence := report.Likely
	when := "according to its objects, although Karpenter has not marked it yet (it checks every 5m)"
	var because []report.Evidence
	if c := claim.Condition(karpenter.ConditionDrifted); c != nil && c.Status == "True" {
		reason = c.Reason
		confidence = report.Proven
		when = n.Since(c.LastTransitionTime)
		e := n.claimField("status.conditions["+karpenter.ConditionDrifted+"]", c.Reason, driftMeans(reason))
		e.At = c.LastTransitionTime
		because = append(because, e)
	}
	if reason == "" {
		return nil
	}
	because = append(because, n.driftEvidence(reason)...)
	queue, sums, proof := n.driftQueue()
	f := check.NewFinding(report.DriftQueued, confidence, n.Subject(),
		fmt.Sprintf("%s is due for replacement because it is drifted (%s) %s; %s.", n.Title(), check.Truncate(reason, 60), when, queue), append(because, proof...)...)
	f.Arithmetic = sums
	f.Key = check.Truncate(reason, 60)
	f.Headline = "drifted (" + check.Truncate(reason, 40) + ") and waiting for replacement"
	if n.leftOutOfDrift() {
		f.Reason = "EmptyNodeSkipped"
		f.Headline = "drifted (" + check.Truncate(reason, 40) + "), but this Karpenter version skips empty nodes"
		f.Remedies = []check.Remedy{{Summary: "Delete the NodeClaim.", Steps: change.Delete(change.NodeClaim(claim.Name)),
			Cautions: report.Warn(report.CautionAvailability, "The node is drained and its instance terminated; no replacement is launched first.")},
			check.Instead("For all such nodes, upgrade Karpenter to 1.5.4, 1.6.2 or later.")}
	}
	if n.driftAllowed() && n.lacksRoom() {
		f.Reason = "NodeLimitReached"
		f.Headline = "drifted (" + check.Truncate(reason, 40) + "), but spec.limits.nodes prevents a replacement"
		f.Remedies = n.pool.roomForReplacement()
	}
	return []check.Finding{f}
}

// leftOutOfDrift: some releases leave an empty node to Emptiness, which the pool's policy,
// timer or budgets may stop (Karpenter 1.6.0, pkg/controllers/disruption/drift.go).
func (n *nodeCase) leftOutOfDrift() bool {
	return n.Release.Rules.DriftSkipsEmpty && n.PodsErr == nil && !slices.ContainsFunc(n.State.Pods, disruption.IsReschedulable)
}

// goesByDrift: the node is marked as drifted, and nothing known keeps Karpenter from
// replacing it for that, whatever the pool's policy of consolidation is.
func (n *nodeCase) goesByDrift() bool { return n.driftAllowed() && !n.lacksRoom() }

// lacksRoom: no node can be started to take the place of this one, and it does not
// go before that.
func (n *nodeCase) lacksRoom() bool {
	_, at := n.pool.atNodeLimit()
	return at && !n.goesFirst()
}

// driftAllowed: neither the node, its pods nor the budgets keep it from being replaced.
func (n *nodeCase) driftAllowed() bool {
	if n.pool == nil || !n.State.Managed() || n.going() || !n.State.NodeClaim.IsTrue(karpenter.ConditionDrifted) || n.leftOutOfDrift() || n.PodsErr != nil || n.PDBsErr != nil || !n.pool.NodesKnown() {
		return false
	}
	_, blocker := n.Karpenter.Candidate(n.State, disruption.Eventual, n.At)
	usage := n.pool.Usage(karpenter.Drifted)
	allowance := n.pool.Spec.Allowed(karpenter.Drifted, usage.Total, n.At)
	return blocker == nil && allowance.Err == nil && allowance.Remaining(len(usage.Consumers)) > 0
}

// unmarkedDrift is drift that the objects show. A label that a NodeClaim lacks
// is none: each has those of its pool's requirements from its launch on, so that
// the bundle holds it in part.
func (n *nodeCase) unmarkedDrift() disruption.DriftReason {
	claim := n.State.NodeClaim
	pool := n.pool.Object
	computed := n.Karpenter.DriftOf(pool, claim, n.At)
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

func driftMeans(reason string) string {
	switch disruption.DriftReason(reason) {
	case disruption.NodePoolDrifted:
		return "the NodePool template changed after the NodeClaim was created"
	case disruption.RequirementsDrifted:
		return "its labels no longer satisfy the NodePool's requirements"
	case disruption.InstanceTypeNotFoundDrift:
		return "the cloud provider no longer offers its instance type"
	}
	return "detected by the cloud provider"
}

func (n *nodeCase) driftEvidence(reason string) []report.Evidence {
	claim := n.State.NodeClaim
	pool := n.pool
	switch disruption.DriftReason(reason) {
	case disruption.NodePoolDrifted:
		field := "metadata.annotations[" + karpenter.NodePoolHashAnnotation + "]"
		return []report.Evidence{n.claimField(field, cmp.Or(check.Truncate(claim.Annotations[karpenter.NodePoolHashAnnotation], 80), "(absent)"), "hash of the template at creation"),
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
				if r.Key == key && len(out) < scaledown.MostPods {
					out = append(out, pool.Field("spec.template.spec.requirements["+check.Truncate(key, 80)+"]", fmt.Sprintf("%s %s", r.Operator, scaledown.JoinFirstFew(r.Values)), "the NodeClaim's label is "+check.Truncate(value, 80)))
				}
			}
		}
		return out
	}
	return nil
}

// driftQueue says where the node stands in the way of its replacement: first its
// own blockers, then the budgets.
func (n *nodeCase) driftQueue() (text, sums string, because []report.Evidence) {
	usage := n.pool.Usage(karpenter.Drifted)
	allowance := n.pool.Spec.Allowed(karpenter.Drifted, usage.Total, n.At)
	remaining := allowance.Remaining(len(usage.Consumers))
	sums = fmt.Sprintf("budgets for Drifted: %s allowed of %s, %d consumed, %s remaining", allowed(allowance.Allowed), check.Plural(usage.Total, "node"), len(usage.Consumers), allowed(remaining))
	for _, i := range allowance.DecidedBy {
		if len(because) < scaledown.MostNamed {
			because = append(because, n.pool.Field(fmt.Sprintf("spec.disruption.budgets[%d].nodes", i), n.pool.Spec.Budgets[i].Nodes, "decides for Drifted"))
		}
	}
	if !n.pool.NodesKnown() {
		return "allowed disruptions are unknown because the nodes were not read", "", because
	}
	if _, blocker := n.Karpenter.Candidate(n.State, disruption.Eventual, n.At); blocker != nil {
		return "a blocker must be removed first (" + check.Truncate(blocker.Text, 200) + ")", sums, because
	}
	if n.PodsErr != nil || n.PDBsErr != nil {
		return "whether a pod blocks it is unknown", sums, because
	}
	switch {
	case n.leftOutOfDrift():
		return "this Karpenter version skips empty nodes for drift and leaves them to consolidation", sums, because
	case allowance.Err != nil:
		return "its disruption budgets are invalid, which allows 0", sums, because
	case allowance.Allowed == 0:
		until := "at all times"
		if at, ok := n.pool.Spec.NextChange(karpenter.Drifted, usage.Total, n.At); ok {
			until = "until " + check.UTC(at)
		}
		return "the budgets allow 0 for Drifted, " + until, sums, because
	case remaining == 0:
		return fmt.Sprintf("the budget of %s for Drifted is used up by nodes that are being disrupted or NotReady", check.Plural(allowance.Allowed, "node")), sums, because
	}
	if limit, at := n.pool.atNodeLimit(); at {
		because = append(append(because, n.pool.nodeLimitEvidence()...), n.quote(disruptionBlocked, karpenter.StaticAtLimit)...)
		if n.goesFirst() {
			return fmt.Sprintf("its NodePool is at its limit of %s, so Karpenter deletes it before launching a replacement", check.Plural(limit, "node")), sums, because
		}
		return fmt.Sprintf("its NodePool is at its limit of %s, so no replacement can be launched", check.Plural(limit, "node")), sums, because
	}
	if n.pool.Static() {
		return "the budgets allow it, so Karpenter replaces it as soon as the new node is ready", sums, because
	}
	first := ""
	if n.goesFirst() && n.State.Labels()[karpenter.CapacityTypeLabel] == "reserved" {
		first = "; it is terminated first if the replacement needs its slot in a full capacity reservation"
	}
	return "the budgets allow it, so Karpenter replaces it if its pods fit on other nodes or a new one: one drifted node per pass, empty nodes first, then the longest drifted" + first, sums, because
}

// goesFirst: where no replacement can be started beside the node, Karpenter deletes
// it all the same if its pool can make nodes (1.15,
// pkg/controllers/disruption/staticdrift.go; off unless set).
func (n *nodeCase) goesFirst() bool {
	on, _, _ := n.FeatureGate(karpenter.GateTerminateFirstDrift)
	return on && n.Release.Rules.Has(support.TerminateFirstDrift) && n.pool.canLaunch()
}

// adviseOnDrift adds to a pool's findings how to keep a new image from replacing its nodes again. With high turnover, that finding does.
func (p *Pool) adviseOnDrift(found []check.Finding) {
	i := slices.IndexFunc(found, func(f check.Finding) bool { return f.Code == report.DriftQueued })
	if i < 0 || len(found[i].Remedies) > 0 || scaledown.HasDisruptiveTurnover(p.Cluster.Cluster, p.Object.Name) {
		return
	}
	found[i].Remedies = scaledown.PinImage(p.Cluster.Cluster, p.Object, found[i].Key)
}
