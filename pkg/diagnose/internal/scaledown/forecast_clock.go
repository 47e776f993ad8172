package scaledown

import (
	"slices"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
)

// stepClock gives the commands of a forecast their times, in order.
type stepClock struct {
	cluster *Cluster
	// begins is the first simulated time.
	begins time.Time
	// last is the start of the previous command, or zero for now.
	last time.Time
	// restarted are the nodes whose consolidateAfter an earlier command restarts. The simulator does not wait for those timers.
	restarted map[string]bool
}

// start returns the earliest time of the next command, or zero for now.
func (c *stepClock) start(command placement.Command) time.Time {
	now := c.cluster.At
	at := command.Record.At
	// A forecast may begin when the first short timers end, but a command waits only for its own.
	if !at.After(c.begins) {
		at = now
		for _, node := range c.timedNodes(command) {
			if ends := timerOf(&c.cluster.Karpenter, node, now).Ends; ends.After(at) && !ends.After(c.begins) {
				at = ends.UTC()
			}
		}
	}
	if at.After(now) && at.After(c.last) {
		c.last = at
	}
	if command.Step == placement.ScaleDown && !at.After(now) { // the other autoscaler does not wait for Karpenter
		return time.Time{}
	}
	return c.last
}

// timedNodes returns the nodes whose consolidateAfter has to elapse before a command.
func (c *stepClock) timedNodes(command placement.Command) []*disruption.Node {
	if !slices.Contains([]placement.Step{placement.Emptiness, placement.MultiNode, placement.SingleNode}, command.Step) {
		return nil
	}
	if !c.cluster.Karpenter.Rules.DestinationsProtected {
		return command.Removed
	}
	return append(destinationsOf(command), command.Removed...)
}

func (c *stepClock) waitsForMove(command placement.Command) bool {
	return slices.ContainsFunc(c.timedNodes(command), func(node *disruption.Node) bool { return c.restarted[node.Name()] })
}

func (c *stepClock) recordMoves(command placement.Command) {
	for _, node := range destinationsOf(command) {
		name, _ := node.NodePool()
		if pool := c.cluster.Karpenter.Pools[name]; pool != nil && pool.Disruption().ConsolidateAfter.Duration > 0 {
			c.restarted[node.Name()] = true
		}
	}
}

func destinationsOf(command placement.Command) (nodes []*disruption.Node) {
	for _, departure := range command.Record.Departures {
		for _, move := range departure.Moves {
			if move.To != nil {
				nodes = append(nodes, move.To)
			}
		}
	}
	return nodes
}
