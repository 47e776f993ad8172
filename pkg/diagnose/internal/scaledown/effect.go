package scaledown

import (
	"slices"

	"github.com/noderes/kubectl-noderes/pkg/disruption/placement"
	"github.com/noderes/kubectl-noderes/pkg/report"
)

// Effect is what edits change: the forecast with them, minus the forecast without them. Every claim about a scale-down fix is read
// from one.
type Effect struct {
	// Known is false unless both forecasts are complete. All else is then empty.
	Known bool
	// Frees are the nodes that are removed only with the edits, and Anyway those that are removed without them.
	Frees, Anyway []string
	Saves         report.PlanSize
	// Saving is Saves in the unit of [SizeScorer], and Worthwhile says that it is more than a rounding error.
	Saving     float64
	Worthwhile bool
	// AddsPending is set if the edits leave more pods without a node.
	AddsPending bool
	// Shrinks is set if the cluster loses nodes even without the edits.
	Shrinks bool

	without, with *placement.Settlement
}

// Judge returns the effect of some edits, such as the saving and the freed nodes, by comparing the scale-down forecasts without and with
// them. The effect is empty unless both forecasts are complete.
func Judge(c *Cluster, without, with *Settlement) Effect {
	if !without.Complete() || !with.Complete() {
		return Effect{}
	}
	now, before := TotalSizes(without.Settlement)
	_, after := TotalSizes(with.Settlement)
	measure := SizeScorer(now)
	e := Effect{Known: true, without: without.Settlement, with: with.Settlement, Saves: Saving(before, after), Saving: measure(before) - measure(after),
		AddsPending: len(with.Pending) > len(without.Pending), Shrinks: before.Nodes < now.Nodes}
	e.Worthwhile = e.Saving >= MinSaving(now) && !e.AddsPending
	// List only nodes that exist now, because a forecast also removes nodes that it has launched itself.
	for _, n := range c.Nodes {
		switch name := n.Name(); {
		case without.Removed(name):
			e.Anyway = append(e.Anyway, name)
		case with.Removed(name):
			e.Frees = append(e.Frees, name)
		}
	}
	slices.Sort(e.Anyway)
	slices.Sort(e.Frees)
	return e
}

// MinSaving returns the smallest saving that is more than a rounding error in a cluster of this size: a thousandth of its average node.
func MinSaving(size placement.Size) float64 {
	const aboveZero = 1e-8
	averageNode := SizeScorer(size)(size) / float64(max(size.Nodes, 1))
	return max(averageNode/1000, aboveZero)
}

// HourlySaving returns the saving in dollars an hour, or nil if it is unknown or below a dollar a month.
func (e Effect) HourlySaving() *float64 {
	if cost := e.Saves.HourlyCost; cost != nil && *cost*report.HoursPerMonth >= 1 {
		return cost
	}
	return nil
}

// EndsSmaller reports whether the edits save something, or the cluster shrinks even without them. If neither holds, a node that the edits
// free is only replaced by a new one.
func (e Effect) EndsSmaller() bool { return e.Worthwhile || e.Shrinks }

// Helps reports whether the edits make one of the pools smaller or cheaper, or replace its drifted nodes.
func (e Effect) Helps(c *Cluster, pools []string) bool {
	if !e.Known {
		return false
	}
	without := SettledStates(c, e.without)
	with := SettledStates(c, e.with)
	return slices.ContainsFunc(pools, func(pool string) bool {
		_, gains := TargetBetween(without[pool], with[pool])
		return gains
	})
}
