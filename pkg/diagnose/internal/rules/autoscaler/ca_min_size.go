package autoscaler

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/disruption/autoscaler"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

func init() { nodeRule(caMinSize, report.CAMinSize) }

// caMinSize: the node group has no more nodes than it must have (Cluster
// Autoscaler 1.36, core/scaledown/planner: NodeGroupMinSizeReached).
func caMinSize(a *Node) []report.Finding {
	if a.Group == nil || !atMinimum(*a.Group) {
		return nil
	}
	f := a.groupMinSize(*a.Group)
	f.Subject = a.Subject()
	f.Cap(a.Belongs)
	f.Summary = fmt.Sprintf("%s is not scaled down while its node group is at its minimum size: %s.", a.kept(), groupText(*a.Group))
	f.Headline = fmt.Sprintf("the node group is at its minimum size of %s", check.Plural(a.Group.Min, "node"))
	f.Because = append(f.Because, a.Tie)
	return []report.Finding{f}
}

// atMinimum: the status has a minimum, and no more nodes are wanted than that.
func atMinimum(g autoscaler.Group) bool { return g.Min > 0 && g.Size() > 0 && g.Room() == 0 }

func (c Cluster) groupMinSize(g autoscaler.Group) report.Finding {
	confidence := report.Proven
	if c.Autoscaler().Stale(c.At) {
		confidence = report.Likely
	}
	f := report.NewFinding(report.CAMinSize, confidence, GroupSubject(g),
		fmt.Sprintf("Node group %s is at its minimum size: the target is %d nodes and the minimum is %d, so no node is scaled down, even an empty one.", check.Cut(g.Name, 200), g.Size(), g.Min),
		c.groupField(g, "health.cloudProviderTarget", fmt.Sprint(g.Size()), "the target size at the cloud provider"),
		c.groupField(g, "health.minSize", fmt.Sprint(g.Min), "its minimum"))
	f.Headline = fmt.Sprintf("the node group is at its minimum size of %s", check.Plural(g.Min, "node"))
	f.Arithmetic = fmt.Sprintf("%d target - %d minimum = %d removable", g.Size(), g.Min, g.Room())
	f.Remedies = []report.Remedy{{Summary: "Lower the node group's minimum size, in --nodes=MIN:MAX:NAME or at the cloud provider.",
		Effect: "with a minimum of " + fmt.Sprint(g.Min-1) + " one node can be scaled down"}}
	return f
}

func GroupSubject(g autoscaler.Group) report.Subject {
	return report.Subject{Kind: "NodeGroup", Name: check.Cut(g.Name, 250)}
}

// groupField is evidence from the autoscaler's status.
func (c Cluster) groupField(g autoscaler.Group, field, value, means string) report.Evidence {
	return report.Evidence{Source: c.Autoscaler().StatusSource(), Field: "status.nodeGroups[" + check.Cut(g.Name, 200) + "]." + field, Value: value, Means: means}
}

// groupText is a group with its sizes.
func groupText(g autoscaler.Group) string {
	return fmt.Sprintf("%s (target %d nodes, minimum %d, maximum %d)", check.Cut(g.Name, 200), g.Size(), g.Min, g.Max)
}
