package autoscaler

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Summary converts the node's verdict and findings into a report's NodeVerdict. It is nil if the node may be in no node group.
func (n *Node) Summary(found []check.Finding) *report.NodeVerdict {
	if n.Belongs == report.Possible {
		return nil
	}
	v := n.verdict
	out := &report.NodeVerdict{Name: n.State.Name(), InstanceType: n.State.Node.Labels[corev1.LabelInstanceTypeStable], Verdict: report.FateUnknown}
	out.CPU, out.Memory = scaledown.NodeUsage(n.Node)
	if price, known := n.Cluster.Karpenter.Price(n.State); known {
		out.HourlyCost = &price
		out.PriceSource = scaledown.PriceSourceText(n.Node)
	}
	switch {
	case n.IsBeingRemoved():
		out.Verdict = report.FateLeaving
		return out
	case v.Needed():
		out.Verdict = report.FateNeeded
		if need := decidingNeed(v); need != nil {
			out.NeededBy = scaledown.PodName(need.Pod)
			out.Constraint = scaledown.ConstraintName(need.Constraint)
		}
	case len(v.Doubts) == 0 && n.Group != nil && !v.Barred(placement.Overdue, placement.NotACandidate):
		out.Verdict = report.FateDeleted
		out.HourlySaving = out.HourlyCost
	}
	for _, cause := range n.Blockers(found) {
		if !slices.Contains(out.Blockers, cause.Code) {
			out.Blockers = append(out.Blockers, cause.Code)
		}
	}
	if len(out.Blockers) > 0 {
		out.Unblocked = out.Verdict // what would happen without the blockers
		out.Verdict = report.FateBlocked
	}
	return out
}

// Blockers returns the causes that block the node's scale-down, without duplicates. It omits reasons why the node's capacity is needed.
func (n *Node) Blockers(found []check.Finding) (out []scaledown.Cause) {
	add := func(cause scaledown.Cause) {
		if !slices.ContainsFunc(out, func(c scaledown.Cause) bool { return c.Name == cause.Name }) {
			out = append(out, cause)
		}
	}
	blocks, _ := n.fixer().GroupBlocks(n.verdict)
	for _, b := range blocks {
		if cause := n.causeOf(b); cause.Code != "" && !cause.Code.Has(report.Need) {
			add(cause)
		}
	}
	if check.Has(found, report.CARemovalFailed) {
		add(scaledown.Cause{Code: report.CARemovalFailed, Name: "a failed scale-down", Object: "Node " + n.State.Name(), Ends: "a retry succeeds"})
	}
	return out
}

// causeOf returns the cause of a scale-down block. If a flag or an admission webhook is behind it, the cause names that.
func (n *Node) causeOf(b scaledown.Block) scaledown.Cause {
	cause := b.Cause()
	switch disabled := b.Check == scaledown.Check(placement.ScaleDownOff); {
	case disabled && n.Settings.ScaleDownEnabled: // scale-down is off only for unready nodes
		cause.Code = report.CAUnready
		cause.Name = "--" + autoscaler.FlagUnreadyEnabled + "=false"
		cause.Object = "Cluster Autoscaler"
	case disabled:
		cause.Name = "--" + autoscaler.FlagScaleDownEnabled + "=false"
		cause.Object = "Cluster Autoscaler"
	case len(b.Holds) > 0:
		hold := b.Holds[0]
		if injector := scaledown.InjectorOf(n.Cluster.Cluster, hold); injector != nil {
			cause.Name = "emptyDirs injected by " + injector.Name
			cause.Object = injector.Name + " injector"
		} else if hold.Reason == autoscaler.NotSafeToEvict && scaledown.AnnotationIsInjected(n.Cluster.Cluster, hold.Pod, autoscaler.SafeToEvict) {
			cause.Name = "safe-to-evict=false, most likely from an admission webhook"
		}
	}
	return cause
}

// addToTally adds the node, and the reason why it is not removed, to the tally of its group. A node whose capacity is needed counts as
// needed even if it is also blocked.
func (n *Node) addToTally(t *scaledown.Tally, summary report.NodeVerdict, found []check.Finding) {
	t.AddNode(summary, n.cores())
	switch v := n.verdict; {
	case n.IsBeingRemoved():
		return
	case v.Barred(placement.NotUnderutilized):
		t.AddNeeded(summary.Name, report.CANotUnderutilized, fmt.Sprintf("requests of %s above the threshold of %s", check.Truncate(string(v.Utilization.Resource), 60), formatPercent(v.Utilization.Threshold)))
	case v.Barred(placement.MinSizeReached):
		t.AddNeeded(summary.Name, report.CAMinSize, "the minimum size of the node group")
	case v.Need != nil && scaledown.LacksOnlyRoom(decidingNeed(v)):
		t.AddNeeded(summary.Name, report.PodsFitNowhere, "the pods fit on no other node")
	case v.Need != nil:
		workload := scaledown.WorkloadName(v.Need.Pod)
		t.AddNeededFor(summary.Name, constraintCode(v.Need.Constraint), summary.Constraint+" of "+workload, workload)
	case v.Needed():
		t.AddNeeded(summary.Name, report.CAMinSize, "a minimum in Cluster Autoscaler's flags")
	case summary.Verdict == report.FateBlocked:
		t.AddBlocked(summary.Name, n.Blockers(found), true)
	case v.Kept() && slices.ContainsFunc(found, scaledown.StopsScaleDown):
		t.AddKept(report.CACooldown, "a cooldown that keeps restarting")
	case v.Kept():
		t.AddKept(report.ShrinkBlockerUnknown, "not known: no blocker shows, but Cluster Autoscaler does not act")
	case summary.Verdict == report.FateUnknown:
		t.AddKept(report.ShrinkBlockerUnknown, "not known: objects are missing, or not simulated")
	}
}

func (n *Node) cores() float64 { return n.State.Node.Status.Capacity.Cpu().AsApproximateFloat64() }
