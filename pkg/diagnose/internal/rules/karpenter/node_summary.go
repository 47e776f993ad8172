package karpenter

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Summary is the verdict on a node of Karpenter's as data, given what the rules found of it; nil for any other node.
func (c *Cluster) Summary(n *scaledown.Node, found []report.Finding) *report.NodeVerdict {
	if !n.State.Managed() {
		return nil
	}
	k := c.nodeOf(n.State)
	return new(k.summary(found, k.causes(found)))
}

func (n *nodeCase) summary(found []report.Finding, causes []scaledown.Cause) report.NodeVerdict {
	labels := n.State.Labels()
	out := report.NodeVerdict{Name: n.State.Name(), InstanceType: labels[corev1.LabelInstanceTypeStable], CapacityType: labels[karpenter.CapacityTypeLabel], Verdict: report.FateLeaving}
	out.CPU, out.Memory = scaledown.Use(n.Node)
	if price, known := n.Karpenter.Price(n.State); known {
		out.HourlyCost = &price
	}
	if n.going() {
		return out
	}
	fate := n.fate(&out, found)
	for _, cause := range causes {
		// A budget for Drifted does not keep a node from being consolidated.
		if !slices.Contains(out.Blockers, cause.Code) && !hasCode(found, report.ProbablyRemovable) {
			out.Blockers = append(out.Blockers, cause.Code)
		}
	}
	if hasCode(found, report.KarpenterUnsynced) {
		out.Blockers = append(out.Blockers, report.KarpenterUnsynced)
	}
	switch out.Verdict = fate; {
	case len(out.Blockers) > 0:
		out.Verdict, out.Unblocked = report.FateBlocked, fate
	case hasCode(found, report.ShrinkBlockerUnknown):
		out.Verdict, out.Replacement, out.HourlySaving = report.FateUnknown, "", nil
	}
	return out
}

// fate is what consolidation does with the node once nothing blocks it.
func (n *nodeCase) fate(out *report.NodeVerdict, found []report.Finding) report.Fate {
	if n.State.Node == nil || n.pool == nil || n.pool.Object.IsStatic() {
		return report.FateUnknown
	}
	if d := n.need(); d != nil {
		if d.Need != nil {
			out.NeededBy, out.Constraint = scaledown.PodName(d.Pod), scaledown.ConstraintName(d.Constraint)
		}
		switch {
		case hasCode(found, report.DestinationConsolidateAfter):
			return report.FateDeleted
		case d.why == "":
			return report.FateUnknown
		}
		return report.FateNeeded
	}
	v := n.outcome()
	if v.Priced {
		out.HourlySaving = new(scaledown.Rounded(v.Saving))
	}
	switch merged := n.mergedWith(); {
	case v.Decision == placement.Replace:
		out.Replacement = v.Replacement.InstanceType
		return report.FateReplaced
	case merged != nil && len(merged.Launched) > 0:
		out.Replacement = merged.Launched[0].InstanceType
		return report.FateReplaced
	case merged != nil, v.Decision == placement.Delete:
		return report.FateDeleted
	}
	return report.FateUnknown
}

func hasCode(found []report.Finding, code report.Code) bool {
	return slices.ContainsFunc(found, func(f report.Finding) bool { return f.Code == code })
}
