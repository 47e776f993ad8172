package plan

import (
	"fmt"

	"github.com/noderes/kubectl-noderes/pkg/diagnose/gap"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/scaledown"
)

// recordGroupGaps notes for the report that some nodes could not be matched to a node group of Cluster Autoscaler.
func recordGroupGaps(c *scaledown.Cluster) {
	status := c.Autoscaler().Status.Groups
	if len(status) == 0 {
		return
	}
	groups := scaledown.GroupsOf(c).All
	consequence := "nodes that could not be matched to one node group are left out"
	if hasUnmatchedGroup := len(groups) > len(status); hasUnmatchedGroup {
		consequence = "nodes that could not be matched to one node group are simulated as " + scaledown.Unmatched + ", with their groups' minimum sizes added up"
	}
	// The groups are in the same order as in the status.
	for i, g := range groups[:min(len(groups), len(status))] {
		if total := status[i].Health.Total; int64(len(g.Nodes)) < total {
			c.Gaps.AddText("nodes of node groups", fmt.Sprintf("the status counts %d in %s, and %d were identified", total, check.Truncate(g.Name, 200), len(g.Nodes)), consequence, "")
		}
	}
	recordUngroupedNodes(c)
}

// recordUngroupedNodes notes for the report which worker nodes the plan leaves out because no autoscaler manages them, such as the nodes
// of a group that was removed from Cluster Autoscaler's configuration.
func recordUngroupedNodes(c *scaledown.Cluster) {
	gaps := c.Gaps
	c.NoteIn(&gap.Log{}) // gaps about single nodes do not belong in the plan
	var names []string
	for _, state := range c.Nodes {
		if n := c.NodeOf(state); n.NotKarpenters() && n.Autoscaled() == nil && !scaledown.IsControlPlane(state.Node) {
			names = append(names, state.Name())
		}
	}
	c.NoteIn(gaps)
	if len(names) > 0 {
		c.Gaps.AddText("nodes outside the node groups", "other nodes account for the whole size of each group",
			fmt.Sprintf("the plan leaves out %s that no autoscaler manages: %s", check.Plural(len(names), "node"), check.JoinFirstFew(names)), "")
	}
}
