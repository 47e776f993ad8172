package karpenter

import (
	"fmt"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/karpenter"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

func init() { nodeRule(repairIgnoresBudget, report.RepairIgnoresBudget) }

// repairIgnoresBudget reports an unhealthy node that Karpenter replaces after a time, regardless of budgets and pod protections. Repair
// pauses if too many nodes of the pool are unhealthy. The repair policies come from the cloud provider, and the feature gate is off by
// default. This applies to Karpenter 1.6 to 1.14 (pkg/controllers/node/health), and to later versions with the flag --legacy-node-repair.
func repairIgnoresBudget(n *nodeCase) []check.Finding {
	rules := n.Release.Rules
	if !n.State.Managed() || n.State.Node == nil || n.isLeaving() || rules.RepairByMethod || !rules.Has(support.RepairPolicies) {
		return nil
	}
	if !strings.HasPrefix(n.State.Node.Spec.ProviderID, "aws://") {
		return nil
	}
	repair, ok := disruption.RepairOf(n.State.Node, disruption.AWSRepairPolicies)
	if !ok || repair.Since.IsZero() {
		return nil
	}
	gate, gateEvidence, known := n.FeatureGate(karpenter.GateNodeRepair)
	if known && !gate {
		return nil
	}
	confidence := report.Likely
	condition := ""
	if !known {
		confidence = report.Possible
		condition = recordRepairGateGap(n.Gaps)
	}
	pool, _ := n.State.NodePool()
	breaker := disruption.BreakerOf(pool, n.nodesOf[pool], disruption.AWSRepairPolicies)
	what := fmt.Sprintf("is replaced at %s", check.UTC(repair.At))
	if !repair.At.After(n.At) {
		what = fmt.Sprintf("was due to be replaced at %s", check.UTC(repair.At))
	}
	if n.NodesErr == nil && breaker.Open() {
		what += fmt.Sprintf(", but repair is paused while more than %d of the NodePool's %s are unhealthy (%d are)", breaker.Allowed, check.Plural(breaker.Nodes, "node"), breaker.Unhealthy)
	}
	f := check.NewFinding(report.RepairIgnoresBudget, confidence, n.Subject(),
		fmt.Sprintf("%s is unhealthy (%s %s since %s) and %s%s; repair ignores disruption budgets, and deletes pods regardless of PodDisruptionBudgets or annotations.",
			n.Title(), repair.Policy.Type, repair.Policy.Status, check.UTC(repair.Since), what, condition),
		n.Field(fmt.Sprintf("status.conditions[%s]", repair.Policy.Type), string(repair.Policy.Status), "since "+check.UTC(repair.Since)))
	if known {
		f.Because = append(f.Because, gateEvidence)
	}
	f.Arithmetic = fmt.Sprintf("%s + %s (policy of the AWS provider) = %s; ceil(20%% of %d nodes) = %d may be unhealthy, %d are", check.UTC(repair.Since), check.FormatDuration(repair.Policy.Toleration), check.UTC(repair.At), breaker.Nodes, breaker.Allowed, breaker.Unhealthy)
	f.Headline = fmt.Sprintf("%s=%s since %s; node repair will replace the node", repair.Policy.Type, repair.Policy.Status, n.Clock(repair.Since))
	f.Key = string(repair.Policy.Type)
	if !known {
		f.Headline = fmt.Sprintf("%s=%s since %s; replaced only if NodeRepair is enabled", repair.Policy.Type, repair.Policy.Status, n.Clock(repair.Since))
	}
	return []check.Finding{f}
}

// recordRepairGateGap records that it is unknown whether node repair is enabled, and returns that as a condition for a sentence.
func recordRepairGateGap(gaps *gap.Log) string {
	gaps.AddText("feature gates of Karpenter", "no FEATURE_GATES in the controller's pods or Deployment", "whether unhealthy nodes are repaired is not known", "collect Karpenter's Deployment")
	return " if the NodeRepair feature gate is enabled, which is not known (off by default)"
}
