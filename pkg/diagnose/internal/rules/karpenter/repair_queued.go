package karpenter

import (
	"fmt"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/facts/supply"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

func init() { nodeRule(repairQueued, report.RepairQueued) }

// repairQueued reports an unhealthy node that is repaired by the first disruption method of a pass. That method respects the budgets for
// Unhealthy, and launches a replacement before it drains the node (Karpenter 1.15, pkg/controllers/disruption/repair.go). The policies are
// the provider's, and the feature gate is off by default.
func repairQueued(n *nodeCase) []check.Finding {
	repairs := n.Release.Rules.RepairByMethod && !n.Release.Rules.NoRepair
	if !repairs || !n.inService() || n.State.Rebooting() {
		return nil
	}
	if !strings.HasPrefix(n.State.Node.Spec.ProviderID, "aws://") {
		return nil
	}
	plan, ok := n.Karpenter.RepairPlanOf(n.State, n.At)
	if !ok || plan.Since.IsZero() {
		return nil
	}
	_, gateEvidence, known := n.FeatureGate(karpenter.GateNodeRepair)
	confidence := report.Likely
	condition := ""
	if !known {
		confidence = report.Possible
		condition = recordRepairGateGap(n.Gaps)
	}
	when := "due for repair at " + check.UTC(plan.At)
	if !plan.At.After(n.At) {
		when = "due for repair since " + check.UTC(plan.At)
	}
	blocker := n.firstRepairBlocker(plan)
	f := check.NewFinding(report.RepairQueued, confidence, n.Subject(),
		fmt.Sprintf("%s is unhealthy (%s %s since %s) and %s%s: %s; %s.", n.Title(), plan.Policy.Type, plan.Policy.Status, check.UTC(plan.Since), when, condition, repairText(plan, n.Release.Rules), blocker.text),
		n.Field(fmt.Sprintf("status.conditions[%s]", plan.Policy.Type), string(plan.Policy.Status), "since "+check.UTC(plan.Since)))
	if known {
		f.Because = append(f.Because, gateEvidence)
	}
	f.Because = append(f.Because, blocker.because...)
	f.Arithmetic = fmt.Sprintf("%s + %s (policy of the AWS provider) = %s%s", check.UTC(plan.Since), check.FormatDuration(plan.Policy.Toleration), check.UTC(plan.At), blocker.arithmetic)
	f.Headline = fmt.Sprintf("%s=%s since %s and queued for repair", plan.Policy.Type, plan.Policy.Status, n.Clock(plan.Since))
	f.Key = string(plan.Policy.Type)
	switch {
	case blocker.reason != "":
		f.Reason = blocker.reason
		f.Headline = fmt.Sprintf("%s=%s, but repair is blocked: %s", plan.Policy.Type, plan.Policy.Status, blocker.headline)
		f.State = "stays"
		f.Remedies = blocker.fixes
	case !known:
		f.Headline = fmt.Sprintf("%s=%s since %s; repaired only if NodeRepair is enabled", plan.Policy.Type, plan.Policy.Status, n.Clock(plan.Since))
	}
	return []check.Finding{f}
}

// repairText says how the node is repaired, and what happens to its pods.
func repairText(plan disruption.RepairPlan, rules karpenter.Rules) string {
	ends := "with no time limit"
	after := ""
	if plan.Drain != nil {
		ends = "for " + check.FormatDuration(*plan.Drain) + " at most"
		after = ", and then deletes the remaining pods"
	}
	if plan.Reboot {
		if plan.Drain != nil && rules.Has(support.RebootDeletesPods) {
			ends += ", deletes the remaining pods"
		}
		return "Karpenter evicts its pods, respecting PodDisruptionBudgets, " + ends + ", and reboots the instance"
	}
	return "Karpenter launches a replacement if the pods need one, then evicts them, respecting PodDisruptionBudgets, " + ends + after
}

// repairBlocker is what prevents a node's repair, as a sentence and as a headline. Its reason is "" if nothing does.
type repairBlocker struct {
	text, headline, arithmetic string
	because                    []report.Evidence
	reason                     report.Reason
	fixes                      []check.Remedy
}

// firstRepairBlocker returns the first thing that prevents the repair when it is due: a blocker of the node, too many unhealthy nodes, the
// budgets, or the pool's limit of nodes. If nothing is known to prevent it, the result has no reason, and its text says what happens
// instead.
func (n *nodeCase) firstRepairBlocker(plan disruption.RepairPlan) repairBlocker {
	when := Later(n.At, plan.At)
	candidate, blocker := n.Karpenter.Candidate(n.State, disruption.Repairing, when)
	if blocker == nil {
		if blockers := n.Karpenter.Filter(disruption.RepairMethod, candidate); len(blockers) > 0 {
			blocker = &blockers[0]
		}
	}
	if blocker != nil && blocker.Check == disruption.CheckDoNotRepair {
		key := karpenter.DoNotRepairAnnotation
		return repairBlocker{text: "but the annotation " + key + " on the node blocks repair", reason: "DoNotRepair", headline: "do-not-repair annotation",
			because: append([]report.Evidence{n.Field("metadata.annotations["+key+"]", "true", "blocks repair regardless of disruption budgets")}, n.events.messageEvidence(disruptionBlocked, karpenter.DoNotRepair)...),
			fixes:   []check.Remedy{{Summary: "Remove the annotation once you no longer need to preserve the node.", Steps: change.RemoveAnnotation(change.Node(n.State.Node.Name), key)}}}
	}
	poolUnread := blocker != nil && blocker.Check == disruption.CheckNodePoolNotFound && n.PoolsErr != nil
	if blocker != nil && !poolUnread {
		return repairBlocker{text: "but another blocker must clear first (" + check.Truncate(blocker.Text, 200) + ")", reason: "Blocked", headline: check.Truncate(blocker.Text, 60)}
	}
	if n.pool == nil || !n.pool.NodesKnown() {
		return repairBlocker{text: "whether the disruption budgets and other nodes allow the repair is not known"}
	}
	if b, blocked := n.tooManyUnhealthyBlocker(); blocked {
		return b
	}
	if n.State.Initialized() { // an uninitialized node counts in no budget
		if b, blocked := repairBudgetBlocker(n.pool, n.At); blocked {
			return b
		}
	}
	// A reboot launches no node, so the pool's limit does not block it.
	if limit := n.pool.reachedNodeLimit(); limit != nil {
		if on, _, _ := n.FeatureGate(karpenter.GateTerminateFirstRepair); on && !plan.Reboot && supply.CanLaunch(n.pool.Object) {
			return repairBlocker{text: fmt.Sprintf("its NodePool is at its limit of %s, so the node is terminated before its replacement launches", limit.text())}
		} else if !plan.Reboot {
			return repairBlocker{text: fmt.Sprintf("but its NodePool is at its limit of %s, so no replacement can be launched", limit.text()), reason: "NodeLimitReached", headline: "spec.limits.nodes reached",
				because: limit.evidence(n.pool, n.events), fixes: limit.raiseFixes(n.pool.editor)}
		}
	}
	return repairBlocker{text: "no known blocker applies: Karpenter repairs one node per pass, longest waiting first"}
}

// tooManyUnhealthyBlocker reports that too many nodes of the pool are unhealthy at once, which suggests a fault that new nodes would have
// too.
func (n *nodeCase) tooManyUnhealthyBlocker() (repairBlocker, bool) {
	pool := n.pool.Object.Name
	breaker := disruption.BreakerOf(pool, n.nodesOf[pool], n.Karpenter.RepairPolicies)
	calculation := fmt.Sprintf("; ceil(20%% of %d nodes) = %d may be unhealthy, %d are", breaker.Nodes, breaker.Allowed, breaker.Unhealthy)
	if !breaker.Open() {
		return repairBlocker{}, false
	}
	return repairBlocker{arithmetic: calculation, reason: "TooManyUnhealthy", headline: "too many unhealthy nodes", because: n.events.messageEvidence("NodeRepairBlocked", karpenter.RepairStopped(pool)),
		text:  fmt.Sprintf("but Karpenter pauses repair while more than 20%% of a NodePool is unhealthy: %d of %s are, and %d may be", breaker.Unhealthy, check.Plural(breaker.Nodes, "node"), breaker.Allowed),
		fixes: []check.Remedy{{Summary: "Find the common cause of the unhealthy nodes. To replace a single node, delete its NodeClaim.", Steps: change.Delete(change.NodeClaim(n.State.NodeClaim.Name)), Cautions: report.Warn(report.CautionAvailability, "No replacement is launched first.")}}}, true
}

// repairBudgetBlocker reports that the pool's budgets allow nothing for Unhealthy.
func repairBudgetBlocker(pool *Pool, now time.Time) (repairBlocker, bool) {
	s, _ := pool.budgets.stateOf(karpenter.Unhealthy)
	if RemainingOf(s) > 0 {
		return repairBlocker{}, false
	}
	blocker := repairBlocker{reason: "BudgetExhausted", headline: "0 allowed disruptions", because: pool.BudgetEvidence(s.Allowance.DecidedBy, "decides for "+string(karpenter.Unhealthy)),
		arithmetic: fmt.Sprintf("; budgets for Unhealthy: %s allowed of %s, %d consumed", formatAllowed(s.Allowance.Allowed), check.Plural(s.Usage.Total, "node"), len(s.Usage.Consumers)),
		fixes:      []check.Remedy{{Summary: "Check the NodePool's allowed disruptions and when they change.", Steps: change.Plugin("budgets", pool.Object.Name)}}}
	until := " at all times"
	if at, ok := pool.Spec.NextChange(karpenter.Unhealthy, s.Usage.Total, now); ok {
		until = " until " + check.UTC(at)
	}
	switch {
	case s.Allowance.Err != nil:
		blocker.text = "but its disruption budgets are invalid, which allows 0"
	case s.Allowance.Allowed == 0:
		blocker.text = "but the budgets allow 0 for Unhealthy" + until
	default:
		blocker.text = fmt.Sprintf("but the budget of %s for Unhealthy is used up by disruptions in progress", check.Plural(s.Allowance.Allowed, "node"))
	}
	return blocker, true
}
