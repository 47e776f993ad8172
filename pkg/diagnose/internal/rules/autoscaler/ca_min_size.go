package autoscaler

import (
	"fmt"
	"math"
	"strings"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
	"github.com/noderes/kubectl-noderes/pkg/tables/support"
)

func init() {
	nodeRule(caMinSize, report.CAMinSize)
	nodeRule(caMinCapacity, report.CAMinSize)
	nodeRule(caMinReplicas, report.CAMinSize)
}

// caMinSize reports a node whose node group is at its minimum size (Cluster Autoscaler 1.36, core/scaledown/planner:
// NodeGroupMinSizeReached).
func caMinSize(node *Node) []check.Finding {
	g := node.Group
	if node.AllAtMinimum() {
		g = node.OneOf[0] // every group that the node can be in is at its minimum, so any of them serves as the example
	}
	if g == nil || !node.verdict.Barred(placement.MinSizeReached) {
		return nil
	}
	if !atMinimum(*g) {
		return node.minimumAfterRemovals(*g)
	}
	f := node.groupMinSizeFinding(*g)
	f.Subject = node.Subject()
	f.Cap(node.Belongs)
	f.Summary = fmt.Sprintf("%s is not scaled down while its node group is at its minimum size: %s.", node.qualifiedTitle(), groupText(*g))
	if node.Group == nil {
		f.Headline = fmt.Sprintf("each of the %d node groups that it can be in is at its minimum size", len(node.OneOf))
		f.Summary = fmt.Sprintf("%s is not scaled down: %s, such as %s.", node.qualifiedTitle(), f.Headline, groupText(*g))
		f.Remedies = []check.Remedy{{Summary: "Look up the node's group at the provider, and lower its minimum size."}}
	}
	f.Because = append(f.Because, node.Tie)
	if node.neededByPods() {
		f.Remedies = []check.Remedy{check.NoChange("The node's pods keep it with a lower minimum size too.")}
	}
	return []check.Finding{f}
}

// minimumAfterRemovals reports a node whose group reaches its minimum size with the nodes that are leaving.
func (n *Node) minimumAfterRemovals(g autoscaler.Group) []check.Finding {
	leaving := len(scaledown.InStage(scaledown.ActivityOf(n.Cluster.Cluster, g.Name).Departures, report.StageLeaving))
	if leaving == 0 {
		return nil
	}
	f := n.groupMinSizeFinding(g)
	f.Subject = n.Subject()
	f.Cap(check.MinConfidence(report.Likely, n.Belongs)) // a removal can fail
	f.Headline = fmt.Sprintf("with %s leaving, the node group reaches its minimum size of %d", check.Plural(leaving, "node"), g.Min)
	f.Summary = fmt.Sprintf("%s is not scaled down: %s.", n.qualifiedTitle(), f.Headline)
	f.Arithmetic = ""
	f.Remedies = []check.Remedy{check.Wait("Whether a lower minimum would free this node depends on where the evicted pods go.")}
	return []check.Finding{f}
}

// neededByPods reports whether the node's pods keep it from being scaled down: they fit on no other node, or its utilization is too high.
func (n *Node) neededByPods() bool {
	return n.verdict.Need != nil || n.verdict.Barred(placement.NotUnderutilized)
}

// caMinCapacity reports a node that cannot be removed because the cluster would fall below a minimum of CPUs, memory or GPUs that a flag
// sets (core/scaledown/unneeded).
func caMinCapacity(node *Node) []check.Finding {
	var flag, unit string
	var remaining float64
	var minimum int64
	switch {
	case node.verdict.Barred(placement.MinCoresReached):
		flag = autoscaler.FlagCoresTotal
		unit = "CPUs"
		remaining = node.verdict.Cores
		minimum = node.Settings.MinCores
	case node.verdict.Barred(placement.MinMemoryReached):
		flag = autoscaler.FlagMemoryTotal
		unit = "GiB of memory"
		remaining = node.verdict.MemoryGiB
		minimum = node.Settings.MinMemoryGiB
	case node.verdict.Barred(placement.MinGPUsReached):
		kind, _ := autoscaler.GPUs(node.State.Node)
		flag = autoscaler.FlagGPUTotal
		unit = kind + " GPUs"
		remaining = float64(node.verdict.GPUs)
		minimum = node.Settings.MinGPUs[kind]
	default:
		return nil
	}
	remainingText := formatNumber(math.Floor(remaining*10) / 10)
	f := check.NewFinding(report.CAMinSize, check.MinConfidence(report.Likely, node.Belongs), node.Subject(),
		fmt.Sprintf("%s is not scaled down: the cluster would have %s %s, and --%s requires at least %d.", node.qualifiedTitle(), remainingText, unit, flag, minimum),
		node.Setting(flag, fmt.Sprint(minimum), "the least and the most of all nodes together"), node.Tie)
	f.Headline = fmt.Sprintf("--%s keeps the cluster at %d %s or more", flag, minimum, unit)
	f.Reason = "MinimalResourceLimitExceeded"
	f.Key = flag
	f.ShortFix = "lower --" + flag
	f.Arithmetic = fmt.Sprintf("%s %s without the node < %d", remainingText, unit, minimum)
	f.Remedies = []check.Remedy{check.NoChange("The provider has no setting for that minimum.")}
	if how, ok := node.howToSet(flag, int64(remaining)); ok {
		f.Remedies = []check.Remedy{{Summary: "To free the node, " + how + "."}}
	}
	return asNeededFinding(f)
}

// caMinReplicas reports pods that a flag protects because their ReplicaSet has few replicas (simulator/drainability/rules/replicacount).
func caMinReplicas(node *Node) []check.Finding {
	pods := node.podsBlockingBy(func(b autoscaler.Blocker) bool { return b.Reason == autoscaler.MinReplicasReached })
	if len(pods) == 0 {
		return nil
	}
	flag := autoscaler.FlagMinReplicaCount
	minReplicas := node.Settings.MinReplicaCount
	workload := scaledown.WorkloadName(pods[0].pod)
	f := check.NewFinding(report.CAMinSize, node.Belongs, node.Subject(),
		fmt.Sprintf("%s is not scaled down: with --%s=%d, Cluster Autoscaler evicts no pod of a ReplicaSet with fewer replicas: %s.", node.qualifiedTitle(), flag, minReplicas, check.JoinFirstFew(podNames(pods))),
		node.Setting(flag, fmt.Sprint(minReplicas), "the least replicas of a ReplicaSet whose pods are evicted"), node.Tie)
	f.Headline = check.Headline(fmt.Sprintf("%s has fewer replicas than --%s=%d", workload, flag, minReplicas))
	f.Reason = report.Reason(autoscaler.MinReplicasReached)
	f.Key = scaledown.WorkloadKey(pods[0].pod)
	f.ShortFix = "add replicas"
	moreReplicas := fmt.Sprintf("Run at least %d replicas of each such workload. If it has an HPA, raise minReplicas.", minReplicas)
	f.Remedies = []check.Remedy{{Summary: moreReplicas}}
	if how, ok := node.howToSet(flag, 0); ok {
		f.ShortFix = "lower --" + flag
		lower := check.Remedy{Summary: "To let their pods move, " + how + "."}
		lower.Warn(report.CautionAvailability, "A workload with one replica is then down while its pod moves.")
		f.Remedies = lower.WithInstead(moreReplicas)
	}
	return []check.Finding{f}
}

// atMinimum reports whether a node group has a minimum size, and its target size is not above it.
func atMinimum(g autoscaler.Group) bool { return g.Min > 0 && g.Size() > 0 && g.Room() == 0 }

// groupMinSizeFinding returns the finding that a node group is at its minimum size, with a fix that lowers the minimum by one.
func (c Cluster) groupMinSizeFinding(g autoscaler.Group) check.Finding {
	confidence := report.Proven
	if c.Autoscaler().Stale(c.At) || g.Declared {
		confidence = report.Likely
	}
	f := check.NewFinding(report.CAMinSize, confidence, GroupSubject(g),
		fmt.Sprintf("Node group %s is at its minimum size: the target is %d nodes and the minimum is %d, so no node is scaled down, even an empty one.", check.Truncate(g.Name, 200), g.Size(), g.Min),
		c.groupStatusEvidence(g, "health.cloudProviderTarget", fmt.Sprint(g.Size()), "the target size at the cloud provider"),
		c.groupStatusEvidence(g, "health.minSize", fmt.Sprint(g.Min), "its minimum"))
	f.Headline = fmt.Sprintf("the node group is at its minimum size of %s", check.Plural(g.Min, "node"))
	f.Title = report.TitleNeeded
	f.Arithmetic = fmt.Sprintf("%d target - %d minimum = %d removable", g.Size(), g.Min, g.Room())
	how, _ := scaledown.HowToSet(c.Cluster, support.GroupMinSize, fmt.Sprint(g.Min-1))
	how = strings.ReplaceAll(how, support.GroupMaximum, fmt.Sprint(g.Max))
	f.Remedies = []check.Remedy{{Summary: check.Capitalize(how) + ".",
		Effect: "with a minimum of " + fmt.Sprint(g.Min-1) + " one node can be scaled down"}}
	return f
}

func GroupSubject(g autoscaler.Group) report.Subject {
	return report.Subject{Kind: "NodeGroup", Name: check.Truncate(g.Name, 250)}
}

// groupStatusEvidence quotes a field of a node group in the autoscaler's status, or the flag that declares the group.
func (c Cluster) groupStatusEvidence(g autoscaler.Group, field, value, means string) report.Evidence {
	if g.Declared {
		e := c.Autoscaler().Setting(autoscaler.FlagNodes, "", "declares the node group; "+check.Plural(g.Health.Total, "node")+" matched it")
		e.Value = fmt.Sprintf("%d:%d:%s", g.Min, g.Max, check.Truncate(g.Name, 200))
		return e
	}
	return report.Evidence{Source: c.Autoscaler().StatusSource(), Field: "status.nodeGroups[" + check.Truncate(g.Name, 200) + "]." + field, Value: value, Means: means}
}

// groupText formats a node group's name with its target, minimum and maximum size.
func groupText(g autoscaler.Group) string {
	return fmt.Sprintf("%s (target %d nodes, minimum %d, maximum %d)", check.Truncate(g.Name, 200), g.Size(), g.Min, g.Max)
}
