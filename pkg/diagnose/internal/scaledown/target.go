package scaledown

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/noderes/kubectl-noderes/pkg/change"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/check"
	"github.com/noderes/kubectl-noderes/pkg/diagnose/internal/passing"
	"github.com/noderes/kubectl-noderes/pkg/disruption"
	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/internal/lazyregexp"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Measure is what a [Target] counts.
type Measure string

// The measures of a pool, and Gone for a node. ByCost is in dollars a month, and ByQuiet in minutes without a removal.
const (
	ByNodes   Measure = "nodes"
	ByCPUs    Measure = "cpus"
	ByCost    Measure = "cost"
	ByDrifted Measure = "drifted"
	ByQuiet   Measure = "quiet"
	Gone      Measure = "gone"
)

// Target is the outcome that a fix promises, in a form that verify can check without having seen the state before. The zero value is none.
type Target struct {
	Measure Measure
	// Expected is the forecast. A pool that comes to rest above it counts up to Accepted, because an autoscaler breaks ties at random.
	Expected, Accepted int
}

var targetPattern = lazyregexp.New(`^(nodes|cpus|cost|drifted)=([0-9]{1,9})(?:-([0-9]{1,9}))?$`)

// ParseTarget reads the value of --target.
func ParseTarget(text string) (Target, error) {
	if text == "" || text == string(Gone) {
		return Target{Measure: Measure(text)}, nil
	}
	if value, isQuiet := strings.CutPrefix(text, string(ByQuiet)+"="); isQuiet {
		quiet, err := time.ParseDuration(value)
		if err != nil || quiet <= 0 || quiet%time.Minute != 0 {
			return Target{}, errors.New("use whole minutes or hours, such as quiet=10m")
		}
		return QuietTarget(quiet), nil
	}
	if match := targetPattern().FindStringSubmatch(text); match != nil {
		expected, _ := strconv.Atoi(match[2])
		accepted, _ := strconv.Atoi(cmp.Or(match[3], match[2]))
		if expected <= accepted {
			return Target{Measure(match[1]), expected, accepted}, nil
		}
	}
	return Target{}, errors.New("use gone for a node, and nodes, cpus, cost or drifted with a number or a range for a pool, such as nodes=3, or quiet=10m")
}

// QuietTarget returns the target that no node leaves for some minutes.
func QuietTarget(quiet time.Duration) Target {
	minutes := int(quiet / time.Minute)
	return Target{ByQuiet, minutes, minutes}
}

// Quiet returns the time of a [QuietTarget].
func (t Target) Quiet() time.Duration { return time.Duration(t.Expected) * time.Minute }

func (t Target) String() string {
	switch {
	case t.Measure == "", t.Measure == Gone:
		return string(t.Measure)
	case t.Measure == ByQuiet:
		return string(ByQuiet) + "=" + check.FormatDuration(t.Quiet())
	case t.Accepted > t.Expected:
		return fmt.Sprintf("%s=%d-%d", t.Measure, t.Expected, t.Accepted)
	}
	return fmt.Sprintf("%s=%d", t.Measure, t.Expected)
}

// PoolState is what the measures of a target are taken from.
type PoolState struct {
	placement.Size
	Drifted int
}

// Of returns the measure of a pool, or false if it is not known.
func (m Measure) Of(pool PoolState) (int, bool) {
	switch m {
	case ByCPUs:
		return int(math.Round(pool.Cores)), true
	case ByCost:
		return int(math.Round(pool.Cost * report.HoursPerMonth)), pool.Unpriced == 0
	case ByDrifted:
		return pool.Drifted, true
	}
	return pool.Nodes, true
}

// IsWithin reports whether the measure of a pool is known to be at most limit.
func (m Measure) IsWithin(pool PoolState, limit int) bool {
	value, known := m.Of(pool)
	return known && value <= limit
}

// SettledStates returns the state in which a forecast leaves each pool.
func SettledStates(c *Cluster, forecast *placement.Settlement) map[string]PoolState {
	removed := map[string]bool{}
	for _, command := range forecast.Commands {
		for _, node := range command.Removed {
			removed[node.Name()] = true
		}
	}
	drifted := map[string]int{}
	for _, node := range c.Nodes {
		if pool, _ := node.NodePool(); !removed[node.Name()] && HasDrifted(c, node.Name()) {
			drifted[pool]++
		}
	}
	states := map[string]PoolState{}
	for _, pool := range slices.Concat(forecast.Pools, forecast.Groups) {
		states[pool.Name] = PoolState{pool.Settled, drifted[pool.Name]}
	}
	return states
}

// VerifyCommand returns the command that watches a node or a nodepool.
func VerifyCommand(resource, name string, target Target, watch time.Duration) change.Steps {
	command := change.Plugin("verify", resource+"/"+name)
	if target.Measure != "" {
		command = command.Flags("--target", target.String())
	}
	return command.Flags("--for", fmt.Sprintf("%.0fm", math.Ceil(watch.Minutes())))
}

// VerifyNode returns the command that confirms a fix which frees a node from the time starts, or at once if that is zero.
func VerifyNode(c *Cluster, node string, starts time.Time) string {
	return VerifyCommand("node", node, Target{Measure: Gone}, timeToRemove(c, []string{node}, starts)).String()
}

// VerifyQuiet returns the command that confirms a fix of high turnover. It leaves time for a removal that has already begun.
func VerifyQuiet(pool string, quiet time.Duration) string {
	return VerifyCommand("nodepool", pool, QuietTarget(quiet), min(quiet+passing.Join, 30*time.Minute)).String()
}

// VerifyPool returns the command that confirms the effect of a fix, or "" if no pool gains. It watches the preferred pool, or else the one
// from which the fix frees most nodes.
func VerifyPool(c *Cluster, effect Effect, preferred string, starts time.Time) string {
	if !effect.Known {
		return ""
	}
	without := SettledStates(c, effect.without)
	with := SettledStates(c, effect.with)
	pools := slices.Concat(c.NodePools(), c.NodeGroups())
	freed := func(pool string) int { return without[pool].Nodes - with[pool].Nodes }
	slices.SortStableFunc(pools, func(left, right string) int { return freed(right) - freed(left) })
	for _, pool := range slices.Insert(pools, 0, preferred) {
		if target, gains := TargetBetween(without[pool], with[pool]); gains {
			return VerifyCommand("nodepool", pool, target, timeToRemove(c, effect.Frees, starts)).String()
		}
	}
	return ""
}

// TargetBetween returns the simplest target that a pool reaches only with a fix. It accepts two thirds of the gain.
func TargetBetween(without, with PoolState) (Target, bool) {
	for _, measure := range []Measure{ByNodes, ByDrifted, ByCPUs, ByCost} {
		before, knownBefore := measure.Of(without)
		after, knownAfter := measure.Of(with)
		if !knownBefore || !knownAfter || after >= before {
			continue
		}
		if measure == ByDrifted { // no tie decides whether a drifted node is replaced
			return Target{measure, after, after}, true
		}
		return Target{measure, after, after + (before-after)/3}, true
	}
	return Target{}, false
}

// timeToRemove returns a watch time that covers a short wait until starts, and the removal of the nodes one after another.
func timeToRemove(c *Cluster, nodes []string, starts time.Time) time.Duration {
	const (
		perNode   = 3 * time.Minute
		shortest  = 10 * time.Minute
		longest   = 30 * time.Minute
		shortWait = 15 * time.Minute
	)
	// By default, Cluster Autoscaler waits 10 minutes after a scale-up, and 10 for an unneeded node.
	if slices.ContainsFunc(nodes, func(node string) bool { return !c.Managed(node) }) {
		return longest
	}
	total := max(shortest, time.Duration(len(nodes))*perNode)
	if wait := starts.Sub(c.At); wait > 0 && wait <= shortWait {
		total += wait
	}
	return min(total, longest).Round(5 * time.Minute)
}

// SizeOfNode returns what a node adds to the size of its pool.
func SizeOfNode(c *Cluster, node *disruption.Node) placement.Size {
	size := placement.Size{Nodes: 1}
	if node.Node != nil {
		size.Cores = node.Node.Status.Capacity.Cpu().AsApproximateFloat64()
	} else {
		size.Cores = node.NodeClaim.Status.Capacity.Cpu().AsApproximateFloat64()
	}
	if price, priced := c.Karpenter.Price(node); priced {
		size.Cost = price
	} else {
		size.Unpriced = 1
	}
	return size
}
