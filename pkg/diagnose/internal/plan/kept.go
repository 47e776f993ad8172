package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// keptNodesByCause counts the nodes that remain in f by the reason that they are not removed, the largest count first.
func (s *search) keptNodesByCause(f *forecast) []report.PlanKept {
	counts := map[report.PlanKept]int{}
	nodesByReason := map[report.Reason]int{}
	// A node counts once for each of its causes, and once for each reason, even if several causes share it.
	countNode := func(causes []report.PlanKept) {
		for i, cause := range causes {
			counts[cause]++
			if isNewReason := !slices.ContainsFunc(causes[:i], func(other report.PlanKept) bool { return other.Reason == cause.Reason }); isNewReason {
				nodesByReason[cause.Reason]++
			}
		}
	}
	fixer := s.newCandidates(f).fixer
	ofKarpenter, inGroups := f.verdicts()
	for _, v := range ofKarpenter {
		countNode(karpenterCauses(fixer, v))
	}
	for _, v := range inGroups {
		countNode(groupCauses(v))
	}
	var out []report.PlanKept
	for cause, nodes := range counts {
		cause.Nodes = nodes
		cause.NodesOfReason = nodesByReason[cause.Reason]
		cause.Summary = scaledown.BlockerOf(cause.Reason).Name
		if cause.Reason == report.Reason(disruption.CheckNotConsolidatable) {
			cause.Reason = "ConsolidateAfter"
		}
		out = append(out, cause)
	}
	slices.SortFunc(out, func(left, right report.PlanKept) int {
		return cmp.Or(right.Nodes-left.Nodes, cmp.Compare(left.Reason, right.Reason), cmp.Compare(left.Key, right.Key), cmp.Compare(left.Detail, right.Detail))
	})
	return out
}

// karpenterCauses returns the distinct reasons why Karpenter does not remove a node.
func karpenterCauses(fixer *scaledown.Fixer, v *placement.Verdict) (causes []report.PlanKept) {
	pool, _ := v.Node.NodePool()
	if v.NoBudget {
		causes = append(causes, report.PlanKept{Reason: report.Reason(scaledown.CheckBudget), Key: "NodePool " + pool, Detail: "allows 0 for " + string(v.Reason)})
	}
	for _, b := range fixer.BlocksOf(v.Node, v.Blockers) {
		cause := report.PlanKept{Reason: report.Reason(b.Check), Key: "NodePool " + pool}
		if len(b.Pods)+len(b.PDBs) > 0 {
			cause.Key = b.Object()
		}
		if b.Check == scaledown.CheckTimerRestarts {
			cause.Key = b.Key
		}
		if !slices.Contains(causes, cause) {
			causes = append(causes, cause)
		}
	}
	if len(causes) == 0 {
		causes = append(causes, causeWithoutBlocker(v, pool))
	}
	if len(v.Blockers) > 0 || v.NoBudget || !v.Node.Managed() {
		return causes
	}
	blocks, isDrifted := fixer.DriftBlocks(v)
	if awaitsWindow := len(blocks) > 0 && !blocks[0].Until.IsZero(); isDrifted && !awaitsWindow {
		causes = append(causes, report.PlanKept{Reason: report.Reason(scaledown.CheckNotReplaced), Key: "NodePool " + pool, Detail: "explain nodepool says why"})
	}
	return causes
}

// causeWithoutBlocker returns why Karpenter keeps a node that nothing protects: its pods need it, or its removal was not simulated.
func causeWithoutBlocker(v *placement.Verdict, pool string) report.PlanKept {
	cause := report.PlanKept{Reason: report.Reason(cmp.Or(v.WithoutGate, v.Why)), Key: "NodePool " + pool}
	switch {
	case len(v.Doubts) > 0 && v.Doubts[0].Why == placement.DoubtOthers:
		cause.Reason = notSimulated
		cause.Detail = "another pod needs a new node first"
	case len(v.Doubts) > 0:
		cause.Reason = notSimulated
		cause.Detail = string(v.Doubts[0].Why)
	case v.Decision != placement.Needed:
		cause.Reason = notSimulated // the simulation was bounded
	default:
		return withConstraint(cause, v.Need)
	}
	return cause
}

// withConstraint returns cause with the device or scheduling constraint that keeps a pod off the other nodes, if there is one.
func withConstraint(cause report.PlanKept, need *placement.Need) report.PlanKept {
	if need == nil {
		return cause
	}
	cause.Detail = scaledown.ConstraintName(need.Constraint)
	lacksRoom := scaledown.LacksOnlyRoom(need)
	device := scaledown.DeviceRequestText(need.Pod)
	if lacksRoom {
		cause.Detail = cmp.Or(device, cause.Detail)
	}
	if scaledown.IsPlaceholder(need.Pod) {
		cause.Detail = fmt.Sprint("placeholder pods with priority ", *need.Pod.Spec.Priority)
	} else if !lacksRoom {
		cause.Constraint = string(need.Constraint.Kind)
	}
	if !lacksRoom || device != "" {
		cause.Key = scaledown.WorkloadKey(need.Pod)
	}
	return cause
}

// groupCauses returns the distinct reasons why Cluster Autoscaler does not remove a node.
func groupCauses(v *placement.GroupVerdict) (causes []report.PlanKept) {
	group := "node group " + v.Group.Name
	for _, why := range v.Bars {
		cause := report.PlanKept{Reason: report.Reason(why), Key: group}
		if why == placement.NotUnderutilized && v.Utilization.Resource != "" {
			cause.Detail = fmt.Sprintf("requests of %s at or above %s", v.Utilization.Resource, check.Percent(v.Utilization.Threshold))
		}
		causes = append(causes, cause)
	}
	for _, h := range v.Holds {
		cause := report.PlanKept{Reason: report.Reason(h.Reason), Key: scaledown.WorkloadKey(h.Pod)}
		if h.PDB != nil {
			cause.Key = "PDB " + h.PDB.Namespace + "/" + h.PDB.Name
		}
		if !slices.Contains(causes, cause) {
			causes = append(causes, cause)
		}
	}
	switch {
	case len(causes) > 0:
		return causes
	case len(v.Doubts) > 0:
		return []report.PlanKept{{Reason: notSimulated, Key: group, Detail: string(v.Doubts[0].Why)}}
	}
	return []report.PlanKept{withConstraint(report.PlanKept{Reason: report.Reason(placement.NoPlace), Key: group}, v.Need)}
}

const notSimulated = report.Reason(scaledown.CheckNotSimulated)
