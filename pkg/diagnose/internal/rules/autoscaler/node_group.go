package autoscaler

import (
	"fmt"
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Rules names the rules that answers about node groups follow.
const Rules = "cluster-autoscaler 1.36 rules"

// GroupLevelFindings returns the findings about the groups of one node pool as a whole: what blocks their scale-down, or how many nodes can
// be removed.
func (c Cluster) GroupLevelFindings(groups []*autoscaler.Group) []check.Finding {
	c.NoteAutoscaler()
	c.Gaps.AddError("cluster/events.json", c.EventsErr, "a scale-down cooldown after a scale-up or a failed scale-down cannot be detected", "collect events (list) of all namespaces")
	var out []check.Finding
	if f, ok := c.scaleDownDisabledFinding(); ok {
		out = append(out, f)
	}
	if f, ok := c.cooldownFinding(); ok {
		out = append(out, f)
	}
	if f, ok := c.clusterUnhealthyFinding(); ok {
		out = append(out, f)
	}
	unblocked := len(out) == 0
	for _, g := range groups {
		if atMinimum(*g) {
			out = append(out, c.groupMinSizeFinding(*g))
		} else if unblocked {
			out = append(out, c.groupCanShrinkFinding(*g))
		}
	}
	return out
}

// groupCanShrinkFinding reports by how many nodes the group can scale down. Only its minimum size limits that, because Cluster Autoscaler
// has no disruption budgets.
func (c Cluster) groupCanShrinkFinding(g autoscaler.Group) check.Finding {
	scaler := c.Autoscaler()
	atOnce := max(0, scaler.Settings.ScaleDownParallelism)
	drained := max(0, scaler.Settings.DrainParallelism)
	confidence := scaler.FlagConfidence(autoscaler.FlagScaleDownParallelism)
	if scaler.Stale(c.At) || c.EventsErr != nil || g.Declared {
		confidence = report.Likely
	}
	f := check.NewFinding(report.BudgetsOpen, confidence, GroupSubject(g),
		fmt.Sprintf("Node group %s can scale down by %d of %d nodes, to its minimum of %d. Cluster Autoscaler has no disruption budgets: across the cluster it removes at most %d nodes at once, and drains at most %d.", check.Truncate(g.Name, 200), g.Room(), g.Size(), g.Min, atOnce, min(drained, atOnce)),
		c.groupStatusEvidence(g, "health.cloudProviderTarget", fmt.Sprint(g.Size()), "the target size at the cloud provider"),
		c.groupStatusEvidence(g, "health.minSize", fmt.Sprint(g.Min), "its minimum; its maximum is "+fmt.Sprint(g.Max)),
		c.groupStatusEvidence(g, "scaleDown.candidates", fmt.Sprint(g.ScaleDown.Candidates), "nodes that it found unneeded"),
		scaler.Setting(autoscaler.FlagScaleDownParallelism, fmt.Sprint(atOnce), "nodes removed in parallel"),
		scaler.Setting(autoscaler.FlagDrainParallelism, fmt.Sprint(drained), "nodes drained in parallel"))
	f.Headline = fmt.Sprintf("scale-down can remove %d of %s, down to the minimum size of %d", g.Room(), check.Plural(g.Size(), "node"), g.Min)
	f.Arithmetic = fmt.Sprintf("%d target - %d minimum = %d", g.Size(), g.Min, g.Room())
	return f
}

// NodeGroup returns the group-level findings of one node pool, the merged findings of its nodes, and its forecast. find applies all rules
// to one node.
func (c Cluster) NodeGroup(name string, groups []*autoscaler.Group, find func(*scaledown.Node) []check.Finding) scaledown.PoolFindings {
	result := scaledown.PoolFindings{Findings: c.GroupLevelFindings(groups)}
	c.Gaps.AddError("cluster/nodes.json", c.NodesErr, "which nodes are in the node group is not known", "list nodes")
	c.Gaps.AddError("cluster/pods.json", c.PodsErr, "pods that block scale-down are unknown", "collect pods (list) of all namespaces")
	if c.TooManyTies(c.Autoscaler().Status.Groups) {
		c.Gaps.AddText("nodes of node group "+check.Truncate(name, 200), "there are too many nodes and node groups to match", "node-level blockers are unknown; explain a single node", "")
		return result
	}
	subject := GroupSubject(*groups[0])
	if len(groups) > 1 {
		subject.Name = check.Truncate(name, 250)
	}
	var tally scaledown.Tally
	var decisive, informational []check.Finding
	members, allIdentified := c.identifyMembers(groups, &result)
	// A summary and a forecast need a verdict for every node.
	complete := c.NodesErr == nil && c.PodsErr == nil && allIdentified
	for _, node := range members {
		found := find(node.Node)
		if summary := node.Summary(found); summary != nil {
			node.addToTally(&tally, *summary, found)
		} else {
			complete = false
		}
		nodeDecisive, nodeInformational := node.findingsForGroupReport(found)
		decisive = append(decisive, nodeDecisive...)
		informational = append(informational, nodeInformational...)
	}
	tally.SortFindings(decisive)
	result.Findings = append(result.Findings, c.DropUselessThresholdFixes(scaledown.CollapseFindings(subject, append(decisive, informational...)))...)
	if complete && len(members) > 0 {
		result.Summary, result.Blocking = tally.Summary()
		result.Needs = tally.Needs()
		c.addForecast(&result, subject, members)
		scaledown.AddTurnover(c.Cluster, name, result.Summary)
		dropUselessMinSizeFixes(result.Findings, members)
		c.recordUnpricedNodes(&result)
	}
	return result
}

// members returns the nodes that were identified as members of a node group. It records a gap if the autoscaler's status counts more.
func (c Cluster) members(g *autoscaler.Group) (out []*Node) {
	for _, node := range c.Nodes {
		n := c.Cluster.NodeOf(node)
		if membership := n.Autoscaled(); membership != nil && membership.Group == g {
			out = append(out, c.NodeOf(n))
		}
	}
	if int64(len(out)) < g.Health.Total {
		c.Gaps.AddText("nodes of node group "+check.Truncate(g.Name, 200), fmt.Sprintf("the status counts %d, and %d were identified by provider ID or labels", g.Health.Total, len(out)), "blockers on the other nodes are unknown", "")
	}
	return out
}

// unidentifiedNodesFinding reports a group of which some nodes are not identified, and names the nodes that can be in it.
func (c Cluster) unidentifiedNodesFinding(g *autoscaler.Group, matched int) (check.Finding, bool) {
	var candidates []string
	for _, node := range c.Nodes {
		if membership := c.Cluster.NodeOf(node).Autoscaled(); membership != nil && membership.Group == nil && !scaledown.IsControlPlane(node.Node) {
			candidates = append(candidates, node.Name())
		}
	}
	mayHaveNodes := g.Min > 0 || len(candidates) > 0
	// For a group that only a flag declares, no status counts the nodes, so finding none does not show that it is empty.
	sizeUnknown := g.Declared && matched == 0 && mayHaveNodes
	if int64(matched) >= g.Health.Total && !sizeUnknown {
		return check.Finding{}, false
	}
	headline := fmt.Sprintf("%d of its %s could not be identified", g.Health.Total-int64(matched), check.Plural(g.Health.Total, "node"))
	if sizeUnknown {
		headline = "none of its nodes could be identified"
	}
	why := "No provider ID, label, name or instance type ties them to the group."
	if c.NodesErr != nil {
		why = "The list of all nodes was not read."
	}
	f := check.NewFinding(report.ShrinkBlockerUnknown, report.Possible, GroupSubject(*g),
		fmt.Sprintf("What keeps node group %s is not known: %s. %s", check.Truncate(g.Name, 200), headline, why),
		c.groupStatusEvidence(*g, "health.nodeCounts.registered.total", fmt.Sprint(g.Health.Total), fmt.Sprintf("%d were identified", matched)))
	f.Reason = "NodesNotMatched"
	f.Headline = headline
	f.Figures = []report.Figure{report.FigureCause.Row(why)}
	if len(candidates) > 0 {
		f.Remedies = []check.Remedy{{Summary: fmt.Sprintf("Explain the %s that can be in the group: %s.", check.Noun(len(candidates), "node"), check.JoinFirstFew(candidates)),
			Steps: change.Plugin(append([]string{"explain", "node"}, candidates[:min(len(candidates), scaledown.MaxNamed)]...)...)}}
	}
	return f, true
}

// capCanShrinkFindings lowers the confidence that a group can shrink: being above its minimum size does not prove that its nodes can be
// removed.
func capCanShrinkFindings(findings []check.Finding) []check.Finding {
	for i := range findings {
		if findings[i].Code == report.BudgetsOpen {
			findings[i].Cap(report.Likely)
		}
	}
	return findings
}

// findingsForGroupReport selects the node's findings for the report of its group. informational has the blockers that make no difference,
// because the node is needed anyway.
func (n *Node) findingsForGroupReport(found []check.Finding) (decisive, informational []check.Finding) {
	for _, f := range found {
		isGroupLevel := f.Subject.Kind == "ClusterAutoscaler" || isGroupMinSizeFinding(f)
		switch {
		case isGroupLevel, f.Code == report.ProbablyRemovable, f.Code == report.CACooldown: // covered at group level
			continue
		case f.Code.Has(report.Liftable) && n.verdict.Needed() && !n.State.Node.Spec.Unschedulable:
			f.Severity = report.Info
			f.Role = report.RoleContext
			informational = append(informational, f)
		default:
			decisive = append(decisive, f)
		}
	}
	return decisive, informational
}

// dropUselessMinSizeFixes withdraws the advice to lower the minimum size of a group whose nodes are all needed for their pods.
func dropUselessMinSizeFixes(findings []check.Finding, members []*Node) {
	for i, f := range findings {
		isRemovableMember := func(node *Node) bool {
			return GroupSubject(*node.Group) == f.Subject && !node.IsBeingRemoved() && !node.neededByPods()
		}
		if isGroupMinSizeFinding(f) && !slices.ContainsFunc(members, isRemovableMember) {
			findings[i].Severity = report.Info
			findings[i].Remedies = []check.Remedy{check.NoChange("The pods keep every node with a lower minimum size too.")}
		}
	}
}

// addForecast adds the group's forecast size, and a finding if nodes can be removed. members must be in the order of result.Summary.Nodes.
func (c Cluster) addForecast(result *scaledown.PoolFindings, subject report.Subject, members []*Node) {
	summary := result.Summary
	forecast := c.Settlement()
	var remaining scaledown.Tally
	var removable []string
	for i, v := range summary.Nodes {
		if !forecast.Removed(v.Name) {
			remaining.AddNode(v, members[i].cores())
		}
		if v.Verdict == report.FateDeleted {
			removable = append(removable, v.Name)
		}
	}
	summary.Bounded = forecast.Bounded
	if forecast.Complete() {
		summary.Settled = new(remaining.Size())
	}
	if len(removable) == 0 {
		return
	}
	first := members[slices.IndexFunc(summary.Nodes, func(v report.NodeVerdict) bool { return v.Name == removable[0] })]
	_, setting := first.UnneededTime()
	f := check.NewFinding(report.ProbablyRemovable, report.Likely, subject,
		fmt.Sprintf("No known blocker applies to %s of node group %s, each taken alone: %s.", check.Plural(len(removable), "node"), subject.Name, check.JoinFirstFew(removable)),
		c.groupStatusEvidence(*first.Group, "scaleDown.candidates", fmt.Sprint(first.Group.ScaleDown.Candidates), "nodes that it found unneeded"), setting)
	f.Headline = "no known blocker on " + check.Plural(len(removable), "node")
	result.Findings = append(result.Findings, f)
	if summary.Settled != nil && summary.Settled.Nodes < summary.Now.Nodes {
		result.Blocking = nil // which nodes a fix frees depends on where the pods of the removed ones go; plan simulates that
	}
}

func isGroupMinSizeFinding(f check.Finding) bool { return f.Code == report.CAMinSize && f.Reason == "" }

// recordUnpricedNodes records a gap if the price of any node in the summary of result is unknown.
func (c Cluster) recordUnpricedNodes(result *scaledown.PoolFindings) {
	if unpriced := scaledown.CountNodes(result.Summary, func(v report.NodeVerdict) bool { return v.HourlyCost == nil }); unpriced > 0 {
		c.Gaps.AddText("prices of node groups", "no price for "+check.Plural(unpriced, "node"), "the cost of these nodes, and what removing them saves, is unknown", scaledown.PricesHint)
	}
}

// identifyMembers returns the nodes of the groups, and whether all of them were identified. For a group with unidentified nodes, it adds a
// finding to result, unless result already has the cause that keeps the groups from shrinking.
func (c Cluster) identifyMembers(groups []*autoscaler.Group, result *scaledown.PoolFindings) (members []*Node, allIdentified bool) {
	allIdentified = true
	for _, g := range groups {
		nodes := c.members(g)
		members = append(members, nodes...)
		f, hasUnidentified := c.unidentifiedNodesFinding(g, len(nodes))
		if !hasUnidentified {
			continue
		}
		allIdentified = false
		if canShrink := check.Has(result.Findings, report.BudgetsOpen); canShrink {
			result.Findings = append(capCanShrinkFindings(result.Findings), f)
		}
	}
	return members, allIdentified
}
